// Separates the runs of tests that share an output, at the lines `raftfold: test NAME` among numbered lines.
//
// Such a line has no number, so a logger may have moved it, and tests may also share one cluster. It therefore begins a
// run only if no node keeps running across it, and no message crosses it.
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
  type ProcessLogs,
} from "../parse/process_log.ts";
import { splitExcerpt, splitLogs } from "./split_logs.ts";

/** A test's line that does not begin a run, although steps precede it. */
export interface IgnoredTestLine extends TestLine {
  readonly reason:
    | { readonly kind: "running"; readonly node: NodeId }
    | { readonly kind: "message" }
    | { readonly kind: "unordered" };
}

export interface MarkedRuns extends ProcessLogs {
  readonly ignored: readonly IgnoredTestLine[];
  /** The tests' lines that begin no run with steps, in order. */
  readonly spareLines: readonly number[];
  /** The given logs in which a node restarts and then continues from before that restart, as if it ran twice at once. */
  readonly interleaved: ReadonlySet<ProcessLog>;
}

/** Gives each log its run, and splits those that have steps of several. */
export function markRuns(
  numbered: ProcessLogs,
  unnumbered: ProcessLogs,
  spans: TestSpans,
  hooks: JoinHooks,
): MarkedRuns {
  const unordered = spans.unordered.map((one): IgnoredTestLine => ({ ...one, reason: { kind: "unordered" } }));
  const whole = {
    logs: [...unnumbered.logs, ...numbered.logs],
    excerpts: [...unnumbered.excerpts, ...numbered.excerpts],
  };
  if (spans.all.length === 0) return { ...whole, ignored: unordered, spareLines: [], interleaved: new Set() };
  const runs = new SpanRuns(spans, hooks);
  // A process without numbers stays whole. It has a place only if it shares a file with numbered lines.
  const spanOf = ({ recorder }: ProcessLog): TestSpan =>
    recorder?.place ? spans.at(recorder.place.first) : spans.outside;
  for (const log of unnumbered.logs) runs.take(log, () => spanOf(log));
  for (const log of numbered.logs) runs.take(log, ({ line }) => spans.at(line));
  runs.uniteByMessages(whole.logs.some(({ recorder }) => recorder?.isInLossyLog));
  const ignored = [...runs.ignored, ...unordered];
  // A program may print such lines for its own reasons. If none counts, a gap cannot stand for a lost one either.
  const testsWithSteps = new Set<string>();
  for (const log of unnumbered.logs) testsWithSteps.add(spanOf(log).testKey);
  for (const { events } of [...numbered.logs, ...numbered.excerpts]) {
    events.forEach((event) => {
      if (!isStatement(event)) testsWithSteps.add(spans.at(event.line).testKey);
    });
  }
  const beginsRun = (span: TestSpan): boolean =>
    span.name !== null && testsWithSteps.has(span.key) && runs.runOf(span) !== runs.runOf(span.previous ?? span);
  const spare = spans.all.filter((span) => span.name !== null && !beginsRun(span));
  const signs = { ignored, spareLines: spare.map(({ line }) => line), interleaved: runs.interleaved };
  if (!spans.all.some(beginsRun)) return { ...whole, ...signs };
  const runAt = (line: number): MarkedRun => runs.runOf(spans.at(line));
  return {
    logs: [
      ...unnumbered.logs.map((log) => ({ ...log, run: runs.runOf(spanOf(log)) })),
      ...splitLogs(numbered.logs, runAt, hooks),
    ],
    excerpts: [...unnumbered.excerpts, ...numbered.excerpts.flatMap((one) => splitExcerpt(one, runAt))],
    ...signs,
  };
}

/** The numbers of copies of one message. */
interface Copies {
  sent: number;
  received: number;
}

/** Unites the spans that belong to one run. */
class SpanRuns {
  readonly ignored: IgnoredTestLine[] = [];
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

  /** Folds a log to learn which nodes keep running, and what they send. */
  take(log: ProcessLog, spanOf: (event: LogEvent) => TestSpan): void {
    const fold = new LogFold("logged", this.#hooks.step);
    const latest = new Map<NodeId, TestSpan>();
    const beforeRestart = new Map<NodeId, Node>();
    log.events.forEach((event, i) => {
      if (i % EVENTS_PER_CALL === 0) this.#hooks.onMerged(0);
      if (isStatement(event)) return;
      const { happened, node } = event;
      const span = spanOf(event);
      const earlier = latest.get(node) ?? span;
      const state = fold.nodes.get(node);
      // A recorder writes no state for a node that starts in the state that the log has already given it.
      if (earlier !== span && happened.kind === "message" && state !== undefined && !isJustStarted(state)) {
        this.#uniteBack(span, earlier, { kind: "running", node });
      }
      if (happened.kind === "state" && !happened.isRepeated && state !== undefined) {
        const abandoned = beforeRestart.get(node);
        if (isJustStarted(happened.state)) beforeRestart.set(node, state);
        else if (abandoned !== undefined && isEqual(abandoned, happened.state)) this.interleaved.add(log);
      }
      latest.set(node, span);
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
    });
  }

  /**
   * Unites a run that receives a message which it has not sent with the run in which that message was still in flight.
   * Tests begin with the same messages, so within one output only the previous run counts, and only if no line is lost.
   */
  uniteByMessages(hasLostLines: boolean): void {
    const inFlight: { readonly key: number; readonly span: TestSpan }[] = [];
    const unsent: typeof inFlight = [];
    // After a gap, the test is unknown.
    for (const run of this.#sets.all.filter((run) => run.some(({ key, testKey }) => key === testKey))) {
      const totals = new Map<number, Copies>();
      const own = run.flatMap((span) => [...this.#messages.get(span) ?? []].map(([key, one]) => ({ key, span, one })));
      for (const { key, one } of own) {
        const total = entryOf(totals, key, noCopies);
        total.sent += one.sent;
        total.received += one.received;
      }
      for (const { key, one, span } of own) {
        const { received, sent } = entryOf(totals, key, noCopies);
        if (sent === 0) unsent.push({ key, span });
        else if (one.sent > 0 && sent > received) inFlight.push({ key, span });
      }
    }
    const senders = groupBy(inFlight, ({ key }) => key);
    for (const { key, span } of unsent) {
      for (const { span: sender } of senders.get(key) ?? []) {
        const run = this.#sets.of(span);
        if (run === this.#sets.of(sender)) continue;
        if (run.every(({ output }) => output !== sender.output)) this.#sets.unite(span, sender);
        const earlier = hasLostLines ? null : this.#runBefore(span);
        if (earlier !== null && this.#sets.of(earlier) === this.#sets.of(sender)) {
          this.#uniteBack(span, earlier, { kind: "message" });
        }
      }
    }
  }

  /** Call once all spans are united. */
  runOf(span: TestSpan): MarkedRun {
    const run = this.#sets.of(span);
    return entryOf(this.#runs, run, () => ({ tests: [...new Set(run.flatMap(({ name }) => name ?? []))] }));
  }

  /** The latest span with steps before `span` that belongs to another run. */
  #runBefore(span: TestSpan): TestSpan | null {
    let one = span.previous;
    while (one !== null && (!this.#messages.has(one) || this.#sets.of(one) === this.#sets.of(span))) one = one.previous;
    return one;
  }

  /** Unites `span` with `earlier`, and with the spans between them. */
  #uniteBack(span: TestSpan, earlier: TestSpan, reason: IgnoredTestLine["reason"]): void {
    for (let one = span; one !== earlier && one.previous !== null; one = one.previous) {
      const { line, name, previous } = one;
      if (this.#sets.of(one) === this.#sets.of(previous)) continue;
      // Each process of a test may write its line to the same output.
      if (name !== null && name !== previous.name) this.ignored.push({ line, name, reason });
      this.#sets.unite(one, previous);
    }
    this.#sets.unite(span, earlier);
  }
}

function noCopies(): Copies {
  return { sent: 0, received: 0 };
}
