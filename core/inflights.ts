// The window of unacknowledged `Append`s to a peer (thesis §10.2.2).
//
// It is a persistent FIFO queue of two linked lists. Messages are added to `back` and removed from `front`; `back` is
// reversed when `front` is empty.

/** One unacknowledged message. */
export interface Inflight {
  /** Index of its last entry. */
  readonly index: number;
  /** Payload bytes of its entries. */
  readonly bytes: number;
  /** The next newer message in `front`, or the next older one in `back`. */
  readonly next: Inflight | null;
}

/** The unacknowledged messages to one peer. */
export interface Inflights {
  /** The number of messages in flight. */
  readonly count: number;
  /** Payload bytes in flight. */
  readonly bytes: number;
  /** The older messages, oldest first. */
  readonly front: Inflight | null;
  /** The newer messages, newest first. */
  readonly back: Inflight | null;
}

/** An empty window. */
export const NO_INFLIGHTS: Inflights = { count: 0, bytes: 0, front: null, back: null };

/** Adds a message whose last entry is at `index`. */
export function addInflight(inflights: Inflights, index: number, bytes: number): Inflights {
  const { count, bytes: sum, front, back } = inflights;
  const inflight: Inflight = { index, bytes, next: front === null ? null : back };
  return front === null
    ? { count: 1, bytes, front: inflight, back: null }
    : { count: count + 1, bytes: sum + bytes, front, back: inflight };
}

/** Removes the messages whose last index is at most `to`. */
export function freeInflights(inflights: Inflights, to: number): Inflights {
  let { count, bytes, front, back } = inflights;
  if (front === null || front.index > to) return inflights;
  while (front !== null && front.index <= to) {
    count--;
    bytes -= front.bytes;
    front = front.next;
    if (front === null) {
      front = reverse(back);
      back = null;
    }
  }
  return front === null ? NO_INFLIGHTS : { count, bytes, front, back };
}

/** The index and bytes of every message, oldest first. */
export function listInflights(inflights: Inflights): readonly (readonly [index: number, bytes: number])[] {
  const list: [number, number][] = [];
  for (let i = inflights.front; i !== null; i = i.next) list.push([i.index, i.bytes]);
  for (let i = reverse(inflights.back); i !== null; i = i.next) list.push([i.index, i.bytes]);
  return list;
}

function reverse(list: Inflight | null): Inflight | null {
  let reversed: Inflight | null = null;
  for (let i = list; i !== null; i = i.next) reversed = { index: i.index, bytes: i.bytes, next: reversed };
  return reversed;
}
