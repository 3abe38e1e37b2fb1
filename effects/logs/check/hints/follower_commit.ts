// Finds followers that ignore `leaderCommit`, and so never apply anything.
//
// A follower's commit index appears in no message. It shows only when that node becomes leader: if its first append
// announces a lower commit index than it had accepted as a follower, it did not adopt that index.
import type { NodeId } from "../../../../core/entry.ts";
import { FORMATS } from "../../events/format_traits.ts";
import { handlerReplyOf, peerMessageOf } from "../../events/log_event.ts";
import { hasFailed, type NumberedGroup } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";

/** The commit index is not persisted, so one node's lower index may be due to a restart. */
const MIN_NODES = 2;

interface CommitSighting {
  readonly commit: number;
  readonly line: number;
}

export function findCommitHints(group: NumberedGroup): readonly FoundHint[] {
  if (!hasFailed(group) || !FORMATS[group.format].hasWholeCalls) return [];
  /** For each node, the highest commit index that it accepted as follower, and that it announced as leader. */
  const accepted = new Map<NodeId, CommitSighting>();
  const announced = new Map<NodeId, number>();
  const found = new Map<NodeId, FoundHint>();
  let latestTerm = 0;
  for (const event of group.events) {
    const { line } = event;
    const message = peerMessageOf(event);
    if (message?.type !== "Append" || message.term < latestTerm) continue;
    const { commit, entries, from, prev, term, to } = message;
    const asFollower = accepted.get(from);
    const asLeader = announced.get(from) ?? 0;

    const isNewLeader = term > latestTerm;
    if (isNewLeader && asFollower !== undefined) {
      // One leader that has learned its commit index as a follower refutes the hint.
      if (commit > asLeader) return [];
      // Some leaders announce no more than the append covers.
      const expected = Math.min(asFollower.commit, prev.index);
      if (commit < expected && !found.has(from)) found.set(from, hintOf(group, from, asFollower, { commit, line }));
    }

    latestTerm = term;
    announced.set(from, Math.max(asLeader, commit));
    const covered = Math.min(commit, prev.index + entries.length);
    if (handlerReplyOf(event)?.isPositive && covered > (accepted.get(to)?.commit ?? 0)) {
      accepted.set(to, { commit: covered, line });
    }
  }
  return found.size >= MIN_NODES ? [...found.values()].slice(0, 1) : [];
}

function hintOf(group: NumberedGroup, node: NodeId, accepted: CommitSighting, announced: CommitSighting): FoundHint {
  const mayHaveRestarted = group.mayRestart(node, accepted.line, announced.line);
  return {
    facts: {
      kind: "commit-not-adopted",
      node,
      accepted: accepted.commit,
      announced: announced.commit,
      mayHaveRestarted,
    },
    quotes: [[accepted.line, "it accepts the append"], [announced.line, "its first append as leader"]],
  };
}
