# Builds the image and runs a three-node cluster on one machine. Requires only Docker:
#   docker compose -f docker-compose.cluster.yml up --build -d --wait
# To run five nodes, or to grow the running cluster to five and keep its jobs:
#   docker compose -f docker-compose.cluster.yml --profile five up --build -d --wait
# The nodes listen on http://127.0.0.1:8001, :8002, … (RAFTQUEUE_PORTS=1800 changes the ports to 18001, 18002, …).
# The configuration sets AllowAnonymous, so any client that can reach the clients network has full access.
# docs/operations/docker-compose.md explains how to require a token, inject faults, back up and reset.
name: raftqueue

x-container: &container
  image: ${RAFTQUEUE_IMAGE:-raftqueue}
  # Only node1 builds the image, because parallel builds of the same tag can fail with "already exists".
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Docker's default never rotates logs, which could fill the disk that holds the jobs.
  logging: { driver: local, options: { max-size: 10m, max-file: "5" } }

x-client-environment: &client-environment
  RAFTQUEUE_SERVER: http://node1:8080,http://node2:8080,http://node3:8080
  RAFTQUEUE_TOKEN: ${RaftQueue__AdminToken:-}

x-node-environment: &node-environment
  <<: *client-environment
  RaftQueue__AdminToken:
  RaftQueue__PreviousAdminToken:

x-node: &node
  <<: *container
  # Restart a node that exits on its own (after a failed fsync or a state divergence), but not one that was stopped or
  # killed manually.
  restart: on-failure
  stop_grace_period: 20s
  # The first node to start generates a random ClusterSecret, with which the nodes authenticate each other. It is stored in
  # the 'secret' volume. A node with the Join setting adds itself to the cluster, but only once, so that it can be removed.
  entrypoint:
    - sh
    - -c
    - |
      umask 077
      cd /run/raftqueue
      if [ ! -s secret ]; then
        head -c 32 /dev/urandom | base64 >new.$$HOSTNAME
        ln new.$$HOSTNAME secret
        rm new.$$HOSTNAME
      fi
      if [ "$$0" = serve ] && [ "$$RaftQueue__Join" = true ] && [ ! -e /var/lib/raftqueue/joined ]; then
        until /opt/raftqueue/raftqueue cluster add $$RaftQueue__NodeId --peer $$RaftQueue__Peer --http http://$$HOSTNAME:8080
        do sleep 1; done && touch /var/lib/raftqueue/joined &
      fi
      RaftQueue__ClusterSecret=$$(cat secret) exec /opt/raftqueue/raftqueue "$$0" "$$@"
  command: ["serve", "--config", "/etc/raftqueue/node.json"]
  healthcheck: &healthcheck
    test: ["CMD", "/opt/raftqueue/raftqueue", "health", "http://127.0.0.1:8080"]
    interval: 2s
    timeout: 4s
    retries: 10
    start_period: 60s

x-joining-node: &joining-node
  <<: *node
  profiles: [five]
  # 'up --wait' must not return until the node is a voter.
  healthcheck:
    <<: *healthcheck
    test: test -e /var/lib/raftqueue/joined && /opt/raftqueue/raftqueue health http://127.0.0.1:8080

services:
  node1:
    <<: *node
    build:
      context: .
      args:
        SDK: ${RAFTQUEUE_SDK:-mcr.microsoft.com/dotnet/sdk:11.0-aot}
        BASE: ${RAFTQUEUE_BASE:-mcr.microsoft.com/dotnet/runtime-deps:11.0}
    hostname: node1
    environment: { <<: *node-environment, RaftQueue__NodeId: 1, RaftQueue__Peer: "node1.raft:9090" }
    volumes:
      - ./cluster-config/compose/node.json:/etc/raftqueue/node.json:ro,z
      - node1:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}1:8080"
    networks:
      clients:
      raft:
        aliases: [node1.raft]

  node2:
    <<: *node
    hostname: node2
    environment: { <<: *node-environment, RaftQueue__NodeId: 2, RaftQueue__Peer: "node2.raft:9090" }
    volumes:
      - ./cluster-config/compose/node.json:/etc/raftqueue/node.json:ro,z
      - node2:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}2:8080"
    networks:
      clients:
      raft:
        aliases: [node2.raft]

  node3:
    <<: *node
    hostname: node3
    environment: { <<: *node-environment, RaftQueue__NodeId: 3, RaftQueue__Peer: "node3.raft:9090" }
    volumes:
      - ./cluster-config/compose/node.json:/etc/raftqueue/node.json:ro,z
      - node3:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}3:8080"
    networks:
      clients:
      raft:
        aliases: [node3.raft]

  node4:
    <<: *joining-node
    hostname: node4
    environment: { <<: *node-environment, RaftQueue__NodeId: 4, RaftQueue__Peer: "node4.raft:9090", RaftQueue__Join: "true" }
    volumes:
      - ./cluster-config/compose/node.json:/etc/raftqueue/node.json:ro,z
      - node4:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}4:8080"
    networks:
      clients:
      raft:
        aliases: [node4.raft]

  node5:
    <<: *joining-node
    hostname: node5
    environment: { <<: *node-environment, RaftQueue__NodeId: 5, RaftQueue__Peer: "node5.raft:9090", RaftQueue__Join: "true" }
    volumes:
      - ./cluster-config/compose/node.json:/etc/raftqueue/node.json:ro,z
      - node5:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}5:8080"
    networks:
      clients:
      raft:
        aliases: [node5.raft]

  # The command-line client, for 'docker compose run cli'. The profile keeps 'up' from starting it.
  cli:
    <<: *container
    profiles: [cli]
    environment: *client-environment
    command: ["--help"]
    healthcheck:
      disable: true
    networks: [clients]

networks:
  # The network for clients and the published ports.
  clients: {}
  # An isolated network that carries only traffic between the nodes.
  raft:
    internal: true

volumes:
  node1: {}
  node2: {}
  node3: {}
  node4: {}
  node5: {}
  secret: {}
