// Checks elections and commits against the votes and acknowledgements that were actually sent. This catches a
// miscounted quorum even in runs where it loses no data.
import { entryOf } from "../../base/collections/entry_of.ts";
import * as O from "fp-ts/lib/Option.js";
import { positionOf } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { AppendResponse, RequestVoteResponse } from "../../../core/message.ts";
import type { Leader, Node } from "../../../core/node.ts";
import { type Check, type Stepped, violated } from "./check.ts";

/** A node is elected only by the votes of a majority (§5.2); in a joint configuration, of both majorities (§6). */
export function electionsHaveMajorities(): Check {
  const name = "An election has a majority of votes";
  const votes = new Map<number, Map<NodeId, NodeId>>();
  return {
    name,
    released(message) {
      if (message.type === "RequestVoteResponse") record(message);
    },
    stepped(step) {
      const { before, after } = step;
      if (isSelfAddressed(step) && step.message.type === "RequestVoteResponse") record(step.message);
      if (after.role !== "leader" || before.role === "leader") return;
      const given = votes.get(after.term);
      const missing = describeMissingMajority(after, (id) => given?.get(id) === after.id);
      if (missing !== null) violated(name, `node ${after.id} leads term ${after.term} without votes from ${missing}`);
    },
  };

  function record({ from, to, term, granted }: RequestVoteResponse): void {
    if (!granted) return;
    const given = votes.get(term) ?? new Map<NodeId, NodeId>();
    votes.set(term, given.set(from, to));
  }
}

const COMMIT_MAJORITY = "A commit has a majority of acknowledgements";

/**
 * A leader commits an entry only after a majority has acknowledged it in the leader's term (§5.3); in a joint
 * configuration, both majorities (§6). Followers never commit ahead of a leader.
 */
export function commitsHaveMajorities(): Check {
  const acks = new SentAcks();
  let highestCommit = 0;
  return {
    name: COMMIT_MAJORITY,
    started(_host, { commit }) {
      highestCommit = Math.max(highestCommit, commit);
    },
    released(message) {
      if (message.type === "AppendResponse") acks.record(message);
    },
    stepped(step) {
      const { before, after, message } = step;
      if (message.type === "AppendResponse") {
        if (isSelfAddressed(step)) acks.record(message);
        checkMatch(step, message.from, acks);
      }
      if (after.commit === before.commit) return;
      checkCommit(after, acks, highestCommit);
      highestCommit = Math.max(highestCommit, after.commit);
    },
  };
}

/** The highest index that each node has acknowledged in each term. */
class SentAcks {
  readonly #byTerm = new Map<number, Map<NodeId, number>>();

  highest(term: number, id: NodeId): number {
    return this.#byTerm.get(term)?.get(id) ?? 0;
  }

  record({ from, term, index, hint }: AppendResponse): void {
    const isRejection = O.isSome(hint);
    if (isRejection || index <= this.highest(term, from)) return;
    entryOf(this.#byTerm, term, () => new Map()).set(from, index);
  }
}

/** A leader must not raise the match index of `peer` beyond the index that `peer` has acknowledged. */
function checkMatch({ before, after }: Stepped, peer: NodeId, acks: SentAcks): void {
  if (before.role !== "leader" || after.role !== "leader") return;
  const position = positionOf(after.configuration, peer);
  const hasProgress = position >= 0 && position < before.own.progress.length;
  if (!hasProgress) return;
  const { match } = after.own.progress[position];
  const acked = acks.highest(after.term, peer);
  if (match <= before.own.progress[position].match || match <= acked) return;
  violated(
    COMMIT_MAJORITY,
    `leader ${after.id} has match index ${match} for node ${peer}, which acknowledged only ${acked} in term ${after.term}`,
  );
}

/** Checks a node's new commit index. `highestCommit` is the highest one of any node before this step. */
function checkCommit(node: Node, acks: SentAcks, highestCommit: number): void {
  const { id, term, commit } = node;
  if (node.role !== "leader") {
    if (commit > highestCommit) violated(COMMIT_MAJORITY, `node ${id} committed index ${commit} before any leader did`);
    return;
  }
  const missing = describeMissingMajority(node, (peer) => acks.highest(term, peer) >= commit);
  if (missing === null) return;
  violated(COMMIT_MAJORITY, `leader ${id} committed index ${commit} in term ${term} without ${missing}`);
}

// Self-addressed messages bypass the network, so they are recorded on delivery.
function isSelfAddressed({ host, message }: Stepped): boolean {
  return "from" in message && message.from === host.id;
}

/** Describes the voter set in which no majority satisfies the predicate, or returns null. */
function describeMissingMajority({ configuration }: Leader, predicate: (id: NodeId) => boolean): string | null {
  const { voters, votersOutgoing } = configuration;
  for (const part of [voters, votersOutgoing]) {
    let count = 0;
    for (let i = 0; i < part.length; i++) if (predicate(part[i])) count++;
    if (part.length > 0 && count * 2 <= part.length) {
      return `a majority of nodes ${part.join(", ")} (only [${part.filter(predicate)}])`;
    }
  }
  return null;
}
