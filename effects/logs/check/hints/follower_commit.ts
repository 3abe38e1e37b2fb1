// Finds followers that ignore `leaderCommit`, and so never apply anything.
//
// A follower's commit index appears in no message. It shows only when that node becomes leader: if its first append
// announces a lower commit index than it had accepted as a follower, it did not adopt that index.
import type { NodeId } from "../../../../core/entry.ts";
import { FORMATS } from "../../events/format_traits.ts";
import { type Events, handlerReplyOf, peerMessageOf } from "../../events/log_event.ts";
import { hasFailed, type NumberedGroup } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import type { Append } from "../../../../core/message.ts";

/** The commit index is not persisted, so one node's lower index may be due to a restart. */
const MIN_NODES = 2;

interface CommitSighting {
  readonly commit: number;
  readonly line: number;
}

/** The first append of a leader that had accepted a commit index as a follower. */
interface Takeover {
  readonly append: Append;
  readonly line: number;
  /** The highest commit index that the node had accepted as a follower. */
  readonly accepted: CommitSighting;
  /** The highest commit index that the node had announced in its earlier terms as leader, or 0. */
  readonly announcedBefore: number;
}

export function findCommitHints(group: NumberedGroup): readonly FoundHint[] {
  if (!hasFailed(group) || !FORMATS[group.format].hasWholeCalls) return [];
  const takeovers = takeoversIn(group.events);
  // All nodes run the same code, so one node that has adopted a commit index refutes the hint for all.
  if (takeovers.some(showsAdoptedCommit)) return [];
  const tooLow = takeovers.filter(announcesTooLittle);
  const nodes = new Set(tooLow.map(({ append }) => append.from));
  return nodes.size >= MIN_NODES ? [hintOf(group, tooLow[0])] : [];
}

/** A new leader has not counted any replicas yet, so it can have learned a higher commit index only as a follower. */
function showsAdoptedCommit({ append, announcedBefore }: Takeover): boolean {
  return append.commit > announcedBefore;
}

/** Some leaders announce no more than the append covers, so only a commit index below that counts. */
function announcesTooLittle({ append, accepted }: Takeover): boolean {
  return append.commit < Math.min(accepted.commit, append.prev.index);
}

function takeoversIn(events: Events): readonly Takeover[] {
  const takeovers: Takeover[] = [];
  const acceptedBy = new Map<NodeId, CommitSighting>();
  const announcedBy = new Map<NodeId, number>();
  let latestTerm = 0;
  for (const event of events) {
    const append = peerMessageOf(event);
    if (append?.type !== "Append" || append.term < latestTerm) continue;
    const { commit, entries, from, prev, term, to } = append;
    const { line } = event;
    const accepted = acceptedBy.get(from);
    const announcedBefore = announcedBy.get(from) ?? 0;
    if (term > latestTerm && accepted !== undefined) takeovers.push({ append, line, accepted, announcedBefore });

    latestTerm = term;
    announcedBy.set(from, Math.max(announcedBefore, commit));
    // A follower adopts the commit index only up to the end of the append (Figure 2).
    const adoptable = Math.min(commit, prev.index + entries.length);
    if (handlerReplyOf(event)?.isPositive && adoptable > (acceptedBy.get(to)?.commit ?? 0)) {
      acceptedBy.set(to, { commit: adoptable, line });
    }
  }
  return takeovers;
}

function hintOf(group: NumberedGroup, { accepted, append: { commit, from: node }, line }: Takeover): FoundHint {
  const mayHaveRestarted = group.mayRestart(node, accepted.line, line);
  return {
    facts: { kind: "commit-not-adopted", node, accepted: accepted.commit, announced: commit, mayHaveRestarted },
    quotes: [[accepted.line, "it accepts the append"], [line, "its first append as leader"]],
  };
}
