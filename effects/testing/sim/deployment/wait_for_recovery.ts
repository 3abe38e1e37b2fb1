// The simulated operator after a fault: it waits until a deployment is healthy again, and meanwhile does what the nodes'
// messages ask for, such as emptying the volumes of a second cluster.

import type { NodeId } from "../../../../core/entry.ts";
import type { Deployment } from "./deployment.ts";
import type { Pod } from "./pod.ts";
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
  const { configuration: { namespace }, pods } = deployment;
  const missingSince = new Map<NodeId, number>();
  let startedAt = clock.now();
  for (;; await world.sleep(POLL_INTERVAL_MS)) {
    const elapsedMs = clock.now() - startedAt;
    const haveMet = elapsedMs > MEETING_MS;
    const health = healthOf(pods, await Promise.all(pods.map((pod) => deployment.isReady(pod))));
    if (health.isRecovered) return;

    if (restartStrayPods(deployment, { haveMet })) startedAt = clock.now();
    if (haveMet && isBlockedByOtherCluster(deployment)) {
      wipeAll(world, deployment);
      await world.sleep(MAX_DNS_LAG_MS);
      pods.forEach((pod) => deployment.start(pod));
      startedAt = clock.now();
      continue;
    }

    for (const id of membersToRemove(world, deployment, health.missingIds, missingSince)) {
      trace.tell(`The operator removes node ${id} in ${namespace}.`);
      await health.readyNode?.changeMembers({ remove: [id] });
    }
    if (elapsedMs > RECOVERY_MS) {
      world.fail("The cluster recovers", `in ${namespace}: ${describePods(pods, health.ready)}`);
    }
  }
}

interface Health {
  /** For each pod, whether it is a voter and serves reads. */
  readonly ready: readonly boolean[];
  readonly readyNode: Pod["node"] | undefined;
  /** The members that have no pod, according to `readyNode`. */
  readonly missingIds: readonly NodeId[];
  readonly isRecovered: boolean;
}

function wipeAll({ trace }: World, deployment: Deployment): void {
  trace.tell(`The operator empties every volume in ${deployment.configuration.namespace}.`);
  for (const pod of deployment.pods) deployment.crash(pod, { wipe: true });
}

function healthOf(pods: readonly Pod[], ready: readonly boolean[]): Health {
  const readyNode = pods[ready.indexOf(true)]?.node;
  const memberIds = readyNode?.status().members.map(({ id }) => id) ?? [];
  const missingIds = memberIds.filter((id) => !pods.some(({ node }) => node?.id === id));
  return {
    ready,
    readyNode,
    missingIds,
    isRecovered: Boolean(readyNode) && ready.every(Boolean) && missingIds.length === 0,
  };
}

/** Restarts the pods of a second cluster with empty volumes. Returns whether there were any. */
function restartStrayPods(deployment: Deployment, { haveMet }: { readonly haveMet: boolean }): boolean {
  const secondCluster = haveMet ? deployment.checkSecondCluster() : [];
  const strays = [...secondCluster, ...deployment.pods.filter(({ hasGivenWay }) => hasGivenWay)];
  for (const pod of strays) {
    deployment.crash(pod, { wipe: true });
    deployment.start(pod);
  }
  return strays.length > 0;
}

/** A new deployment that has met a cluster with the same names cannot tell it from an unreachable one of its own. */
function isBlockedByOtherCluster({ original, pods }: Deployment): boolean {
  return original === null && pods.every(({ hasMetCluster }) => hasMetCluster);
}

/**
 * Without configured names, a node cannot prove that it replaces a member, so the operator removes a member that has been
 * missing for too long. This notes in `missingSince` when each was first missed.
 */
function* membersToRemove(
  { clock }: World,
  { configuration }: Deployment,
  missingIds: readonly NodeId[],
  missingSince: Map<NodeId, number>,
): Generator<NodeId> {
  if (configuration.advertises) return;
  for (const id of missingIds) {
    const since = entryOf(missingSince, id, () => clock.now());
    if (clock.now() - since >= REMOVAL_DELAY_MS) yield id;
  }
}

function describePods(pods: readonly Pod[], ready: readonly boolean[]): string {
  return pods.map(({ name, node }, i) => `${name} (${ready[i] ? "ready" : `id ${node?.id ?? "unknown"}`})`).join(", ");
}
