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
  # Keep this equal to mem_limit. By default the heap gets half of it, which one script can fill.
  DENO_V8_FLAGS: --max-heap-size=1024

x-node: &node
  build: { context: ../.., dockerfile: docs/deploy/Dockerfile }
  restart: unless-stopped
  mem_limit: 1g
  read_only: true
  secrets: [token, ca.pem, cert.pem, key.pem, read-token, admin-token, client-cert.pem, client-key.pem]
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
    volumes: ["data1:/data"]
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
    volumes: ["data2:/data"]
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
    volumes: ["data3:/data"]
    ports: ["127.0.0.1:6382:6382", "127.0.0.1:6482:6482"]
    environment:
      <<: *environment
      RAFTFOLD_ADVERTISE: node3:7001
      RAFTFOLD_RESP: 0.0.0.0:6382
      RAFTFOLD_HTTP: 0.0.0.0:6482
      RAFTFOLD_ADVERTISE_RESP: 127.0.0.1:6382
      RAFTFOLD_ADVERTISE_HTTP: 127.0.0.1:6482

volumes: { data1: {}, data2: {}, data3: {} }

secrets:
  token: { file: ../../secrets/token }
  ca.pem: { file: ../../secrets/ca.pem }
  cert.pem: { file: ../../secrets/cert.pem }
  key.pem: { file: ../../secrets/key.pem }
  read-token: { file: ../../secrets/read-token }
  admin-token: { file: ../../secrets/admin-token }
  client-cert.pem: { file: ../../secrets/client-cert.pem }
  client-key.pem: { file: ../../secrets/client-key.pem }
