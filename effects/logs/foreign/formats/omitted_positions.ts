// Decides what it means that a logged request lacks a position in the log, or the term of that position.
import type { EntryId } from "../../../../core/entry.ts";
import { type Events, isUnreadable, unreadable } from "../../events/log_event.ts";
import type { StatedBase } from "./index_base.ts";
import { type RpcRequest, withoutPosition } from "../../events/logged_rpc.ts";
import { rpcOf, rpcsIn } from "./rpc_lists.ts";

/**
 * Index 0 without a term is an empty log, because JSON omits the undefined term of an entry that does not exist. But it
 * is an entry with an unknown term if the log counts from 0, or if the term has a name that is not recognized.
 */
export function withoutUnknownTerms(runs: readonly Events[], { firstIndex }: StatedBase): readonly Events[] {
  const rpcs = rpcsIn(runs);
  const hasUnreadable = runs.some((events) => events.some(isUnreadable)) ||
    rpcs.some(({ isIncomplete, request }) => isIncomplete && request?.type === "Heartbeat");
  const isUnknownIn = (positionOf: (request: RpcRequest | null) => EntryId | null): boolean => {
    const positions = rpcs.map(({ request }) => positionOf(request)).filter((one) => one !== null);
    return positions.some(({ index }) => index < 0) ||
      ((hasUnreadable || firstIndex === 0) && positions.every(({ term }) => term === 0));
  };
  const hidesPrev = isUnknownIn((request) => request?.type === "Append" ? request.prev : null);
  const hidesLast = isUnknownIn((request) => request !== null && "last" in request ? request.last : null);
  return runs.map((events) =>
    events.map((event) => {
      const rpc = rpcOf(event);
      if (!rpc?.omitsTerm) return event;
      const { request } = rpc;
      if (request?.type === "Append") {
        return hidesPrev
          ? { ...event, happened: { kind: "rpc", rpc: { ...rpc, ...withoutPosition(request) } } }
          : event;
      }
      return hidesLast ? { ...event, happened: { kind: "rpc", rpc: { ...rpc, gap: "noLastEntry" } } } : event;
    })
  );
}

/**
 * A request without a position comes from a node with an empty log, or from a program that does not log the position.
 * An append starts at the first index if other appends show theirs. A candidate's log is empty if the test starts with
 * empty logs, and no append of an earlier term involves the candidate.
 */
export function resolveOmissions(events: Events, showsPrev: boolean, isDriven: boolean): Events {
  const appends = events.map((event) => rpcOf(event)?.request).filter((request) => request?.type === "Append");
  const startsEmpty = appends.length === 0 ? isDriven : showsPrev && appends.at(0)?.prev.term === 0;
  const firstTerms = new Map<number, number>();
  for (const { entries, from, prev, term, to } of appends) {
    const holders = entries.length > 0 ? [from, to] : prev.term > 0 ? [from] : [];
    for (const id of holders) firstTerms.set(id, Math.min(term, firstTerms.get(id) ?? term));
  }
  return events.map((event) => {
    const rpc = rpcOf(event);
    if (rpc?.omitsPrev && !showsPrev) return unreadable(event.line);
    if (rpc?.gap !== "noLastEntry" || rpc.request === null || !startsEmpty) return event;
    const { gap: _, ...whole } = rpc;
    return (firstTerms.get(rpc.from) ?? Infinity) < rpc.request.term
      ? event
      : { ...event, happened: { kind: "rpc", rpc: whole } };
  });
}
