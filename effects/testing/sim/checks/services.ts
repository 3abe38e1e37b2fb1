// Checks the services that a node runs besides requests: leader work, watches and log time.
import type { SimWorld } from "../workload.ts";
import { checkExpiry, checkNotAhead } from "./log_time.ts";
import type { Sequence } from "./sequence.ts";
import { LeaderWork } from "./leader_work.ts";
import { Watcher } from "./watcher.ts";

/** Starts the safety checks and returns the liveness phase, which runs after healing and after the last write. */
export function monitorServices<C, R, Q, A>(world: SimWorld<C, R, Q, A>, sequence: Sequence<C>): () => Promise<void> {
  const leaderWork = new LeaderWork(world);
  const watcher = new Watcher(world, sequence);
  // Leader work renews the lease constantly, which would hide bugs of idle leaders, so half of the runs start it late.
  const worksDuringFaults = world.chance("leader work").next() < 0.5;
  const poll = async (): Promise<void> => {
    while (!world.failed) {
      if (worksDuringFaults) leaderWork.enroll();
      checkNotAhead(world);
      await world.sleep(world.plan.electionMs / 2);
    }
  };
  world.watch(poll());
  world.watch(watcher.run());
  return async () => {
    await checkExpiry(world);
    await Promise.all([leaderWork.checkLiveness(), watcher.checkLiveness()]);
  };
}
