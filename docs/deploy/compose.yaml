name: raftfold

x-environment: &environment
  RAFTFOLD_DISCOVER: node1:7001,node2:7001,node3:7001
  RAFTFOLD_LISTEN: 0.0.0.0:7001
  RAFTFOLD_DATA: /data
  RAFTFOLD_TOKEN_FILE: /run/secrets/token
  RAFTFOLD_TLS_CA: /run/secrets/ca.pem
  RAFTFOLD_TLS_CERT: /run/secrets/cert.pem
  RAFTFOLD_TLS_KEY: /run/secrets/key.pem
  RAFTFOLD_READ_TOKEN_FILE: /run/secrets/read-token
  RAFTFOLD_ADMIN_TOKEN_FILE: /run/secrets/admin-token
  RAFTFOLD_CLIENT_TLS_CERT: /run/secrets/client-cert.pem
  RAFTFOLD_CLIENT_TLS_KEY: /run/secrets/client-key.pem
  # Keep the budget at two thirds of mem_limit, because one large request can take a node beyond its budget.
  RAFTFOLD_MEMORY_MIB: "1024"
  # Keep this equal to the budget. By default the heap gets half of mem_limit, which lowers request-max-memory.
  DENO_V8_FLAGS: --max-heap-size=1024

# The whole directory, because a single mounted file keeps its old content when it is replaced by renaming.
x-secrets: &secrets { type: bind, source: ../../secrets, target: /run/secrets, read_only: true }

x-node: &node # Each node has its own image, so that you can rebuild one at a time.
  build: &build { context: ../.., dockerfile: docs/deploy/Dockerfile }
  restart: unless-stopped
  mem_limit: 1536m
  read_only: true
  depends_on: { secrets: { condition: service_completed_successfully } }
  healthcheck:
    test:
      - CMD
      - deno
      - eval
      - --no-config
      - --cert=/run/secrets/ca.pem
      - "Deno.exit((await fetch('https://' + Deno.env.get('RAFTFOLD_ADVERTISE_HTTP') + '/ready')).ok ? 0 : 1)"
    interval: 5s
    start_period: 1m

# Clients on the host are redirected to the advertised addresses, so each port is published under its own number.
services:
  node1:
    <<: *node
    volumes: ["data1:/data", *secrets]
    ports: ["127.0.0.1:6380:6380", "127.0.0.1:6480:6480"]
    environment:
      <<: *environment
      RAFTFOLD_ADVERTISE: node1:7001
      RAFTFOLD_RESP: 0.0.0.0:6380
      RAFTFOLD_HTTP: 0.0.0.0:6480
      RAFTFOLD_ADVERTISE_RESP: 127.0.0.1:6380
      RAFTFOLD_ADVERTISE_HTTP: 127.0.0.1:6480
  node2:
    <<: *node
    volumes: ["data2:/data", *secrets]
    ports: ["127.0.0.1:6381:6381", "127.0.0.1:6481:6481"]
    environment:
      <<: *environment
      RAFTFOLD_ADVERTISE: node2:7001
      RAFTFOLD_RESP: 0.0.0.0:6381
      RAFTFOLD_HTTP: 0.0.0.0:6481
      RAFTFOLD_ADVERTISE_RESP: 127.0.0.1:6381
      RAFTFOLD_ADVERTISE_HTTP: 127.0.0.1:6481
  node3:
    <<: *node
    volumes: ["data3:/data", *secrets]
    ports: ["127.0.0.1:6382:6382", "127.0.0.1:6482:6482"]
    environment:
      <<: *environment
      RAFTFOLD_ADVERTISE: node3:7001
      RAFTFOLD_RESP: 0.0.0.0:6382
      RAFTFOLD_HTTP: 0.0.0.0:6482
      RAFTFOLD_ADVERTISE_RESP: 127.0.0.1:6382
      RAFTFOLD_ADVERTISE_HTTP: 127.0.0.1:6482
  # Runs once, and lets the containers' group enter the directory of the secrets, which only its owner can at first.
  secrets:
    image: raftfold:0.18.0
    pull_policy: never
    build: *build
    user: root
    network_mode: none
    volumes: [{ type: bind, source: ../../secrets, target: /secrets }]
    working_dir: /secrets
    entrypoint: [sh, -ec, "if [ -d private ]; then chmod 700 private; fi; chgrp 1993 .; chmod g+x ."]
    command: []

volumes: { data1: {}, data2: {}, data3: {} }
