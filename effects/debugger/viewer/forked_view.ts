// Presents a fork as a timeline: the original steps up to the fork point, then the recomputed steps.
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
import { findStep } from "../timeline/index/steps.ts";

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
  readonly #at: number;
  readonly #steps: readonly AddedStep[];
  readonly #causes: Int32Array;
  readonly #positions: ForkedRuns["positions"];
  /** Maps "sending step, message position" to the receiving step. */
  readonly #received = new Map<string, number>();
  /** Maps a recorded step's number to its number in the fork. */
  readonly #now = new Map<number, number>();
  readonly #states: ReadonlyMap<NodeId, Node>;

  /** `forked` is a fork of `base`. */
  constructor(base: Timeline, forked: ForkedTimeline) {
    const { at, steps } = forked;
    const { positions, runs } = forkedRuns(base, forked);
    this.#base = base;
    this.#positions = positions;
    this.#at = at;
    this.#steps = steps.filter(hasMessage);
    this.#states = base.state(at);
    this.nodes = base.nodes;
    this.length = at + this.#steps.length;
    this.runs = runs;
    this.disruptions = forked.disruptions;
    const losses = (forked.disruptions ?? []).filter((one) => one.type === "loss");
    this.#lastLosses = new Map(losses.map(({ after, message }) => [messageKey(message), after]));
    this.#steps.forEach(({ recorded }, i) => recorded !== null && this.#now.set(recorded, at + i + 1));
    this.#causes = this.#findCauses();
    this.columns = this.#drawn();
  }

  step(number: number): TimelineStep {
    if (number <= this.#at) return this.#before(number);
    const { message, node, outbox } = this.#added(number);
    const cause = this.#causes[number - this.#at - 1];
    const deliveries: Delivery[] = [];
    forEachSent(outbox, (sent) => {
      if (sent.type === "Persisted") return;
      const received = this.#received.get(`${number} ${deliveries.length}`) ?? null;
      const fate = received !== null ? "received" : this.#isLoss(number, sent) ? "lost" : "unknown";
      deliveries.push({ message: sent, to: sent.to, fate, received, duplicates: [] });
    });
    const place = { file: "fork", at: number, unit: "line" as const };
    const at = this.columns.at[number - 1];
    return {
      number,
      node,
      ...this.#positions[number - this.#at - 1],
      at: Number.isNaN(at) ? null : at,
      message,
      outbox,
      cause: cause === 0 ? null : cause,
      deliveries,
      place,
    };
  }

  state(number: number): ReadonlyMap<NodeId, Node> {
    if (number <= this.#at) return new Map([...this.#base.state(number), ...restartedStates(this, number)]);
    const latest = new Map<NodeId, Node>();
    for (let i = number - this.#at - 1; i >= 0 && latest.size < this.nodes.length; i--) {
      const { after, node } = this.#steps[i];
      if (!latest.has(node)) latest.set(node, after);
    }
    return new Map([...this.#states, ...latest, ...restartedStates(this, number)]);
  }

  before(number: number): Node {
    return number <= this.#at ? this.#base.before(number) : this.#added(number).before;
  }

  after(number: number): Node {
    return number <= this.#at ? this.#base.after(number) : this.#added(number).after;
  }

  find(node: NodeId, run: number, step: number): number | null {
    const number = this.#base.find(node, run, step);
    if (number !== null && number <= this.#at) return number;
    const at = this.#positions.findIndex((position, i) =>
      position.step === step && position.run === run && this.#steps[i].node === node
    );
    return at < 0 ? null : this.#at + at + 1;
  }

  #added(number: number): AddedStep {
    const step = this.#steps[number - this.#at - 1];
    if (step === undefined) {
      throw new RangeError(`There is no step ${number}: the steps are numbered from 1 to ${this.length}.`);
    }
    return step;
  }

  /** A step of the shared history. Its messages may be delivered differently in the fork. */
  #before(number: number): TimelineStep {
    const step = this.#base.step(number);
    const deliveries = step.deliveries.map((delivery): Delivery => {
      if (delivery.received === null || delivery.received <= this.#at) return delivery;
      const received = this.#now.get(delivery.received) ?? null;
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
      const number = this.#at + i + 1;
      if (step.message.type === "Persisted") causes[i] = this.#causeNow(step) ?? 0;
      else if (wasSent(step.message)) causes[i] = this.#causeOf(step, step.message, number, sent);
      let nth = 0;
      forEachSent(step.outbox, (message) => {
        if (message.type === "Persisted") return;
        const key = messageKey(message);
        const places = sent.get(key) ?? [];
        if (places.length === 0) sent.set(key, places);
        places.push(`${number} ${nth++}`);
      });
    });
    return causes;
  }

  /** The recorded sender step if it still sends the message, otherwise the first step that sent an equal one. */
  #causeOf(step: AddedStep, message: PeerMessage, number: number, sent: ReadonlyMap<string, string[]>): number {
    const now = this.#causeNow(step);
    if (now !== null && now <= this.#at) return now;
    const open = sent.get(messageKey(message))?.filter((place) => !this.#received.has(place)) ?? [];
    const place = open.find((place) => senderOf(place) === now) ?? open[0];
    if (place === undefined) return 0;
    this.#received.set(place, number);
    return senderOf(place);
  }

  /** The number, in the fork, of a recorded step's cause. */
  #causeNow({ recorded }: AddedStep): number | null {
    const cause = recorded === null ? null : this.#base.columns.cause[recorded - 1];
    if (cause === null || cause === 0) return null;
    return cause <= this.#at ? cause : this.#now.get(cause) ?? null;
  }

  /** Whether the step sends a message that a recorded node never receives. */
  #losesMessage(number: number, outbox: Outbox): boolean {
    let nth = 0;
    let lost = false;
    forEachSent(outbox, (message) => {
      if (message.type === "Persisted") return;
      if (!this.#received.has(`${number} ${nth++}`) && this.#isLoss(number, message)) lost = true;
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

  #drawn(): TimelineColumns {
    const { columns } = this.#base;
    const at = this.#at;
    const length = this.length;
    const drawn = {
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
      drawn.node[to] = this.nodes.indexOf(node);
      drawn.message[to] = MESSAGE_TYPES.code(message.type);
      drawn.cause[to] = this.#causes[i];
      const previousAt = to === 0 ? NaN : drawn.at[to - 1];
      drawn.at[to] = recorded === null ? previousAt : columns.at[recorded - 1];
      drawn.role[to] = ROLE_NAMES.code(after.role);
      drawn.term[to] = after.term;
      drawn.commit[to] = after.commit;
      drawn.marks[to] = marksOf(before, message, after, outbox) | (this.#losesMessage(to + 1, outbox) ? MARKS.lost : 0);
    });
    return drawn;
  }
}

/** Extracts the step from a key such as `12 0`, the first message of step 12. */
function senderOf(place: string): number {
  return Number(place.split(" ")[0]);
}

/** Whether it is a peer message, including a node's acknowledgement to itself. */
function wasSent(message: Message): message is PeerMessage {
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

interface ForkedRuns {
  readonly runs: readonly TimelineRun[];
  /** The run number and per-run step number of each new step. */
  readonly positions: readonly { readonly run: number; readonly step: number }[];
}

/** A run under construction. */
interface OpenRun {
  readonly begun: Omit<TimelineRun, "last" | "end">;
  readonly end: TimelineRun["end"];
  first: number;
  last: number;
  steps: number;
}

function forkedRuns(base: Timeline, { at, steps }: ForkedTimeline): ForkedRuns {
  const all: OpenRun[] = [];
  const newest = new Map<NodeId, OpenRun>();
  for (const run of base.runs) {
    if (run.first > at) continue;
    const growing = {
      begun: run,
      end: run.end,
      first: run.first,
      last: Math.min(run.last, at),
      steps: stepsUpTo(base, run, at),
    };
    all.push(growing);
    newest.set(run.node, growing);
  }
  const again = new Map<NodeId, ForkedStep>();
  const positions: { readonly run: number; readonly step: number }[] = [];
  for (const step of steps) {
    if (step.message === null) again.set(step.node, step);
    else {
      const known = again.has(step.node) ? undefined : newest.get(step.node);
      const number = at + positions.length + 1;
      const growing = known ??
        beginRun(base, number, step, again.get(step.node) ?? null, newest.get(step.node)?.begun.run);
      if (known === undefined) all.push(growing);
      newest.set(step.node, growing);
      again.delete(step.node);
      growing.first ||= number;
      growing.last = number;
      positions.push({ run: growing.begun.run, step: ++growing.steps });
    }
  }
  return { runs: all.map(({ begun, end, first, last }) => ({ ...begun, end, first, last })), positions };
}

/** The number of steps that a node has taken in its run, up to timeline step `at`. */
function stepsUpTo(base: Timeline, run: TimelineRun, at: number): number {
  const last = findStep(base, { ...run, last: Math.min(run.last, at), backwards: true });
  return last === null ? run.before : base.step(last).step;
}

/** Starts the run of a restarted node. It inherits its ending from the node's last recorded run. */
function beginRun(base: Timeline, number: number, first: ForkedStep, start: ForkedStep | null, before = 0): OpenRun {
  const { after: state, outbox } = start ?? { after: first.before, outbox: [] };
  const place = { file: "fork", at: number, unit: "line" } as const;
  const begun = { node: first.node, run: before + 1, before: 0, first: number, state, outbox, leftOut: 0, place };
  const end = base.runs.findLast(({ node }) => node === first.node)?.end ?? "cut";
  return { begun, end, first: number, last: number, steps: 0 };
}
