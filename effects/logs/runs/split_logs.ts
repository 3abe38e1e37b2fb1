// Splits the logs of recorders (calls of `recordLog`) that several tests have shared, into one part for each run. A
// part is a smaller `ProcessLog`.
//
// `split_log.ts` divides the events of each log. This file then makes each part look as if a recorder of its own had
// written it, with its own place in the file and its own times.
import { groupBy } from "../../base/group_by.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { isStatement } from "../events/statements.ts";
import type { Excerpt, JoinHooks, MarkedRun, ProcessLog, Recorder } from "../parse/process_log.ts";
import { type RunAt, splitLog } from "./split_log.ts";

export function splitLogs(logs: readonly ProcessLog[], runAt: RunAt, hooks: JoinHooks): readonly ProcessLog[] {
  const parts = logs.flatMap((log) => splitLog(log, runAt, hooks));
  const recorders = narrowedRecorders(parts);
  // A node may apply stored commands before its first step, and those lines then follow an earlier test's recorder.
  // They form a part without nodes, which is appended to the first real part of its run.
  const strayStatements = groupBy(parts.filter((part) => !hasNodes(part)), ({ run }) => run);
  const realParts = parts.filter(hasNodes);
  const realPartsByRun = groupBy(realParts, ({ run }) => run);
  return realParts.map((part) => {
    const isFirstOfRun = realPartsByRun.get(part.run)?.[0] === part;
    const strays = isFirstOfRun ? strayStatements.get(part.run) ?? [] : [];
    const events = strays.length === 0 ? part.events : LazyList.concat([part, ...strays].map(({ events }) => events));
    const recorder = recorders.get(part);
    return recorder === undefined ? { ...part, events } : { ...part, events, recorder };
  });
}

function hasNodes({ starts }: ProcessLog): boolean {
  return starts.size > 0;
}

/** A new recorder for the parts of each run, if their original one spans several runs. */
function narrowedRecorders(parts: readonly ProcessLog[]): ReadonlyMap<ProcessLog, Recorder> {
  const recorders = new Map<ProcessLog, Recorder>();
  for (const [recorder, ofRecorder] of groupBy(parts, ({ recorder }) => recorder)) {
    const byRun = groupBy(ofRecorder.filter(hasNodes), ({ run }) => run);
    if (recorder === undefined || byRun.size < 2) continue;
    for (const ofRun of byRun.values()) {
      const hasEnd = ofRun.includes(ofRecorder[ofRecorder.length - 1]);
      const narrowed = narrowedTo(ofRun, recorder, hasEnd);
      for (const part of ofRun) recorders.set(part, narrowed);
    }
  }
  return recorders;
}

export function splitExcerpt(excerpt: Excerpt, runAt: RunAt): readonly Excerpt[] {
  const positions = new Map<MarkedRun, number[]>();
  excerpt.events.forEach(({ line }, i) => pushTo(positions, runAt(line), i));
  return [...positions].map(([run, own]) => ({ ...excerpt, run, events: excerpt.events.select(own) }));
}

/** The recorder as if it had written only these parts. `hasEnd` says whether they include its last line. */
function narrowedTo(parts: readonly ProcessLog[], recorder: Recorder, hasEnd: boolean): Recorder {
  const first = parts[0].events.find(({ happened }) => happened.kind === "message");
  const last = parts[parts.length - 1].events.findLast((event) => !isStatement(event));
  return {
    ...recorder,
    // Where another run follows, only a loss anywhere in the file suggests that lines are missing at this run's end.
    hasLostEnd: hasEnd ? recorder.hasLostEnd : recorder.isInLossyLog,
    place: recorder.place && { ...recorder.place, first: first?.line ?? 0, last: last?.line ?? 0 },
    times: [first?.at ?? null, last?.at ?? null],
  };
}
