// Derives the events that a command has caused, for watchers and subscribers.
//
// A `Run` lists its events in its reply. For a typed command, recording events would slow down every plain write, so
// `eventsOf` derives them on demand, from the command and the small part of its reply that watch events keep
// (see `watched_replies.ts`).
import type { Bytes } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { AppliedCommand } from "../../runtime/node/contract/raft_node.ts";
import type { Copy, Expire, KvCommand, KvReply, Lifetime, Transaction } from "./command.ts";
import type { AllDeleted, KeyChange, KeyDeleted, KeySet, KvEvent } from "./events.ts";
import { formatInt64 } from "./int64.ts";
import { isQuery } from "./transaction_codec.ts";
import { type DetailedCount, DONE, isAnswer, UNCHANGED } from "./watched_replies.ts";

export type { AllDeleted, KeyChange } from "./events.ts";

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
  // The length of the written value, for the commands that do not contain that value.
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
      // The new value is known only if the old one was empty.
      if (length <= command.value.length) return [written(command.key, command.value)];
      return [{ type: "Set", cf, key: command.key, length }];
    case "Increment":
      return reply?.type === "Integer" ? [written(command.key, formatInt64(reply.value))] : [];
    case "AddDecimal":
      return reply?.type === "Value" ? [written(command.key, reply.value)] : [];
    case "SetRange":
    case "SetBit":
      return [{ type: "Set", cf, key: command.key, length }];
    case "Copy":
      return eventsOfCopy(command, details);
    case "SetLiving": {
      const deadline = newDeadline(command.lifetime, time);
      const event = written(command.key, command.value);
      return [deadline === null ? event : { ...event, deadline }];
    }
    case "Expire":
      return eventsOfExpire(command, time);
    case "Transaction":
      return eventsOfTransaction(command, reply, time);
    case "Clear":
      return [{ type: "AllDeleted", cf }];
    case "Publish":
      return [command];
    case "Run":
      return reply?.type === "Ran" ? reply.changes ?? [] : [];
  }
}

/** A `Copy` with `remove` is a rename. */
function eventsOfCopy({ cf, key, to, remove }: Copy, reply: DetailedCount | undefined): readonly KvEvent[] {
  const copied: KvEvent = reply?.isCollection
    ? { type: "Changed", cf, key: to, event: remove ? "rename_to" : "copy_to" }
    : { type: "Set", cf, key: to, length: reply?.count ?? 0 };
  return remove && !equalBytes(key, to) ? [{ type: "Deleted", cf, key }, copied] : [copied];
}

/** A deadline that has already passed deletes the key. */
function eventsOfExpire({ cf, key, lifetime }: Expire, time: number): readonly KvEvent[] {
  const deadline = newDeadline(lifetime, time);
  if (deadline === null) return [];
  return [deadline <= time ? { type: "Deleted", cf, key } : { type: "Expires", cf, key, deadline }];
}

function eventsOfTransaction({ steps }: Transaction, reply: Applied["reply"], time: number): readonly KvEvent[] {
  return steps.flatMap((step, i) => {
    const stepReply = reply?.type === "Executed" ? reply.replies[i] : DONE;
    if (isQuery(step) || isAnswer(stepReply) || stepReply === UNCHANGED) return [];
    return eventsOf({ command: step, reply: stepReply, time });
  });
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
