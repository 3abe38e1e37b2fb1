// Finds followers that ignore `leaderCommit`. A node shows its commit index only once it leads.
import type { NodeId } from "../../../../core/entry.ts";
import { FORMATS } from "../../events/format_traits.ts";
import { handlerReplyOf, peerMessageOf } from "../../events/log_event.ts";
import { hasFailed, type NumberedGroup } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";

/** The commit index is not persisted, so one node's lower index may be due to a restart. */
const MIN_NODES = 2;

export function findCommitHints(group: NumberedGroup): readonly FoundHint[] {
  if (!hasFailed(group) || !FORMATS[group.format].hasWholeCalls) return [];
  /** For each node, the highest commit index that it accepted as follower, and that it announced as leader. */
  const accepted = new Map<NodeId, { readonly commit: number; readonly line: number }>();
  const announced = new Map<NodeId, number>();
  const found = new Map<NodeId, FoundHint>();
  let latestTerm = 0;
  for (const event of group.events) {
    const { line } = event;
    const message = peerMessageOf(event);
    if (message?.type !== "Append" || message.term < latestTerm) continue;
    const { commit, entries, from, prev, term, to } = message;
    const known = accepted.get(from);
    const own = announced.get(from) ?? 0;
    if (term > latestTerm && known !== undefined) {
      // This leader has learned its commit index as a follower.
      if (commit > own) return [];
      // Some leaders announce no more than the append covers.
      if (commit < Math.min(known.commit, prev.index) && !found.has(from)) {
        const mayHaveRestarted = group.mayRestart(from, known.line, line);
        found.set(from, {
          facts: {
            kind: "commit-not-adopted",
            node: from,
            accepted: known.commit,
            announced: commit,
            mayHaveRestarted,
          },
          quotes: [[known.line, "it accepts the append"], [line, "its first append as leader"]],
        });
      }
    }
    latestTerm = term;
    announced.set(from, Math.max(own, commit));
    const covered = Math.min(commit, prev.index + entries.length);
    if (handlerReplyOf(event)?.isPositive && covered > (accepted.get(to)?.commit ?? 0)) {
      accepted.set(to, { commit: covered, line });
    }
  }
  return found.size >= MIN_NODES ? [...found.values()].slice(0, 1) : [];
}
