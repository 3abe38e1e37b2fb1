#!/bin/sh
# Usage: scale-down.sh REPLICAS [NAMESPACE]
# Shrinks the StatefulSet by one pod at a time: it stops the highest pod, removes its member, and deletes its claim.
# The pod stops first, because a removed member fails every request until the Service has dropped its pod. A pod stops
# only while all others are ready. The script can be interrupted and run again.
set -eu
case ${1:-} in [3-9] | [1-9][0-9]) target=$1 ;; *)
  echo "Usage: scale-down.sh REPLICAS [NAMESPACE]. REPLICAS must be at least 3, got '${1:-}'." >&2
  exit 2
  ;;
esac
namespace=${2:-$(kubectl config view --minify -o 'jsonpath={..namespace}')}
k() { kubectl --namespace "${namespace:-default}" "$@"; }
field() { k get statefulset raftfold -o "jsonpath={$1}"; }

# Runs in a pod, which has the token and the CA, and removes the member of the pod that its argument names.
remove_member='
  const env = Deno.env.toObject();
  const url = `${env.RAFTFOLD_CLIENT_TLS_CERT ? "https" : "http"}://localhost:8080/members`;
  const token = Deno.readTextFileSync(env.RAFTFOLD_ADMIN_TOKEN_FILE || env.RAFTFOLD_TOKEN_FILE).trim().split(/\r?\n/)[0];
  const ca = Deno.readTextFileSync(env.RAFTFOLD_CLIENT_TLS_CA || env.RAFTFOLD_TLS_CA);
  const client = Deno.createHttpClient({ caCerts: [ca] });
  async function request(method, path) {
    const response = await fetch(url + path, { method, client, headers: { authorization: `Bearer ${token}` } });
    if (response.ok) return response.json();
    console.error(`${method} /members${path} failed: ${await response.text()}`);
    Deno.exit(1);
  }
  for (const { address, id } of (await request("GET", "")).members) {
    if (address?.startsWith(`${Deno.args[0]}.`)) await request("DELETE", `/${id}`);
  }
'

# Every claim beyond the number of replicas belongs to a pod that was stopped, possibly by an interrupted run.
remove_stopped() {
  claims=$(k get pvc -l app=raftfold -o 'jsonpath={.items[*].metadata.name}')
  for claim in $claims; do
    pod=${claim#data-}
    [ "${pod#raftfold-}" -ge "$replicas" ] || continue
    while running=$(k get pod "$pod" --ignore-not-found -o name) && [ -n "$running" ]; do sleep 1; done
    echo "Removing the member of $pod."
    k exec raftfold-0 -- deno eval --no-config "$remove_member" "$pod"
    k delete pvc "$claim"
  done
}

replicas=$(field .spec.replicas)
if [ "$replicas" -lt "$target" ]; then
  echo "There are only $replicas replicas. To add some, run \`kubectl scale statefulset raftfold\`." >&2
  exit 2
fi
remove_stopped
while [ "$replicas" -gt "$target" ]; do
  until ready=$(field .status.readyReplicas) && [ "$ready" = "$replicas" ]; do
    echo "Waiting, because only ${ready:-0} of $replicas pods are ready."
    sleep 5
  done
  replicas=$((replicas - 1))
  echo "Stopping raftfold-$replicas."
  k scale statefulset raftfold --replicas="$replicas"
  remove_stopped
done
echo "The cluster has $replicas pods."
