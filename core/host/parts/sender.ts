// Sends large messages to one peer in small *parts*, as a reducer. `protocol.ts` has the rules, which are cited as PART-n.
//
// A *transfer* is one text on its way. The *window* is the number of its parts that may be unacknowledged. The link's
// *distance* is the round trip of a part that meets no queue.
//
// Parts share their link with heartbeats, so they must not fill its queue. But a distant link needs many parts in flight. A
// delay alone does not tell these cases apart, so each transfer begins with a small part that measures the distance.
//
// For example, with 10 ticks per election timeout, the small part is acknowledged after 4 ticks. If a full part then takes
// 5, it has queued for 1, and the window grows. If it takes 8, it has queued for 4, and the window shrinks.
import type { Node } from "../../node.ts";
import {
  MAX_SILENT_TIMEOUTS,
  MIN_MESSAGE_BYTES,
  type Part,
  type PartResponse,
  type TransferHeader,
} from "./protocol.ts";
import { endOfPart, utf8Length } from "./sizes.ts";

/** A part must cross the link in half an election timeout. By default, this size needs about 0.5 Mbit/s. */
const MAX_PART_BYTES = 32 * 2 ** 10;
/** The JSON of a part without its text, with room for the largest numbers. */
const ENVELOPE_BYTES = 256;
/** The first part of a transfer is so small that its delay shows the link's distance, whatever the link's speed. */
const FIRST_PART_BYTES = MIN_MESSAGE_BYTES;
const INITIAL_WINDOW = 2;
/** A leader's transfers begin at once, and may share one slow uplink. Above this total, each begins with one part instead. */
const MAX_INITIAL_BYTES = 128 * 2 ** 10;
const MAX_WINDOW = 32;
/** The longest round trip that counts as distance, in election timeouts. The rest of a delay counts as congestion. */
const MAX_DISTANCE = 1 / 2;
/** The window shrinks if a part has waited this long in the link's queue, in election timeouts. */
const MAX_QUEUE_DELAY = 1 / 3;
/** The usual delay before the first measurement, in election timeouts. */
const INITIAL_DELAY = 1 / 2;
/** The weight of a new measurement in the usual delay. */
const DELAY_WEIGHT = 1 / 4;
/** A part is repeated after this multiple of the usual delay. */
const REPEAT_FACTOR = 1.5;
/** Waiting messages are joined up to this length. None of them is delivered before the last one has arrived. */
const MAX_JOINED_LENGTH = 4 * 2 ** 20;
/** Further messages are dropped while this many wait, or while they have this length. */
const MAX_WAITING = { count: 1_024, length: 64 * 2 ** 20 };

export interface PartSender {
  /** The header of the latest transfer. */
  readonly header: TransferHeader;
  readonly maxMessageBytes: number;
  readonly electionTick: number;
  readonly transfer: Transfer | null;
  /** The JSON of the messages that wait for the end of the transfer (PART-2). */
  readonly waiting: readonly string[];
  /** The number of parts that may be unacknowledged, besides the small first one (PART-3). 1 <= windowSize <= MAX_WINDOW. */
  readonly windowSize: number;
  /** The usual number of ticks until a part is acknowledged. */
  readonly delay: number;
  readonly ticks: number;
}

interface Transfer {
  readonly text: string;
  /** The offset of the first part that has not been sent. 0 <= next <= text.length. */
  readonly next: number;
  /** In the order of their offsets. For each, start < end <= next. */
  readonly inFlight: readonly SentPart[];
  /** The tick of the last acknowledgement, or of the start. movedAt <= ticks. */
  readonly movedAt: number;
  /** The least number of ticks in which a part has been acknowledged. distance <= MAX_DISTANCE * electionTick. */
  readonly distance: number;
}

interface SentPart {
  readonly start: number;
  readonly end: number;
  readonly firstSentAt: number;
  /** firstSentAt <= lastSentAt <= ticks. They differ once the part has been repeated. */
  readonly lastSentAt: number;
  /** Whether a later part has been acknowledged. */
  readonly isOvertaken: boolean;
}

export type PartSenderInput =
  /** The JSON of an append, a snapshot or a batch of commands. */
  | { readonly type: "Message"; readonly json: string }
  | PartResponse
  /** `receivers` is the number of peers to which this node may send a transfer at once. */
  | { readonly type: "Tick"; readonly receivers: number }
  /** The node's term has changed, so the messages are outdated, and must not delay new ones. */
  | { readonly type: "Cancel" };

/** A part to send, or the JSON of a message that fits the limit. */
export type PartSenderEffect = Part | { readonly type: "Whole"; readonly json: string };

type SenderStep = readonly [PartSender, readonly PartSenderEffect[]];

export function newPartSender(
  settings: Pick<PartSender, "header" | "maxMessageBytes" | "electionTick">,
  receivers: number,
): PartSender {
  return {
    ...settings,
    transfer: null,
    waiting: [],
    windowSize: initialWindow(settings.maxMessageBytes, receivers),
    delay: INITIAL_DELAY * settings.electionTick,
    ticks: 0,
  };
}

/** The number of peers to which a node may begin transfers at once. A follower sends only to its leader. */
export function receiversOf(node: Node): number {
  return node.role === "leader" ? node.configuration.members.length - 1 : 1;
}

function initialWindow(maxMessageBytes: number, receivers: number): number {
  const total = receivers * INITIAL_WINDOW * Math.min(maxMessageBytes, MAX_PART_BYTES);
  return total > MAX_INITIAL_BYTES ? 1 : INITIAL_WINDOW;
}

export function stepPartSender(state: PartSender, input: PartSenderInput): SenderStep {
  switch (input.type) {
    case "Message": {
      const isFull = state.waiting.length >= MAX_WAITING.count || lengthOf(state.waiting) >= MAX_WAITING.length;
      return isFull ? [state, []] : sendNext({ ...state, waiting: [...state.waiting, input.json] });
    }
    case "PartResponse":
      return sendNext(acknowledge(state, input));
    case "Tick":
      return tick({ ...state, ticks: state.ticks + 1 }, input.receivers);
    case "Cancel":
      return cancel(state);
  }
}

/** Whether a transfer runs, and has begun or made progress within the last election timeout. */
export function isMoving({ electionTick, ticks, transfer }: PartSender): boolean {
  return transfer !== null && ticks - transfer.movedAt < electionTick;
}

function sendNext(state: PartSender): SenderStep {
  const { transfer, waiting } = state;
  if (transfer !== null) return fillWindow(state, transfer);
  if (maySendWhole(state)) return [{ ...state, waiting: [] }, waiting.map((json) => ({ type: "Whole", json }))];
  return startTransfer(state);
}

/** Joins the oldest waiting messages into one JSON array, and sends its first parts. */
function startTransfer(state: PartSender): SenderStep {
  const { electionTick, header, ticks, waiting } = state;
  const count = countJoined(waiting);
  const text = `[${waiting.slice(0, count).join()}]`;
  const transfer: Transfer = { text, next: 0, inFlight: [], movedAt: ticks, distance: MAX_DISTANCE * electionTick };
  const started = { ...state, header: { ...header, number: header.number + 1 }, waiting: waiting.slice(count) };
  return fillWindow(started, transfer);
}

/**
 * Many messages that each fit would still delay the heartbeats, so together they must fit the limit or the window. Without
 * the second case, a load that exceeds the limit in each round trip would keep a fast link in transfers for good.
 */
function maySendWhole({ maxMessageBytes, waiting, windowSize }: PartSender): boolean {
  const maxTotal = Math.max(maxMessageBytes, windowSize * Math.min(maxMessageBytes, MAX_PART_BYTES));
  if (lengthOf(waiting) > maxTotal) return false; // this spares a long text the count of its bytes
  const sizes = waiting.map(utf8Length);
  return sizes.every((size) => size <= maxMessageBytes) && sizes.reduce((sum, size) => sum + size, 0) <= maxTotal;
}

/** The number of waiting messages that the next transfer carries. It is at least one. */
function countJoined(waiting: readonly string[]): number {
  let length = 0;
  for (const [i, json] of waiting.entries()) {
    length += json.length;
    if (i > 0 && length > MAX_JOINED_LENGTH) return i;
  }
  return waiting.length;
}

/** Sends new parts of the transfer until the window is full. */
function fillWindow(state: PartSender, transfer: Transfer): SenderStep {
  const { maxMessageBytes, ticks, windowSize } = state;
  const { inFlight, text } = transfer;
  const parts: SentPart[] = [];
  let { next } = transfer;
  while (next < text.length && countInWindow(inFlight) + countInWindow(parts) < windowSize) {
    const bytes = next === 0 ? FIRST_PART_BYTES : Math.min(maxMessageBytes, MAX_PART_BYTES);
    const end = endOfPart(text, next, bytes - ENVELOPE_BYTES);
    parts.push({ start: next, end, firstSentAt: ticks, lastSentAt: ticks, isOvertaken: false });
    next = end;
  }
  return sendParts(state, { ...transfer, next, inFlight: [...inFlight, ...parts] }, parts);
}

/** The small first part takes no place in the window. */
function countInWindow(parts: readonly SentPart[]): number {
  return parts[0]?.start === 0 ? parts.length - 1 : parts.length;
}

function sendParts(state: PartSender, transfer: Transfer, parts: readonly SentPart[]): SenderStep {
  const { inFlight, next, text } = transfer;
  const acknowledged = inFlight.reduce((sent, { end, start }) => sent - (end - start), next);
  const toMessage = ({ end, start }: SentPart): Part => ({
    type: "Part",
    ...state.header,
    length: text.length,
    acknowledged,
    offset: start,
    text: text.slice(start, end),
  });
  return [{ ...state, transfer }, parts.map(toMessage)];
}

/** Removes the parts from `start` to `end` from those in flight, and adjusts the window and the delay to their round trip. */
function acknowledge(state: PartSender, { end, number, sender, start }: PartResponse): PartSender {
  const { delay, header, ticks, transfer } = state;
  if (transfer === null || sender !== header.sender || number !== header.number) return state;
  const hasReceiverLostParts = end === 0; // PART-5
  if (hasReceiverLostParts) return { ...state, transfer: null };
  const isCovered = (part: SentPart): boolean => part.start >= start && part.end <= end;
  const newest = transfer.inFlight.findLast(isCovered);
  if (newest === undefined) return state;
  const inFlight = transfer.inFlight.filter((part) => !isCovered(part))
    .map((part) => part.start < start ? { ...part, isOvertaken: true } : part);
  const isComplete = inFlight.length === 0 && transfer.next === transfer.text.length;
  // The answer may be to the first copy of a repeated part.
  const measured = ticks - newest.firstSentAt;
  const wasLost = newest.isOvertaken && newest.lastSentAt > newest.firstSentAt;
  const distance = Math.min(transfer.distance, measured);
  return {
    ...state,
    transfer: isComplete ? null : { ...transfer, inFlight, movedAt: ticks, distance },
    // The small first part says nothing about the link's speed.
    windowSize: newest.start === 0 ? state.windowSize : nextWindow(state, transfer, measured - distance),
    delay: wasLost ? delay : delay + DELAY_WEIGHT * (measured - delay),
  };
}

/** PART-3. Only a window that is in use can show that the link has room for more. */
function nextWindow({ electionTick, windowSize }: PartSender, { inFlight }: Transfer, queuedTicks: number): number {
  if (queuedTicks >= MAX_QUEUE_DELAY * electionTick) return Math.max(windowSize - 1, 1);
  return inFlight.length >= windowSize ? Math.min(windowSize + 1, MAX_WINDOW) : windowSize;
}

/** Repeats the parts that seem lost, and gives up a transfer whose peer stays silent. */
function tick(state: PartSender, receivers: number): SenderStep {
  const { delay, electionTick, maxMessageBytes, ticks, transfer } = state;
  // By the next transfer, other peers may share the link.
  if (transfer === null) return [{ ...state, windowSize: initialWindow(maxMessageBytes, receivers) }, []];
  const silentTicks = ticks - transfer.movedAt;
  if (silentTicks >= MAX_SILENT_TIMEOUTS * electionTick) return cancel(state);
  // PART-4. While the link pauses, nothing is overtaken, so only the first part is repeated, and ever more rarely.
  const backoff = Math.max(REPEAT_FACTOR * (delay + 1), silentTicks / 2);
  const wait = Math.min(backoff, transfer.distance + electionTick);
  const due = transfer.inFlight.filter((part, i) => (i === 0 || part.isOvertaken) && ticks - part.lastSentAt >= wait);
  const inFlight = transfer.inFlight.map((part) => due.includes(part) ? { ...part, lastSentAt: ticks } : part);
  return sendParts(state, { ...transfer, inFlight }, due);
}

function cancel(state: PartSender): SenderStep {
  return [{ ...state, transfer: null, waiting: [] }, []];
}

function lengthOf(texts: readonly string[]): number {
  return texts.reduce((sum, { length }) => sum + length, 0);
}
