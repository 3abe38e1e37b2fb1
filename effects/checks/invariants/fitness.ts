// Invariants of the optional election rules: leases, unfit nodes and repaired logs.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId } from "../../../core/entry.ts";
import { leaseMs } from "../../../core/lease.ts";
import type { Node } from "../../../core/node.ts";
import { type Check, violated } from "./check.ts";
import { position } from "../entries.ts";
import { grantsVote } from "./voters.ts";

/** The name of {@linkcode oneLeaseAtATime}. */
export const ONE_LEASE = "At most one lease at a time";

/**
 * While a leader holds a lease, no node leads a later term, so no second lease can begin (thesis §6.4.1). A node's state
 * shows its lease as of the last `TimeElapsed`, so this check needs a run in which time passes on all nodes at once, at
 * rates within 10 % of each other. It is therefore not part of `allChecks`.
 */
export function oneLeaseAtATime(): Check {
  return {
    name: ONE_LEASE,
    stepped({ after }, { hosts }) {
      if (after.role === "leader") assertOneLease(hosts.flatMap(({ node }) => node === null ? [] : [node]));
    },
  };
}

/** Asserts {@linkcode oneLeaseAtATime} for the running nodes at one instant. */
export function assertOneLease(nodes: readonly Node[]): void {
  for (const holder of nodes) {
    const later = nodes.find(({ role, term }) => role === "leader" && term > holder.term);
    if (later === undefined || leaseMs(holder) === 0) continue;
    violated(
      ONE_LEASE,
      `node ${later.id} leads term ${later.term}, but node ${holder.id} still holds a lease in term ${holder.term}`,
    );
  }
}

/** A node that was reported corrupt, or whose log lacks lost entries, is not elected. */
export function unfitNodesNeverLead(): Check {
  const name = "An unfit node never becomes leader";
  return {
    name,
    stepped({ host, before, message, after, outbox }) {
      const isReport = message.type === "OwnStatus" && outbox.at(0)?.type !== "Refused";
      const corrupt = isReport ? message.corrupt : before.election.status.corrupt;
      if (after.election.status.corrupt !== corrupt) violated(name, `node ${host.id} ignores its host's last report`);
      if (after.role !== "leader" || before.role === "leader") return;
      if (!corrupt && O.isNone(before.election.lost)) return;
      const problem = corrupt ? "its state is corrupt" : "it lost entries";
      violated(name, `node ${host.id} was elected in term ${after.term}, although ${problem}`);
    },
  };
}

/** Until its log is as up to date again, a node that lost entries votes only for candidates that have them. */
export function lostEntriesAreProtected(): Check {
  const name = "No vote for a candidate without the lost entries";
  return {
    name,
    stepped({ host, before, message, after, outbox }) {
      const isReport = message.type === "EntriesLost" && outbox.at(0)?.type !== "Refused";
      const lost = isReport ? message.last : O.toNullable(before.election.lost);
      if (lost === null) return;
      if (O.isNone(after.election.lost) && isBehind(after.log.last, lost)) {
        violated(name, `node ${host.id} forgot that it lost the entries up to ${position(lost)}`);
      }
      if (message.type !== "RequestVote" || !isBehind(message.last, lost) || !grantsVote(message, outbox)) return;
      violated(
        name,
        `node ${host.id} lost the entries up to ${position(lost)}, but voted for node ${message.from}, ` +
          `whose log ends at ${position(message.last)}`,
      );
    },
  };
}

function isBehind(last: EntryId, other: EntryId): boolean {
  return last.term === other.term ? last.index < other.index : last.term < other.term;
}
