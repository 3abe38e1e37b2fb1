// Recognizes a log of another Raft implementation whose lines are not in causal order, and merges it again. Either the
// files of single nodes were concatenated, or a collector has interleaved the output of several processes.
//
// The events that one node has written are a "stream". This file recovers the streams, and `merge_order.ts` merges
// them. The logs of `recordLog` can be folded instead, which `join/causal_merge.ts` does.
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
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
import { inOrder, mergeOrder, mergeStreams } from "./merge_order.ts";

/** The writer of an event that belongs to no node. Such an event stays in the stream in which it stands. */
const UNKNOWN_WRITER: NodeId = 0;

/**
 * Merges `events` if they are the concatenated logs of several nodes, and returns null otherwise. Returns `events`
 * itself if that changes nothing.
 */
export function mergeConcatenated(events: Events): Events | null {
  const streams = consecutiveStreamsOf(events);
  if (streams === null || streams.length < 2) return null;
  if (events.length < MIN_CONCATENATED_EVENTS || movesForward(streams)) return null;
  const order = mergeOrder(streams);
  const isUnchanged = order.doubt === null && order.positions.every((position, i) => position === i);
  return isUnchanged ? events : inOrder(streams, order);
}

/** Splits the events wherever another node begins to write. Null if a node writes again after another one. */
function consecutiveStreamsOf(events: Events): readonly Events[] | null {
  const starts = new Map<NodeId, number>();
  let current = UNKNOWN_WRITER;
  for (let i = 0; i < events.length; i++) {
    const writer = writerOf(events.get(i));
    if (writer === UNKNOWN_WRITER || writer === current) continue;
    if (starts.has(writer)) return null;
    starts.set(writer, current === UNKNOWN_WRITER ? 0 : i);
    current = writer;
  }
  return [...starts.values()].map((start, i, all) => events.slice(start, all[i + 1]));
}

/**
 * Merges `events` again if a collector has mixed the lines of several processes so that a message precedes its cause.
 * Returns null otherwise.
 */
export function mergeInterleaved(events: Events): Events | null {
  const positions = positionsByWriter(events);
  if (positions.length < 2 || isInCausalOrder(events)) return null;
  return mergeStreams(positions.map((ofNode) => events.select(ofNode)));
}

function positionsByWriter(events: Events): readonly number[][] {
  const positions = new Map<NodeId, number[]>();
  let current = events.map(writerOf).find((id) => id !== UNKNOWN_WRITER) ?? UNKNOWN_WRITER;
  for (let i = 0; i < events.length; i++) {
    const writer = writerOf(events.get(i));
    if (writer !== UNKNOWN_WRITER) current = writer;
    pushTo(positions, current, i);
  }
  return [...positions.values()];
}

function isInCausalOrder(events: Events): boolean {
  const causes = new Causes([events]);
  for (const event of events) {
    // An event with a `writer` is the response on a handler's line, and so follows its request.
    if (event.writer === undefined && !causes.isReady(event)) return false;
    causes.add(event);
  }
  return true;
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
