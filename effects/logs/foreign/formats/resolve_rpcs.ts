// Turns the logged RPCs of all files into messages. This needs the whole log, and has three steps:
//
// 1. Remove the lines that are debug output, or leftovers of an earlier test.
// 2. Infer how the log counts its indexes (`index_base.ts`).
// 3. Pair each response with its request, and translate both (`translate_rpcs.ts`).
import type { NodeId } from "../../../../core/entry.ts";
import type { GapKind } from "../../../checks/mod.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { type Events, MIN_CONCATENATED_EVENTS } from "../../events/log_event.ts";
import { type IndexBase, inferIndexBase, type StatedBase } from "./index_base.ts";
import type { LoggedRpc } from "../../events/logged_rpc.ts";
import { EventPacker } from "../../events/packed_events.ts";
import { isGroupedByNode, kindsOf, messagesIn, rpcOf, type Rpcs, rpcsIn } from "./rpc_lists.ts";
import { Translation } from "./translate_rpcs.ts";
import { LeftOvers } from "./left_overs.ts";
import { messageFilter } from "./debug_output.ts";
import { resolveOmissions, withoutUnknownTerms } from "./omitted_positions.ts";

export interface ResolvedRpcs {
  /** The events of each test, in the order in which they were given. */
  readonly runs: readonly Events[];
  readonly base: IndexBase;
  /** Whether a positive response may carry another term than its request. */
  readonly hasInexactTerms: boolean;
  /** Why no part of the log shows every delivery in order. */
  readonly gap: GapKind | null;
  /** The number of messages that turned out to be debug output, of their lines, and of the match indexes in them. */
  readonly ignored: { readonly messages: number; readonly lines: number; readonly matches: number };
}

/**
 * `logged` has the events of each test, one file after the other. `isGo` means that `go test` wrote them, and `isDriven`
 * marks the tests that are complete logs of `fuzz`.
 */
export function resolveRpcs(
  logged: readonly Events[],
  stated: StatedBase = {},
  isGo = false,
  isDriven: readonly boolean[] = [],
): ResolvedRpcs {
  const written = rpcsIn(logged);
  if (written.length === 0) {
    const ignored = { messages: 0, lines: 0, matches: 0 };
    return { runs: logged, base: inferIndexBase([], {}), hasInexactTerms: false, gap: null, ignored };
  }

  // Each pass over the RPCs is expensive, so the lists are reused unless a step changes them.
  const writtenKinds = kindsOf(written);
  const runs = writtenKinds.some(({ omitsTerm }) => omitsTerm) ? withoutUnknownTerms(logged, stated) : logged;
  const all = runs === logged ? written : rpcsIn(runs);
  const kinds = runs === logged ? writtenKinds : kindsOf(all);

  const kept = withoutLeftOvers(usableEvents(runs, kinds, isDriven), new LeftOvers(isGo));
  const rpcs = kept.map((events) => rpcsIn([events]));
  const base = inferIndexBase(rpcs.map((some) => some.map(({ request }) => request)), stated);
  const packer = new EventPacker();
  const translations = kept.map((events) => {
    // The pairings of one test are freed before the next test needs its own.
    const { events: translated, hasInexactTerms } = new Translation(events, base, packer);
    return { events: translated, hasInexactTerms };
  });

  const used = LazyList.concat(rpcs);
  const voters = LazyList.concat(runs).map(({ happened }) => happened.kind === "voters" ? happened.voters : null);
  const isAllUsed = used.length === all.length;
  return {
    runs: translations.map(({ events }) => events),
    base,
    hasInexactTerms: translations.some(({ hasInexactTerms }) => hasInexactTerms),
    gap: gapOf(isAllUsed ? kinds : kindsOf(used), [...voters.filter((ids) => ids !== null)]),
    ignored: {
      messages: isAllUsed ? 0 : countMessages(all) - countMessages(used),
      lines: all.length - used.length,
      matches: isAllUsed ? 0 : countMatches(all) - countMatches(used),
    },
  };
}

/** Removes debug output, and resolves the requests that lack a position. `kinds` are samples of all RPCs. */
function usableEvents(
  runs: readonly Events[],
  kinds: readonly LoggedRpc[],
  isDriven: readonly boolean[],
): readonly Events[] {
  const filtered = runs.map(messageFilter(kinds));
  if (!kinds.some(({ gap, omitsPrev }) => omitsPrev || gap === "noLastEntry")) return filtered;
  const showsPrev = kinds.some(({ omitsPrev, request }) => request?.type === "Append" && !omitsPrev);
  return filtered.map((events, i) => resolveOmissions(events, { showsPrev, isDriven: isDriven[i] ?? false }));
}

/** Leftovers are recognized by their order, which the concatenated files of several nodes do not have. */
function withoutLeftOvers(runs: readonly Events[], leftOvers: LeftOvers): readonly Events[] {
  return runs.map((events) => {
    const isConcatenated = events.length >= MIN_CONCATENATED_EVENTS && isGroupedByNode(events);
    return isConcatenated ? events : leftOvers.remove(events);
  });
}

function countMatches(rpcs: Rpcs): number {
  return rpcs.filter(({ response }) => response?.index?.isMatch === true).length;
}

function countMessages(rpcs: Rpcs): number {
  let count = 0;
  for (const rpc of rpcs) count += messagesIn(rpc);
  return count;
}

function hasLeaderInTermZero(rpcs: readonly LoggedRpc[]): boolean {
  return ["RequestVote", "Append"].every((type) =>
    rpcs.some(({ request }) => request?.type === type && request.term === 0)
  );
}

/** Whether a node leads term 0, and the log has another value for "no term". Otherwise 0 could mean either. */
export function countsTermsFromZero(files: readonly Events[]): boolean {
  const hasNegativeTerm = files.some((events) => events.some((event) => rpcOf(event)?.hasNegativeTerm));
  return hasNegativeTerm && hasLeaderInTermZero(kindsOf(rpcsIn(files)));
}

/** Why the way in which these RPCs were logged cannot show every delivery, or null if it can. */
function gapOf(rpcs: readonly LoggedRpc[], statedVoters: readonly (readonly NodeId[])[]): GapKind | null {
  if (rpcs.length === 0) return null;
  if (rpcs.every(({ stage }) => stage === "sent")) return "onlySends";
  if (hasLeaderInTermZero(rpcs)) return "termZero";
  // A program either prints an empty list of entries or omits it. If a log has both, an append has lost its entries.
  if (new Set(rpcs.flatMap(({ noEntries }) => noEntries ?? [])).size > 1) return "noEntries";
  if (namesLeadersDifferently(rpcs, statedVoters)) return "otherNames";

  // Only one node's handler was logged, unless the cluster has just two nodes.
  const callees = new Set(rpcs.filter((rpc) => messagesIn(rpc) === 2).map(({ to }) => to));
  const isPair = statedVoters.some(({ length }) => length === 2);
  return callees.size === 1 && !isPair ? "oneReceiver" : null;
}

/** Whether no leader is ever a receiver, as when senders are logged by id and receivers by address. */
function namesLeadersDifferently(rpcs: readonly LoggedRpc[], statedVoters: readonly (readonly NodeId[])[]): boolean {
  const leaders = new Set(rpcs.flatMap(({ from, request }) => request?.type === "Append" ? [from] : []));
  const receivers = new Set(rpcs.flatMap(({ request, to }) => request === null ? [] : [to]));
  const fellowVoters = statedVoters.filter((voters) => voters.some((id) => receivers.has(id))).flat();
  const peers = new Set([...receivers, ...fellowVoters]);
  return leaders.size > 1 && receivers.size > 1 && ![...leaders].some((id) => peers.has(id));
}
