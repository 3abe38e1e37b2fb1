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
import type { Reducer } from "../../recording/mod.ts";
import { COMPARED_TYPES } from "../fold/log_fold.ts";
import { HoleFinder, type Holes } from "./holes.ts";
import type { MergedOrder } from "./merged_order.ts";
import type { Life } from "../runs/outline.ts";
import { dataDigestOf, EVENTS_PER_CALL, type JoinHooks, type ProcessLog } from "../parse/process_log.ts";
import type { Confirmations } from "../runs/find_clusters.ts";
import { type Copies, Cursor, isEarlier, linkCursors, lookAhead, type Pending, RecentMessages } from "./cursor.ts";
import { hasLostTerm, Sender } from "./sender.ts";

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

/** Appends the events of `logs` to `order`. `livesByNode` has the lives of each node, the oldest first. */
export function mergeByCause(
  logs: readonly ProcessLog[],
  livesByNode: ReadonlyMap<NodeId, readonly Life[]>,
  order: MergedOrder,
  { onMerged, step }: JoinHooks,
): Agreement {
  return new CausalMerge(logs, livesByNode, order, step).run(onMerged);
}

// The readiness of an event. The lowest value goes first.

/** It delivers no message, or one that is in flight. */
const READY = 0;
/** Its message may be a duplicate or lost, so it can go next. It may do better by waiting for another copy. */
const ACCEPTABLE = 1;
/** Its message has not been sent yet. */
const WAITING = 2;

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
    livesByNode: ReadonlyMap<NodeId, readonly Life[]>,
    order: MergedOrder,
    step: Reducer | undefined,
  ) {
    this.#order = order;
    this.#holes = logs.some(({ seams }) => seams.length > 0) ? new HoleFinder() : null;
    this.#losesTerms = [...livesByNode.values()].some(hasLostTerm);
    for (const [id, lives] of livesByNode) {
      this.#senders.set(
        id,
        new Sender(id, lives.map(({ outline }) => outline.log)),
      );
    }
    const cursors = new Map(logs.map((log) => [log, new Cursor(log, this.#messages, step)]));
    linkCursors(cursors, livesByNode);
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

  /** Folds the next event of a log, and looks up the message that it delivers. */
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
    const canGoNow = copies.sent > 0 || sender.hasEnded || sender.hasSnapshot(message);
    return canGoNow ? ACCEPTABLE : WAITING;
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
    const ifNotLost = isCompared(message) ? "unsent" : "uncompared";
    const kind = this.#senders.get(message.from)?.mayHaveLost(message) ? "lost" : ifNotLost;
    if (copies?.isKnown) return `${kind} until later`;
    if (message.type !== "RequestVoteResponse" || !message.granted) return kind;
    // A vote that a host has altered belongs after the step that sent the refusal, and thus after its request.
    const refusal = this.#messages.copiesOf({ ...message, granted: false });
    if (refusal.sent > 0) return "altered";
    return refusal.isKnown ? `${kind} until later` : kind;
  }

  /** Merges the next event of a log. */
  #advance(cursor: Cursor): void {
    const { after, copies, event, message, sends, step } = cursor.pending[0];
    const isUnconfirmed = message !== null && copies !== null && this.#deliver(message, copies);
    const isSenderKnown = message !== null && !isUnconfirmed && this.#senders.has(message.from);
    if (event.happened.kind === "state") this.#holes?.started(cursor.log, cursor.position, event.happened.state);
    if (step !== undefined) this.#holes?.stepped(cursor.log, cursor.position, step, isSenderKnown);
    this.#order.push(cursor.log, cursor.position, isUnconfirmed);
    this.#turn++;
    cursor.advance(this.#turn);
    for (const sentCopies of sends) sentCopies.sent++;
    this.#senders.get(event.node)?.take(event, after);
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
      countConfirmation(agreement, message, copies);
      return false;
    }
    if (sender.hasSnapshot(message)) return false;
    const mayBeLost = sender.mayHaveLost(message);
    if (isCompared(message)) {
      this.#holes?.neverSent(message.from, mayBeLost, this.#isAltered(message));
      if (!mayBeLost) agreement.contradicted++;
    }
    return mayBeLost;
  }

  /** Whether the message is a vote that its sender's reducer has refused. */
  #isAltered(message: PeerMessage): boolean {
    return message.type === "RequestVoteResponse" && this.#messages.copiesOf({ ...message, granted: false }).sent > 0;
  }

  #endLog(cursor: Cursor): void {
    for (const id of cursor.log.starts.keys()) {
      this.#senders.get(id)?.endLog(cursor.log, { losesTerms: this.#losesTerms });
    }
    this.#running = this.#running.filter((other) => other !== cursor);
    this.#startLogs(cursor.successors);
  }
}

/** A message arrives that was sent. */
function countConfirmation(agreement: Agreement, message: PeerMessage, { dataDigest }: Copies): void {
  if (agreement.contradicted > 0) agreement.confirmedSince++;
  if (dataDigest === 0) return;
  if (dataDigest === dataDigestOf(message)) agreement.sameData++;
  else agreement.otherData++;
}

function firstOf<A>([first]: Iterable<A>): readonly A[] {
  return first === undefined ? [] : [first];
}

/** Whether the message must be one that its sender's reducer produced, or else follow from its state. */
function isCompared({ type }: PeerMessage): boolean {
  return COMPARED_TYPES.has(type) || type === "InstallSnapshot";
}
