# Builds the image and runs a three-node cluster on one machine. Requires only Docker:
#   docker compose -f docker-compose.cluster.yml up --build -d
# To run five nodes instead:
#   RAFTQUEUE_SET=5-nodes docker compose -f docker-compose.cluster.yml --profile five up --build -d
# The nodes listen on http://127.0.0.1:8001, :8002, … (RAFTQUEUE_PORTS=1800 changes the ports to 18001, 18002, …).
# The configuration sets AllowAnonymous, so any client that can reach the clients network has full access.
# To require a token, set it before running 'up':
#   export RaftQueue__AdminToken=$(openssl rand -hex 32)

x-node: &node
  image: ${RAFTQUEUE_IMAGE:-raftqueue}
  build:
    context: .
    args:
      SDK: ${RAFTQUEUE_SDK:-mcr.microsoft.com/dotnet/sdk:10.0-aot}
      BASE: ${RAFTQUEUE_BASE:-mcr.microsoft.com/dotnet/runtime-deps:10.0}
  # Restart a node that exits on its own (after a failed fsync or a state divergence), but not one that was stopped or
  # killed manually.
  restart: on-failure
  stop_grace_period: 20s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  environment:
    - RaftQueue__AdminToken
    - RaftQueue__PreviousAdminToken
  # The first node to start generates a random ClusterSecret, with which the nodes authenticate each other.
  # It is stored in the 'secret' volume.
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
      RaftQueue__ClusterSecret=$$(cat secret) exec /opt/raftqueue/raftqueue "$$0" "$$@"
  command: ["serve", "--config", "/etc/raftqueue/node.json"]
  healthcheck:
    test: ["CMD", "/opt/raftqueue/raftqueue", "health", "http://127.0.0.1:8080"]
    interval: 5s
    timeout: 4s
    retries: 5
    start_period: 10s

services:
  node1:
    <<: *node
    hostname: node1
    volumes:
      - ./cluster-config/${RAFTQUEUE_SET:-3-nodes}/node1.json:/etc/raftqueue/node.json:ro
      - node1:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}1:8080"
    networks:
      clients:
        aliases: [node1]
      raft:
        aliases: [node1.raft]

  node2:
    <<: *node
    hostname: node2
    volumes:
      - ./cluster-config/${RAFTQUEUE_SET:-3-nodes}/node2.json:/etc/raftqueue/node.json:ro
      - node2:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}2:8080"
    networks:
      clients:
        aliases: [node2]
      raft:
        aliases: [node2.raft]

  node3:
    <<: *node
    hostname: node3
    volumes:
      - ./cluster-config/${RAFTQUEUE_SET:-3-nodes}/node3.json:/etc/raftqueue/node.json:ro
      - node3:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}3:8080"
    networks:
      clients:
        aliases: [node3]
      raft:
        aliases: [node3.raft]

  node4:
    <<: *node
    profiles: ["five"]
    hostname: node4
    volumes:
      - ./cluster-config/${RAFTQUEUE_SET:-3-nodes}/node4.json:/etc/raftqueue/node.json:ro
      - node4:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}4:8080"
    networks:
      clients:
        aliases: [node4]
      raft:
        aliases: [node4.raft]

  node5:
    <<: *node
    profiles: ["five"]
    hostname: node5
    volumes:
      - ./cluster-config/${RAFTQUEUE_SET:-3-nodes}/node5.json:/etc/raftqueue/node.json:ro
      - node5:/var/lib/raftqueue
      - secret:/run/raftqueue
    ports:
      - "127.0.0.1:${RAFTQUEUE_PORTS:-800}5:8080"
    networks:
      clients:
        aliases: [node5]
      raft:
        aliases: [node5.raft]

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
