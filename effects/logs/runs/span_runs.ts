// Decides which spans of a test output belong to the same run of a cluster, for `marked_runs.ts`.
//
// A span reaches from one line `raftfold: test NAME` to the next. Each span starts as a run of its own. Two spans are
// united if a node keeps running from one into the other, or if a message that is sent in one arrives in the other.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { groupBy } from "../../base/group_by.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import type { LogEvent } from "../events/log_event.ts";
import { isStatement } from "../events/statements.ts";
import { isEqual } from "../fold/host_contract/recent_steps.ts";
import { isJustStarted } from "../fold/host_contract/watcher.ts";
import { LogFold } from "../fold/log_fold.ts";
import type { TestLine, TestSpan, TestSpans } from "../parse/numbered/test_spans.ts";
import { EVENTS_PER_CALL, type JoinHooks, type MarkedRun, type ProcessLog } from "../parse/process_log.ts";
import { SpanMessages } from "./span_messages.ts";

/** A test's line that does not begin a run, although steps precede it. */
export interface IgnoredTestLine extends TestLine {
  readonly reason:
    | { readonly kind: "running"; readonly node: NodeId }
    | { readonly kind: "message" }
    | { readonly kind: "unordered" };
}

/** Unites the spans that belong to one run. */
export class SpanRuns {
  readonly ignored: IgnoredTestLine[] = [];
  /** The logs in which a node restarts and then continues from before that restart, as if it ran twice at once. */
  readonly interleaved = new Set<ProcessLog>();
  readonly #sets: DisjointSets<TestSpan>;
  readonly #hooks: JoinHooks;
  readonly #messages = new SpanMessages();
  readonly #runs = new Map<readonly TestSpan[], MarkedRun>();

  constructor(spans: TestSpans, hooks: JoinHooks) {
    this.#sets = new DisjointSets([...groupBy([...spans.all, spans.outside], ({ key }) => key).values()]);
    this.#hooks = hooks;
  }

  /** Replays a log to learn which nodes keep running across spans, and what they send. */
  addLog(log: ProcessLog, spanOf: (event: LogEvent) => TestSpan): void {
    const fold = new LogFold("logged", this.#hooks.step);
    const latestSpans = new Map<NodeId, TestSpan>();
    const restarts = new RestartWatch();
    log.events.forEach((event, i) => {
      if (i % EVENTS_PER_CALL === 0) this.#hooks.onMerged(0); // reports progress, although nothing is merged yet
      if (isStatement(event)) return;
      const { node } = event;
      const span = spanOf(event);
      const previousSpan = latestSpans.get(node) ?? span;
      latestSpans.set(node, span);

      const state = fold.nodes.get(node);
      if (previousSpan !== span && keepsRunning(event, state)) {
        this.#uniteBack(span, previousSpan, { kind: "running", node });
      }
      if (restarts.resumesAbandonedState(event, state)) this.interleaved.add(log);
      this.#messages.count(span, event, fold);
    });
  }

  /**
   * Unites a run that receives a message which it has not sent with the run in which that message was still in flight.
   * Tests begin with the same messages, so within one output only the previous run counts, and only if no line is lost.
   */
  uniteByMessages({ hasLostLines }: { readonly hasLostLines: boolean }): void {
    // A span that follows a gap in the line numbers belongs to an unknown test.
    const runsOfKnownTests = this.#sets.all.filter((run) => run.some(({ key, testKey }) => key === testKey));
    const { inFlight, unsent } = this.#messages.unmatchedIn(runsOfKnownTests);
    const senders = groupBy(inFlight, ({ key }) => key);
    for (const { key, span } of unsent) {
      for (const sender of senders.get(key) ?? []) this.#uniteWithSender(span, sender.span, hasLostLines);
    }
  }

  #uniteWithSender(receiver: TestSpan, sender: TestSpan, hasLostLines: boolean): void {
    if (this.#inSameRun(receiver, sender)) return;
    const isInOtherOutput = this.#sets.of(receiver).every(({ output }) => output !== sender.output);
    if (isInOtherOutput) this.#sets.unite(receiver, sender);
    const earlier = hasLostLines ? null : this.#runBefore(receiver);
    if (earlier !== null && this.#inSameRun(earlier, sender)) this.#uniteBack(receiver, earlier, { kind: "message" });
  }

  #inSameRun(a: TestSpan, b: TestSpan): boolean {
    return this.#sets.of(a) === this.#sets.of(b);
  }

  /** The run of a span. Call it only after `uniteByMessages`. */
  runOf(span: TestSpan): MarkedRun {
    const run = this.#sets.of(span);
    return entryOf(this.#runs, run, () => ({ tests: [...new Set(run.flatMap(({ name }) => name ?? []))] }));
  }

  /** The latest span with steps before `span` that belongs to another run. */
  #runBefore(span: TestSpan): TestSpan | null {
    let current = span.previous;
    while (current !== null && (!this.#messages.hasSteps(current) || this.#inSameRun(current, span))) {
      current = current.previous;
    }
    return current;
  }

  /** Unites `span` with `earlier`, and with the spans between them. */
  #uniteBack(span: TestSpan, earlier: TestSpan, reason: IgnoredTestLine["reason"]): void {
    for (let current = span; current !== earlier && current.previous !== null; current = current.previous) {
      const { line, name, previous } = current;
      if (this.#inSameRun(current, previous)) continue;
      // Each process of a test may write its line to the same output.
      if (name !== null && name !== previous.name) this.ignored.push({ line, name, reason });
      this.#sets.unite(current, previous);
    }
    this.#sets.unite(span, earlier);
  }
}

/** Whether the event is a step of a node that is not fresh. A recorder writes no state for a restart into the same state. */
function keepsRunning({ happened }: LogEvent, state: Node | undefined): boolean {
  return happened.kind === "message" && state !== undefined && !isJustStarted(state);
}

/** Remembers the state that each node of one log had before its latest restart. */
class RestartWatch {
  readonly #abandoned = new Map<NodeId, Node>();

  /** Whether the event returns its node to that state. `current` is the node's state before the event. */
  resumesAbandonedState({ happened, node }: LogEvent, current: Node | undefined): boolean {
    if (current === undefined || happened.kind !== "state" || happened.isRepeated) return false;
    if (isJustStarted(happened.state)) {
      this.#abandoned.set(node, current);
      return false;
    }
    const abandoned = this.#abandoned.get(node);
    return abandoned !== undefined && isEqual(abandoned, happened.state);
  }
}
