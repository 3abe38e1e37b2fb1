// Checks elections and commits against the votes and acknowledgements that were actually sent. This catches a
// miscounted quorum even in runs where it loses no data.
import { entryOf } from "../../base/collections/entry_of.ts";
import * as O from "fp-ts/lib/Option.js";
import { positionOf } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { AppendResponse, RequestVoteResponse } from "../../../core/message.ts";
import type { Leader } from "../../../core/node.ts";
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

/**
 * A leader commits an entry only after a majority has acknowledged it in the leader's term (§5.3); in a joint
 * configuration, both majorities (§6). Followers never commit ahead of a leader.
 */
export function commitsHaveMajorities(): Check {
  const name = "A commit has a majority of acknowledgements";
  const acknowledged = new Map<number, Map<NodeId, number>>();
  let highest = 0;
  return {
    name,
    started(_host, { commit }) {
      highest = Math.max(highest, commit);
    },
    released(message) {
      if (message.type === "AppendResponse") record(message);
    },
    stepped(step) {
      const { before, after, message } = step;
      if (message.type === "AppendResponse") {
        if (isSelfAddressed(step)) record(message);
        checkMatch(step, message.from);
      }
      if (after.commit === before.commit) return;
      if (after.role === "leader") verify(after);
      else if (after.commit > highest) {
        violated(name, `node ${after.id} committed index ${after.commit} before any leader did`);
      }
      highest = Math.max(highest, after.commit);
    },
  };

  function record({ from, term, index, hint }: AppendResponse): void {
    if (O.isSome(hint)) return;
    const indexes = entryOf(acknowledged, term, () => new Map());
    if (index > (indexes.get(from) ?? 0)) indexes.set(from, index);
  }

  function checkMatch({ before, after }: Stepped, peer: NodeId): void {
    if (before.role !== "leader" || after.role !== "leader") return;
    const position = positionOf(after.configuration, peer);
    if (position < 0 || before.own.progress.length <= position) return;
    const { match } = after.own.progress[position];
    const acked = acknowledged.get(after.term)?.get(peer) ?? 0;
    if (match <= before.own.progress[position].match || match <= acked) return;
    violated(
      name,
      `leader ${after.id} has match index ${match} for node ${peer}, which acknowledged only ${acked} in term ${after.term}`,
    );
  }

  function verify(leader: Leader): void {
    const { id, term, commit } = leader;
    const indexes = acknowledged.get(term);
    const missing = describeMissingMajority(leader, (peer) => (indexes?.get(peer) ?? 0) >= commit);
    if (missing !== null) violated(name, `leader ${id} committed index ${commit} in term ${term} without ${missing}`);
  }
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
