name: raftfold

x-node: &node
  build: { context: ../.., dockerfile: docs/deploy/Dockerfile }
  restart: unless-stopped
  mem_limit: 1g
  environment:
    RAFTFOLD_DISCOVER: node1:7001,node2:7001,node3:7001
    RAFTFOLD_LISTEN: 0.0.0.0:7001
    RAFTFOLD_RESP: 0.0.0.0:6379
    RAFTFOLD_HTTP: 0.0.0.0:8080
    RAFTFOLD_DATA: /data
    RAFTFOLD_TOKEN_FILE: /run/secrets/token
    RAFTFOLD_TLS_CA: /run/secrets/ca.pem
    RAFTFOLD_TLS_CERT: /run/secrets/cert.pem
    RAFTFOLD_TLS_KEY: /run/secrets/key.pem
  secrets: [token, ca.pem, cert.pem, key.pem]
  healthcheck:
    test: [CMD, deno, eval, --no-config, "Deno.exit((await fetch('http://127.0.0.1:8080/ready')).ok ? 0 : 1)"]
    interval: 5s
    start_period: 1m

services:
  node1:
    <<: *node
    volumes: ["data1:/data"]
    ports: ["127.0.0.1:6380:6379", "127.0.0.1:6480:8080"]
  node2:
    <<: *node
    volumes: ["data2:/data"]
    ports: ["127.0.0.1:6381:6379", "127.0.0.1:6481:8080"]
  node3:
    <<: *node
    volumes: ["data3:/data"]
    ports: ["127.0.0.1:6382:6379", "127.0.0.1:6482:8080"]

volumes: { data1: {}, data2: {}, data3: {} }

secrets:
  token: { file: ../../secrets/token }
  ca.pem: { file: ../../secrets/ca.pem }
  cert.pem: { file: ../../secrets/cert.pem }
  key.pem: { file: ../../secrets/key.pem }
