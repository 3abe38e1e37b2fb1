// Splits the log of a recorder (one call of `recordLog`) that several tests have shared, into one part for each run.
//
// Later stages expect each `ProcessLog` to stand alone. So every part begins with the states of its nodes, which are
// computed by folding the log where the recorder did not write them, and gets a `Recorder` with its own place and
// times.
//
// A *part* is such a smaller `ProcessLog`, and a `Draft` collects its events. The *header* is the log's first line, which states
// the nodes.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { groupBy } from "../../base/group_by.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { Events, LogEvent } from "../events/log_event.ts";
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

/** The run to which a line belongs. */
type RunAt = (line: number) => MarkedRun;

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

/** The events of one run in a log. */
interface Draft {
  /** The states that its nodes have from the log's header. */
  readonly header: LogEvent[];
  /** Its other events: a number is a position in the log's `events`, and an object is a state that the split has added. */
  readonly rows: (number | LogEvent)[];
}

function splitLog(log: ProcessLog, runAt: RunAt, hooks: JoinHooks): readonly ProcessLog[] {
  const firstRun = runAt(log.headerLine);
  if (log.events.every(({ line }) => runAt(line) === firstRun)) return [{ ...log, run: firstRun }];

  const { header, drafts } = divideEvents(log, runAt, hooks);
  return [...drafts].map(([run, draft]): ProcessLog => {
    const rows = LazyList.of([...draft.header, ...draft.rows]);
    const events = rows.map((row) => typeof row === "number" ? log.events.get(row) : row);
    const starts = firstStatesIn(events);
    // The first run inherits the header's states of the nodes that it never steps, unless the log continues an earlier one.
    const headerStates = run === firstRun && !log.isResumed ? [...log.implied, ...header.values()] : [];
    const implied = headerStates.filter(({ node }) => !starts.has(node));
    return { ...log, run, starts, events, implied, isResumed: log.isResumed && draft.header.length > 0 };
  });
}

function firstStatesIn(events: Events): ReadonlyMap<NodeId, Node> {
  const states = new Map<NodeId, Node>();
  for (const state of events.map(stateOf)) {
    if (state !== null && !states.has(state.id)) states.set(state.id, state);
  }
  return states;
}

/** Assigns the events to their runs, and adds a node's state wherever its next step is in another run. */
function divideEvents(
  { events, headerLine }: ProcessLog,
  runAt: RunAt,
  { onMerged, step }: JoinHooks,
): { readonly header: ReadonlyMap<NodeId, LogEvent>; readonly drafts: ReadonlyMap<MarkedRun, Draft> } {
  const drafts = new Map<MarkedRun, Draft>();
  const header = new Map<NodeId, LogEvent>();
  /** The draft that has each node's latest event. */
  const latest = new Map<NodeId, Draft>();
  const fold = new LogFold("logged", step);
  events.forEach((event, i) => {
    if (i % EVENTS_PER_CALL === 0) onMerged(0); // reports progress, although nothing is merged yet
    const { happened, line, node } = event;
    const state = fold.nodes.get(node);
    fold.take(event);
    if (line === headerLine && happened.kind === "state") {
      header.set(node, event);
      return;
    }
    const draft = entryOf(drafts, runAt(line), (): Draft => ({ header: [], rows: [] }));
    const entersRun = happened.kind === "message" && latest.get(node) !== draft;
    if (entersRun && state !== undefined) {
      // A node without earlier events still has the state from the header. Any other gets the state that the fold has computed.
      const fromHeader = latest.has(node) ? undefined : header.get(node);
      if (fromHeader !== undefined) draft.header.push(fromHeader);
      else draft.rows.push({ node, at: null, line, happened: { kind: "state", state } });
    }
    // Like a header, a part's first state has no time. The merge then puts it before the steps of the other nodes.
    const isFirstState = happened.kind === "state" && draft.rows.length === 0;
    draft.rows.push(isFirstState ? { ...event, at: null } : i);
    latest.set(node, draft);
  });
  return { header, drafts };
}

/** The recorder as if it had written only these parts. */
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
