// Finds out why a stable leader does not get a new command applied. It follows a command from the proposal through the
// followers' logs (`follower_stalls.ts`) and the commit index to the state machines (`commit_stalls.ts`).
//
// Each `find…` function recognizes a pattern by itself. Each `factsOf…` function adds details to a pattern that the log
// checker has recognized, or returns null if the run contradicts it.
import { hasArrived } from "../../../checks/mod.ts";
import type { FoundHint } from "../../../logs/mod.ts";
import { findIn, withFacts } from "./healthy_period.ts";
import { type Leadership, matchOf } from "./leadership.ts";
import { factsOfCommit, findMissingEntries, findUnappliedCommit } from "./commit_stalls.ts";
import { factsOfLag, factsOfRejections, factsOfSilence } from "./follower_stalls.ts";
import { factsOfSnapshots, findRepeatedAppend } from "./repeated_requests.ts";

/** The time in which a working cluster commits and applies a command, in election timeouts. */
const MIN_COMMIT_TIMEOUTS = 4;

/** `behind` are the nodes that have not applied the command. */
export function findReplicationStall(leadership: Leadership, behind: readonly number[]): FoundHint | null {
  const { allRequests, leader, period } = leadership;
  const { endMs, nodes, run, startMs } = period;
  // A leader that applies nothing may be waiting for any follower.
  const suspects = behind.includes(leader) ? nodes : [leader, ...behind];
  // The responses that are in flight at the end of the run are not missing.
  const end = leadership.requests.find(({ response }) => response !== null && !hasArrived(response))?.sentBy ??
    Infinity;
  const found = findIn(period, allRequests.filter(({ sentBy }) => sentBy < end), suspects);
  const stuck = withFacts(found, "snapshot-repeated", ({ node }) => factsOfSnapshots(leadership, node)) ??
    withFacts(found, "appends-rejected", (facts) => factsOfRejections(leadership, facts)) ??
    withFacts(found, "unanswered-requests", ({ node }) => factsOfSilence(leadership, node)) ??
    findRepeatedAppend(leadership, suspects.filter((node) => matchOf(leadership, node) < leadership.lastIndex)) ??
    withFacts(found, "lagging-follower", ({ node }) => factsOfLag(leadership, node));
  // A flood of messages can end the wait before a command has had the time to be proposed and applied.
  if (stuck !== null || endMs - startMs < MIN_COMMIT_TIMEOUTS * run.cluster.settings.electionMs) return stuck;
  return withFacts(found, "commit-stalled", (facts) => factsOfCommit(leadership, facts)) ??
    findMissingEntries(leadership) ??
    findUnappliedCommit(leadership, behind);
}
