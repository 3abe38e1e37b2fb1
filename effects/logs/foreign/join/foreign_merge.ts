// Merges the logs of single nodes of another Raft implementation into one order. The events of one node are a "stream".
//
// Timestamps may be missing, coarse or skewed, and the checker would blame a leader whose votes seem to arrive after
// its first append. So a message first waits for the events at its sender that it depends on in a correct run. Time
// decides only among the messages that need not wait. Where the order cannot be established, a `doubt` event says so.
//
// The reducer cannot tell which step of such a node sent a message, so the dependencies follow from Raft's rules. The
// logs of `recordLog` can be folded instead, which `join/causal_merge.ts` does.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Gap } from "../../../checks/mod.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import {
  type Events,
  handlerReplyOf,
  type LogEvent,
  MIN_CONCATENATED_EVENTS,
  peerMessageOf,
  writerOf,
} from "../../events/log_event.ts";
import { Causes } from "./merge_causes.ts";

/**
 * Merges `events` if they are the concatenated logs of several nodes, and returns null otherwise. Returns `events`
 * itself if that changes nothing.
 */
export function mergeConcatenated(events: Events): Events | null {
  /** The position at which each node's lines begin. */
  const starts = new Map<NodeId, number>();
  let node = 0;
  for (let i = 0; i < events.length; i++) {
    const writer = writerOf(events.get(i));
    if (writer === 0 || writer === node) continue;
    if (starts.has(writer)) return null;
    node = writer;
    starts.set(node, starts.size === 0 ? 0 : i);
  }
  const streams = [...starts.values()].map((start, i, all) => events.slice(start, all[i + 1]));
  if (streams.length < 2 || events.length < MIN_CONCATENATED_EVENTS || movesForward(streams)) return null;
  const order = mergeOrder(streams);
  return order.doubt === null && order.positions.every((position, i) => position === i)
    ? events
    : inOrder(streams, order);
}

/**
 * Merges `events` again if a collector has mixed the lines of several processes so that a message precedes its cause.
 * Returns null otherwise.
 */
export function mergeInterleaved(events: Events): Events | null {
  const positions = new Map<NodeId, number[]>();
  let writer = events.map(writerOf).find((id) => id !== 0) ?? 0;
  events.forEach((event, i) => {
    writer = writerOf(event) || writer;
    pushTo(positions, writer, i);
  });
  if (positions.size < 2) return null;
  const causes = new Causes([events]);
  const isCausal = events.every((event) => {
    const isReady = event.writer !== undefined || causes.isReady(event);
    causes.add(event);
    return isReady;
  });
  return isCausal ? null : mergeStreams([...positions.values()].map((ofNode) => events.select(ofNode)));
}

/** Whether each node's calls continue where the previous node's end. Logs that were joined each go back to the start. */
function movesForward(streams: readonly Events[]): boolean {
  const callOf = (event: LogEvent | undefined): PeerMessage | null => event === undefined ? null : peerMessageOf(event);
  const isCall = (event: LogEvent): boolean => handlerReplyOf(event)?.isOnSameLine === true;
  return streams.slice(1).every((events, i) => {
    const last = callOf(streams[i].findLast(isCall));
    const next = callOf(events.find(isCall));
    if (last === null || next === null) return false;
    // Within a term, only the votes may come in any order, and they precede everything else.
    return last.term < next.term || (last.term === next.term && last.type.includes("Vote"));
  });
}

/** The position of the merge in one stream. */
interface Cursor {
  readonly events: Events;
  /** The number of events in earlier streams. */
  readonly offset: number;
  /** The position of the next event in the stream. */
  next: number;
  /** The next event. Undefined at the end. */
  head: LogEvent | undefined;
  /** The time of the next event, or of the latest one that has a time. */
  at: number;
}

/** Positions in the concatenated streams. The position after their end stands for `doubt`. */
interface Order {
  readonly positions: Uint32Array;
  readonly doubt: LogEvent | null;
}

/** Returns all events in one order that keeps the order of each stream. A node's lines must be in one stream. */
export function mergeStreams(streams: readonly Events[]): Events {
  return inOrder(streams, mergeOrder(streams));
}

function inOrder(streams: readonly Events[], { doubt, positions }: Order): Events {
  return LazyList.concat([...streams, LazyList.of(doubt === null ? [] : [doubt])]).select(positions);
}

function mergeOrder(streams: readonly Events[]): Order {
  const causes = new Causes(streams);
  let total = 0;
  const cursors = streams.map((events): Cursor => {
    const head = events.at(0);
    const offset = total;
    total += events.length;
    return { events, offset, next: 0, head, at: head?.at ?? -Infinity };
  });
  const owners = new Map<NodeId, Cursor>();
  for (const cursor of cursors) for (const event of cursor.events) owners.set(writerOf(event), cursor);
  const context: MergeContext = {
    causes,
    hasEnded: (node) => owners.get(node)?.head === undefined,
    hasUnpaired: streams.some((events) =>
      events.some(({ happened }) => happened.kind === "gap" && happened.gap === "unpaired")
    ),
  };

  const positions = new Uint32Array(total + 1);
  let count = 0;
  let firstDoubt: LogEvent | null = null;
  for (let open = cursors.filter(isOpen); open.length > 0; open = open.filter(isOpen)) {
    const { cursor, doubt } = chooseNext(open, context);
    if (doubt !== null && firstDoubt === null) {
      const { at, line } = headOf(cursor);
      firstDoubt = { at, line, node: 0, happened: { kind: "doubt", doubt } };
      positions[count++] = total;
    }
    // A handler's line holds the request and the response.
    do {
      causes.add(headOf(cursor));
      positions[count++] = cursor.offset + cursor.next++;
      cursor.head = cursor.events.at(cursor.next);
    } while (cursor.head?.writer !== undefined);
    cursor.at = cursor.head?.at ?? cursor.at;
  }
  return { positions: positions.subarray(0, count), doubt: firstDoubt };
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
  const ready = open.filter((cursor) => causes.isReady(headOf(cursor)));
  if (ready.length > 0) return { cursor: earliest(ready), doubt: generalDoubt };

  // A message without a cause goes last.
  const uncaused = causes.uncaused(open, headOf);
  if (uncaused.length === 0) {
    return { cursor: earliest(open), doubt: generalDoubt ?? { kind: hasUnpaired ? "unpaired" : "noOrder" } };
  }
  const cursor = earliest(uncaused);
  return { cursor, doubt: generalDoubt ?? doubtAboutUncaused(headOf(cursor), context) };
}

/** Null if the logs that could show the event's cause continue, which proves that it had none. */
function doubtAboutUncaused(event: LogEvent, { causes, hasEnded }: MergeContext): Gap | null {
  if (causes.mayNeedFewer(event)) return { kind: "unmergedMembership" };
  const absent = causes.witnessesOf(event).find((id) => id === 0 || hasEnded(id));
  if (absent === undefined) return null;
  return absent === 0 ? { kind: "missingNode" } : { kind: "linesEnded", nodes: [absent] };
}

function isOpen({ events, next }: Cursor): boolean {
  return next < events.length;
}

function headOf({ events, head, next }: Cursor): LogEvent {
  return head ?? events.get(next);
}

function earliest(cursors: readonly Cursor[]): Cursor {
  return cursors.reduce((a, b) => b.at < a.at || (b.at === a.at && rankOf(b) < rankOf(a)) ? b : a);
}

/**
 * Where times do not decide, lower terms go first, and then acknowledgements: one that arrives late proves less, because
 * its sender may have got the entries since.
 */
function rankOf(cursor: Cursor): number {
  const message = peerMessageOf(headOf(cursor));
  if (message === null) return 0;
  return 2 * message.term + (message.type === "AppendResponse" ? 0 : 1);
}
