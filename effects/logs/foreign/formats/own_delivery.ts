// The line that `fuzz` writes for a delivery of this library's own messages, which a host may have batched.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Reading } from "./fields.ts";
import { Message } from "../../../recorder/mod.ts";
import { orNull } from "../../../base/or_null.ts";

const START = /^\{"from":\d,"to":(\d),"raftfold":\[/;
const UNREADABLE: Reading = { node: 0, happened: { kind: "marker", marker: "unreadable" } };

/** Each part is the JSON of a message, or of something else that may hide one. */
export function formatOwnDelivery(from: NodeId, to: NodeId, parts: readonly string[]): string {
  return `{"from":${from},"to":${to},"raftfold":[${parts.join()}]}`;
}

export function isOwnDelivery(line: string): boolean {
  return START.test(line) && !hasOtherFields(line);
}

/** Such a line is another Raft's message, with a field of its own that is named `raftfold`. */
function hasOtherFields(line: string): boolean {
  return Object.keys(orNull(() => JSON.parse(line)) ?? {}).length > 3;
}

/** Returns null for any other line. A message for another node is omitted, because a correct host drops it. */
export function readOwnDelivery(line: string): readonly Reading[] | null {
  const receiver = START.exec(line)?.[1];
  if (receiver === undefined || hasOtherFields(line)) return null;
  const parts = E.tryCatch((): readonly unknown[] => [...JSON.parse(line).raftfold], () => null);
  if (E.isLeft(parts)) return [UNREADABLE];
  return parts.right.flatMap((part): readonly Reading[] => {
    const decoded = Message.decode(part);
    if (E.isLeft(decoded) || !("to" in decoded.right)) return [UNREADABLE];
    return decoded.right.to === Number(receiver)
      ? [{ node: decoded.right.to, happened: { kind: "message", message: decoded.right } }]
      : [];
  });
}
