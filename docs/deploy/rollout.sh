#!/bin/sh
# Usage: rollout.sh [NAMESPACE]
# Restarts the pods that run an outdated template, one at a time. It evicts them instead of deleting them, so the API
# server refuses any restart that the disruption budget does not allow. It can be interrupted and run again.
set -eu
namespace=${1:-$(kubectl config view --minify -o 'jsonpath={..namespace}')}
namespace=${namespace:-default}
get() { kubectl --namespace "$namespace" get "$@"; }
field() { get statefulset raftfold -o "jsonpath={$1}"; }

generation=$(field .metadata.generation)
until [ "$(field .status.observedGeneration)" -ge "$generation" ]; do sleep 1; done

while :; do
  revision=$(field .status.updateRevision)
  outdated=$(get pods -l "app=raftfold,controller-revision-hash!=$revision" -o 'jsonpath={.items[*].metadata.name}')
  ready=$(field .status.readyReplicas)
  replicas=$(field .spec.replicas)
  if [ -z "$outdated" ] && [ "$(field .status.updatedReplicas)" = "$replicas" ] && [ "$ready" = "$replicas" ]; then
    break
  fi
  echo "${ready:-0} of $replicas pods are ready. Outdated: ${outdated:-none}."
  for pod in $outdated; do
    eviction="{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":\"$pod\"}}"
    if answer=$(echo "$eviction" | kubectl create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" -f - 2>&1); then
      echo "Restarting $pod."
      break
    fi
    case $answer in *"disruption budget"* | *NotFound*) ;; *) echo "$answer" >&2 && exit 1 ;; esac
  done
  sleep 5
done
echo "Every pod is up to date and ready."
