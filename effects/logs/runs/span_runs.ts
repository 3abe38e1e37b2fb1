// Decides which spans of a test output belong to the same run of a cluster, for `marked_runs.ts`.
//
// A span reaches from one line `raftfold: test NAME` to the next. Each span starts as a run of its own. Two spans are
// united if a node keeps running from one into the other, or if a message that is sent in one arrives in the other.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { groupBy } from "../../base/group_by.ts";
import { DisjointSets } from "../../base/collections/disjoint_sets.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { MessageKeys } from "../../wire/message_keys.ts";
import { type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { isStatement } from "../events/statements.ts";
import { isEqual } from "../fold/host_contract/recent_steps.ts";
import { isJustStarted } from "../fold/host_contract/watcher.ts";
import { LogFold } from "../fold/log_fold.ts";
import type { TestLine, TestSpan, TestSpans } from "../parse/numbered/test_spans.ts";
import {
  dataDigestOf,
  EVENTS_PER_CALL,
  type JoinHooks,
  type MarkedRun,
  type ProcessLog,
} from "../parse/process_log.ts";

/** A test's line that does not begin a run, although steps precede it. */
export interface IgnoredTestLine extends TestLine {
  readonly reason:
    | { readonly kind: "running"; readonly node: NodeId }
    | { readonly kind: "message" }
    | { readonly kind: "unordered" };
}

/** A message, by the hash of its content, and a span in which it was sent or received. */
interface MessageInSpan {
  readonly key: number;
  readonly span: TestSpan;
}

/** How often one message was sent and received. */
interface Copies {
  sent: number;
  received: number;
}

/** Unites the spans that belong to one run. */
export class SpanRuns {
  readonly ignored: IgnoredTestLine[] = [];
  /** The logs in which a node restarts and then continues from before that restart, as if it ran twice at once. */
  readonly interleaved = new Set<ProcessLog>();
  readonly #sets: DisjointSets<TestSpan>;
  readonly #hooks: JoinHooks;
  readonly #keys = new MessageKeys();
  /** For each span with steps, its messages by their keys. */
  readonly #messages = new Map<TestSpan, Map<number, Copies>>();
  readonly #runs = new Map<readonly TestSpan[], MarkedRun>();

  constructor(spans: TestSpans, hooks: JoinHooks) {
    this.#sets = new DisjointSets([...groupBy([...spans.all, spans.outside], ({ key }) => key).values()]);
    this.#hooks = hooks;
  }

  /** Replays a log to learn which nodes keep running across spans, and what they send. */
  addLog(log: ProcessLog, spanOf: (event: LogEvent) => TestSpan): void {
    const fold = new LogFold("logged", this.#hooks.step);
    const latestSpans = new Map<NodeId, TestSpan>();
    const statesBeforeRestart = new Map<NodeId, Node>();
    log.events.forEach((event, i) => {
      if (i % EVENTS_PER_CALL === 0) this.#hooks.onMerged(0);
      if (isStatement(event)) return;
      const { happened, node } = event;
      const span = spanOf(event);
      const previousSpan = latestSpans.get(node) ?? span;
      latestSpans.set(node, span);

      const state = fold.nodes.get(node);
      if (state !== undefined && happened.kind === "message") {
        // A recorder writes no state for a node that starts in the state that the log has already given it.
        const keepsRunning = previousSpan !== span && !isJustStarted(state);
        if (keepsRunning) this.#uniteBack(span, previousSpan, { kind: "running", node });
      }
      if (state !== undefined && happened.kind === "state" && !happened.isRepeated) {
        const abandoned = statesBeforeRestart.get(node);
        if (isJustStarted(happened.state)) statesBeforeRestart.set(node, state);
        else if (abandoned !== undefined && isEqual(abandoned, happened.state)) this.interleaved.add(log);
      }
      this.#countMessages(span, event, fold);
    });
  }

  /** Passes the event to `fold`, and counts the message that it delivers and those that it causes. */
  #countMessages(span: TestSpan, event: LogEvent, fold: LogFold): void {
    const messages = entryOf(this.#messages, span, () => new Map());
    const copiesOf = (message: PeerMessage): Copies =>
      entryOf(messages, this.#keys.hashOf(message, message.to) + dataDigestOf(message), noCopies);

    const received = peerMessageOf(event);
    if (received !== null) copiesOf(received).received++;
    for (const { outbox } of fold.take(event)) {
      forEachSent(outbox, (message) => {
        if (isFromPeer(message)) copiesOf(message).sent++;
      });
    }
  }

  /**
   * Unites a run that receives a message which it has not sent with the run in which that message was still in flight.
   * Tests begin with the same messages, so within one output only the previous run counts, and only if no line is lost.
   */
  uniteByMessages({ hasLostLines }: { readonly hasLostLines: boolean }): void {
    const { inFlight, unsent } = this.#findUnmatchedMessages();
    const senders = groupBy(inFlight, ({ key }) => key);
    for (const { key, span } of unsent) {
      for (const { span: sender } of senders.get(key) ?? []) {
        const run = this.#sets.of(span);
        if (run === this.#sets.of(sender)) continue;
        if (run.every(({ output }) => output !== sender.output)) this.#sets.unite(span, sender);
        const earlier = hasLostLines ? null : this.#runBefore(span);
        if (earlier !== null && this.#inSameRun(earlier, sender)) this.#uniteBack(span, earlier, { kind: "message" });
      }
    }
  }

  /** The messages that a run sends more often than it receives them, and those that it receives but never sends. */
  #findUnmatchedMessages(): { readonly inFlight: MessageInSpan[]; readonly unsent: MessageInSpan[] } {
    const inFlight: MessageInSpan[] = [];
    const unsent: MessageInSpan[] = [];
    // A span that follows a gap in the line numbers belongs to an unknown test.
    const runsOfKnownTests = this.#sets.all.filter((run) => run.some(({ key, testKey }) => key === testKey));
    for (const run of runsOfKnownTests) {
      const totals = this.#totalsOf(run);
      for (const span of run) {
        for (const [key, copies] of this.#messages.get(span) ?? []) {
          const total = entryOf(totals, key, noCopies);
          if (total.sent === 0) unsent.push({ key, span });
          else if (copies.sent > 0 && total.sent > total.received) inFlight.push({ key, span });
        }
      }
    }
    return { inFlight, unsent };
  }

  #totalsOf(run: readonly TestSpan[]): Map<number, Copies> {
    const totals = new Map<number, Copies>();
    for (const span of run) {
      for (const [key, { received, sent }] of this.#messages.get(span) ?? []) {
        const total = entryOf(totals, key, noCopies);
        total.sent += sent;
        total.received += received;
      }
    }
    return totals;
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
    while (current !== null && (!this.#messages.has(current) || this.#inSameRun(current, span))) {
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

function noCopies(): Copies {
  return { sent: 0, received: 0 };
}
