// Handles the output of Go unit tests, such as TinyKV's, which call `Step` themselves instead of running servers.
//
// Such a test may make up messages, and a table-driven one builds its nodes again for each row, under the same ids.
// Each row must be checked on its own. Splitting too often only makes a row look like a log whose start is missing,
// which can hide a violation but not invent one.
import type { NodeId } from "../../../core/entry.ts";
import { TINYKV_BOOTSTRAP } from "../../checks/mod.ts";
import { FORMATS, type LogFormat } from "../events/format_traits.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { isStart, MAX_LOOKAHEAD, splitAt } from "./groups.ts";

/** Whether the events of a Go test may come from a test that calls `Step` itself, rather than from running servers. */
export function isUnitTest(format: LogFormat, events: Events): boolean {
  const first = events.map(peerMessageOf).find((message) => message?.type === "RequestVote");
  const isStore = first !== undefined && first.last.index === TINYKV_BOOTSTRAP && first.term > TINYKV_BOOTSTRAP;
  return FORMATS[format].hasUnitTests === true && !isStore;
}

/** Splits a table-driven unit test into its rows, each of which builds its nodes again. */
export function splitRows(events: Events): readonly Events[] {
  const starts = [0];
  const terms: RowTerms = new Map();
  events.forEach((event, i) => {
    if (beginsRow(event, termOfCampaign(event, events, i), terms)) {
      starts.push(i);
      terms.clear();
    }
    recordTerms(terms, event);
  });
  return splitAt(events, starts);
}

/** For each node that has appeared in the current row, the highest term that it has shown. */
type RowTerms = Map<NodeId, number>;

/** A row begins at a marker, when a known node starts again, or when a node campaigns for a term that it has reached. */
function beginsRow(event: LogEvent, soughtTerm: number | null, terms: RowTerms): boolean {
  const { happened, node } = event;
  if (happened.kind === "marker" && happened.marker === "newCluster") return true;
  if (isStart(event) && terms.has(node)) return true;
  return soughtTerm !== null && soughtTerm <= (terms.get(node) ?? 0);
}

function recordTerms(terms: RowTerms, event: LogEvent): void {
  if (isStart(event)) terms.set(event.node, 0);
  const message = peerMessageOf(event);
  // The term of a pre-vote is one that its sender has not reached.
  if (message === null || message.type === "RequestPreVote" || message.type === "RequestPreVoteResponse") return;
  terms.set(message.from, Math.max(message.term, terms.get(message.from) ?? 0));
  if (!terms.has(event.node)) terms.set(event.node, 0);
}

/** If `event`, at `position`, is a node's timeout: the term of the vote request that follows it. Otherwise null. */
function termOfCampaign({ happened, node }: LogEvent, events: Events, position: number): number | null {
  if (happened.kind !== "message" || happened.message.type !== "Campaign") return null;
  const request = events.slice(position + 1, position + MAX_LOOKAHEAD).map(peerMessageOf).find(Boolean);
  const isVoteRequest = request?.type === "RequestVote" || request?.type === "RequestPreVote";
  return isVoteRequest && request.from === node ? request.term : null;
}

/** The nodes that send messages in a unit test and never receive one. The test itself may be playing them. */
export function playedNodes(events: Events): ReadonlySet<NodeId> {
  const receivers = new Set(events.map(({ node }) => node));
  return new Set(events.map((event) => peerMessageOf(event)?.from ?? 0).filter((id) => id !== 0 && !receivers.has(id)));
}
