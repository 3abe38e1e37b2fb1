// Hints about why the last leader of a log does not replicate or commit.
//
// `leader_progress.ts` counts the signs of a stall. `stalled_follower.ts` and `stalled_commit.ts` look for patterns in
// those counts, and this file keeps one hint of each kind. A node is `played` if a test makes up its messages.
import type { Reign } from "./campaigns.ts";
import { groupBy } from "../../../base/group_by.ts";
import type { Finder, NumberedGroup } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import { nodesIn } from "./kinds/row.ts";
import { LeaderProgress } from "./leader_progress.ts";
import { diagnoseFollower } from "./stalled_follower.ts";
import { diagnoseCommit } from "./stalled_commit.ts";

export function replicationFinders(group: NumberedGroup, reigns: readonly Reign[]): readonly Finder[] {
  const reign = reigns.at(-1);
  if (reign === undefined || group.played.has(reign.leader)) return [];
  const leader = new LeaderProgress(group, reign.leader, reign.term, reign.line);
  return [{
    take: (event) => event.line >= reign.line ? leader.take(event) : leader.countEarlyResponse(event),
    finish: () => diagnose(leader),
  }];
}

function diagnose(leader: LeaderProgress): readonly FoundHint[] {
  if (leader.hasSteppedDown) return [];
  const { group } = leader;
  const followers = [...leader.followers].filter(([id, { failedCalls }]) =>
    failedCalls.count > 0 || !group.played.has(id)
  );
  if (followers.length === 0) return [];

  const ofFollowers = followers.flatMap(([node, follower]) =>
    diagnoseFollower({ leader, group, follower, ids: { leader: leader.id, node }, name: nodesIn(group, node) }) ?? []
  );
  // Rejections of an acknowledged index count as a kind of their own.
  const byKind = groupBy(
    ofFollowers,
    ({ facts }) => "sinceAccepted" in facts && facts.sinceAccepted ? "lost" : facts.kind,
  );
  const firstOfEachKind = [...byKind.values()].map(([first]) => first);

  const ofCommit = diagnoseCommit(leader, followers.map(([, follower]) => follower));
  const isRedundant = ofCommit?.facts.kind === "followers-unreachable" && ofFollowers.length > 0;
  return ofCommit === null || isRedundant ? firstOfEachKind : [ofCommit, ...firstOfEachKind];
}
