// The evidence in an alarm about states that differ. It names nodes and indexes, but no command, reply or state.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { groupsOf, type PeerDifference } from "../../../../core/marks/peers.ts";
import { type Differs, likelyCause } from "../../../../core/marks/replay.ts";
import type { Divergence } from "./replica_check.ts";

const CHANGED_RULE = "what a logged command does, or the initial state";
const NONDETERMINISTIC = "`apply` is not deterministic, and may use a clock or a random number";
const ROLLBACK =
  "This node has already applied entries with the newer code, so to finish the rollback, accept this state";

/** `appVersion` is that of the running code. */
export function describeReplay({ first, mark, matchedAt }: Differs, appVersion: number): string {
  const versions = [mark.appVersion, appVersion];
  const cause = likelyCause(versions) === "ChangedCode"
    ? `\`appVersion\` has gone from ${versions.join(" to ")}, so the new code has probably changed ${CHANGED_RULE}`
    : `\`appVersion\` is still ${appVersion}. If the code is new, it has changed ${CHANGED_RULE}. If not, ${NONDETERMINISTIC}`;
  return [
    `replaying entries ${first} to ${mark.index} gave another state than before the restart`,
    ...lastMatch(matchedAt),
    cause,
    ...appVersion < mark.appVersion ? [ROLLBACK] : [],
    ...mark.kind === "digest" ? ["A changed `digest` causes this alarm too"] : [],
  ].join(". ");
}

/** `appVersions` are those of the nodes in the difference. */
export function describeSamples({ groups, index, matchedAt }: PeerDifference, appVersions: readonly number[]): string {
  const isEachAlone = groups.every(({ length }) => length === 1);
  const difference = isEachAlone
    ? `the state is different on each of ${nodeList(groups.flat())}`
    : `the state is not the same on ${groups.map(nodeList).join(" as on ")}`;
  return [`at index ${index}, ${difference}`, ...lastMatch(matchedAt), causeAmong(appVersions)].join(". ");
}

/** `copyLabel` says why a node has no vote. */
export function describeDivergence(divergence: Divergence, subject: "reply" | "state", copyLabel: string): string {
  const { copies, differing, digests, majority } = divergence;
  if (majority.length > 0) {
    const whose = differing.length > 1 ? ` of ${nodeList(differing)}` : "";
    return `the ${subject}${whose} differs from that of nodes ${majority.join(", ")}`;
  }
  const sides = groupsOf(digests).map((group) =>
    nodeList(group.map((id) => copies.includes(id) ? `${id} (${copyLabel})` : id))
  );
  return `the ${subject} is not the same on ${sides.join(" as on ")}, and no majority of independent voters agrees. ` +
    "Nothing was overwritten";
}

/** The likely cause of a difference between nodes with these `appVersions`. */
export function causeAmong(appVersions: readonly number[]): string {
  return likelyCause(appVersions) === "ChangedCode"
    ? `They run different values of \`appVersion\`, so the new code has probably changed ${CHANGED_RULE}`
    : `They run the same \`appVersion\`. If a release has changed ${CHANGED_RULE}, they have applied entries with ` +
      `different code. If not, ${NONDETERMINISTIC}`;
}

function lastMatch(index: Option<number>): readonly string[] {
  return O.isSome(index) ? [`The check at index ${index.value} still matched`] : [];
}

function nodeList(nodes: readonly (NodeId | string)[]): string {
  return `${nodes.length > 1 ? "nodes" : "node"} ${nodes.join(", ")}`;
}
