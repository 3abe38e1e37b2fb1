// Finds handler hints: answers of a node's RPC handlers that contradict what its earlier answers show about its term,
// vote and log. This file runs the checks of `term_answers.ts`, `vote_answers.ts`, `append_answers.ts` and
// `reported_positions.ts`, and chooses one hint from their observations.
//
// These hints argue from the order of one node's lines. They are not violations, because threads may log in another
// order than they run, and a node may restart without a line that says so. For the same reason, most hints need several
// observations: `minCount` of them, with different keys.
import type { NodeId } from "../../../../core/entry.ts";
import type { LazyList } from "../../../base/collections/lazy_list.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import type { Events, LogEvent } from "../../events/log_event.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { NumberedGroup } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import { HANDLER_HINTS } from "./kinds.ts";
import { checkPositions } from "./reported_positions.ts";
import { checkEntryIndexes } from "./entry_indexes.ts";
import { checkAppends, type Rejection } from "./append_answers.ts";
import { type Call, type Observation, type Report, RunOverview } from "./run_overview.ts";
import { checkVotes } from "./vote_answers.ts";
import { checkTerms } from "./term_answers.ts";

/** The most important handler hint of the group, if it has any. */
export function findHandlerHints(group: NumberedGroup): readonly FoundHint[] {
  const calls = callsByNode(group.events);
  if (calls.size === 0) return [];
  const byKind = new Map<string, { readonly first: Observation; readonly keys: Set<number> }>();
  const report: Report = (observation) => {
    entryOf(byKind, observation.facts.kind, () => ({ first: observation, keys: new Set() })).keys.add(observation.key);
  };

  const run = new RunOverview(group);
  checkPositions(run, report);
  checkEntryIndexes(group, report);
  const rejections = [...calls].flatMap(([node, ofNode]) => {
    checkTerms(node, ofNode, run, report);
    checkVotes(node, ofNode, run, report);
    return checkAppends(node, ofNode, run, report);
  });
  reportRejections(rejections, report);

  for (const kind of HANDLER_HINTS.keys()) {
    const found = byKind.get(kind);
    if (found === undefined) continue;
    const { facts, minCount = 1, quotes } = found.first;
    if (found.keys.size >= minCount) return [{ facts, quotes }];
  }
  return [];
}

/** Counts all rejections as the kind of the first. Later ones follow retries, which look like other causes. */
function reportRejections(rejections: readonly Rejection[], report: Report): void {
  const [first] = rejections.toSorted((a, b) => a.line - b.line);
  if (first === undefined) return;
  const { facts, quotes } = first;
  const minCount = facts.kind === "entries-truncated" ? 1 : 2;
  for (const { line } of rejections) report({ facts, quotes, key: line, minCount });
}

function callsByNode(events: Events): ReadonlyMap<NodeId, LazyList<Call>> {
  const indexes = new Map<NodeId, number[]>();
  events.forEach((event, i) => {
    if (callOf(event) !== null) pushTo(indexes, event.node, i);
  });
  return new Map([...indexes].map(([node, ofNode]) => [node, events.select(ofNode).map(callOf) as LazyList<Call>]));
}

function callOf({ happened, line }: LogEvent): Call | null {
  if (happened.kind !== "message" || happened.reply === undefined || !isFromPeer(happened.message)) return null;
  return happened.message.type === "RequestPreVote" ? null : { request: happened.message, reply: happened.reply, line };
}
