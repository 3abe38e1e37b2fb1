#!/bin/sh
# Usage: rollout.sh [SERVICE [REPLICAS]]
# Replaces the containers of a Compose service one at a time. Run it beside compose.yaml, or set COMPOSE_FILE. An old
# container stops only when all others are healthy. It can be interrupted and run again.
set -eu
service=${1:-app} replicas=${2:-3}
scale() {
  docker compose up --detach --no-deps --no-recreate --wait --wait-timeout 180 --scale "$service=$1" "$service" && return
  echo "Not every container is healthy. See \`docker compose logs $service\`, remove a broken new one, and retry." >&2
  exit 1
}

old=$(docker compose ps --all --quiet "$service")
for container in $old; do
  scale $((replicas + 1))
  echo "Replacing $container."
  docker stop "$container" >/dev/null
  docker rm "$container" >/dev/null
done
scale "$replicas"
echo "Every container is up to date and healthy."
