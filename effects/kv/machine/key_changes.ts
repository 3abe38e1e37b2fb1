// Derives the events that a command has caused, for watchers and subscribers.
//
// A `Run` lists its events in its reply. For a typed command, recording events would slow down every plain write, so
// `eventsOf` derives them on demand, from the command and the small part of its reply that `toWatchers` keeps.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { AppliedCommand } from "../../runtime/node/contract/raft_node.ts";
import type { Count, Executed, Failed, KvCommand, KvReply, Lifetime, Transaction, Written } from "./command.ts";
import type { AllDeleted, KeyChange, KeyDeleted, KeySet, KvEvent } from "./events.ts";
import { formatInt64 } from "./int64.ts";
import type { Deadlines, Lengths, Values } from "./query.ts";
import { isQuery } from "./transaction_codec.ts";

export type { AllDeleted, KeyChange } from "./events.ts";

/** A `Count` with what its events need beyond the command. It stays in the state machine and its watch events. */
export interface DetailedCount extends Count {
  /** `Delete`: the keys that existed, if not all did. */
  readonly removed?: readonly Bytes[];
  /** `SetBit`: the new length of the value. */
  readonly length?: number;
  /** `Copy`: set for a collection. */
  readonly isCollection?: true;
}

/** Placeholders for a transaction's step that changed nothing, and for one whose events need no reply. */
const UNCHANGED: Failed = { type: "Failed", reason: "NoKey" };
const DONE: Written = { type: "Written", written: true, old: O.none };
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
      if (command.type === "Publish") return undefined;
      if (command.type === "SetRange") return command.value.length === 0 ? null : reply;
      if (command.type === "SetBit") return { type: "Count", count: reply.length ?? 0 };
      if (command.type === "AppendValue" || command.type === "Copy") return reply;
      if (reply.count === 0) return null;
      return reply.removed !== undefined ? reply : undefined;
    case "Executed":
      return command.type === "Transaction" && reply.executed ? executedSteps(command, reply) : null;
    case "Ran":
      return reply.changes?.length ? { type: "Ran", replies: [], changes: reply.changes } : null;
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

function executedSteps({ steps }: Transaction, { replies }: Executed): Executed | null {
  const kept = steps.map((step, i): Executed["replies"][number] => {
    const reply = replies[i];
    const part = isQuery(step) || isAnswer(reply) ? null : toWatchers(step, reply);
    if (part === undefined) return DONE;
    return part === null || part.type === "Executed" || part.type === "Ran" ? UNCHANGED : part;
  });
  return kept.every((reply) => reply === UNCHANGED) ? null : { type: "Executed", executed: true, replies: kept };
}

function isAnswer(reply: Executed["replies"][number]): reply is Values | Lengths | Deadlines {
  return reply.type === "Values" || reply.type === "Lengths" || reply.type === "Deadlines";
}

type Applied = Pick<AppliedCommand<KvCommand, KvReply>, "command" | "reply" | "time">;

/** The changes to keys in a watch event, in order. */
export function keyChanges(applied: Applied): readonly (KeyChange | AllDeleted)[] {
  return eventsOf(applied).filter((event) => event.type !== "Publish");
}

/** All effects in a watch event, in order. */
export function eventsOf({ command, reply, time }: Applied): readonly KvEvent[] {
  const { cf } = command;
  const written = (key: Bytes, value: Bytes): KeySet => ({ type: "Set", cf, key, length: value.length, value });
  const deleted = (key: Bytes): KeyDeleted => ({ type: "Deleted", cf, key });
  const details: DetailedCount | undefined = reply?.type === "Count" ? reply : undefined;
  const length = details?.count ?? 0;
  switch (command.type) {
    case "Set":
    case "CompareAndSet":
      return [written(command.key, command.value)];
    case "SetMany":
    case "SetNew":
      return command.pairs.map(({ key, value }) => written(key, value));
    case "Delete":
      return (details?.removed ?? command.keys).map(deleted);
    case "Take":
      return [deleted(command.key)];
    case "AppendValue":
      return [
        length > command.value.length
          ? { type: "Set", cf, key: command.key, length }
          : written(command.key, command.value),
      ];
    case "Increment":
      return reply?.type === "Integer" ? [written(command.key, formatInt64(reply.value))] : [];
    case "AddDecimal":
      return reply?.type === "Value" ? [written(command.key, reply.value)] : [];
    case "SetRange":
    case "SetBit":
      return [{ type: "Set", cf, key: command.key, length }];
    case "Copy": {
      const { key, to, remove } = command;
      const copied: KvEvent = details?.isCollection
        ? { type: "Changed", cf, key: to, event: remove ? "rename_to" : "copy_to" }
        : { type: "Set", cf, key: to, length };
      return remove && !equalBytes(key, to) ? [deleted(key), copied] : [copied];
    }
    case "SetLiving": {
      const deadline = newDeadline(command.lifetime, time);
      const event = written(command.key, command.value);
      return [deadline === null ? event : { ...event, deadline }];
    }
    case "Expire": {
      const deadline = newDeadline(command.lifetime, time);
      if (deadline === null) return [];
      return [deadline <= time ? deleted(command.key) : { type: "Expires", cf, key: command.key, deadline }];
    }
    case "Transaction":
      return command.steps.flatMap((step, i) => {
        const kept = reply?.type === "Executed" ? reply.replies[i] : DONE;
        return isQuery(step) || kept === UNCHANGED || isAnswer(kept)
          ? []
          : eventsOf({ command: step, reply: kept, time });
      });
    case "Clear":
      return [{ type: "AllDeleted", cf }];
    case "Publish":
      return [command];
    case "Run":
      return reply?.type === "Ran" ? reply.changes ?? [] : [];
  }
}

/** The deadline that `lifetime` gives a key at `time`; null if it keeps the current one. */
export function newDeadline(lifetime: Lifetime, time: number): number | null {
  switch (lifetime.type) {
    case "Kept":
      return null;
    case "Forever":
      return Infinity;
    case "For":
      return time + lifetime.ms;
    case "Until":
      return lifetime.time;
  }
}
