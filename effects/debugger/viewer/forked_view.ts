// Presents a fork as a `Timeline`, so that the viewer can draw it: the original steps up to the fork point, then the
// recomputed steps.
//
// A fork lists only steps, so this file pairs their sends with their receipts again. A "send id" such as `12 0` names the
// first message of step 12.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { ForkedStep, ForkedTimeline } from "../edit/fork_timeline.ts";
import { messageKey } from "../edit/forked_network.ts";
import {
  type Delivery,
  MARKS,
  type Timeline,
  type TimelineColumns,
  type TimelineRun,
  type TimelineStep,
} from "../timeline/timeline.ts";
import { marksOf } from "../timeline/track.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { ROLE_NAMES } from "../../wire/names.ts";
import { forEachSent } from "../../../core/message_origin.ts";
import { restartedStates } from "../timeline/index/disruptions.ts";
import { type ForkedRuns, forkedRuns } from "./forked_runs.ts";
import { pushTo } from "../../base/collections/push_to.ts";

/** A forked step that has a message. A restart is merged into the node's next step. */
type AddedStep = ForkedStep & { readonly message: Message };

export class ForkedView implements Timeline {
  readonly nodes: readonly NodeId[];
  readonly length: number;
  readonly runs: readonly TimelineRun[];
  readonly columns: TimelineColumns;
  readonly disruptions: Timeline["disruptions"];
  /** By the key of a message, the last step after which the network loses such a message. */
  readonly #lastLosses: ReadonlyMap<string, number>;
  readonly #base: Timeline;
  readonly #forkPoint: number;
  readonly #steps: readonly AddedStep[];
  readonly #causes: Int32Array;
  readonly #positions: ForkedRuns["positions"];
  /** The receiving step of each message, by its send id. */
  readonly #received = new Map<string, number>();
  /** Maps a recorded step's number to its number in the fork. */
  readonly #numbersInFork = new Map<number, number>();
  readonly #statesAtFork: ReadonlyMap<NodeId, Node>;

  /** `forked` is a fork of `base`. */
  constructor(base: Timeline, forked: ForkedTimeline) {
    const { at, steps } = forked;
    const { positions, runs } = forkedRuns(base, forked);
    this.#base = base;
    this.#positions = positions;
    this.#forkPoint = at;
    this.#steps = steps.filter(hasMessage);
    this.#statesAtFork = base.state(at);
    this.nodes = base.nodes;
    this.length = at + this.#steps.length;
    this.runs = runs;
    this.disruptions = forked.disruptions;
    const losses = (forked.disruptions ?? []).filter((disruption) => disruption.type === "loss");
    this.#lastLosses = new Map(losses.map(({ after, message }) => [messageKey(message), after]));
    for (const [i, { recorded }] of this.#steps.entries()) {
      if (recorded !== null) this.#numbersInFork.set(recorded, at + i + 1);
    }
    this.#causes = this.#findCauses();
    this.columns = this.#buildColumns();
  }

  step(number: number): TimelineStep {
    if (number <= this.#forkPoint) return this.#sharedStep(number);
    const { message, node, outbox } = this.#added(number);
    const cause = this.#causes[number - this.#forkPoint - 1];
    const deliveries: Delivery[] = [];
    forEachSent(outbox, (sent) => {
      if (sent.type === "Persisted") return;
      const received = this.#received.get(sendIdOf(number, deliveries.length)) ?? null;
      const fateIfMissing = received === null && this.#isLoss(number, sent) ? "lost" : "unknown";
      const fate = received === null ? fateIfMissing : "received";
      deliveries.push({ message: sent, to: sent.to, fate, received, duplicates: [] });
    });
    const place = { file: "fork", at: number, unit: "line" as const };
    const at = this.columns.at[number - 1];
    return {
      number,
      node,
      ...this.#positions[number - this.#forkPoint - 1],
      at: Number.isNaN(at) ? null : at,
      message,
      outbox,
      cause: cause === 0 ? null : cause,
      deliveries,
      place,
    };
  }

  state(number: number): ReadonlyMap<NodeId, Node> {
    if (number <= this.#forkPoint) return new Map([...this.#base.state(number), ...restartedStates(this, number)]);
    const latest = new Map<NodeId, Node>();
    for (let i = number - this.#forkPoint - 1; i >= 0 && latest.size < this.nodes.length; i--) {
      const { after, node } = this.#steps[i];
      if (!latest.has(node)) latest.set(node, after);
    }
    return new Map([...this.#statesAtFork, ...latest, ...restartedStates(this, number)]);
  }

  before(number: number): Node {
    return number <= this.#forkPoint ? this.#base.before(number) : this.#added(number).before;
  }

  after(number: number): Node {
    return number <= this.#forkPoint ? this.#base.after(number) : this.#added(number).after;
  }

  find(node: NodeId, run: number, step: number): number | null {
    const number = this.#base.find(node, run, step);
    if (number !== null && number <= this.#forkPoint) return number;
    const at = this.#positions.findIndex((position, i) =>
      position.step === step && position.run === run && this.#steps[i].node === node
    );
    return at < 0 ? null : this.#forkPoint + at + 1;
  }

  #added(number: number): AddedStep {
    const step = this.#steps[number - this.#forkPoint - 1];
    if (step === undefined) {
      throw new RangeError(`There is no step ${number}: the steps are numbered from 1 to ${this.length}.`);
    }
    return step;
  }

  /** A step of the shared history. Its messages may be delivered differently in the fork. */
  #sharedStep(number: number): TimelineStep {
    const step = this.#base.step(number);
    const deliveries = step.deliveries.map((delivery): Delivery => {
      if (delivery.received === null || delivery.received <= this.#forkPoint) return delivery;
      const received = this.#numbersInFork.get(delivery.received) ?? null;
      return { ...delivery, received, fate: received === null ? "lost" : delivery.fate, duplicates: [] };
    });
    // These two fields are lazy getters, which a spread would not copy.
    const { message, outbox } = step;
    return { ...step, message, outbox, deliveries };
  }

  /** Finds the step that sent each new step's message; 0 if no node sent it. */
  #findCauses(): Int32Array {
    const causes = new Int32Array(this.#steps.length);
    const sent = new Map<string, string[]>();
    this.#steps.forEach((step, i) => {
      const number = this.#forkPoint + i + 1;
      if (step.message.type === "Persisted") causes[i] = this.#recordedCause(step) ?? 0;
      else if (isPeerMessage(step.message)) causes[i] = this.#causeOf(step, step.message, number, sent);
      let nth = 0;
      forEachSent(step.outbox, (message) => {
        if (message.type === "Persisted") return;
        const key = messageKey(message);
        pushTo(sent, key, sendIdOf(number, nth++));
      });
    });
    return causes;
  }

  /** The recorded sender step if it still sends the message, otherwise the first step that sent an equal one. */
  #causeOf(step: AddedStep, message: PeerMessage, number: number, sent: ReadonlyMap<string, string[]>): number {
    const recordedCause = this.#recordedCause(step);
    if (recordedCause !== null && recordedCause <= this.#forkPoint) return recordedCause;
    const unreceived = sent.get(messageKey(message))?.filter((id) => !this.#received.has(id)) ?? [];
    const sendId = unreceived.find((id) => senderOf(id) === recordedCause) ?? unreceived[0];
    if (sendId === undefined) return 0;
    this.#received.set(sendId, number);
    return senderOf(sendId);
  }

  /** The number, in the fork, of a recorded step's cause. */
  #recordedCause({ recorded }: AddedStep): number | null {
    const cause = recorded === null ? null : this.#base.columns.cause[recorded - 1];
    if (cause === null || cause === 0) return null;
    return cause <= this.#forkPoint ? cause : this.#numbersInFork.get(cause) ?? null;
  }

  /** Whether the step sends a message that a recorded node never receives. */
  #losesMessage(number: number, outbox: Outbox): boolean {
    let nth = 0;
    let lost = false;
    forEachSent(outbox, (message) => {
      if (message.type === "Persisted") return;
      if (!this.#received.has(sendIdOf(number, nth++)) && this.#isLoss(number, message)) lost = true;
    });
    return lost;
  }

  /** Whether a message that no step receives counts as lost. A fork omits the empty appends that the recording omits. */
  #isLoss(number: number, message: PeerMessage): boolean {
    if (!this.nodes.includes(message.to)) return false;
    if (this.disruptions !== undefined) return (this.#lastLosses.get(messageKey(message)) ?? 0) >= number;
    const { recorded } = this.#added(number);
    if (recorded === null || message.type !== "Append" || message.entries.length > 0) return true;
    return !this.#base.step(recorded).deliveries.some(({ isSuperseded, to }) => isSuperseded && to === message.to);
  }

  #buildColumns(): TimelineColumns {
    const { columns } = this.#base;
    const at = this.#forkPoint;
    const length = this.length;
    const result = {
      node: copyPrefix(columns.node, new Uint16Array(length), at),
      message: copyPrefix(columns.message, new Uint8Array(length), at),
      cause: copyPrefix(columns.cause, new Int32Array(length), at),
      at: copyPrefix(columns.at, new Float64Array(length), at),
      role: copyPrefix(columns.role, new Uint8Array(length), at),
      term: copyPrefix(columns.term, new Float64Array(length), at),
      commit: copyPrefix(columns.commit, new Float64Array(length), at),
      marks: copyPrefix(columns.marks, new Uint8Array(length), at),
    };
    this.#steps.forEach(({ after, before, message, node, outbox, recorded }, i) => {
      const to = at + i;
      result.node[to] = this.nodes.indexOf(node);
      result.message[to] = MESSAGE_TYPES.code(message.type);
      result.cause[to] = this.#causes[i];
      const previousAt = to === 0 ? NaN : result.at[to - 1];
      result.at[to] = recorded === null ? previousAt : columns.at[recorded - 1];
      result.role[to] = ROLE_NAMES.code(after.role);
      result.term[to] = after.term;
      result.commit[to] = after.commit;
      result.marks[to] = marksOf(before, message, after, outbox) |
        (this.#losesMessage(to + 1, outbox) ? MARKS.lost : 0);
    });
    return result;
  }
}

function sendIdOf(step: number, nth: number): string {
  return `${step} ${nth}`;
}

/** The step in a send id. */
function senderOf(sendId: string): number {
  return Number(sendId.split(" ")[0]);
}

/** Whether it is a peer message, including a node's acknowledgement to itself. */
function isPeerMessage(message: Message): message is PeerMessage {
  return "from" in message;
}

function hasMessage(step: ForkedStep): step is AddedStep {
  return step.message !== null;
}

function copyPrefix<A extends { set(from: A): void; subarray(from: number, to: number): A }>(
  from: A,
  into: A,
  at: number,
): A {
  into.set(from.subarray(0, at));
  return into;
}
