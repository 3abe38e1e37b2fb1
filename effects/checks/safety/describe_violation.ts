// Words a violation for a report. The checks produce only facts (`violation.ts`), and this is the one place that turns
// them into English.
import type { NodeId } from "../../../core/entry.ts";
import { nodesInWords } from "../../base/words.ts";
import { addressed } from "../../describe/describe.ts";
import { describePosition as position } from "./leader_logs.ts";
import type { ViolationFacts } from "./violation.ts";

const MAX_QUOTED_CHARS = 80;

/** What happened, as a clause. */
export function describeViolation(facts: ViolationFacts): string {
  const node = `node ${facts.node}`;
  switch (facts.kind) {
    case "two-leaders":
      return `nodes ${facts.rival} and ${facts.node} both lead term ${facts.term}`;
    case "leader-without-majority": {
      const { quorum, term, voters } = facts;
      const among = voters === null ? "" : ` of ${nodesInWords(voters)}`;
      const own = voters === null || voters.includes(facts.node) ? ", its own vote included" : "";
      return `${node} leads term ${term} ${describeVotes(facts)}, but needs ${quorum}${among}${own}`;
    }
    case "two-votes": {
      const [first, second] = [facts.first, facts.second].map((id) => describeCandidate(facts.node, id));
      return `${node} votes for both ${first} and ${second} in term ${facts.term}`;
    }
    case "stale-vote":
      return `${node} held ${position(facts.held)}, but in term ${facts.term} it votes for node ${facts.candidate}, ` +
        `whose log ends at ${position(facts.last)}`;
    case "entry-lost":
      return `${node} campaigns in term ${facts.term} with a log that ends at ${position(facts.last)}, ` +
        `but it held ${position(facts.held)}`;
    case "loss-reported":
      return `${node} acknowledged index ${facts.acked}, but its log now ends at index ${facts.lastIndex}`;
    case "false-ack":
      return `${node} acknowledges the log of leader ${facts.leader} up to index ${facts.index} ` +
        `in term ${facts.term}, but never received ${position(facts.missing)}`;
    case "commit-without-majority": {
      const { quorum, voters } = facts;
      const majority = voters === null
        ? `${quorum} nodes, itself included`
        : `${quorum} of ${nodesInWords(voters)}; the leader is not a voter, and must not count itself`;
      return `${describeCommit(facts)}, ` +
        `but no leader has received acknowledgements of that index from a majority (${majority})`;
    }
    case "commit-of-older-term":
      return `${describeCommit(facts)}, but a majority has acknowledged only entries of earlier terms`;
    case "entries-differ": {
      const terms = facts.previousTerms?.join(" and ");
      const difference = terms === undefined ? "different data" : `predecessors of terms ${terms}`;
      return `two entries at ${position(facts.entry)} have ${difference}`;
    }
    case "entries-out-of-order":
      return `leader ${facts.node} sends entries with indexes ${facts.indexes.join(", ")} ` +
        `in an append after index ${facts.prevIndex}`;
    case "wrong-snapshot-term":
      return `${node} sends a snapshot that ends at ${position(facts.snapshot)}, ` +
        `but that entry has term ${facts.terms.join(" or ")}`;
    case "term-forgotten":
      return `${node} ${facts.isCampaign ? "campaigns" : "answers"} in term ${facts.term} after a restart, ` +
        `but had already ${describeStored(facts)}`;
    case "last-term-too-high":
      return `${node} campaigns in term ${facts.term} with a log that already ends at ${position(facts.last)}`;
    case "old-request-granted": {
      const consent = facts.request === "Append" ? "accepts an append" : "grants a vote request";
      return `${node} ${consent} of term ${facts.requestTerm}, although it answers in term ${facts.term}`;
    }
    case "old-append-accepted":
      return `${node} accepts an append of term ${facts.term}, but had already ${describeStored(facts)}`;
    case "wrong-restore":
      return `${node} restores a snapshot at index ${facts.index} whose data is empty or from another index`;
    case "restore-goes-back":
      return `${node} goes back from index ${facts.reached} to a snapshot at index ${facts.index}`;
    case "applied-again":
      return `${node} applies index ${facts.index}, although it has already reached index ${facts.reached}`;
    case "apply-skipped":
      return `${node} applies index ${facts.index}, but has not applied the command at index ${facts.skipped}`;
    case "applied-differ":
      return `${node} applies ${quoted(facts.command)} at index ${facts.index}, ` +
        `where node ${facts.other} applied ${quoted(facts.otherCommand)}`;
    case "commits-differ":
      return `nodes ${facts.other} and ${facts.node} commit different entries at index ${facts.index}`;
    case "leader-lacks-commit":
      return `leader ${facts.node} of term ${facts.term} has another entry at index ${facts.index} ` +
        `than the one that node ${facts.other} has committed`;
    case "unsent-message":
      return `the reducer of ${node} never sent ${addressed(facts.sent)}`;
    case "traced-step":
    case "reducer-invariant":
      return facts.description;
  }
}

export function describeCandidate(voter: NodeId, candidate: NodeId): string {
  return candidate === voter ? "itself" : `node ${candidate}`;
}

function describeVotes({ node, showsCampaign, supporters }: ViolationFacts<"leader-without-majority">): string {
  if (showsCampaign) return `with votes from only ${nodesInWords(supporters)}`;
  const others = supporters.filter((id) => id !== node);
  return others.length === 0
    ? "with no vote from another node"
    : `with votes from only ${nodesInWords(others)} and perhaps itself`;
}

function describeCommit(facts: ViolationFacts<"commit-of-older-term" | "commit-without-majority">): string {
  return `leader ${facts.node} of term ${facts.term} announces commit index ${facts.commit}`;
}

function describeStored({ isImplied, stored }: ViolationFacts<"term-forgotten" | "old-append-accepted">): string {
  return isImplied ? `accepted a request of term ${stored}` : `reached term ${stored}`;
}

function quoted(command: string): string {
  return `\`${command.slice(0, MAX_QUOTED_CHARS)}${command.length > MAX_QUOTED_CHARS ? "…" : ""}\``;
}
