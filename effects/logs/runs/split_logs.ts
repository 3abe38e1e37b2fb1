// Splits the log of a recorder that several tests have shared, so that each part resembles the log of another process.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { LogEvent } from "../events/log_event.ts";
import { isStatement } from "../events/statements.ts";
import { LogFold } from "../fold/log_fold.ts";
import {
  EVENTS_PER_CALL,
  type Excerpt,
  type JoinHooks,
  type MarkedRun,
  type ProcessLog,
  type Recorder,
  stateOf,
} from "../parse/process_log.ts";

type RunAt = (line: number) => MarkedRun;

export function splitLogs(logs: readonly ProcessLog[], runAt: RunAt, hooks: JoinHooks): readonly ProcessLog[] {
  const parts = logs.flatMap((log) => splitLog(log, runAt, hooks));
  const recorders = new Map<ProcessLog, Recorder>();
  for (const [recorder, own] of groupBy(parts, ({ recorder }) => recorder)) {
    const byRun = groupBy(own.filter(({ starts }) => starts.size > 0), ({ run }) => run);
    if (recorder === undefined || byRun.size < 2) continue;
    for (const some of byRun.values()) {
      const narrowed = narrowedTo(some, recorder, some.includes(own[own.length - 1]));
      for (const part of some) recorders.set(part, narrowed);
    }
  }
  // A node may apply stored commands before its first step, and those lines then follow an earlier test's recorder.
  const statements = groupBy(parts.filter(({ starts }) => starts.size === 0), ({ run }) => run);
  return parts.filter(({ starts }) => starts.size > 0).map((part) => {
    const recorder = recorders.get(part);
    const more = statements.get(part.run)?.splice(0) ?? [];
    const events = more.length === 0 ? part.events : LazyList.concat([part, ...more].map(({ events }) => events));
    return { ...part, events, ...recorder && { recorder } };
  });
}

export function splitExcerpt(excerpt: Excerpt, runAt: RunAt): readonly Excerpt[] {
  const positions = new Map<MarkedRun, number[]>();
  excerpt.events.forEach(({ line }, i) => pushTo(positions, runAt(line), i));
  return [...positions].map(([run, own]) => ({ ...excerpt, run, events: excerpt.events.select(own) }));
}

/** The events of one run in a log. */
interface Part {
  /** The states that its nodes have from the log's header. */
  readonly header: LogEvent[];
  /** The positions of its other events, and the states that the recorder had no need to write. */
  readonly rows: (number | LogEvent)[];
}

function splitLog(log: ProcessLog, runAt: RunAt, { onMerged, step }: JoinHooks): readonly ProcessLog[] {
  const { events, headerLine } = log;
  const firstRun = runAt(headerLine);
  if (events.every(({ line }) => runAt(line) === firstRun)) return [{ ...log, run: firstRun }];
  const parts = new Map<MarkedRun, Part>();
  const header = new Map<NodeId, LogEvent>();
  const latest = new Map<NodeId, Part>();
  const fold = new LogFold("logged", step);
  events.forEach((event, i) => {
    if (i % EVENTS_PER_CALL === 0) onMerged(0);
    const { happened, line, node } = event;
    const state = fold.nodes.get(node);
    fold.take(event);
    if (line === headerLine && happened.kind === "state") {
      header.set(node, event);
      return;
    }
    const part = entryOf(parts, runAt(line), (): Part => ({ header: [], rows: [] }));
    if (happened.kind === "message" && state !== undefined && latest.get(node) !== part) {
      const stated = latest.has(node) ? undefined : header.get(node);
      if (stated !== undefined) part.header.push(stated);
      else part.rows.push({ node, at: null, line, happened: { kind: "state", state } });
    }
    // Like a header, a part's first state has no time. The merge then puts it before the steps of the other nodes.
    part.rows.push(happened.kind === "state" && part.rows.length === 0 ? { ...event, at: null } : i);
    latest.set(node, part);
  });
  return [...parts].map(([run, part]): ProcessLog => {
    const rows = LazyList.of([...part.header, ...part.rows]);
    const own = rows.map((row) => typeof row === "number" ? events.get(row) : row);
    const states = [...own.map(stateOf)].filter((state) => state !== null);
    const starts = new Map([...groupBy(states, ({ id }) => id)].map(([id, [first]]) => [id, first]));
    const implied = run !== firstRun || log.isResumed ? [] : [...log.implied, ...header.values()];
    return {
      ...log,
      run,
      starts,
      events: own,
      implied: implied.filter(({ node }) => !starts.has(node)),
      isResumed: log.isResumed && part.header.length > 0,
    };
  });
}

/** The recorder as if it had written only these parts. */
function narrowedTo(parts: readonly ProcessLog[], recorder: Recorder, hasEnd: boolean): Recorder {
  const first = parts[0].events.find(({ happened }) => happened.kind === "message");
  const last = parts[parts.length - 1].events.findLast((event) => !isStatement(event));
  return {
    ...recorder,
    hasLostEnd: hasEnd ? recorder.hasLostEnd : recorder.isInLossyLog,
    place: recorder.place && { ...recorder.place, first: first?.line ?? 0, last: last?.line ?? 0 },
    times: [first?.at ?? null, last?.at ?? null],
  };
}
