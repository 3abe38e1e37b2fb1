// Merges streams, which are the events of single nodes of another Raft implementation, into one order.
//
// Timestamps may be missing, coarse or skewed, and the checker would blame a leader whose votes seem to arrive after
// its first append. So a message first waits for its causes: the events at its sender that it depends on in a correct
// run (see `merge_causes.ts`). Time decides only among the messages that need not wait. Where the order cannot be
// established, a `doubt` event says so.
import type { NodeId } from "../../../../core/entry.ts";
import type { Gap } from "../../../checks/mod.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { type Events, type LogEvent, peerMessageOf, writerOf } from "../../events/log_event.ts";
import { Causes } from "./merge_causes.ts";

/** Positions in the concatenated streams. The position after their end stands for `doubt`. */
interface Order {
  readonly positions: Uint32Array;
  readonly doubt: LogEvent | null;
}

export function mergeOrder(streams: readonly Events[]): Order {
  const cursors: Cursor[] = [];
  let eventCount = 0;
  for (const events of streams) {
    cursors.push(new Cursor(events, eventCount));
    eventCount += events.length;
  }
  const context = contextOf(streams, cursors);
  const order = new OrderBuilder(eventCount);
  for (let open = cursors.filter(isOpen); open.length > 0; open = open.filter(isOpen)) {
    const { cursor, doubt } = chooseNext(open, context);
    if (doubt !== null) order.doubt(doubt, cursor.head);
    cursor.takeLine(context.causes, order);
  }
  return order.build();
}

export function inOrder(streams: readonly Events[], { doubt, positions }: Order): Events {
  return LazyList.concat([...streams, LazyList.of(doubt === null ? [] : [doubt])]).select(positions);
}

/** Returns all events in one order that keeps the order of each stream. A node's lines must be in one stream. */
export function mergeStreams(streams: readonly Events[]): Events {
  return inOrder(streams, mergeOrder(streams));
}

function contextOf(streams: readonly Events[], cursors: readonly Cursor[]): MergeContext {
  const byWriter = new Map<NodeId, Cursor>();
  for (const cursor of cursors) {
    for (const event of cursor.events) byWriter.set(writerOf(event), cursor);
  }
  const isUnpaired = ({ happened }: LogEvent): boolean => happened.kind === "gap" && happened.gap === "unpaired";
  return {
    causes: new Causes(streams),
    hasEnded: (node) => !byWriter.get(node)?.isOpen,
    hasUnpaired: streams.some((events) => events.some(isUnpaired)),
  };
}

interface MergeContext {
  readonly causes: Causes;
  /** Whether all lines of the node are merged. */
  readonly hasEnded: (node: NodeId) => boolean;
  /** Whether some response lacks its request. It counts as acknowledging a whole term, so it waits for too much. */
  readonly hasUnpaired: boolean;
}

/** The stream that goes next, and the reason to doubt that choice, if there is one. */
function chooseNext(open: readonly Cursor[], context: MergeContext): { cursor: Cursor; doubt: Gap | null } {
  const { causes, hasUnpaired } = context;
  const generalDoubt: Gap | null = causes.overview.hasOldTerms ? { kind: "oldTerms" } : null;
  const ready = open.filter((cursor) => causes.isReady(cursor.head));
  if (ready.length > 0) return { cursor: earliest(ready), doubt: generalDoubt };

  // A message without a cause goes last.
  const uncaused = causes.uncaused(open, ({ head }) => head);
  if (uncaused.length === 0) {
    return { cursor: earliest(open), doubt: generalDoubt ?? { kind: hasUnpaired ? "unpaired" : "noOrder" } };
  }
  const cursor = earliest(uncaused);
  return { cursor, doubt: generalDoubt ?? doubtAboutUncaused(cursor.head, context) };
}

/** Null if the logs that could show the event's cause continue, which proves that it had none. */
function doubtAboutUncaused(event: LogEvent, { causes, hasEnded }: MergeContext): Gap | null {
  if (causes.mayNeedFewer(event)) return { kind: "unmergedMembership" };
  // Node 0 stands for a node that the logs do not name.
  const absent = causes.witnessesOf(event).find((id) => id === 0 || hasEnded(id));
  if (absent === undefined) return null;
  return absent === 0 ? { kind: "missingNode" } : { kind: "linesEnded", nodes: [absent] };
}

function isOpen(cursor: Cursor): boolean {
  return cursor.isOpen;
}

function earliest(cursors: readonly Cursor[]): Cursor {
  return cursors.reduce((a, b) => b.at < a.at || (b.at === a.at && rankOf(b) < rankOf(a)) ? b : a);
}

/**
 * Where times do not decide, lower terms go first, and then acknowledgements: one that arrives late proves less, because
 * its sender may have got the entries since.
 */
function rankOf(cursor: Cursor): number {
  const message = peerMessageOf(cursor.head);
  if (message === null) return 0;
  return 2 * message.term + (message.type === "AppendResponse" ? 0 : 1);
}

/** The position of the merge in one stream. */
class Cursor {
  /** The time of the next event, or of the latest one that has a time. */
  at: number;
  #next = 0;
  /** The next event, which is cached because `events` unpacks it on each access. Undefined at the end. */
  #head: LogEvent | undefined;

  /** `offset` is the number of events in earlier streams. */
  constructor(readonly events: Events, readonly offset: number) {
    this.#head = events.at(0);
    this.at = this.#head?.at ?? -Infinity;
  }

  get isOpen(): boolean {
    return this.#head !== undefined;
  }

  /** The next event of an open cursor. */
  get head(): LogEvent {
    return this.#head ?? this.events.get(this.#next);
  }

  /** Moves the events of the next line to `order`. A handler's line holds both the request and the response. */
  takeLine(causes: Causes, order: OrderBuilder): void {
    do {
      causes.add(this.head);
      order.push(this.offset + this.#next);
      this.#next++;
      this.#head = this.events.at(this.#next);
    } while (this.#head?.writer !== undefined);
    this.at = this.#head?.at ?? this.at;
  }
}

class OrderBuilder {
  readonly #positions: Uint32Array;
  #length = 0;
  #doubt: LogEvent | null = null;

  constructor(readonly eventCount: number) {
    this.#positions = new Uint32Array(eventCount + 1); // with room for the doubt
  }

  push(position: number): void {
    this.#positions[this.#length] = position;
    this.#length++;
  }

  /** Inserts a `doubt` event before `next`. Only the first doubt counts, because it holds for the rest of the log. */
  doubt(doubt: Gap, next: LogEvent): void {
    if (this.#doubt !== null) return;
    this.#doubt = { at: next.at, line: next.line, node: 0, happened: { kind: "doubt", doubt } };
    this.push(this.eventCount);
  }

  build(): Order {
    return { positions: this.#positions.subarray(0, this.#length), doubt: this.#doubt };
  }
}
