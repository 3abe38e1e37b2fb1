// Tests one step against a search query (`query.ts`). The timeline's columns answer most conditions without a replay. They
// have the values of step `number` at position `number - 1`.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../../core/message.ts";
import { typeAt } from "../timeline/index/steps.ts";
import { TICKETED_TYPES } from "../timeline/index/step_contents.ts";
import { STEP_FLAGS, type Timeline } from "../timeline/timeline.ts";
import type { Query } from "./query.ts";

const TYPES_WITH_INDEX: ReadonlySet<string | undefined> = new Set([
  "Append",
  "AppendResponse",
  "InstallSnapshot",
  "Propose",
]);

export function matchesQuery(timeline: Timeline, query: Query, number: number): boolean {
  const { columns, nodes } = timeline;
  const at = number - 1;
  if (query.message !== null && columns.message[at] !== query.message) return false;
  if (query.node !== null && nodes[columns.node[at]] !== query.node) return false;
  if (query.flags !== 0 && (flagsAt(columns, at) & query.flags) === 0) return false;
  if (query.term !== null && columns.term[at] !== query.term) return false;
  if (query.ticket !== null && !involvesTicket(timeline, number, query.ticket)) return false;
  return query.index === null || touchesIndex(timeline, number, query.index);
}

/** Whether the step received a request with this ticket, or rejected one. */
function involvesTicket(timeline: Timeline, number: number, ticket: number): boolean {
  const { columns } = timeline;
  const isRequest = TICKETED_TYPES.some((type) => type === typeAt(timeline, number));
  // Skip other steps, because inspecting one requires a replay.
  if (!isRequest && (columns.flags[number - 1] & STEP_FLAGS.rejected) === 0) return false;
  const { message, outbox } = timeline.step(number);
  if ("ticket" in message && message.ticket === ticket) return true;
  return outbox.some((effect) =>
    effect.type === "Rejected" && O.isSome(effect.ticket) && effect.ticket.value === ticket
  );
}

/** Clears the late flag on self-addressed messages, where reordering is harmless. */
function flagsAt({ cause, flags, node }: Timeline["columns"], at: number): number {
  const isSelfAddressed = cause[at] > 0 && node[cause[at] - 1] === node[at];
  return isSelfAddressed ? flags[at] & ~STEP_FLAGS.late : flags[at];
}

/** Inspects only steps that commit or can carry entries, because inspecting one requires a replay. */
function touchesIndex(timeline: Timeline, number: number, index: number): boolean {
  const { columns } = timeline;
  const commits = (columns.flags[number - 1] & STEP_FLAGS.commit) !== 0;
  if (commits && columns.commit[number - 1] >= index && timeline.before(number).commit < index) return true;
  if (!TYPES_WITH_INDEX.has(typeAt(timeline, number))) return false;
  const { message, outbox } = timeline.step(number);
  if (outbox.some((effect) => effect.type === "Appended" && isWithin(index, effect.first, effect.count))) return true;
  return messageTouchesIndex(message, index);
}

function messageTouchesIndex(message: Message, index: number): boolean {
  switch (message.type) {
    case "Append":
      return isWithin(index, message.prev.index + 1, message.entries.length);
    case "AppendResponse":
      return message.index === index;
    case "InstallSnapshot":
      return message.snapshot.index === index;
    default:
      return false;
  }
}

function isWithin(index: number, first: number, count: number): boolean {
  return index >= first && index < first + count;
}
