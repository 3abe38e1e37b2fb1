// Election invariants (§5.2).
import * as O from "fp-ts/lib/Option.js";
import { sameId } from "../../../core/entry.ts";
import { type Check, violated } from "./check.ts";

/** The name of {@linkcode electionSafety}. */
export const ELECTION_SAFETY = "Election Safety";

/** At most one node is elected in a term, and it is elected once (§5.2). */
export function electionSafety(): Check {
  const name = ELECTION_SAFETY;
  const leaders = new Map<number, string>();
  return {
    name,
    stepped({ host, before, after }) {
      if (after.role !== "leader" || (before.role === "leader" && before.term === after.term)) return;
      // A node that is re-elected in the same term after a crash counts as a second leader: it may have lost entries.
      const leader = `node ${host.id} (start ${host.incarnation})`;
      const other = leaders.get(after.term);
      if (other === undefined) leaders.set(after.term, leader);
      else if (other !== leader) violated(name, `${other} and ${leader} both lead term ${after.term}`);
    },
  };
}

/** The name of {@linkcode oneVotePerTerm}. */
export const ONE_VOTE = "A node votes once in a term";

/** A vote never changes within a term, and no node grants its vote to two candidates in one term (§5.2). */
export function oneVotePerTerm(): Check {
  const name = ONE_VOTE;
  const granted = new Map<string, number>();
  return {
    name,
    stepped({ host, before, after }) {
      if (before.vote === after.vote || before.term !== after.term || O.isNone(before.vote)) return;
      if (sameId(before.vote, after.vote)) return;
      const now = O.isSome(after.vote) ? String(after.vote.value) : "nobody";
      violated(name, `in term ${after.term}, node ${host.id} changed its vote from ${before.vote.value} to ${now}`);
    },
    released(message) {
      if (message.type !== "RequestVoteResponse" || !message.granted) return;
      const { from, to, term } = message;
      const first = granted.get(`${from} ${term}`);
      if (first === undefined) granted.set(`${from} ${term}`, to);
      else if (first !== to) {
        violated(name, `in term ${term}, node ${from} voted for both node ${first} and node ${to}`);
      }
    },
  };
}
