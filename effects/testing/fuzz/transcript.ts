// Records one fuzz run in two forms: a message log, which the checker of `replay` reads, and a history with the simulated times.
//
// The checker must know which request each response answers. raftfold's own messages say so (`isOwn`). For any other
// implementation it is inferred from timing, and earlier lines are rewritten if that inference turns out to be unsafe.
import { describeFact, type FactKind, formatOwnDelivery } from "../../logs/mod.ts";
import type { Clock } from "../../base/clock/clock.ts";
import { MessageReader } from "./messages.ts";
import { isDistinctive, jsonOfPart, type Part } from "./own_messages.ts";
import { type Delivery, type Envelope, lineOf } from "./envelope.ts";
import { ForeignTraffic } from "./foreign_traffic.ts";
import { OwnTraffic } from "./own_traffic.ts";

interface EnvelopeEvent {
  readonly kind: "send" | "delivery";
  readonly envelope: Envelope;
}

export interface NodeEvent {
  readonly kind: "crash" | "write" | "apply" | "restore" | "compaction";
  readonly node: number;
  /** The index that was applied, restored or compacted, as the node reports it. Otherwise 0. */
  readonly index: number;
}

/** What the driver saw. Unlike the log, the history has times, lost messages and writes to the store. */
export type HistoryEvent = (EnvelopeEvent | NodeEvent) & {
  /** The simulated time in milliseconds. */
  readonly at: number;
  /** The line of the log that shows the event. For a send or a write, which have none, the line before it. */
  readonly line: number;
};

/** Only the reducer's messages have one of these fields beside a type. The test keeps other messages cheap. */
const OWN_FIELD = /(?:transfer|read)\\*":/;
/** The position in `lines` of the line that lists the voters. */
const VOTERS_LINE = 1;

export class Transcript {
  readonly reader: MessageReader = new MessageReader();
  readonly lines: string[];
  readonly history: HistoryEvent[] = [];
  /** Whether the nodes are hosts of the reducer. Its messages say what they answer, so nothing is inferred for them. */
  isOwn = false;
  readonly #deliveries: Delivery[] = [];
  readonly #foreign = new ForeignTraffic(this.reader);
  readonly #own = new OwnTraffic();

  constructor(readonly clock: Clock, name: string, voters: readonly number[]) {
    this.lines = [`raftfold: test ${name}`, `raftfold: voters ${voters.join(" ")}`];
    this.addFact("start");
  }

  addFact(kind: FactKind, node?: number, index?: number): void {
    if (kind === "crash" && node !== undefined) this.#own.addCrash(node);
    this.lines.push(`# ${this.clock.now()} ms: ${describeFact(kind, node, index)}`);
    const isNodeEvent = kind === "crash" || kind === "compaction" || kind === "restore";
    if (isNodeEvent && node !== undefined) this.addNodeEvent(kind, node, index);
  }

  /** Call after adding the line that shows the event, if it has one. */
  addNodeEvent(kind: NodeEvent["kind"], node: number, index: number = 0): void {
    this.history.push({ kind, node, index, at: this.clock.now(), line: this.lines.length });
  }

  addSend(envelope: Envelope): void {
    this.history.push({ kind: "send", envelope, at: this.clock.now(), line: this.lines.length });
    if (!this.isOwn && OWN_FIELD.test(envelope.body) && this.partsOf(envelope).some(isDistinctive)) {
      this.isOwn = true;
      this.#rewriteAll();
    }
    if (this.isOwn) {
      const voters = this.#own.addSend(envelope);
      if (voters !== null) this.lines[VOTERS_LINE] = `raftfold: voters ${voters.join(" ")}`;
    } else if (this.#foreign.addSend(envelope) === "guessesWithdrawn") this.#rewriteAll();
  }

  /** A line for a message that has been sent, which the reader can parse before the message arrives. */
  previewOf(envelope: Envelope): string {
    if (this.isOwn) return formatOwnDelivery(envelope.from, envelope.to, this.partsOf(envelope).map(jsonOfPart));
    return lineOf({ envelope, line: 0, isDuplicate: false, replies: 0 });
  }

  addDelivery(envelope: Envelope, isDuplicate: boolean): Delivery {
    if (this.isOwn && this.#own.mayPredateCrash(envelope)) this.addFact("sentBeforeCrash", envelope.from);
    const delivery = { envelope, isDuplicate, line: this.lines.length + 1, replies: 0 };
    this.#deliveries.push(delivery);
    this.history.push({ kind: "delivery", envelope, at: this.clock.now(), line: delivery.line });
    if (!this.isOwn) this.#foreign.addDelivery(envelope);
    this.#write(delivery);
    return delivery;
  }

  #rewriteAll(): void {
    for (const delivery of this.#deliveries) this.#write(delivery);
  }

  #write(delivery: Delivery): void {
    if (this.isOwn) delivery.ownLine = this.#own.lineFor(delivery.envelope);
    this.lines[delivery.line - 1] = delivery.ownLine ?? this.#foreign.lineFor(delivery);
  }

  /** The reducer's messages in an envelope, and the values that may hold more. */
  partsOf(envelope: Envelope): readonly Part[] {
    return this.#own.partsOf(envelope);
  }
}
