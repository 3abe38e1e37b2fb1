// Simulates a cluster after a fork, following the rules in `fork_timeline.ts`.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { step as coreStep } from "../../../core/step.ts";
import { isFromPeer, isSelfAddressed } from "../../../core/message_origin.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { Disruption } from "../../recorder/mod.ts";
import { restartedStates } from "../timeline/index/disruptions.ts";
import { ForkedDisruptions } from "./forked_disruptions.ts";
import { laterRun, latestRun } from "../timeline/index/runs.ts";
import { stepsWhere } from "../timeline/index/steps.ts";
import type { Timeline, TimelineStep } from "../timeline/timeline.ts";
import type { ForkedOrigin, ForkedStep, ForkedTimeline, ForkTimelineOptions } from "./forked.ts";
import { ForkedNode, messageKey, type SentMessage } from "./forked_node.ts";
import { type Origin, originsIn } from "./recorded_hosts.ts";
import { FROM_DURABLE_DISK, recover } from "./recovery.ts";
import { eventsOfTimeline } from "./run_events.ts";

/** The default limit on steps after a fork. */
export const DEFAULT_MAX_STEPS = 100_000;

/** A message in flight that was not sent in the recording. */
interface Envelope {
  readonly message: PeerMessage;
  readonly to: NodeId;
  /** The recorded step before which the message arrives. */
  readonly due: number;
}

/** The state of a forked cluster. */
export class ForkSimulation {
  readonly #timeline: Timeline;
  readonly #at: number;
  readonly #limit: number;
  readonly #machines = new Map<NodeId, ForkedNode>();
  readonly #fates: RecordedNetwork;
  readonly #steps: ForkedStep[] = [];
  readonly #vanished: number[] = [];
  readonly #diverged = new Map<NodeId, number>();
  readonly #origins: ReadonlyMap<number, Origin>;
  /** Null unless the log states its disruptions. */
  readonly #stated: ForkedDisruptions | null;
  #envelopes: Envelope[] = [];
  #now: number;
  #restarts = 0;

  /** Starts from the states after step `at`. */
  constructor(
    timeline: Timeline,
    at: number,
    { maxSteps = DEFAULT_MAX_STEPS, step = coreStep }: ForkTimelineOptions,
  ) {
    this.#timeline = timeline;
    this.#at = at;
    this.#now = at;
    this.#limit = maxSteps;
    this.#fates = new RecordedNetwork(timeline, at);
    this.#stated = timeline.disruptions === undefined ? null : new ForkedDisruptions(timeline, at);
    this.#origins = this.#stated === null ? originsIn(timeline) : new Map();
    for (const node of timeline.state(0).values()) this.#machines.set(node.id, new ForkedNode(node, step));
    // A later restart depends on the snapshots and configurations from before the fork.
    for (const event of eventsOfTimeline(timeline, at)) {
      if (event.type === "step") this.#machines.get(event.after.id)?.follow(event);
      else if ("state" in event) this.#machines.get(event.state.id)?.begin(event.state);
    }
    for (const [id, state] of restartedStates(timeline, at)) this.#machines.get(id)?.begin(state);
  }

  /** Whether the step limit is reached. */
  get over(): boolean {
    return this.#steps.length >= this.#limit;
  }

  /** Delivers a message that is not in the recording. */
  insert(node: NodeId, message: Message): void {
    this.#diverge(node, this.#now);
    this.#step(node, message, "changed", null);
  }

  /** Repeats the disruptions, and delivers the messages, that are due before recorded step `number`. */
  advance(number: number): void {
    for (let next; (next = this.#stated?.takeBefore(number)) !== undefined;) {
      this.#disrupt(next.type === "restart" ? { ...next, state: this.#restartFromDisk(next.state) } : next);
    }
    for (;;) {
      const due = this.#envelopes.filter((envelope) => envelope.due <= number).sort((a, b) => a.due - b.due)[0];
      if (due === undefined || this.over) break;
      this.#envelopes = this.#envelopes.filter((envelope) => envelope !== due);
      this.#now = Math.max(this.#now, due.due - 1);
      const reason = this.#stated?.whyLost(due.message.from, due.to);
      if (reason) this.#disrupt({ type: "loss", reason, message: due.message });
      if (reason || (this.#stated === null && this.#isDown(due.to, number))) continue;
      this.#diverge(due.to, this.#now);
      this.#step(due.to, due.message, "new", null);
    }
    this.#now = number;
  }

  /** Repeats a recorded step if its message still arrives, or replaces its input with `edited`. */
  recorded(step: TimelineStep, edited: Message | undefined): void {
    const { message, node, number } = step;
    this.#repeatState(step);
    if (edited !== undefined) {
      this.#diverge(node, number - 1, number);
      return this.#step(node, edited, "changed", number);
    }
    if (isFromPeer(message)) {
      return this.#fates.arrives(step) ? this.#step(node, message, "recorded", number) : this.#omit(step);
    }
    if (this.#diverged.has(node) && isCompletion(message)) return void this.#vanished.push(number);
    this.#step(node, message, "recorded", number);
  }

  /** Omits a recorded step. */
  vanish(step: TimelineStep): void {
    this.#repeatState(step);
    if (isFromPeer(step.message)) this.#disrupt({ type: "loss", reason: "dropped", message: step.message });
    this.#omit(step);
  }

  #omit({ node, number }: TimelineStep): void {
    this.#vanished.push(number);
    this.#diverge(node, number - 1, number);
  }

  /** Repeats the last disruptions, and delivers messages until none are in flight. */
  settle(): void {
    if (this.#stated !== null && !this.over) this.advance(this.#timeline.length + 1);
    while (this.#envelopes.length > 0 && !this.over) {
      this.advance(Math.min(...this.#envelopes.map(({ due }) => due)));
    }
  }

  outcome(): ForkedTimeline {
    const nodes = new Map([...this.#machines].map(([id, { node }]) => [id, node]));
    return {
      at: this.#at,
      steps: this.#steps,
      vanished: this.#vanished,
      diverged: this.#diverged,
      nodes,
      disruptions: this.#stated?.happened,
    };
  }

  #disrupt(disruption: Disruption): void {
    this.#stated?.add(disruption, this.#at + this.#steps.length - this.#restarts);
  }

  /** A test cluster's disk and state machine lose nothing in a crash. Returns the state in which the node starts. */
  #restartFromDisk(recorded: Node): Node {
    const machine = this.#machines.get(recorded.id);
    if (machine === undefined) return recorded;
    const lossless = { ...FROM_DURABLE_DISK, unwritten: 0 };
    this.#restart(machine, this.#diverged.has(recorded.id) ? recover(machine.crash, lossless, recorded) : recorded);
    return machine.node;
  }

  #restart(machine: ForkedNode, after: Node): void {
    const before = machine.node;
    machine.begin(after);
    this.#restarts++;
    this.#steps.push({ node: after.id, origin: "restart", recorded: null, message: null, before, after, outbox: [] });
  }

  #step(id: NodeId, message: Message, origin: ForkedOrigin, recorded: number | null): void {
    const machine = this.#machines.get(id);
    if (machine === undefined) return;
    const { before, after, outbox, sent } = machine.take(message);
    this.#steps.push({ node: id, origin, recorded, message, before, after, outbox });
    for (const one of sent) this.#send(id, one);
    if (!this.#diverged.has(id)) return;
    if (outbox.some(({ type }) => type === "SnapshotWanted")) this.#report(machine, machine.makeSnapshot());
    this.#finish(machine);
  }

  #send(from: NodeId, { message, waitsFor }: SentMessage): void {
    if (!isFromPeer(message) || !this.#machines.has(message.to)) return;
    const due = this.#fates.send(from, message, this.#now);
    // The recording does not show whether this message arrived. It must not arrive in a fork that has changed nothing,
    // or if the sender's recorded restart may lack the write that it waited for.
    const mayBeUnsent = this.#diverged.size === 0 ||
      (waitsFor !== null && !this.#diverged.has(from) && this.#restartsLater(from));
    for (const at of mayBeUnsent ? [] : due) this.#envelopes.push({ message, to: message.to, due: at });
  }

  #restartsLater(node: NodeId): boolean {
    return laterRun(this.#timeline, { node, last: this.#now }) !== undefined;
  }

  /** A diverged node's writes and applies complete immediately. */
  #finish(machine: ForkedNode): void {
    for (let reports = machine.work(); reports !== null && !this.over; reports = machine.work()) {
      this.#report(machine, reports);
    }
  }

  #report({ id }: ForkedNode, reports: readonly Message[]): void {
    for (const message of reports) if (!this.over) this.#step(id, message, "report", null);
  }

  /**
   * Detaches a node from its recording after step `last`, and completes its pending writes and applies, except the one
   * that step `besides` reports.
   */
  #diverge(id: NodeId, last: number, besides: number = last): void {
    const machine = this.#machines.get(id);
    if (machine === undefined || this.#diverged.has(id)) return;
    this.#diverged.set(id, this.#steps.length);
    for (const message of this.#fates.unreported(id, last, besides)) this.#step(id, message, "report", null);
    machine.durableUpTo(Infinity);
    this.#finish(machine);
  }

  /** Repeats the restart or jump before a recorded step, if there is one. */
  #repeatState({ node, number }: TimelineStep): void {
    const origin = this.#origins.get(number);
    const machine = this.#machines.get(node);
    if (origin === undefined || machine === undefined) return;
    const { recovery } = origin;
    const recorded = this.#timeline.before(number);
    const hasDiverged = this.#diverged.has(node);
    if (recovery === undefined) {
      if (!hasDiverged) machine.begin(recorded);
      return;
    }
    this.#restart(machine, hasDiverged ? recover(machine.crash, recovery, recorded) : recorded);
    if (hasDiverged) this.#finish(machine);
  }

  /** Whether a node was down just before a recorded step. */
  #isDown(node: NodeId, number: number): boolean {
    const run = latestRun(this.#timeline, node, number - 1);
    return run !== undefined && run.last < number && run.end !== "gap" && laterRun(this.#timeline, run) !== undefined;
  }
}

/** Whether a message reports completed work of the disk or state machine. */
function isCompletion(message: Message): boolean {
  if (isSelfAddressed(message)) return true;
  switch (message.type) {
    case "Applied":
    case "ApplyConfChange":
    case "SnapshotAvailable":
    case "SnapshotUnavailable":
    case "Compact":
      return true;
    default: // requests from the host or clients
      return false;
  }
}

// ---- Recorded network ----
// The recorded network's behavior, which a fork imitates when delivering its own messages.

/** A message that was sent in the recording. */
interface RecordedSend {
  /** The sending step. */
  readonly at: number;
  /** The receiving steps; empty if the message was lost. */
  readonly received: readonly number[];
}

/** The number of steps before the fork from which message delays are sampled. */
const DELAY_SAMPLE_STEPS = 2_000;

/** The recorded message deliveries after the fork point. */
class RecordedNetwork {
  readonly #timeline: Timeline;
  readonly #at: number;
  /** Recorded receipts whose message the fork has also sent. */
  readonly #arriving = new Set<number>();
  /** Recorded sends that the fork has not repeated yet, by sender and content, oldest first. */
  readonly #expected = new Map<string, RecordedSend[]>();
  /** The recorded sends on each link, oldest first. */
  readonly #sendsByLink = new Map<string, RecordedSend[]>();

  /** `at` is the last step before the fork. */
  constructor(timeline: Timeline, at: number) {
    this.#timeline = timeline;
    this.#at = at;
    for (let number = Math.max(1, at - DELAY_SAMPLE_STEPS); number <= timeline.length; number++) {
      this.#take(timeline.step(number));
    }
  }

  /** Whether the fork has sent the message of a recorded step as well. */
  arrives({ cause, number }: TimelineStep): boolean {
    return cause === null || cause <= this.#at || this.#arriving.has(number);
  }

  /**
   * Schedules a message that the fork sends at recorded step `now`. Returns the steps before which to deliver it. The
   * result is empty if the message is lost, or if a recorded step delivers it.
   */
  send(from: NodeId, message: PeerMessage, now: number): readonly number[] {
    const [sent] = this.#expected.get(`${from} ${messageKey(message)}`)?.splice(0, 1) ?? [];
    if (sent === undefined) return this.#imitateNearestSend(from, message.to, now);
    const delays: number[] = [];
    for (const received of sent.received) {
      if (received > now) this.#arriving.add(received);
      else delays.push(now + received - sent.at); // the fork sent it later than the recording did
    }
    return delays;
  }

  /** The disk completions recorded after step `besides` for writes that the node issued up to step `last`. */
  unreported(node: NodeId, last: number, besides: number): readonly Message[] {
    const timeline = this.#timeline;
    const steps = stepsWhere(timeline, {
      node,
      first: besides + 1,
      last: latestRun(timeline, node, besides)?.last ?? 0,
    });
    return [...steps].map((number) => timeline.step(number))
      .flatMap(({ cause, message }) => cause !== null && cause <= last && isSelfAddressed(message) ? [message] : []);
  }

  #take({ deliveries, node, number }: TimelineStep): void {
    for (const { duplicates, fate, isSuperseded, message, received, to } of deliveries) {
      if (!isFromPeer(message) || (fate === "unknown" && !isSuperseded)) continue;
      const sent: RecordedSend = { at: number, received: received === null ? [] : [received, ...duplicates] };
      // If the log states its disruptions, they decide which new messages are lost.
      const isModel = !isSuperseded && (received !== null || this.#timeline.disruptions === undefined);
      if (isModel) pushTo(this.#sendsByLink, `${node} ${to}`, sent);
      if (number > this.#at) pushTo(this.#expected, `${node} ${messageKey(message)}`, sent);
    }
  }

  /**
   * Copies the delay or loss of the nearest recorded message on the same link. Without one, delivers at the next step.
   */
  #imitateNearestSend(from: NodeId, to: NodeId, now: number): readonly number[] {
    let nearest: RecordedSend | null = null;
    for (const sent of this.#sendsByLink.get(`${from} ${to}`) ?? []) {
      if (nearest === null || Math.abs(sent.at - now) < Math.abs(nearest.at - now)) nearest = sent;
    }
    if (nearest === null) return [now + 1];
    const [first] = nearest.received;
    return first === undefined ? [] : [now + Math.max(1, first - nearest.at)];
  }
}
