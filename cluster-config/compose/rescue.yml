# A separate cluster of one node that runs the jobs in the backup stray.rq. It contacts no other node.
# See "Save the jobs of a stray node" in docs/operations/docker-compose.md.
services:
  rescue:
    image: ${RAFTQUEUE_IMAGE:-raftqueue}
    pull_policy: never
    command: serve
    restart: on-failure
    environment:
      RaftQueue__ClusterId: rescue
      RaftQueue__NodeId: 1
      RaftQueue__DataDirectory: /var/lib/raftqueue/data
      RaftQueue__Http: http://0.0.0.0:8080
      RaftQueue__Peer: 127.0.0.1:9090
      RaftQueue__Members__0__Id: 1
      RaftQueue__Members__0__Peer: 127.0.0.1:9090
      RaftQueue__Members__0__Http: http://rescue:8080
      RaftQueue__AllowAnonymous: "true"
      RaftQueue__AdminToken:
    volumes: [rescue:/var/lib/raftqueue]
    ports: ["127.0.0.1:${RAFTQUEUE_PORTS:-800}9:8080"]
    networks: [clients]

volumes:
  rescue: {}
