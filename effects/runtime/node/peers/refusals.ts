// The messages that explain why a peer is refused at its handshake, and what the operator can do.
import type { NodeId } from "../../../../core/entry.ts";
import type { Refusal } from "../../../../core/forming/admission.ts";
import type { VersionGap } from "../../../../core/forming/reasons.ts";
import { MIN_PEER_VERSION } from "../state/cluster_versions.ts";

const REPLACE_PEER_ADVICE = "Remove it from the cluster, then add it under a new id with an empty data directory.";

/** `isRemoved` says whether the peer is a former member. */
export function describeRefusal(refusal: Refusal, ownId: NodeId, isRemoved: boolean = false): string {
  const { node } = refusal;
  switch (refusal.code) {
    case "LostData":
      return `Node ${node} has lost its data, or a second node uses its id. ${REPLACE_PEER_ADVICE}`;
    case "RolledBack":
      return `The data of node ${node} is older than it was: an old copy of its data directory was restored, or ` +
        `its disk lost synced writes. ${REPLACE_PEER_ADVICE}`;
    case "Outdated":
      if (!isRemoved) return `Node ${node} ${describeGap(refusal.gap)}.`;
      // Removing the last outdated member is what lets the version rise, so its operator rarely wants an upgrade.
      return `Node ${node} was removed from the cluster, and can be stopped. To be added again, it must support ` +
        `${refusal.gap.kind} version ${refusal.gap.required}.`;
    case "OtherHistory":
      return `Node ${node} (${describeId(refusal.clusterId)}) and node ${ownId} ` +
        `(${describeId(refusal.ownClusterId)}) ` +
        "have different histories: they were bootstrapped, restored or recovered separately. Keep the cluster with " +
        "the right data, and add the other nodes to it under new ids with empty data directories.";
  }
}

export function describeGap({ actual, kind, required }: VersionGap): string {
  if (kind === "cluster" && actual < MIN_PEER_VERSION) {
    return `runs a release before 0.17.0, with cluster version ${actual}. Upgrade every node to 0.17.0 first. ` +
      "A custom transport must pass on `profile`";
  }
  return `supports ${kind} version ${actual}, but the cluster requires ${required}. Upgrade the node`;
}

function describeId(clusterId: string | null): string {
  return `cluster id ${clusterId ?? "not assigned yet"}`;
}
