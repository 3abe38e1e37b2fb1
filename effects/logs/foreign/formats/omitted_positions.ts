// Decides what it means that a logged request lacks its position in the log (the previous entry of an append, or the
// last entry of a vote request), or the term of that position. Either the sender's log is empty, or the program does
// not log that field. One line cannot show which, so `resolveRpcs` calls these functions with the whole log.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { type Events, isUnreadable, type LogEvent, unreadable } from "../../events/log_event.ts";
import type { StatedBase } from "./index_base.ts";
import { type LoggedRpc, withoutPosition } from "../../events/logged_rpc.ts";
import { rpcOf, rpcsIn } from "./rpc_lists.ts";

/**
 * Index 0 without a term is an empty log, because JSON omits the undefined term of an entry that does not exist. But it
 * is an entry with an unknown term if the log counts from 0, or if the term has a name that is not recognized.
 */
export function withoutUnknownTerms(runs: readonly Events[], { firstIndex }: StatedBase): readonly Events[] {
  const rpcs = rpcsIn(runs);
  const hasUnreadable = runs.some((events) => events.some(isUnreadable)) ||
    rpcs.some(({ isIncomplete, request }) => isIncomplete && request?.type === "Heartbeat");
  const mayHideTerms = hasUnreadable || firstIndex === 0;
  const prevs = rpcs.map(({ request }) => request?.type === "Append" ? request.prev : null);
  const lasts = rpcs.map(({ request }) => request !== null && "last" in request ? request.last : null);
  const unknown = { prev: hasUnknownTerms(prevs, mayHideTerms), last: hasUnknownTerms(lasts, mayHideTerms) };
  return runs.map((events) => events.map((event) => withoutUnknownTerm(event, unknown)));
}

/** Whether a position without a term is a real entry, given all positions of its kind in the log. */
function hasUnknownTerms(all: LazyList<EntryId | null>, mayHideTerms: boolean): boolean {
  const positions = all.filter((position) => position !== null);
  // If an empty log is written as -1, index 0 is a real entry.
  if (positions.some(({ index }) => index < 0)) return true;
  return mayHideTerms && positions.every(({ term }) => term === 0);
}

/** `unknown` says for appends and for vote requests whether an omitted term is unknown, so that the position is useless. */
function withoutUnknownTerm(event: LogEvent, unknown: { readonly prev: boolean; readonly last: boolean }): LogEvent {
  const rpc = rpcOf(event);
  if (!rpc?.omitsTerm) return event;
  if (rpc.request?.type !== "Append") return unknown.last ? withRpc(event, { ...rpc, gap: "noLastEntry" }) : event;
  return unknown.prev ? withRpc(event, { ...rpc, ...withoutPosition(rpc.request) }) : event;
}

/** What is known about the log to which a test belongs. */
interface LogTraits {
  /** Whether any append in the log shows its previous entry. */
  readonly showsPrev: boolean;
  /** Whether `fuzz` ran the test, which starts all nodes with empty logs. */
  readonly isDriven: boolean;
}

/**
 * A request without a position comes from a node with an empty log, or from a program that does not log the position.
 * An append starts at the first index if other appends show theirs. A candidate's log is empty if the test starts with
 * empty logs, and no append of an earlier term involves the candidate.
 */
export function resolveOmissions(events: Events, { isDriven, showsPrev }: LogTraits): Events {
  const appends = events.map((event) => rpcOf(event)?.request).filter((request) => request?.type === "Append");
  const startsEmpty = appends.length === 0 ? isDriven : showsPrev && appends.at(0)?.prev.term === 0;
  const firstTerms = firstTermsWithEntries(appends);
  return events.map((event) => {
    const rpc = rpcOf(event);
    if (rpc?.omitsPrev && !showsPrev) return unreadable(event.line);
    if (rpc?.gap !== "noLastEntry" || rpc.request === null || !startsEmpty) return event;
    const mayHaveEntries = (firstTerms.get(rpc.from) ?? Infinity) < rpc.request.term;
    if (mayHaveEntries) return event;
    const { gap: _, ...withoutGap } = rpc;
    return withRpc(event, withoutGap);
  });
}

/** For each node, the first term in which an append shows that it may hold an entry. */
function firstTermsWithEntries(appends: Iterable<Append>): ReadonlyMap<NodeId, number> {
  const firstTerms = new Map<NodeId, number>();
  const note = (node: NodeId, term: number): void => {
    firstTerms.set(node, Math.min(term, firstTerms.get(node) ?? term));
  };
  for (const { entries, from, prev, term, to } of appends) {
    if (entries.length > 0 || prev.term > 0) note(from, term);
    if (entries.length > 0) note(to, term);
  }
  return firstTerms;
}

function withRpc(event: LogEvent, rpc: LoggedRpc): LogEvent {
  return { ...event, happened: { kind: "rpc", rpc } };
}
