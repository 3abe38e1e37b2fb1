// Describes what a running node waits for, for its log and its status. Each text completes the sentence "This process
// waits for".
import type { MemberWait } from "../../../../core/forming/ephemeral.ts";
import { YOUTH_MS } from "../../../../core/forming/presence.ts";
import { LOST_MAJORITY } from "../../findings/lost_majority.ts";

/** `mayLackMajority` is false if the cluster probably serves, so that starting afresh would destroy its data. */
export function describeMemberWait(wait: MemberWait, mayLackMajority = true): string {
  const advice = mayLackMajority ? `. ${LOST_MAJORITY}` : "";
  switch (wait.type) {
    case "EarlierMembers":
      return "members of an earlier cluster to dial it, before it founds a new one";
    case "Founders": {
      const names = [...wait.founders].map(([id, address]) => `node ${id} at ${address}`).join(" and ");
      return `${names || "the other founders"}, because a new cluster begins only when all its founders have ` +
        "reached each other. If you cannot run them all, list fewer in `cluster` with empty data directories, and " +
        "add the others later";
    }
    case "Successor":
      return "a process that could take over";
    case "Removal":
      return "a majority to store its removal";
    case "Readmission":
      return `a leader to admit it again, because it has left or was removed${advice}`;
    case "Leader":
      return `a leader${advice}`;
    case "Promotion":
      return "its promotion to a voter";
    case "Age":
      return `its promotion to a voter. Until it has run for ${YOUTH_MS / 1_000} s, the majority must not depend on it`;
    case "DoubtfulVoters": {
      const remedy = wait.needsOperator ? ". If they are gone for good, remove them" : "";
      return `these voters to answer or to be removed: ${wait.ids.join(", ")}${remedy}`;
    }
  }
}
