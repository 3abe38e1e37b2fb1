# Deploy changes with rollout.sh. A plain `docker compose up` replaces all containers at once, also with a bad release.
name: app

services:
  app:
    image: app:1
    deploy: { replicas: 3 }
    restart: unless-stopped
    # The default of 10 s may end a process before it has left the cluster.
    stop_grace_period: 30s
    # The name of the service resolves to all its containers.
    environment: { PEERS: app, DATA_DIR: /data, SECRETS_DIR: /run/secrets, DENO_USE_CGROUPS: "1" }
    # Each container has an anonymous volume, which `docker compose up` keeps when it changes the image in a rollback.
    volumes:
      - /data
      # The whole directory, because a single mounted file keeps its old content when it is replaced by renaming.
      - { type: bind, source: ../../../secrets, target: /run/secrets, read_only: true }
    depends_on: { secrets: { condition: service_completed_successfully } }
    healthcheck:
      test: [CMD, deno, eval, --no-config, "Deno.exit((await fetch('http://127.0.0.1:8080/ready')).ok ? 0 : 1)"]
      interval: 5s
      start_period: 1m
  # Runs once, and lets the containers' group enter the directory of the secrets, which only its owner can at first.
  secrets:
    image: app:1
    user: root
    network_mode: none
    volumes: [{ type: bind, source: ../../../secrets, target: /secrets }]
    working_dir: /secrets
    entrypoint: [sh, -ec, "if [ -d private ]; then chmod 700 private; fi; chgrp 1993 .; chmod g+x ."]
