// Splits one `ProcessLog` that several tests have shared into a part for each run. A part is a smaller `ProcessLog`.
//
// Later stages expect each `ProcessLog` to stand alone, so every part must begin with the states of its nodes. The
// recorder writes them only in the header, which is the log's first line, and after a restart. The other states are
// computed by folding the log.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import type { Events, LogEvent } from "../events/log_event.ts";
import { LogFold } from "../fold/log_fold.ts";
import { EVENTS_PER_CALL, type JoinHooks, type MarkedRun, type ProcessLog, stateOf } from "../parse/process_log.ts";

/** The run to which a line belongs. */
export type RunAt = (line: number) => MarkedRun;

/** The events of one run in a log. */
interface Draft {
  /** The states that its nodes take over from the log's header. */
  readonly headerStates: LogEvent[];
  /** Its other events. To save memory, an event of the log is given by its position. An added state is given itself. */
  readonly events: (number | LogEvent)[];
}

/** The parts of one log, in the order in which their runs first appear. */
export function splitLog(log: ProcessLog, runAt: RunAt, hooks: JoinHooks): readonly ProcessLog[] {
  const firstRun = runAt(log.headerLine);
  if (log.events.every(({ line }) => runAt(line) === firstRun)) return [{ ...log, run: firstRun }];

  const { drafts, headerStates } = divideEvents(log, runAt, hooks);
  // A node that never takes a step still belongs to the first run, unless the log begins in the middle of that run.
  const idleStates = log.isResumed ? [] : [...log.implied, ...headerStates.values()];
  return [...drafts].map(([run, draft]) => partOf(log, run, draft, run === firstRun ? idleStates : []));
}

/** `fallbackStates` apply to the nodes that have no state in the draft. */
function partOf(log: ProcessLog, run: MarkedRun, draft: Draft, fallbackStates: readonly LogEvent[]): ProcessLog {
  const events = LazyList.of([...draft.headerStates, ...draft.events])
    .map((event) => typeof event === "number" ? log.events.get(event) : event);
  const starts = firstStatesIn(events);
  const implied = fallbackStates.filter(({ node }) => !starts.has(node));
  return { ...log, run, starts, events, implied, isResumed: log.isResumed && draft.headerStates.length > 0 };
}

function firstStatesIn(events: Events): ReadonlyMap<NodeId, Node> {
  const states = new Map<NodeId, Node>();
  for (const state of events.map(stateOf)) {
    if (state !== null && !states.has(state.id)) states.set(state.id, state);
  }
  return states;
}

function divideEvents({ events, headerLine }: ProcessLog, runAt: RunAt, { onMerged, step }: JoinHooks): EventDivider {
  const divider = new EventDivider(headerLine, runAt);
  const fold = new LogFold("logged", step);
  events.forEach((event, i) => {
    if (i % EVENTS_PER_CALL === 0) onMerged(0); // reports progress, although nothing is merged yet
    divider.add(event, i, fold.nodes.get(event.node));
    fold.take(event);
  });
  return divider;
}

/** Assigns the events of one log to their runs, and adds a node's state wherever its next step is in another run. */
class EventDivider {
  readonly drafts = new Map<MarkedRun, Draft>();
  /** The state that the log's header gives each node. */
  readonly headerStates = new Map<NodeId, LogEvent>();
  /** The draft that has each node's latest event. */
  readonly #latestDrafts = new Map<NodeId, Draft>();

  constructor(readonly headerLine: number, readonly runAt: RunAt) {}

  /** Adds the event at `position` of the log. `state` is its node's state before the event, if it has one. */
  add(event: LogEvent, position: number, state: Node | undefined): void {
    const { happened, line, node } = event;
    if (line === this.headerLine && happened.kind === "state") {
      this.headerStates.set(node, event);
      return;
    }
    const draft = entryOf(this.drafts, this.runAt(line), (): Draft => ({ headerStates: [], events: [] }));
    const entersRun = happened.kind === "message" && this.#latestDrafts.get(node) !== draft;
    if (entersRun && state !== undefined) this.#addStartState(draft, event, state);
    // Like a header, a part's first state has no time. The merge then puts it before the steps of the other nodes.
    const isFirstState = happened.kind === "state" && draft.events.length === 0;
    draft.events.push(isFirstState ? { ...event, at: null } : position);
    this.#latestDrafts.set(node, draft);
  }

  /** A node without earlier events still has its state from the header. Any other gets the folded `state`. */
  #addStartState(draft: Draft, { line, node }: LogEvent, state: Node): void {
    const fromHeader = this.#latestDrafts.has(node) ? undefined : this.headerStates.get(node);
    if (fromHeader !== undefined) draft.headerStates.push(fromHeader);
    else draft.events.push({ node, at: null, line, happened: { kind: "state", state } });
  }
}
