// The routine actions of an operator that a plan schedules among its faults (`nemesis.ts`). None of them may harm the cluster.
import { CompactionAborted } from "../../../runtime/node/replica/compaction.ts";
import type { EventOf, Target } from "../../trials/events.ts";
import type { Nemesis } from "../../trials/nemesis.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";

export async function changeSettings(
  cluster: FaultyWorld,
  host: SimulatedHost,
  event: EventOf<"settingChanges">,
): Promise<void> {
  if (host.raft === null || host.frozen) return;
  cluster.note({ ...event, node: host.id });
  await host.restartWith(event.timeScale, event.priority);
}

/** Transfers leadership to the node `to` if that is an id, and otherwise to any other running node. */
export async function transferLeadership(
  cluster: FaultyWorld,
  nemesis: Nemesis<SimulatedHost>,
  to: Target,
): Promise<void> {
  const { leader, plan, up } = cluster;
  const other = typeof to === "number" ? await nemesis.find(to) : up.find((host) => host !== leader) ?? null;
  if (leader === null || other === null || other === leader) return;
  nemesis.note({ type: "transfers", at: cluster.clock.now(), to: other.id });
  cluster.watch(Promise.resolve(leader.raft?.transferLeadership(other.id, { timeoutMs: 2 * plan.electionMs })));
}

export function compact(cluster: FaultyWorld, nemesis: Nemesis<SimulatedHost>, host: SimulatedHost): void {
  if (host.raft === null) return;
  nemesis.note({ type: "snapshots", at: cluster.clock.now(), node: host.id });
  forceSnapshot(cluster, host);
}

/** Starts a compaction. It fails the run with its error, unless the node stops or has a fault. */
export function forceSnapshot(cluster: FaultyWorld, host: SimulatedHost): void {
  const { raft } = host;
  if (raft === null) return;
  let hasStopped = false;
  void raft.stopped.then(() => hasStopped = true);
  cluster.watch(
    raft.compact().catch(async (error) => {
      if (error instanceof CompactionAborted) return;
      await cluster.sleep(0); // `stopped` resolves after pending requests are rejected
      const isRunning = !hasStopped && host.raft === raft;
      const hasFault = host.diskFaults.size > 0 || host.faults.corruption !== "none";
      if (isRunning && !hasFault) throw error;
    }),
  );
}
