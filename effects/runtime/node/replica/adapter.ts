// What a node offers the adapter of `stateMachineOf`.
import { TimeSlice } from "../../../base/clock/clock.ts";
import type { RunningNodeHooks } from "../../../machine/adapter_hooks.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import { supports } from "../state/cluster_record.ts";
import type { NodeContext } from "../state/engine.ts";
import type { Applier } from "./apply.ts";

interface AdapterParts extends NodeContext {
  readonly applier: Pick<Applier<never, never, never, never>, "hold">;
  readonly cluster: Pick<ClusterGuard, "local" | "mayPropose">;
}

export function hooksForAdapter({ applier, clock, cluster, logger, system }: AdapterParts): RunningNodeHooks {
  return {
    // Until the version is known, `EarlyCommands` holds back each command for which it matters.
    hasOldMembers: () => cluster.mayPropose && !supports(cluster.local.loggedVersion, "exactValues"),
    hasOldMembersInLog: () => !supports(system.cluster.version, "exactValues"),
    holdBatches: () => applier.hold(),
    newSlice: () => new TimeSlice(clock),
    report: (problem) => logger.log("error", problem),
  };
}
