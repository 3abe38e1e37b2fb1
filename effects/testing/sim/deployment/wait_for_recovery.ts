// The simulated operator after a fault: it waits until a deployment is healthy again, and meanwhile does what the nodes'
// messages ask for, such as emptying the volumes of a second cluster.

import type { NodeId } from "../../../../core/entry.ts";
import type { Deployment, Pod } from "./deployment.ts";
import { MAX_DNS_LAG_MS } from "./pod_network.ts";
import type { World } from "./world.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";

/** The time for every pod to become ready. It allows for stale answers at the leader and then at the new node. */
export const RECOVERY_MS = 8 * MAX_DNS_LAG_MS;

/** How long two clusters may take to notice each other. */
export const MEETING_MS = 4 * MAX_DNS_LAG_MS;

/** How long a member may be without a pod before the operator removes it. */
const REMOVAL_DELAY_MS = 2 * MAX_DNS_LAG_MS;

const POLL_INTERVAL_MS = 1_000;

/** Waits until the pods are exactly the voters. The run fails `RECOVERY_MS` after the last volume was emptied. */
export async function waitForRecovery(world: World, deployment: Deployment): Promise<void> {
  const { clock, trace } = world;
  const { configuration: { advertises, namespace }, pods } = deployment;
  const missingSince = new Map<NodeId, number>();
  for (let startedAt = clock.now(); true; await world.sleep(POLL_INTERVAL_MS)) {
    const elapsedMs = clock.now() - startedAt;
    const ready = await Promise.all(pods.map((pod) => deployment.isReady(pod)));
    const readyNode = pods[ready.indexOf(true)]?.node;
    const memberIds = readyNode?.status().members.map(({ id }) => id) ?? [];
    const missingIds = memberIds.filter((id) => !pods.some(({ node }) => node?.id === id));
    if (readyNode && ready.every(Boolean) && missingIds.length === 0) return;

    const secondCluster = elapsedMs > MEETING_MS ? deployment.checkSecondCluster() : [];
    for (const pod of [...secondCluster, ...pods.filter(({ hasGivenWay }) => hasGivenWay)]) {
      deployment.crash(pod, { wipe: true });
      deployment.start(pod);
      startedAt = clock.now();
    }

    // A new deployment that has met a cluster with the same names cannot tell it from an unreachable one of its own.
    if (deployment.original === null && elapsedMs > MEETING_MS && pods.every(({ hasMetCluster }) => hasMetCluster)) {
      trace.tell(`The operator empties every volume in ${namespace}.`);
      for (const pod of pods) deployment.crash(pod, { wipe: true });
      await world.sleep(MAX_DNS_LAG_MS);
      for (const pod of pods) deployment.start(pod);
      startedAt = clock.now();
      continue;
    }

    // Without configured names, a node cannot prove that it replaces a member, so the operator removes that member.
    const idsToRemove = advertises ? [] : missingIds;
    for (const id of idsToRemove) {
      const since = entryOf(missingSince, id, () => clock.now());
      if (clock.now() - since < REMOVAL_DELAY_MS) continue;
      trace.tell(`The operator removes node ${id} in ${namespace}.`);
      await readyNode?.changeMembers({ remove: [id] });
    }

    if (elapsedMs > RECOVERY_MS) world.fail("The cluster recovers", `in ${namespace}: ${describePods(pods, ready)}`);
  }
}

function describePods(pods: readonly Pod[], ready: readonly boolean[]): string {
  return pods.map(({ name, node }, i) => `${name} (${ready[i] ? "ready" : `id ${node?.id ?? "unknown"}`})`).join(", ");
}
