// The protocol behind the option `forward` of `startHost`, and its decisions. The reducer takes no part in it.
//
// A leader with the option adds `forward: true` to its ordinary messages. A follower, the *sender*, then sends it
// numbered *batches* of commands, and repeats each until it is answered. The answer is the index of the batch's first
// entry, and the sender takes the replies from its own machine when it applies those entries.
//
// At most once. A batch names one term, and only that term's leader appends it. For each start of a sender, the leader
// remembers the highest number and its answer, also a refusal. It repeats that answer, and drops lower numbers. A leader
// that restarts has forgotten them, but it never leads that term again.
//
// A change of leader. A sender has only one unanswered batch, and the others wait unsent. Once it has applied an entry
// of a later term, no more entries of the batch's term can commit. The commands that have not appeared by then can safely
// go to the next leader. Nothing else is sent before them, so the commands that succeed keep their order.
//
// Reads. The sender asks for a read index, which the leader confirms as it does for its own reads. The sender waits until
// it has applied that index. A read has no effect, so it may be repeated at any leader.
import * as O from "fp-ts/lib/Option.js";
import { equalBytes } from "../bytes.ts";
import { positionOf } from "../configuration.ts";
import type { Bytes, Entry, EntryId, NodeId } from "../entry.ts";
import type { Header } from "../message.ts";
import type { Leader, Node } from "../node.ts";
import { MAX_SMALL_BYTES } from "./catch_up.ts";

/** The limits on the requests that wait at one host, and on the uncommitted entries to which followers may add. */
export const MAX_WAITING: { readonly count: number; readonly bytes: number } = { count: 100_000, bytes: 64 * 2 ** 20 };
/** The starts of one member that a leader remembers in a term. It cannot forget any, so it refuses further ones. */
const MAX_SENDERS_PER_MEMBER = 10_000;
/** The longest wait before a large batch is sent again, in election timeouts. */
const MAX_REPEAT_TIMEOUTS = 8;
/** The speed that is assumed for a link before a very large batch is sent again. */
const BYTES_PER_TICK = 500_000;
/** How much the backoff drains in an idle tick. At this rate, a pause causes an extra copy only if the link has time for it. */
export const BACKOFF_DRAIN: number = 0.25;

export interface BatchHeader extends Header {
  /** Identifies one start of the sending node. */
  readonly sender: string;
  /** Rises with each batch of that start. */
  readonly number: number;
}

/** The index of a batch's first entry, or why none of its commands was or will be appended. */
export type Answer = number | "NotLeader" | "Overloaded";

export type ProposeBatch = BatchHeader & { readonly type: "ProposeBatch"; readonly commands: readonly Bytes[] };
export type ProposeBatchResponse = BatchHeader & { readonly type: "ProposeBatchResponse"; readonly answer: Answer };
export type ReadBatch = BatchHeader & { readonly type: "ReadBatch" };
export type ReadBatchResponse = BatchHeader & { readonly type: "ReadBatchResponse"; readonly index: number };
export type BatchMessage = ProposeBatch | ProposeBatchResponse | ReadBatch | ReadBatchResponse;

// ---- The sender ----

/**
 * Where a node's requests go now: to the leader with this id, to its own reducer, or nowhere yet. They fail if the leader
 * lacks the option, or if the node has been removed.
 */
export type Route = NodeId | "Local" | "Wait" | "Unsupported" | "Removed";

/** What a sender has learned since its start. */
export interface Learned {
  /** The last term whose leader has offered forwarding. */
  readonly offeredTerm: number;
  /** The last term whose leader has answered that it no longer leads. */
  readonly endedTerm: number;
  readonly wasMember: boolean;
}

export function routeOf(node: Node, { endedTerm, offeredTerm, wasMember }: Learned): Route {
  if (node.role === "leader") return "Local";
  // The leader would ignore a node that is not a member, which could then not tell that its request has no effect.
  if (!isMember(node, node.id)) return wasMember ? "Removed" : "Wait";
  if (O.isNone(node.lead) || node.term === endedTerm) return "Wait";
  return node.term === offeredTerm ? node.lead.value : "Unsupported";
}

/**
 * The ticks until a message is sent again, after it has been sent `copies` times. The copy of a large batch would delay the
 * next batch on a slow link, so it waits for at least an election timeout, and for the sender's *backoff*.
 *
 * As in TCP, the backoff doubles with each copy and carries over to the next batch, which may queue behind those copies.
 * An answer replaces it by the measured time, and it drains while the sender has no batch in flight.
 */
export function repeatTicks(
  { options: { electionTick } }: Node,
  copies: number,
  bytes: number,
  backoff: number,
): number {
  if (bytes <= MAX_SMALL_BYTES) return Math.min(2 ** copies, electionTick);
  return Math.min(Math.max(electionTick, backoff, bytes / BYTES_PER_TICK), MAX_REPEAT_TIMEOUTS * electionTick);
}

/** The backoff after a batch was answered `ticks` after its first copy. With several copies, that may be mostly a wait. */
export function backoffAfterAnswer(ticks: number, copies: number): number {
  return ticks * (copies === 1 ? 2 : 1.25);
}

/**
 * An index that precedes the entries of a batch that is sent now. If this node has entries of the leader's term, the leader
 * has them too, and appends the batch after them.
 */
export function indexBeforeBatch({ applied, log, term }: Node): number {
  return log.last.term === term ? log.lastIndex : applied;
}

/**
 * Returns how many commands of an unanswered batch may have been applied, once `applied` has a later term. Those are the
 * first ones, because a log keeps a prefix of the batch. `seen` has the entries that the sender has applied after the index
 * `before`. If a snapshot has replaced some, any command may have been among them.
 */
export function countUncertain(batch: ProposeBatch, before: number, seen: readonly Entry[], applied: EntryId): number {
  const { commands, term } = batch;
  if (seen.length < applied.index - before) return commands.length;
  let count = 0;
  for (const entry of seen) {
    if (count < commands.length && entry.term === term && equalBytes(entry.data, commands[count])) count++;
  }
  return count;
}

// ---- The leader ----

/** A sender's highest batch so far. */
export interface Answered {
  readonly number: number;
  readonly answer: Answer;
}

/** Proposals wait while a write is in flight, so that they share the next one, and while a transfer is undecided. */
export function mustWait(node: Node, isWriting: boolean): boolean {
  return node.role === "leader" && (isWriting || O.isSome(node.own.transfer));
}

/**
 * What to do with a batch. `ledTerm` is the last term that the node has led since its start, and `senders` has that term's
 * answers to the batch's node.
 */
export function admit(
  node: Node,
  ledTerm: number,
  senders: ReadonlyMap<string, Answered>,
  batch: ProposeBatch,
): Admission {
  if (batch.term !== ledTerm || !isMember(node, batch.from)) return { type: "Ignore" };
  const last = senders.get(batch.sender);
  if (last !== undefined && batch.number < last.number) return { type: "Ignore" };
  if (last?.number === batch.number) return { type: "Repeat", answer: last.answer };
  // This refusal needs no record, because the map never shrinks in this term.
  if (last === undefined && senders.size >= MAX_SENDERS_PER_MEMBER) return { type: "Repeat", answer: "Overloaded" };
  if (node.role !== "leader") return { type: "Refuse", answer: "NotLeader" };
  return hasRoom(node, batch.commands) ? { type: "Append" } : { type: "Refuse", answer: "Overloaded" };
}

export type Admission =
  | { readonly type: "Ignore" }
  | { readonly type: "Append" }
  | { readonly type: "Repeat" | "Refuse"; readonly answer: Answer };

export function isMember({ configuration }: Node, id: NodeId): boolean {
  return positionOf(configuration, id) >= 0;
}

export function bytesOf(commands: readonly Bytes[]): number {
  return commands.reduce((sum, { length }) => sum + length, 0);
}

function hasRoom({ commit, log, own }: Leader, commands: readonly Bytes[]): boolean {
  const count = log.lastIndex - commit + commands.length;
  return count <= MAX_WAITING.count && own.uncommittedSize + bytesOf(commands) <= MAX_WAITING.bytes;
}
