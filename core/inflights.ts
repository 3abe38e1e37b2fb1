// The window of unacknowledged `Append`s to a peer (thesis §10.2.2).
//
// The messages are a plain array, which each change copies. `maxInflightMsgs` bounds its length, and unlike a linked
// queue, it has only one form for given messages, so equal windows compare as equal.
import { NONE } from "./entry.ts";

/** One unacknowledged message. */
export interface Inflight {
  /** Index of its last entry. */
  readonly index: number;
  /** Payload bytes of its entries. */
  readonly bytes: number;
}

/** The unacknowledged messages to one peer. */
export interface Inflights {
  /** The number of messages in flight. */
  readonly count: number;
  /** Payload bytes in flight. */
  readonly bytes: number;
  /** The messages, oldest first. */
  readonly messages: readonly Inflight[];
}

/** An empty window. */
export const NO_INFLIGHTS: Inflights = /* @__PURE__ */ Object.freeze({ count: 0, bytes: 0, messages: NONE });

/** Adds a message whose last entry is at `index`. */
export function addInflight({ bytes: total, count, messages }: Inflights, index: number, bytes: number): Inflights {
  const added = new Array<Inflight>(count + 1);
  for (let i = 0; i < count; i++) added[i] = messages[i];
  added[count] = { index, bytes };
  return { count: count + 1, bytes: total + bytes, messages: added };
}

/** Removes the messages whose last index is at most `to`. */
export function freeInflights(inflights: Inflights, to: number): Inflights {
  const { count, messages } = inflights;
  let freed = 0;
  let freedBytes = 0;
  for (; freed < count && messages[freed].index <= to; freed++) freedBytes += messages[freed].bytes;
  if (freed === 0) return inflights;
  if (freed === count) return NO_INFLIGHTS;
  return { count: count - freed, bytes: inflights.bytes - freedBytes, messages: messages.slice(freed) };
}

/** The index and bytes of every message, oldest first, as the stored formats have them. */
export function listInflights({ messages }: Inflights): readonly (readonly [index: number, bytes: number])[] {
  return messages.map(({ index, bytes }) => [index, bytes]);
}
