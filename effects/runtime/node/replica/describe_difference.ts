// The evidence in an alarm about digests or replies that differ. It names nodes and indexes, but no command, reply or state.
import type { NodeId } from "../../../../core/entry.ts";
import { type Divergence, groupsOf } from "../../../../core/marks/peers.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import type { ReplyDifference } from "./reply_check.ts";

export function describeDivergence(divergence: Divergence): string {
  const { copies, differing, digests, majority } = divergence;
  if (majority.length > 0) {
    const whose = differing.length > 1 ? ` of ${nodeList(differing)}` : "";
    return `the state${whose} differs from that of nodes ${majority.join(", ")}`;
  }
  const sides = groupsOf(digests).map((group) =>
    nodeList(group.map((id) => copies.includes(id) ? `${id} (a copy of another node)` : id))
  );
  return `the state is not the same on ${sides.join(" as on ")}, and no majority of independent voters agrees. ` +
    "Nothing was overwritten";
}

/** A follower compares its replies only with the leader's, so it cannot tell which side has a majority. */
export function describeOtherReplies(id: NodeId, { majority, peers }: ReplyDifference): string {
  if (majority.length === 0) return `the reply is not the same on node ${id} as on ${nodeList(peers)}`;
  const whose = peers.length > 1 ? ` of ${nodeList(peers)}` : "";
  return `the reply${whose} differs from that of nodes ${majority.join(", ")}`;
}

/** Nodes compare digests and replies only under one `appVersion`. */
export const LIKELY_CAUSE: string = "If a release has changed what a logged command does, the nodes have applied " +
  "entries with different code. If not, `apply` is not deterministic, and may use a clock or a random number";
