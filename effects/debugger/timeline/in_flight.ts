// Finds the messages that may still have been in flight when their receiver's recording ended. They are not lost.
import type { NodeId } from "../../../core/entry.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { shellOf } from "../../json/shell_tags.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { StepOrder } from "./order.ts";
import type { Track } from "./track.ts";

type InFlightTrack = Pick<Track, "node" | "runs" | "tags">;

/** The number of a node's last steps that show whether its links reorder messages. */
const RECENT_STEPS = 256;

const TICK = MESSAGE_TYPES.code("Tick");

export class InFlightMessages {
  /** For each link, the first step whose messages may have been in flight. */
  readonly #firstSteps = new Map<string, number>();

  /** `measure` says how the recordings show that a message has had enough time to arrive. */
  constructor(tracks: readonly InFlightTrack[], order: StepOrder, measure: "times" | "ticks") {
    const steps = new OrderedSteps(order);
    for (const [index, track] of tracks.entries()) {
      const receiver = { track, steps: order.numbers[index] };
      const firstInFlight = measure === "times" ? byTimes(steps, receiver) : byTicks(steps, receiver);
      for (const [sender, { node }] of tracks.entries()) {
        if (sender !== index) this.#firstSteps.set(linkOf(node, track.node), firstInFlight(sender));
      }
    }
  }

  /** Whether they include what `from` has sent to `to` in a step. */
  has(from: NodeId, to: NodeId, sentIn: number): boolean {
    return sentIn >= (this.#firstSteps.get(linkOf(from, to)) ?? Infinity);
  }
}

function linkOf(from: NodeId, to: NodeId): string {
  return `${from} ${to}`;
}

interface Receiver {
  readonly track: InFlightTrack;
  /** The numbers of its steps, in order. */
  readonly steps: Int32Array;
}

/** For the index of a sender's track, the first step whose messages to one receiver may have been in flight. */
type FirstInFlight = (sender: number) => number;

/**
 * A message has one whole tick to arrive, or twice the delay of the link's last message if that is longer. It counts as
 * lost once a later message has overtaken it, unless a shell's link has reordered its last messages.
 */
function byTimes(order: OrderedSteps, receiver: Receiver): FirstInFlight {
  const { steps, track } = receiver;
  const endMs = order.timeOf(steps[steps.length - 1]);
  // The receiver has no steps, or none after the first moment of the timeline.
  if (!(endMs > order.timeOf(1))) return () => Infinity;
  const isShell = track.runs.some(({ state }) => shellOf(state) !== undefined);
  const lastWholeTick = tickFromEnd(receiver, 2) ?? Infinity;
  return (sender) => {
    const isOnLink = (step: number): boolean => order.senderOf(step) === sender;
    const lastReceipt = steps.findLast(isOnLink);
    const overtaken = isShell ? steps.slice(-RECENT_STEPS).filter((step) => order.isLate(step) && isOnLink(step)) : [];
    const measured = lastReceipt === undefined ? [] : [lastReceipt, ...overtaken];
    const delayMs = Math.max(0, ...measured.map((step) => order.delayOf(step)));
    const lastOverdue = Math.min(lastWholeTick, order.lastStepAt(endMs - 2 * delayMs));
    if (overtaken.length > 0 || lastReceipt === undefined) return lastOverdue + 1;
    return Math.max(order.sendOf(lastReceipt), lastOverdue + 1);
  };
}

/** Without times, a message counts as lost once it is overtaken, or once its receiver has ticked for an election timeout. */
function byTicks(order: OrderedSteps, receiver: Receiver): FirstInFlight {
  const oneTimeoutAgo = tickFromEnd(receiver, receiver.track.runs[0].state.options.electionTick) ?? 0;
  const latestSends = new Map<number | null, number>();
  for (const step of receiver.steps) {
    const sender = order.senderOf(step);
    latestSends.set(sender, Math.max(latestSends.get(sender) ?? 0, order.sendOf(step)));
  }
  return (sender) => Math.max(oneTimeoutAgo, latestSends.get(sender) ?? 0);
}

/** The step of the receiver's last tick if `count` is 1, of the one before it if it is 2, and so on. */
function tickFromEnd({ steps, track }: Receiver, count: number): number | undefined {
  let seen = 0;
  return steps.findLast((_, position) => track.tags.at(position) === TICK && ++seen === count);
}

/** Looks up steps by their numbers, which count from 1, in the arrays of a `StepOrder`. */
class OrderedSteps {
  readonly #order: StepOrder;

  constructor(order: StepOrder) {
    this.#order = order;
  }

  timeOf(step: number): number {
    return this.#order.at[step - 1];
  }

  /** The last step that is not later than `ms`, or 0. */
  lastStepAt(ms: number): number {
    const { at } = this.#order;
    return countUpTo(at.length, (i) => at[i], ms);
  }

  /** The step that has sent this step's message, or 0. */
  sendOf(step: number): number {
    return this.#order.cause[step - 1];
  }

  /** The index of the track that has that step, or null. */
  senderOf(step: number): number | null {
    const send = this.sendOf(step);
    return send > 0 ? this.#order.track[send - 1] : null;
  }

  /** The milliseconds for which this step's message was in flight. */
  delayOf(step: number): number {
    return this.timeOf(step) - this.timeOf(this.sendOf(step));
  }

  /** Whether a later message has overtaken this step's. */
  isLate(step: number): boolean {
    return this.#order.late.has(step);
  }
}
