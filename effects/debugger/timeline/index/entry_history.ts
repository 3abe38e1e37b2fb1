// Collects the steps that wrote, sent, acknowledged, committed and applied the entries at one index.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, NodeId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Timeline, TimelineStep } from "../timeline.ts";
import { commitAfter } from "./steps.ts";
import { type SentDelivery, sentIn } from "./step_contents.ts";
import { type EntryCopy, initialCopy, NO_EVENTS } from "./entry_copy.ts";

/** The history of one entry, identified by index and term. */
export interface EntryHistory {
  readonly entry: Entry;
  /** The leader and step that created the entry; null if that step is not recorded. */
  readonly appended: { readonly step: number; readonly leader: NodeId } | null;
  /** One copy for each time a node appended the entry. */
  readonly copies: EntryCopy[];
  /** The appends that carried the entry. */
  readonly sends: SentDelivery[];
  /** The responses that acknowledged the entry. */
  readonly acks: SentDelivery[];
  /** The nodes whose acknowledgement a leader received, even if the input lacks the step that sent it. */
  readonly acknowledgedBy: Set<NodeId>;
}

/** The history of all entries at one index. */
export interface IndexHistory {
  /** In order of first appearance. */
  readonly entries: readonly EntryHistory[];
  /** The nodes that skipped the index by installing a snapshot. */
  readonly covered: readonly { readonly node: NodeId; readonly step: number }[];
}

export function indexHistory(timeline: Timeline, index: number): IndexHistory {
  const collector = new HistoryCollector(index);
  for (const node of timeline.nodes) collector.begin(timeline.state(0).get(node));
  for (let number = 1; number <= timeline.length; number++) {
    // The column is checked first, because reading the state may replay steps.
    const isFarBelowIndex = commitAfter(timeline, number) < index && timeline.after(number).log.last.index + 1 < index;
    if (isFarBelowIndex) continue;
    collector.step(timeline.step(number), timeline.before(number), timeline.after(number));
  }
  return collector;
}

/** Compares each node's entry at one index before and after every step. */
class HistoryCollector implements IndexHistory {
  readonly entries: EntryHistory[] = [];
  readonly covered: { node: NodeId; step: number }[] = [];
  readonly #index: number;
  /** Each node's latest entry at the index, and the run in which it was seen. */
  readonly #last = new Map<NodeId, { readonly run: number | null; readonly entry: Entry | null }>();

  constructor(index: number) {
    this.#index = index;
  }

  begin(state: Node | undefined): void {
    if (state === undefined) return;
    const entry = this.#entryIn(state);
    this.#last.set(state.id, { run: null, entry });
    if (entry !== null) this.#add(entry, initialCopy(state, this.#index), null);
  }

  step(step: TimelineStep, before: Node, after: Node): void {
    this.#noteRestart(step, before);
    const previous = this.#entryIn(before);
    const current = this.#entryIn(after);
    this.#last.set(step.node, { run: step.run, entry: current });

    if (previous?.term !== current?.term) this.#noteReplacement(step, before, after);
    if (current !== null) this.#noteProgress(step, current, before, after);
    if (current !== null && after.role === "leader") this.#noteAcknowledgement(step.message, current, after.term);

    const holdsEntry = previous !== null || current !== null;
    const becomesCompacted = this.#isCompacted(after) && !this.#isCompacted(before);
    if (becomesCompacted && !holdsEntry) this.covered.push({ node: step.node, step: step.number });
    if (holdsEntry || this.entries.length > 0) this.#noteMessages(step, before);
  }

  /** Detects an entry that was lost or reappeared across a restart. */
  #noteRestart({ node, number, run }: TimelineStep, before: Node): void {
    const last = this.#last.get(node);
    if (last === undefined || last.run === run) return;
    const entry = this.#entryIn(before);
    if (entry?.term === last.entry?.term || this.#isCompacted(before)) return;
    if (last.entry !== null) {
      const copy = this.#copyOn(node, last.entry);
      if (copy !== null) copy.lost = number;
    }
    if (entry !== null) this.#add(entry, initialCopy(before, this.#index), null);
  }

  #add(entry: Entry, copy: EntryCopy, appended: EntryHistory["appended"]): void {
    const known = this.#historyOf(entry);
    if (known === null) {
      this.entries.push({ entry, appended, copies: [copy], sends: [], acks: [], acknowledgedBy: new Set() });
    } else known.copies.push(copy);
  }

  /** The node's entry at the index has changed in this step: it was appended, overwritten, truncated or compacted. */
  #noteReplacement({ message, node, number }: TimelineStep, before: Node, after: Node): void {
    const previous = this.#entryIn(before);
    const overwritten = previous === null || this.#isCompacted(after) ? null : this.#copyOn(node, previous);
    if (overwritten !== null) overwritten.replaced = number;

    const current = this.#entryIn(after);
    if (current === null) return;
    // An entry that does not arrive in an `Append` is created by this node, as the leader.
    const appended = message.type === "Append" ? null : { step: number, leader: before.id };
    this.#add(current, { ...NO_EVENTS, node, written: number }, appended);
  }

  #noteProgress({ node, number, outbox }: TimelineStep, entry: Entry, before: Node, after: Node): void {
    const copy = this.#copyOn(node, entry);
    if (copy === null) return;
    const index = this.#index;
    if (after.stable >= index) copy.durable ??= number;
    if (after.commit >= index && before.commit < index) copy.committed ??= number;
    if (after.applied >= index && before.applied < index) copy.applied ??= number;
    const isPassed = outbox.some((effect) =>
      effect.type === "Apply" && effect.entries.some((sent) => sent.index === index)
    );
    if (isPassed) copy.passed ??= number;
  }

  #noteAcknowledgement(message: Message, entry: Entry, term: number): void {
    if (message.type !== "AppendResponse" || message.term !== term || O.isSome(message.hint)) return;
    if (message.index >= this.#index) this.#historyOf(entry)?.acknowledgedBy.add(message.from);
  }

  #noteMessages(step: TimelineStep, before: Node): void {
    for (const delivery of sentIn(step)) {
      const { from, message, to } = delivery;
      if (to === from) continue;
      if (message.type === "Append") {
        const entry = message.entries.find((candidate) => candidate.index === this.#index);
        if (entry !== undefined) this.#historyOf(entry)?.sends.push(delivery);
      }
      if (message.type === "AppendResponse" && O.isNone(message.hint) && message.index >= this.#index) {
        this.#acknowledged(step.message, before)?.acks.push(delivery);
      }
    }
  }

  /** The entry that the node acknowledges in its response to `message`. */
  #acknowledged(message: Message, before: Node): EntryHistory | null {
    if (message.type !== "Append") return null;
    const sent = message.entries.find(({ index }) => index === this.#index) ?? this.#entryIn(before);
    return sent === null ? null : this.#historyOf(sent);
  }

  #isCompacted({ log }: Node): boolean {
    return log.snapshot.index >= this.#index;
  }

  #entryIn({ log }: Node): Entry | null {
    return this.#index >= log.first && this.#index <= log.last.index ? log.at(this.#index) : null;
  }

  #historyOf({ term }: Entry): EntryHistory | null {
    return this.entries.find(({ entry }) => entry.term === term) ?? null;
  }

  #copyOn(node: NodeId, entry: Entry): EntryCopy | null {
    return this.#historyOf(entry)?.copies.findLast((copy) => copy.node === node) ?? null;
  }
}
