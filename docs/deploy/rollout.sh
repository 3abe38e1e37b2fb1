#!/bin/sh
# Usage: rollout.sh [NAMESPACE]
# Restarts the pods that run an outdated template, one at a time. It evicts them instead of deleting them, so the API
# server refuses any restart that the disruption budget does not allow. Only outdated pods that have not been ready for
# half a minute are deleted, because the change may be what repairs them. It can be interrupted and run again.
set -eu
namespace=${1:-$(kubectl config view --minify -o 'jsonpath={..namespace}')}
namespace=${namespace:-default}
get() { kubectl --namespace "$namespace" get "$@"; }
field() { get statefulset raftfold -o "jsonpath={$1}"; }

generation=$(field .metadata.generation)
until [ "$(field .status.observedGeneration)" -ge "$generation" ]; do sleep 1; done

stuck='' rounds=0
while :; do
  revision=$(field .status.updateRevision)
  outdated=$(get pods -l "app=raftfold,controller-revision-hash!=$revision" -o 'jsonpath={.items[*].metadata.name}')
  ready=$(field .status.readyReplicas)
  replicas=$(field .spec.replicas)
  if [ -z "$outdated" ] && [ "$(field .status.updatedReplicas)" = "$replicas" ] && [ "$ready" = "$replicas" ]; then
    break
  fi
  echo "${ready:-0} of $replicas pods are ready. Outdated: ${outdated:-none}."
  unready=$(get pods -l "app=raftfold,controller-revision-hash!=$revision" \
    -o 'jsonpath={range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}' |
    awk '$2 != "True" { printf "%s ", $1 }')
  if [ -n "$unready" ] && [ "$unready" = "$stuck" ]; then rounds=$((rounds + 1)); else stuck=$unready rounds=0; fi
  if [ "$rounds" -ge 6 ]; then
    echo "Deleting the outdated pods that stay unready: $unready"
    # shellcheck disable=SC2086 # one argument per pod
    kubectl --namespace "$namespace" delete pod --ignore-not-found --wait=false $unready
    stuck=''
  fi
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
