// Reduces a reply to the part that watch events keep, from which `key_changes.ts` derives the changes to keys. A node
// retains recent watch events in memory, so that part must be small.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Count, Executed, Failed, KvCommand, KvReply, Transaction, Written } from "./command.ts";
import type { KvEvent } from "./events.ts";
import type { Deadlines, Lengths, Values } from "./query.ts";
import { isQuery } from "./transaction_codec.ts";

/** A `Count` with what its events need beyond the command. It stays in the state machine and its watch events. */
export interface DetailedCount extends Count {
  /** `Delete`: the keys that existed, if not all did. */
  readonly removed?: readonly Bytes[];
  /** `SetBit`: the new length of the value. */
  readonly length?: number;
  /** `Copy`: set for a collection. */
  readonly isCollection?: true;
}

/** Stands for the reply to a transaction's step that changed nothing. It is compared by identity. */
export const UNCHANGED: Failed = { type: "Failed", reason: "NoKey" };

/** Stands for the reply to a transaction's step whose events need no reply. */
export const DONE: Written = { type: "Written", written: true, old: O.none };

/** The approximate memory of an event besides its key and value. */
const EVENT_BYTES = 256;

/** The reply for the proposer, whose fields are public. */
export function withoutDetails(reply: KvReply): KvReply {
  if (reply.type === "Executed") return { ...reply, replies: reply.replies.map(plainCount) };
  return plainCount(reply);
}

function plainCount<A extends KvReply | Executed["replies"][number]>(reply: A): A | Count {
  const isDetailed = reply.type === "Count" && ("removed" in reply || "length" in reply || "isCollection" in reply);
  return isDetailed ? { type: "Count", count: reply.count } : reply;
}

/** The part of a reply that {@linkcode eventsOf} needs: undefined if it needs none, null if nothing changed. */
export function toWatchers(
  command: KvCommand,
  reply: Exclude<KvReply, Count> | DetailedCount,
): KvReply | null | undefined {
  switch (reply.type) {
    case "Failed":
      return null;
    case "Written":
      return reply.written ? undefined : null;
    case "Integer":
    case "Value":
      return reply;
    case "Count":
      return countToWatchers(command, reply);
    case "Executed":
      return command.type === "Transaction" && reply.executed ? executedSteps(command, reply) : null;
    case "Ran":
      return reply.changes?.length ? { type: "Ran", replies: [], changes: reply.changes } : null;
  }
}

function countToWatchers(command: KvCommand, reply: DetailedCount): KvReply | null | undefined {
  switch (command.type) {
    case "Publish":
      return undefined;
    // For these four commands, the count that watchers get is the length of the written value.
    case "SetRange":
      return command.value.length === 0 ? null : reply;
    case "SetBit":
      return { type: "Count", count: reply.length ?? 0 };
    case "AppendValue":
    case "Copy":
      return reply;
    default:
      if (reply.count === 0) return null;
      return reply.removed !== undefined ? reply : undefined;
  }
}

/** The approximate memory that a result of {@linkcode toWatchers} holds, in bytes. */
export function watchedBytes(reply: KvReply): number {
  return reply.type === "Ran" ? reply.changes?.reduce((sum, event) => sum + sizeOfEvent(event), 0) ?? 0 : 0;
}

export function sizeOfEvent(event: KvEvent): number {
  if (event.type === "Publish") return 2 * EVENT_BYTES + event.channel.length + event.message.length;
  const keyBytes = "key" in event ? event.key.length : 0;
  const valueBytes = event.type === "Set" ? event.value?.length ?? 0 : 0;
  return EVENT_BYTES + keyBytes + valueBytes;
}

/** `toWatchers` for each step of a transaction. Returns null if no step changed anything. */
function executedSteps({ steps }: Transaction, { replies }: Executed): Executed | null {
  const kept = steps.map((step, i): Executed["replies"][number] => {
    const reply = replies[i];
    const part = isQuery(step) || isAnswer(reply) ? null : toWatchers(step, reply);
    if (part === undefined) return DONE;
    return part === null || part.type === "Executed" || part.type === "Ran" ? UNCHANGED : part;
  });
  return kept.every((reply) => reply === UNCHANGED) ? null : { type: "Executed", executed: true, replies: kept };
}

export function isAnswer(reply: Executed["replies"][number]): reply is Values | Lengths | Deadlines {
  return reply.type === "Values" || reply.type === "Lengths" || reply.type === "Deadlines";
}
