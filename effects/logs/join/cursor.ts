// The position of `causal_merge.ts` in the log of one process.
//
// A log lists only what its nodes received. A cursor folds the events, which means that it replays them with the
// reducer, to learn what they send. It can fold ahead of the merge, which shows whether a message that another log
// waits for is still to come.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { MessageKeys } from "../../wire/message_keys.ts";
import type { Reducer } from "../../recording/mod.ts";
import { type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { LogFold, type LogStep } from "../fold/log_fold.ts";
import type { Life } from "../runs/outline.ts";
import { dataDigestOf, type ProcessLog } from "../parse/process_log.ts";

/** All copies of one message. */
export interface Copies {
  /** Whether a fold has sent it, possibly in an event that is not merged yet. */
  isKnown: boolean;
  /** The digest of the entries' data as it was sent, or 0 if the message has none. */
  dataDigest: number;
  /** The numbers of merged events that send it, and that deliver it. */
  sent: number;
  delivered: number;
}

/** At least this many of the latest messages are remembered, and at most twice as many. */
const REMEMBERED_MESSAGES = 1 << 15;

export class RecentMessages {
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
export interface Pending {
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
export class Cursor {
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

  /** Moves past the next event, which the merge has taken in its `turn`. */
  advance(turn: number): void {
    this.position++;
    this.pending.shift();
    this.turn = turn;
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

/** If all logs are waiting, their folds run this many events ahead to see which messages are still to come. */
const LOOKAHEAD_EVENTS = 4_096;

/** Makes each log a successor of those in which one of its nodes has run just before. */
export function linkCursors(
  cursors: ReadonlyMap<ProcessLog, Cursor>,
  livesByNode: ReadonlyMap<NodeId, readonly Life[]>,
): void {
  const earlier = new Map<ProcessLog, ProcessLog[]>();
  for (const lives of livesByNode.values()) {
    for (let i = 1; i < lives.length; i++) pushTo(earlier, lives[i].outline.log, lives[i - 1].outline.log);
  }
  for (const [log, cursor] of cursors) {
    cursor.predecessors.push(...new Set((earlier.get(log) ?? []).flatMap((previous) => cursors.get(previous) ?? [])));
    for (const { successors } of cursor.predecessors) successors.push(cursor);
  }
}

/** Folds ahead in a running log, and then in the logs that follow it, until those have used up one lookahead. */
export function lookAhead(running: Cursor): void {
  const queue = new Set([running]);
  let budget = LOOKAHEAD_EVENTS;
  for (const cursor of queue) {
    if (budget <= 0 || !cursor.predecessors.every(({ isFolded }) => isFolded)) continue;
    cursor.foldAhead(LOOKAHEAD_EVENTS);
    if (cursor !== running) budget -= cursor.pending.length;
    for (const successor of cursor.successors) queue.add(successor);
  }
}

export function isEarlier(a: Cursor, b: Cursor): boolean {
  return a.at < b.at || (a.at === b.at && a.turn <= b.turn);
}
