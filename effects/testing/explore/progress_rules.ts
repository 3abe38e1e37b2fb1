// Says when a cluster must make progress, and what progress means. The liveness check of `recovery.ts` and the property tests
// share these rules.
import * as O from "fp-ts/lib/Option.js";
import { isFit } from "../../../core/campaign.ts";
import { exchangesCommits } from "../../../core/commit_notice.ts";
import { isVoter } from "../../../core/configuration.ts";
import type { Leader, Node } from "../../../core/node.ts";
import { voteResult } from "../../../core/quorum.ts";

/**
 * Whether a cluster in which only these nodes run must serve: those without corrupt state or lost entries are a quorum
 * of every configuration in use. If nodes exchange commits, a quorum of the latest configuration is enough if one of its
 * voters has applied it.
 */
export function hasIntactQuorum(running: readonly Node[]): boolean {
  const intact = running.filter(isFit);
  const hasQuorum = ({ configuration }: Node): boolean =>
    voteResult(configuration, configuration.members.map((member) => intact.some(({ id }) => id === member))) === "won";
  const latest = Math.max(...running.map(({ commit }) => commit));
  const canLead = (node: Node): boolean =>
    exchangesCommits(node.options) && node.applied === latest && isVoter(node.configuration, node.id) &&
    hasQuorum(node);
  // Only `checkQuorum` deposes a leader that still needs a stopped node of a former configuration.
  const mayStayLeader = running.some(({ options, role }) => role === "leader" && !options.checkQuorum);
  const hasVoters = running.some(({ configuration }) => configuration.voters.length > 0);
  return hasVoters && (running.every(hasQuorum) || (!mayStayLeader && intact.some(canLead)));
}

/** What is left of the work that a leader must finish without any further request, or null if nothing is. */
export function unfinishedWork(leader: Leader, running: readonly Node[]): string | null {
  const { configuration, heldReads, log: { last }, own } = leader;
  const behind = running.find(({ applied, id, log }) =>
    configuration.members.includes(id) && (applied !== last.index || log.last.term !== leader.term)
  );
  if (behind !== undefined) return `node ${behind.id} does not apply entry ${last.index} of leader ${leader.id}`;
  if (O.isSome(own.transfer)) return `the transfer of leader ${leader.id} does not end`;
  if (configuration.autoLeave) return `leader ${leader.id} does not leave the joint configuration`;
  return own.reads.pending.length + heldReads.length > 0 ? `leader ${leader.id} leaves a read unanswered` : null;
}
