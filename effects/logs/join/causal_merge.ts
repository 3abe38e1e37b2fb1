// Merges the logs of one run's processes into one order, in which every message is sent before it is received.
//
// A log lists only what its nodes received. Folding it, which means replaying its events with the reducer, shows what
// they sent. So a delivery waits until its sender's fold has sent that message. Clocks may be skewed or missing, and
// decide only among the events that need not wait.
//
// If all logs are waiting, some message was never sent. Either a killed process lost the lines that sent it, or a host
// made it up. The merge marks the first kind, and leaves the second for the checker to report.
//
// Unlike `../merge.ts`, this merge knows each send exactly. Unlike `timeline/order.ts`, it learns of a send only while it
// folds, because the logs are streamed and need not fit into memory.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { MessageKeys } from "../../wire/message_keys.ts";
import type { Reducer } from "../../recording/mod.ts";
import { type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { COMPARED_TYPES, LogFold, type LogStep } from "../fold/log_fold.ts";
import { HoleFinder, type Holes } from "./holes.ts";
import type { MergedOrder } from "./merged_order.ts";
import type { Life } from "../runs/outline.ts";
import {
  confirmsWrite,
  dataDigestOf,
  EVENTS_PER_CALL,
  groupOf,
  isEmpty,
  type JoinHooks,
  type ProcessLog,
} from "../parse/process_log.ts";
import type { Confirmations } from "../runs/find_clusters.ts";

/** What a merge has found out about its logs. */
export class Agreement implements Confirmations {
  contradicted = 0;
  confirmedSince = 0;
  sameData = 0;
  otherData = 0;
  /** The nodes that sent messages and have no log. */
  readonly missing = new Set<NodeId>();
  /** The logs that seem to have lost lines. */
  holes: Holes = new Map();
}

/** Appends the events of `logs` to `order`. `successions` has the lives of each node, the oldest first. */
export function mergeByCause(
  logs: readonly ProcessLog[],
  successions: ReadonlyMap<NodeId, readonly Life[]>,
  order: MergedOrder,
  { onMerged, step }: JoinHooks,
): Agreement {
  return new CausalMerge(logs, successions, order, step).run(onMerged);
}

/** All copies of one message. */
interface Copies {
  /** Whether a fold has sent it, possibly in an event that is not merged yet. */
  isKnown: boolean;
  dataDigest: number;
  /** The numbers of merged events that send it, and that deliver it. */
  sent: number;
  delivered: number;
}

/** At least this many of the latest messages are remembered, and at most twice as many. */
const REMEMBERED_MESSAGES = 1 << 15;

class RecentMessages {
  readonly #keys = new MessageKeys();
  #newer = new Map<number, Copies>();
  #older = new Map<number, Copies>();

  copiesOf(message: PeerMessage): Copies {
    const key = this.#keys.hashOf(message, message.to);
    const known = this.#newer.get(key);
    if (known !== undefined) return known;
    const copies = this.#older.get(key) ?? { isKnown: false, dataDigest: 0, sent: 0, delivered: 0 };
    if (this.#newer.size === REMEMBERED_MESSAGES) {
      this.#older = this.#newer;
      this.#newer = new Map();
    }
    this.#newer.set(key, copies);
    return copies;
  }
}

/** An event that is folded, but not merged yet. */
interface Pending {
  readonly event: LogEvent;
  /** The message that it delivers from a peer. */
  readonly message: PeerMessage | null;
  /** Set once the event is the next one of its log. */
  copies: Copies | null;
  readonly sends: readonly Copies[];
  readonly after: Node | undefined;
  readonly step: LogStep | undefined;
}

/** The position of the merge in the log of one process. */
class Cursor {
  /** The events from the position on, as far as they are folded. */
  readonly pending: Pending[] = [];
  position = 0;
  /** The time of the next event, or of the latest one that has a time. */
  at = -Infinity;
  /** When it last advanced. Logs take turns where their times do not decide. */
  turn = 0;
  /** The logs that must end before this one begins. */
  readonly predecessors: Cursor[] = [];
  readonly successors: Cursor[] = [];
  readonly #fold: LogFold;

  constructor(readonly log: ProcessLog, readonly messages: RecentMessages, step: Reducer | undefined) {
    this.#fold = new LogFold("logged", step);
  }

  get hasEnded(): boolean {
    return this.position === this.log.events.length;
  }

  get isFolded(): boolean {
    return this.position + this.pending.length === this.log.events.length;
  }

  /** Folds until `count` events are pending. A node's steps depend only on its own log, so this can run ahead. */
  foldAhead(count: number): void {
    while (this.pending.length < count && !this.isFolded) {
      const event = this.log.events.get(this.position + this.pending.length);
      const sends: Copies[] = [];
      const steps = this.#fold.take(event);
      for (const { outbox } of steps) {
        forEachSent(outbox, (message) => {
          if (!isFromPeer(message)) return;
          const copies = this.messages.copiesOf(message);
          copies.isKnown = true;
          copies.dataDigest = dataDigestOf(message);
          sends.push(copies);
        });
      }
      const after = this.#fold.nodes.get(event.node);
      this.pending.push({ event, message: peerMessageOf(event), copies: null, sends, after, step: steps.at(0) });
    }
  }
}

/** What the merged events show of one node. */
interface Sender {
  state: Node | undefined;
  /** The highest term that its current process is known to have stored. */
  storedTerm: number;
  /** Its logs that have not ended, the oldest last. */
  readonly remaining: ProcessLog[];
  /** The ranges of terms in which it may have taken steps that no log has. */
  readonly gaps: (readonly [first: number, last: number])[];
  /** The highest term in them. */
  lastGapTerm: number;
}

// The readiness of an event. The lowest value goes first.

/** It delivers no message, or one that is in flight. */
const READY = 0;
/** Its message may be a duplicate or lost, so it can go next. It may do better by waiting for another copy. */
const ACCEPTABLE = 1;
/** Its message has not been sent yet. */
const WAITING = 2;

/** If all logs are waiting, their folds run this many events ahead to see which messages are still to come. */
const LOOKAHEAD_EVENTS = 4_096;

/**
 * Why a delivery waits. If all logs are waiting, the one with the first of these reasons goes next.
 *
 * - "lost": the step that sent the message may be missing from its log.
 * - "altered": the message is a granted vote that its sender's reducer has refused.
 * - "uncompared": the checks do not require the reducer to have sent this type of message.
 * - "unsent": nothing excuses the message.
 * - "… until later": a fold that has run ahead sends the message, so waiting would pay off.
 */
const DEADLOCK_ORDER = [
  "none",
  "lost",
  "altered",
  "lost until later",
  "uncompared",
  "uncompared until later",
  "unsent",
  "unsent until later",
] as const;

class CausalMerge {
  readonly #order: MergedOrder;
  readonly #messages = new RecentMessages();
  readonly #senders = new Map<NodeId, Sender>();
  readonly #agreement = new Agreement();
  /** Null if no log has a seam. */
  readonly #holes: HoleFinder | null;
  /** Whether some node has restarted without a term that it had stored. The others run the same host. */
  readonly #losesTerms: boolean;
  #running: Cursor[] = [];
  /** In the order of the logs. */
  readonly #unstarted: Set<Cursor>;
  #turn = 0;

  constructor(
    logs: readonly ProcessLog[],
    successions: ReadonlyMap<NodeId, readonly Life[]>,
    order: MergedOrder,
    step: Reducer | undefined,
  ) {
    this.#order = order;
    this.#holes = logs.some(({ seams }) => seams.length > 0) ? new HoleFinder() : null;
    this.#losesTerms = [...successions.values()].some(hasLostTerm);
    const earlier = new Map<ProcessLog, ProcessLog[]>();
    for (const [id, lives] of successions) {
      const ofNode = lives.map(({ outline }) => outline.log);
      ofNode.slice(1).forEach((log, i) => pushTo(earlier, log, ofNode[i]));
      this.#senders.set(id, newSender(id, ofNode));
    }
    const cursors = new Map(logs.map((log) => [log, new Cursor(log, this.#messages, step)]));
    for (const [log, cursor] of cursors) {
      cursor.predecessors.push(...new Set((earlier.get(log) ?? []).flatMap((previous) => cursors.get(previous) ?? [])));
      for (const { successors } of cursor.predecessors) successors.push(cursor);
    }
    this.#unstarted = new Set(cursors.values());
  }

  run(onMerged: JoinHooks["onMerged"]): Agreement {
    this.#startLogs([...this.#unstarted]);
    while (this.#running.length > 0) {
      this.#advance(this.#mostReady() ?? this.#breakDeadlock());
      if (this.#turn % EVENTS_PER_CALL === 0) onMerged(EVENTS_PER_CALL);
    }
    if (this.#holes !== null) this.#agreement.holes = this.#holes.finish();
    return this.#agreement;
  }

  /** The earliest among the logs whose next event is most ready. Null if all are waiting. */
  #mostReady(): Cursor | null {
    let best = this.#running[0];
    let bestReadiness = WAITING;
    for (const cursor of this.#running) {
      const readiness = this.#readinessOf(cursor.pending[0]);
      if (readiness < bestReadiness || (readiness === bestReadiness && isEarlier(cursor, best))) {
        best = cursor;
        bestReadiness = readiness;
      }
    }
    return bestReadiness === WAITING ? null : best;
  }

  /** Starts those of the logs whose predecessors have ended. */
  #startLogs(candidates: readonly Cursor[]): void {
    const due = candidates.filter((cursor) =>
      this.#unstarted.has(cursor) && cursor.predecessors.every(({ hasEnded }) => hasEnded)
    );
    // Processes that share several nodes may seem to precede each other.
    const started = due.length + this.#running.length > 0 ? due : firstOf(this.#unstarted);
    for (const cursor of started) {
      this.#unstarted.delete(cursor);
      // A header has no time. That of a restart waits for the time of the line after it.
      if (cursor.predecessors.length > 0) cursor.at = cursor.log.events.at(cursor.log.starts.size)?.at ?? -Infinity;
      this.#running.push(cursor);
      this.#prepare(cursor);
    }
  }

  #prepare(cursor: Cursor): void {
    cursor.foldAhead(1);
    const next = cursor.pending[0];
    cursor.at = next.event.at ?? cursor.at;
    if (next.message !== null) next.copies = this.#messages.copiesOf(next.message);
  }

  #readinessOf({ copies, message }: Pending): number {
    if (message === null || copies === null || copies.sent > copies.delivered) return READY;
    const sender = this.#senders.get(message.from);
    if (sender === undefined) return READY;
    return copies.sent > 0 || sender.remaining.length === 0 || hasSnapshot(sender, message) ? ACCEPTABLE : WAITING;
  }

  /** Chooses the delivery that has least to gain from waiting. The choice must never blame a correct host. */
  #breakDeadlock(): Cursor {
    for (const cursor of this.#running) lookAhead(cursor);
    // A message may have been forgotten during a long wait, and sent since.
    for (const cursor of this.#running) this.#prepare(cursor);
    const rankOf = ({ pending: [next] }: Cursor): number => DEADLOCK_ORDER.indexOf(this.#waitOf(next));
    const termOf = ({ pending: [{ message }] }: Cursor): number => message?.term ?? 0;
    return this.#running.reduce((a, b) => {
      const difference = rankOf(b) - rankOf(a) || termOf(b) - termOf(a);
      return difference < 0 || (difference === 0 && isEarlier(b, a)) ? b : a;
    });
  }

  #waitOf(next: Pending): typeof DEADLOCK_ORDER[number] {
    const { copies, message } = next;
    if (message === null || this.#readinessOf(next) !== WAITING) return "none";
    const kind = this.#mayBeLost(message) ? "lost" : isCompared(message) ? "unsent" : "uncompared";
    if (copies?.isKnown) return `${kind} until later`;
    if (message.type !== "RequestVoteResponse" || !message.granted) return kind;
    // A vote that a host has altered belongs after the step that sent the refusal, and thus after its request.
    const refusal = this.#messages.copiesOf({ ...message, granted: false });
    if (refusal.sent > 0) return "altered";
    return refusal.isKnown ? `${kind} until later` : kind;
  }

  #mayBeLost({ from, term, type }: PeerMessage): boolean {
    // A pre-vote has a future term, and a forwarded request may have none.
    const hasOwnTerm = term > 0 && !type.includes("PreVote");
    const { gaps = [], lastGapTerm = 0 } = this.#senders.get(from) ?? {};
    if (!hasOwnTerm) return gaps.length > 0;
    return term <= lastGapTerm && gaps.findLastIndex(([first, last]) => first <= term && term <= last) >= 0;
  }

  #advance(cursor: Cursor): void {
    const { after, copies, event, message, sends, step } = cursor.pending[0];
    const isUnconfirmed = message !== null && copies !== null && this.#deliver(message, copies);
    const isSenderKnown = message !== null && !isUnconfirmed && this.#senders.has(message.from);
    if (event.happened.kind === "state") this.#holes?.started(cursor.log, cursor.position, event.happened.state);
    if (step !== undefined) this.#holes?.stepped(cursor.log, cursor.position, step, isSenderKnown);
    this.#order.push(cursor.log, cursor.position++, isUnconfirmed);
    cursor.pending.shift();
    cursor.turn = ++this.#turn;
    for (const sentCopies of sends) sentCopies.sent++;
    const sender = this.#senders.get(event.node);
    if (sender !== undefined) {
      sender.state = after;
      sender.storedTerm = storedTermAfter(event, sender.storedTerm);
    }
    if (cursor.hasEnded) this.#endLog(cursor);
    else this.#prepare(cursor);
  }

  /** Returns whether the message was not sent so far, through no fault of the host. */
  #deliver(message: PeerMessage, copies: Copies): boolean {
    const agreement = this.#agreement;
    const sender = this.#senders.get(message.from);
    if (sender === undefined) {
      agreement.missing.add(message.from);
      return false;
    }
    if (copies.sent > 0) {
      copies.delivered = Math.min(copies.delivered + 1, copies.sent);
      if (agreement.contradicted > 0) agreement.confirmedSince++;
      if (copies.dataDigest !== 0) agreement[copies.dataDigest === dataDigestOf(message) ? "sameData" : "otherData"]++;
      return false;
    }
    if (hasSnapshot(sender, message)) return false;
    const mayBeLost = this.#mayBeLost(message);
    if (isCompared(message)) this.#holes?.neverSent(message.from, mayBeLost, this.#isAltered(message));
    if (isCompared(message) && !mayBeLost) agreement.contradicted++;
    return mayBeLost;
  }

  /** Whether the message is a vote that its sender's reducer has refused. */
  #isAltered(message: PeerMessage): boolean {
    return message.type === "RequestVoteResponse" && this.#messages.copiesOf({ ...message, granted: false }).sent > 0;
  }

  /** Each node of the log may have taken further steps that no log has, up to the term in which it restarts. */
  #endLog(cursor: Cursor): void {
    for (const id of cursor.log.starts.keys()) {
      const sender = this.#senders.get(id);
      if (sender === undefined) continue;
      sender.remaining.splice(sender.remaining.lastIndexOf(cursor.log), 1);
      // A node stores its term before it sends a message in it, unless its host is one that loses terms.
      const restartTerm = sender.remaining.at(-1)?.starts.get(id)?.term ?? Infinity;
      const term = sender.state?.term ?? 0;
      // A process whose whole log is lost may have started in between, from the stored term.
      const last = restartTerm < term || this.#losesTerms ? Infinity : restartTerm;
      sender.gaps.push([Math.min(sender.storedTerm, restartTerm), last]);
      sender.lastGapTerm = Math.max(sender.lastGapTerm, last);
    }
    this.#running = this.#running.filter((other) => other !== cursor);
    this.#startLogs(cursor.successors);
  }
}

/** `logs` are the node's logs, the oldest first. Unless the first one starts empty, earlier steps are missing. */
function newSender(id: NodeId, logs: readonly ProcessLog[]): Sender {
  const sender: Sender = { state: undefined, storedTerm: 0, remaining: logs.toReversed(), gaps: [], lastGapTerm: 0 };
  const start = logs[0].starts.get(id);
  if (start !== undefined && (!isEmpty(start) || logs[0].isResumed)) {
    sender.gaps.push([0, start.term]);
    sender.lastGapTerm = start.term;
  }
  return sender;
}

/** Folds ahead in a running log, and then in the logs that follow it, until those have used up one lookahead. */
function lookAhead(running: Cursor): void {
  const queue = new Set([running]);
  let budget = LOOKAHEAD_EVENTS;
  for (const cursor of queue) {
    if (budget <= 0 || !cursor.predecessors.every(({ isFolded }) => isFolded)) continue;
    cursor.foldAhead(LOOKAHEAD_EVENTS);
    if (cursor !== running) budget -= cursor.pending.length;
    for (const successor of cursor.successors) queue.add(successor);
  }
}

/** Only a restart within one file counts, because another file may belong to another run. */
function hasLostTerm(lives: readonly Life[]): boolean {
  return lives.slice(1).some(({ outline, start }, i) =>
    groupOf(outline.log) === groupOf(lives[i].outline.log) && start.term < lives[i].storedTerm
  );
}

function storedTermAfter({ happened }: LogEvent, before: number): number {
  if (happened.kind === "state") return happened.isRepeated ? 0 : happened.state.term;
  return happened.kind === "message" && confirmsWrite(happened.message)
    ? Math.max(before, happened.message.term)
    : before;
}

function firstOf<A>([first]: Iterable<A>): readonly A[] {
  return first === undefined ? [] : [first];
}

function isEarlier(a: Cursor, b: Cursor): boolean {
  return a.at < b.at || (a.at === b.at && a.turn <= b.turn);
}

/** Whether the message must be one that its sender's reducer produced, or else follow from its state. */
function isCompared({ type }: PeerMessage): boolean {
  return COMPARED_TYPES.has(type) || type === "InstallSnapshot";
}

/** A host may send another snapshot than the reducer names, but only one that its leader has committed. */
function hasSnapshot({ state }: Sender, message: PeerMessage): boolean {
  if (message.type !== "InstallSnapshot" || state === undefined) return false;
  return state.term === message.term && state.role === "leader" && state.commit >= message.snapshot.index;
}
