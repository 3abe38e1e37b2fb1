// One step of a packed timeline (`packed_timeline.ts`). Its cheap properties are read from columns. Its message, outbox and
// deliveries are getters, because they replay the block that contains the step.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Step } from "../../../core/step.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { Place } from "../../recording/mod.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { forEachSent } from "../../../core/message_origin.ts";
import type { BlockReplayer } from "./block.ts";
import type { NodeUptime } from "./node_uptime.ts";
import type { StepOrder } from "./order.ts";
import type {
  Delivery,
  Fate,
  Replacement,
  Timeline,
  TimelineColumns,
  TimelineEvidence,
  TimelineStep,
} from "./timeline.ts";
import type { PackedTrack } from "./track.ts";

export interface TimelineParts {
  readonly tracks: readonly PackedTrack[];
  readonly ordered: StepOrder;
  readonly uptime: NodeUptime;
  readonly columns: TimelineColumns;
  readonly evidence: TimelineEvidence;
  readonly replacements: readonly Replacement[];
  readonly duplicateId?: Timeline["duplicateId"];
  readonly disruptions: Timeline["disruptions"];
  /** Whether times are recorded. */
  readonly timed: boolean;
  readonly step: (node: Node, message: Message) => Step;
}

/** A step and the block that contains it. */
export interface LocatedStep {
  readonly block: BlockReplayer;
  /** The step's position in the block. */
  readonly at: number;
}

export class PackedStep implements TimelineStep {
  readonly number: number;
  readonly node: NodeId;
  readonly run: number;
  readonly step: number;
  readonly at: number | null;
  readonly cause: number | null;
  readonly place: Place;

  readonly #parts: TimelineParts;
  readonly #position: number;
  readonly #locate: (position: number) => LocatedStep;

  constructor(parts: TimelineParts, position: number, locate: (position: number) => LocatedStep) {
    this.#parts = parts;
    this.#position = position;
    this.#locate = locate;
    const { ordered, timed, tracks } = parts;
    const track = tracks[ordered.track[position]];
    const local = ordered.local[position];
    const { places, recordFirsts, runs } = track;
    const run = runs[lastUpTo(runs.length, (i) => runs[i].first, local)];
    this.number = position + 1;
    this.node = track.node;
    this.run = run.run;
    this.step = run.before + local - run.first + 1;
    this.at = timed ? ordered.at[position] : null;
    this.cause = ordered.cause[position] === 0 ? null : ordered.cause[position];
    this.place = places[lastUpTo(recordFirsts.length, (i) => recordFirsts[i], local)];
  }

  get message(): Message {
    const { at, block } = this.#locate(this.#position);
    return block.message(at);
  }

  get outbox(): Outbox {
    const { at, block } = this.#locate(this.#position);
    return block.outbox(at);
  }

  get deliveries(): readonly Delivery[] {
    const { ordered: { fates, local, track }, tracks } = this.#parts;
    const { bases, superseded } = fates;
    const t = track[this.#position];
    let next = bases[t] + tracks[t].sendsBefore[local[this.#position]];
    const deliveries: Delivery[] = [];
    forEachSent(this.outbox, (sent) => {
      const message = next++;
      const received = fates.received[message];
      const duplicates = fates.duplicates.get(message) ?? [];
      const isSuperseded = superseded[message] === 1;
      const to = "to" in sent ? sent.to : this.node;
      if (received === 0 && sent.type === "Persisted") return; // a later one has replaced it
      const ignored = this.#ignoredIn(received);
      if (isSuperseded) {
        deliveries.push({ message: sent, to, fate: "unknown", received: null, duplicates, isSuperseded });
      } else if (ignored !== null) {
        deliveries.push({ message: sent, to, fate: "lost", received: null, duplicates, ignored });
      } else {
        deliveries.push({ message: sent, to, fate: this.#fateOf(to, message), received: received || null, duplicates });
      }
    });
    return deliveries;
  }

  /** Checks the column first, because reading a step's message may replay its block. */
  #ignoredIn(step: number): Delivery["ignored"] | null {
    if (step === 0 || this.#parts.columns.message[step - 1] !== MESSAGE_TYPES.code("MessageIgnored")) return null;
    const { at, block } = this.#locate(step - 1);
    const message = block.message(at);
    if (message.type !== "MessageIgnored") return null;
    const { moveReason, reason } = message;
    return { step, reason, ...moveReason && { moveReason } };
  }

  #fateOf(to: NodeId, message: number): Fate {
    const { ordered: { fates, late }, uptime } = this.#parts;
    const received = fates.received[message];
    if (received !== 0) return late.has(received) ? "late" : "received";
    return uptime.fateOfUnreceived(this.node, to, message);
  }
}
