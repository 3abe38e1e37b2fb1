// The window of unacknowledged `Append`s to a peer (thesis §10.2.2).
//
// It is a persistent FIFO queue of two linked lists. Messages are added to `back`, and removed from `front`.
//
// Where `front` ends depends only on the messages, so that equal windows are deeply equal. Of the indexes after the
// oldest message and up to the newest, take the one that is a multiple of the highest power of two. The messages from
// that index on are in `back`. For the indexes 5 to 11, it is 8. It moves so rarely that, on average, an operation takes
// constant time.

/** One unacknowledged message. */
export interface Inflight {
  /** The index of its last entry. */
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
  /** The older messages, oldest first. It is null only if the window is empty. */
  readonly front: Inflight | null;
  /** The newer messages, newest first. It is null only if the window has at most one message. */
  readonly back: Inflight | null;
}

/** An empty window. */
export const NO_INFLIGHTS: Inflights = /* @__PURE__ */ Object.freeze({ count: 0, bytes: 0, front: null, back: null });

/** Adds a message whose last entry is at `index`. */
export function addInflight(inflights: Inflights, index: number, bytes: number): Inflights {
  const { front, back } = inflights;
  const count = inflights.count + 1;
  const total = inflights.bytes + bytes;
  if (front === null) return { count, bytes, front: { index, bytes, next: null }, back: null };
  if (back === null || commonBits(front.index, index) === commonBits(front.index, back.index)) {
    return { count, bytes: total, front, back: { index, bytes, next: back } };
  }
  // The message has passed a higher power of two, so all earlier ones belong to `front`.
  return { count, bytes: total, front: oldestFirst(inflights), back: { index, bytes, next: null } };
}

/** Removes the messages whose last index is at most `to`. */
export function freeInflights(inflights: Inflights, to: number): Inflights {
  let { count, bytes, front, back } = inflights;
  if (front === null || front.index > to) return inflights;
  if ((back ?? front).index <= to) return NO_INFLIGHTS;
  while (front !== null && front.index <= to) {
    count--;
    bytes -= front.bytes;
    front = front.next;
    if (front === null && back !== null) [front, back] = split(back);
  }
  return { count, bytes, front, back };
}

/** The index and bytes of every message, oldest first. */
export function listInflights(inflights: Inflights): readonly (readonly [index: number, bytes: number])[] {
  const list: [number, number][] = [];
  for (let one = oldestFirst(inflights); one !== null; one = one.next) list.push([one.index, one.bytes]);
  return list;
}

/** Divides messages, which are given newest first, into a `front` and a `back`. */
function split(newest: Inflight): readonly [front: Inflight | null, back: Inflight | null] {
  let oldest = newest;
  while (oldest.next !== null) oldest = oldest.next;
  const bits = commonBits(oldest.index, newest.index);
  let older = newest;
  while (older.next !== null && commonBits(oldest.index, older.index) === bits) older = older.next;
  return [reverseOnto(null, older), reverseOnto(null, reverseOnto(null, newest, older))];
}

function oldestFirst({ front, back }: Inflights): Inflight | null {
  return reverseOnto(reverseOnto(null, back), reverseOnto(null, front));
}

/** The messages of `list` before `end` in reverse order, followed by `rest`. */
function reverseOnto(rest: Inflight | null, list: Inflight | null, end: Inflight | null = null): Inflight | null {
  let reversed = rest;
  for (let one = list; one !== null && one !== end; one = one.next) {
    reversed = { index: one.index, bytes: one.bytes, next: reversed };
  }
  return reversed;
}

/** The number of leading bits in which two indexes agree. A window is far too short for bits beyond 32 to matter. */
function commonBits(a: number, b: number): number {
  return Math.clz32(a ^ b);
}
