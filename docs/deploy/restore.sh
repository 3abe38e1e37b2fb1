#!/bin/sh
# Usage: restore.sh FILE [NAMESPACE]
# Starts a new cluster of three pods from a backup on this machine. The StatefulSet must have no replicas and no claims.
# It creates the claims itself, so that they get its storage class and placement. Meanwhile, an init container holds each
# pod back, because empty nodes would found an empty cluster.
set -eu
refuse() {
  echo "$1" >&2
  exit 2
}
file=${1:-}
[ -f "$file" ] && [ -s "$file" ] || refuse "Usage: restore.sh FILE [NAMESPACE]. FILE must be a backup, got '$file'."
namespace=${2:-$(kubectl config view --minify -o 'jsonpath={..namespace}')}
k() { kubectl --namespace "${namespace:-default}" "$@"; }
field() { k get statefulset raftfold -o "jsonpath={$1}"; }
set_init_container() { k patch statefulset raftfold -p "{\"spec\":{\"template\":{\"spec\":{\"initContainers\":[$1]}}}}"; }
# A pod that is created before the controller has seen a change gets the previous template.
await_controller() {
  generation=$(field .metadata.generation)
  until [ "$(field .status.observedGeneration)" -ge "$generation" ]; do sleep 1; done
}

replicas=$(field .spec.replicas)
existing=$(k get pods,pvc -l app=raftfold -o name)
if [ "$replicas" != 0 ] || [ -n "$existing" ]; then
  refuse "Cannot restore over a cluster. Scale the StatefulSet to 0 and delete its claims, or use another namespace."
fi

container='.spec.template.spec.containers[0]'
image=$(field "$container.image")
security=$(field "$container.securityContext")
set_init_container "{
  \"name\": \"restore\", \"image\": \"$image\", \"securityContext\": ${security:-null},
  \"command\": [\"/tini\", \"--\", \"sleep\", \"infinity\"],
  \"volumeMounts\": [{ \"name\": \"data\", \"mountPath\": \"/data\" }]
}"
await_controller
advice="The restore did not finish. Scale to 0, delete the claims, and run this script again.
To start an empty cluster instead, delete the StatefulSet and its claims, and apply it again."
trap 'echo "$advice" >&2' EXIT
k scale statefulset raftfold --replicas=3

cluster=raftfold-0.raftfold-peers:7001,raftfold-1.raftfold-peers:7001,raftfold-2.raftfold-peers:7001
for id in 1 2 3; do
  pod=raftfold-$((id - 1))
  until k exec "$pod" -c restore -- true 2>/dev/null; do
    echo "Waiting for $pod to start."
    sleep 3
  done
  echo "Restoring $file in $pod."
  # `restore` needs an empty directory, but ignores names that start with a dot.
  k exec -i "$pod" -c restore -- sh -ec "cat >/data/.backup
    raftfold restore /data/.backup --new-cluster --id $id --cluster $cluster --data /data --json
    rm /data/.backup" <"$file"
done

set_init_container '{ "name": "restore", "$patch": "delete" }'
await_controller
k delete pods -l app=raftfold
trap - EXIT
until ready=$(field .status.readyReplicas) && [ "$ready" = 3 ]; do
  echo "${ready:-0} of 3 pods are ready."
  sleep 3
done
echo "The cluster runs with the state of $file."
