// Detects in recordings that a node restarted without data that had been durable, and whether it repaired its log from a
// peer.
//
// A fact is a cause with the span of time in which it held. A span that ends at infinity is still ongoing.
import * as O from "fp-ts/lib/Option.js";
import { fact, type TimedCause } from "../../runtime/diagnosis/evidence.ts";
import type { Uptime } from "../timeline/index/runs.ts";
import {
  commitAfter,
  findStep,
  firstStepFrom,
  nodeAt,
  stepsWhere,
  termAfter,
  timeAt,
} from "../timeline/index/steps.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

const REPAIRED = "it lost log entries to corruption, and repaired its log from a peer";

const AWAITING_REPAIR =
  "it lost log entries to corruption and waits for a member that has them. Start every member. If none has them, " +
  "restore a backup";

/** The entries or the term that were durable in `run`, and are missing when the `next` run starts. */
export function dataLossFact(cluster: RecordedCluster, run: TimelineRun, next: Uptime): TimedCause | null {
  const { timeline } = cluster;
  const before = timeline.after(run.last);
  const after = next.run.state;
  // An empty directory is reported with the membership.
  if (after.term === 0) return null;

  // A crash may legitimately lose the write of a received snapshot, or of a new term.
  const durableIndex = O.isSome(before.pendingSnapshot) ? before.applied : before.stable;
  const entries = Math.max(0, durableIndex - after.log.last.index);
  const hasKeptTerm = after.term >= before.term || after.term >= durableTerm(cluster, run);
  // A repair remembers what it has removed, so the node is safe to keep. A repair never lowers the term.
  if (hasKeptTerm && (entries === 0 || repairStart(timeline, next.run) !== null)) return null;

  const hasCaughtUp = commitAfter(timeline, next.run.last) >= before.commit;
  return fact({ type: "LostData", node: run.node, entries }, {
    from: next.from,
    to: hasCaughtUp ? next.from : Infinity,
  });
}

/** The term of the last write in a run that was certainly durable, because a message that waited for it has arrived. */
function durableTerm({ steps, timeline }: RecordedCluster, { first, last, node, state }: TimelineRun): number {
  const { received, sent, waits } = steps.messages;
  const write = sent.findLast((step, i) => {
    const isOfRun = step >= first && step <= last && nodeAt(timeline, step) === node;
    const hasWaitedForWrite = waits[i] === 1;
    const hasArrived = received[i] > 0;
    return isOfRun && hasWaitedForWrite && hasArrived;
  });
  return write === undefined ? state.term : termAfter(timeline, write);
}

/** Runs that began without log entries because of corruption, until the node had them again. */
export function* logRepairs({ timeline, uptimes }: RecordedCluster): Iterable<TimedCause> {
  for (const [node, runs] of uptimes) {
    for (const [i, { from, run }] of runs.entries()) {
      const start = repairStart(timeline, run);
      if (start === null) continue;
      const steps = [...stepsWhere(timeline, { ...run, first: start })];
      const repaired = firstStepFrom(steps, (step) => O.isNone(timeline.after(step).election.lost));
      if (repaired !== undefined) {
        yield fact({ type: "Alert", node, what: REPAIRED }, { from, to: timeAt(timeline, repaired) });
      } else {
        yield fact({ type: "Alert", node, what: AWAITING_REPAIR }, { from, to: runs.at(i + 1)?.from ?? Infinity });
      }
    }
  }
}

/** The first step of a run at which the node knew of entries that it had lost, or null. */
function repairStart(timeline: Timeline, run: TimelineRun): number | null {
  return O.isSome(run.state.election.lost) ? run.first : findStep(timeline, { ...run, types: ["EntriesLost"] });
}
