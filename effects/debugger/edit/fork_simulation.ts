// Simulates a cluster after a fork, following the rules in `fork_timeline.ts`.
//
// The simulation walks through the recorded steps, whose numbers serve as its clock. Each node repeats its recorded
// inputs until one of them changes. From then on it has "diverged", and a model of its host completes its writes.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import type { Node } from "../../../core/node.ts";
import { step as coreStep } from "../../../core/step.ts";
import type { Disruption } from "../../recorder/mod.ts";
import type { Timeline, TimelineStep } from "../timeline/timeline.ts";
import type { ForkedOrigin, ForkedStep, ForkedTimeline, ForkTimelineOptions } from "./forked.ts";
import { ForkedDisruptions } from "./forked_disruptions.ts";
import { ForkedNetwork, messageKey } from "./forked_network.ts";
import type { ForkedNode, SentMessage } from "./forked_node.ts";
import { type Origin, originsIn } from "./recorded_hosts.ts";
import { FROM_DURABLE_DISK, recover } from "./recovery.ts";
import { hostsAfter, isCompletion, isDown, recordedReports, restartsAfter } from "./fork_base.ts";

/** The default limit on steps after a fork. */
export const DEFAULT_MAX_STEPS = 100_000;

/** A message in flight that no recorded step delivers. */
interface Envelope {
  readonly message: PeerMessage;
  /** The recorded step before which the message arrives. */
  readonly due: number;
}

/** The state of a forked cluster. */
export class ForkSimulation {
  readonly #timeline: Timeline;
  /** The last step before the fork. */
  readonly #forkPoint: number;
  readonly #maxSteps: number;
  readonly #hosts: ReadonlyMap<NodeId, ForkedNode>;
  readonly #network: ForkedNetwork;
  /** How each recorded restart or jump came about, by the step that follows it. */
  readonly #origins: ReadonlyMap<number, Origin>;
  /** Null unless the log states its disruptions. */
  readonly #disruptions: ForkedDisruptions | null;
  readonly #steps: ForkedStep[] = [];
  /** The recorded steps that do not occur in the fork. */
  readonly #vanished: number[] = [];
  /** For each diverged node, the length of `#steps` when it diverged. */
  readonly #diverged = new Map<NodeId, number>();
  /** Ordered by `due`, and otherwise by the time of sending. */
  readonly #inFlight: Envelope[] = [];
  /** The number of the recorded step that the simulation has reached. */
  #now: number;
  #restarts = 0;

  /** Starts from the states after step `at`. */
  constructor(timeline: Timeline, at: number, { maxSteps = DEFAULT_MAX_STEPS, step = coreStep }: ForkTimelineOptions) {
    this.#timeline = timeline;
    this.#forkPoint = at;
    this.#now = at;
    this.#maxSteps = maxSteps;
    this.#network = new ForkedNetwork(timeline, at);
    this.#disruptions = timeline.disruptions === undefined ? null : new ForkedDisruptions(timeline, at);
    this.#origins = this.#disruptions === null ? originsIn(timeline) : new Map();
    this.#hosts = hostsAfter(timeline, at, step);
  }

  get isAtLimit(): boolean {
    return this.#steps.length >= this.#maxSteps;
  }

  /** Delivers a message that is not in the recording. */
  insert(node: NodeId, message: Message): void {
    this.#diverge(node, this.#now);
    this.#step(node, message, "changed", null);
  }

  /** Repeats the disruptions, and delivers the messages, that are due before recorded step `number`. */
  advanceTo(number: number): void {
    for (const next of this.#disruptions?.takeBefore(number) ?? []) {
      this.#disrupt(next.type === "restart" ? { ...next, state: this.#restartFromDisk(next.state) } : next);
    }
    while (this.#inFlight.length > 0 && this.#inFlight[0].due <= number && !this.isAtLimit) {
      const [{ due, message }] = this.#inFlight.splice(0, 1);
      this.#now = Math.max(this.#now, due - 1);
      this.#deliverNew(message, number);
    }
    this.#now = number;
  }

  /** Repeats a recorded step, if its input still occurs in the fork. */
  repeat(step: TimelineStep): void {
    const { message, node, number } = step;
    this.#repeatStateBefore(step);
    const arrived = message.type === "MessageIgnored" ? message.message : message;
    if (isFromPeer(arrived)) this.#repeatReceipt(step, arrived);
    else if (this.#diverged.has(node) && isCompletion(message)) this.#vanished.push(number);
    else this.#step(node, message, "recorded", number);
  }

  /** Takes a recorded step with another input. */
  replace(step: TimelineStep, message: Message): void {
    this.#repeatStateBefore(step);
    this.#divergeAt(step);
    this.#step(step.node, message, "changed", step.number);
  }

  /** Omits a recorded step. */
  drop(step: TimelineStep): void {
    this.#repeatStateBefore(step);
    if (isFromPeer(step.message)) this.#disrupt({ type: "loss", reason: "dropped", message: step.message });
    this.#omit(step);
  }

  /** Repeats the last disruptions, and delivers messages until none are in flight. */
  finish(): ForkedTimeline {
    if (this.#disruptions !== null && !this.isAtLimit) this.advanceTo(this.#timeline.length + 1);
    while (this.#inFlight.length > 0 && !this.isAtLimit) this.advanceTo(this.#inFlight[0].due);
    return {
      at: this.#forkPoint,
      steps: this.#steps,
      vanished: this.#vanished,
      diverged: this.#diverged,
      nodes: new Map([...this.#hosts].map(([id, { node }]) => [id, node])),
      disruptions: this.#disruptions?.happened,
    };
  }

  // ---- Messages ----

  /**
   * A recorded receipt happens only if the fork has sent its message too.
   *
   * Some receipts have no recorded send: the sender has no recording, or it is another implementation that answered
   * differently from the reducer. They are repeated only until the fork has changed something. After that, the step
   * delivers what the fork's sender has sent instead. For example, a faulty node has granted a second vote, and the fork
   * delivers the reducer's refusal, or nothing if the request was dropped.
   */
  #repeatReceipt(step: TimelineStep, arrived: PeerMessage): void {
    const { cause, message, node, number } = step;
    if (this.#network.hasSent(step)) return this.#step(node, message, "recorded", number);
    if (cause !== null) return this.#omit(step);
    const counterpart = this.#network.takeCounterpart(arrived);
    const isSame = counterpart !== null && messageKey(counterpart) === messageKey(arrived);
    if (isSame || this.#diverged.size === 0) return this.#step(node, message, "recorded", number);
    this.#omit(step);
    if (counterpart !== null && message.type !== "MessageIgnored") this.#step(node, counterpart, "new", null);
  }

  /** Delivers a message that only the fork has sent, just before recorded step `number`, unless it is lost. */
  #deliverNew(message: PeerMessage, number: number): void {
    const reason = this.#disruptions?.whyLost(message.from, message.to) ?? null;
    if (reason !== null) return this.#disrupt({ type: "loss", reason, message });
    if (this.#disruptions === null && isDown(this.#timeline, message.to, number)) return;
    this.#diverge(message.to, this.#now);
    this.#step(message.to, message, "new", null);
  }

  #send(from: NodeId, { message, waitsFor }: SentMessage): void {
    if (!isFromPeer(message) || !this.#hosts.has(message.to)) return;
    const arrivals = this.#network.send(message, this.#now);
    // The recording does not show whether this message arrived. It must not arrive in a fork that has changed nothing,
    // or if the sender's recorded restart may lack the write that it waited for.
    if (this.#diverged.size === 0) return;
    const mayLoseWrite = waitsFor !== null && !this.#diverged.has(from) &&
      restartsAfter(this.#timeline, from, this.#now);
    if (mayLoseWrite) return;
    for (const due of arrivals) {
      const position = this.#inFlight.findLastIndex((earlier) => earlier.due <= due) + 1;
      this.#inFlight.splice(position, 0, { message, due });
    }
  }

  // ---- Steps ----

  #step(id: NodeId, message: Message, origin: ForkedOrigin, recorded: number | null): void {
    const host = this.#hosts.get(id);
    if (host === undefined) return;
    const { before, after, outbox, sent } = host.step(message);
    this.#steps.push({ node: id, origin, recorded, message, before, after, outbox });
    for (const outgoing of sent) this.#send(id, outgoing);
    if (!this.#diverged.has(id)) return;
    if (outbox.some(({ type }) => type === "SnapshotWanted")) this.#report(host, host.makeSnapshot());
    this.#completeWork(host);
  }

  #omit(step: TimelineStep): void {
    this.#vanished.push(step.number);
    this.#divergeAt(step);
  }

  /** Detaches a node from its recording, because it does not take this recorded step. */
  #divergeAt({ node, number }: TimelineStep): void {
    this.#diverge(node, number - 1, number + 1);
  }

  /**
   * Detaches a node from its recording after step `last`, and completes its pending writes and applies. It first gets
   * the reports about these writes that the recording has from step `firstReport` on.
   */
  #diverge(id: NodeId, last: number, firstReport: number = last + 1): void {
    const host = this.#hosts.get(id);
    if (host === undefined || this.#diverged.has(id)) return;
    this.#diverged.set(id, this.#steps.length);
    for (const report of recordedReports(this.#timeline, id, last, firstReport)) {
      this.#step(id, report, "report", null);
    }
    host.completeWritesUpTo(Infinity);
    this.#completeWork(host);
  }

  /** A diverged node's writes and applies complete immediately. */
  #completeWork(host: ForkedNode): void {
    let reports = host.completeNextWork();
    while (reports !== null && !this.isAtLimit) {
      this.#report(host, reports);
      reports = host.completeNextWork();
    }
  }

  #report({ id }: ForkedNode, reports: readonly Message[]): void {
    for (const message of reports) if (!this.isAtLimit) this.#step(id, message, "report", null);
  }

  // ---- Stops and restarts ----

  /** Repeats the restart or the jump before a recorded step, if there is one. */
  #repeatStateBefore({ node, number }: TimelineStep): void {
    const origin = this.#origins.get(number);
    const host = this.#hosts.get(node);
    if (origin === undefined || host === undefined) return;
    const { recovery } = origin;
    const recorded = this.#timeline.before(number);
    const isDiverged = this.#diverged.has(node);
    // A jump has no recovery. Its recorded state means nothing to a diverged node.
    if (recovery === undefined) {
      if (!isDiverged) host.begin(recorded);
      return;
    }
    this.#restart(host, isDiverged ? recover(host.crash, recovery, recorded) : recorded);
    if (isDiverged) this.#completeWork(host);
  }

  /** A test cluster's disk and state machine lose nothing in a crash. Returns the state in which the node starts. */
  #restartFromDisk(recorded: Node): Node {
    const host = this.#hosts.get(recorded.id);
    if (host === undefined) return recorded;
    const lossless = { ...FROM_DURABLE_DISK, unwritten: 0 };
    this.#restart(host, this.#diverged.has(recorded.id) ? recover(host.crash, lossless, recorded) : recorded);
    return host.node;
  }

  #restart(host: ForkedNode, after: Node): void {
    const before = host.node;
    host.begin(after);
    this.#restarts++;
    this.#steps.push({ node: after.id, origin: "restart", recorded: null, message: null, before, after, outbox: [] });
  }

  #disrupt(disruption: Disruption): void {
    // A restart is listed among the steps, but has no number.
    this.#disruptions?.add(disruption, this.#forkPoint + this.#steps.length - this.#restarts);
  }
}
