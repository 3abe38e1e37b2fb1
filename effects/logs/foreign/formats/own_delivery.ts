// Writes and reads the line that `fuzz` logs when the program under test is built on raftfold, and so exchanges
// raftfold's own messages. A host may batch several of them into one delivery:
//
//   {"from":1,"to":2,"raftfold":[{"type":"Heartbeat","from":1,"to":2,…},…]}
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Reading } from "./fields.ts";
import { Message } from "../../../recorder/mod.ts";
import { orNull } from "../../../base/or_null.ts";

/** Captures the receiver. `fuzz` runs at most nine nodes, so an id is one digit. */
const START = /^\{"from":\d,"to":(\d),"raftfold":\[/;
const UNREADABLE: Reading = { node: 0, happened: { kind: "marker", marker: "unreadable" } };

/** `from`, `to` and `raftfold`. */
const FIELD_COUNT = 3;

/** Each part is JSON: a message, or some other payload of the host, which is read back as an unreadable message. */
export function formatOwnDelivery(from: NodeId, to: NodeId, parts: readonly string[]): string {
  return `{"from":${from},"to":${to},"raftfold":[${parts.join()}]}`;
}

export function isOwnDelivery(line: string): boolean {
  return START.test(line) && !hasOtherFields(line);
}

/** Such a line is another Raft's message, with a field of its own that is named `raftfold`. */
function hasOtherFields(line: string): boolean {
  const fields = Object.keys(orNull(() => JSON.parse(line)) ?? {});
  return fields.length > FIELD_COUNT;
}

/** Returns null for any other line. A message for another node is omitted, because a correct host drops it. */
export function readOwnDelivery(line: string): readonly Reading[] | null {
  const receiver = START.exec(line)?.[1];
  if (receiver === undefined || hasOtherFields(line)) return null;
  const parts = orNull((): readonly unknown[] => [...JSON.parse(line).raftfold]);
  return parts === null ? [UNREADABLE] : parts.flatMap((part) => readPart(part, Number(receiver)));
}

function readPart(part: unknown, receiver: NodeId): readonly Reading[] {
  const decoded = Message.decode(part);
  if (E.isLeft(decoded) || !("to" in decoded.right)) return [UNREADABLE];
  const message = decoded.right;
  return message.to === receiver ? [{ node: receiver, happened: { kind: "message", message } }] : [];
}
