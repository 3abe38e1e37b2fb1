// Invariants of the timing rules that protect a leader's lease. `run_input.ts` checks them after each step.
//
// A follower "promises" its leader not to vote for a while, and the lease relies on that. A full promise ends only with time.
// A short promise also ends when the connection to the leader closes, which allows a faster failover. The checks below make
// sure that this shortcut never shortens a wait that a lease still depends on.
import * as O from "fp-ts/lib/Option.js";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { violated } from "../../checks/invariants/mod.ts";

const FULL_PROMISE = "Only time ends a full promise";

/** An earlier leader may rely on a full promise, whatever the current one asks for. A restart has its own check. */
export function assertFullPromiseIsKept(
  { election: before, id }: Node,
  { type }: Message,
  { election: after }: Node,
): void {
  const isShortened = after.promisedMs < before.promisedMs || (before.isPromiseRenewed && !after.isPromiseRenewed);
  if (isShortened && type !== "TimeElapsed" && type !== "PromiseInherited") {
    violated(FULL_PROMISE, `node ${id} shortened its promise on a ${type}`);
  }
}

export function assertFullPromiseSurvives(crashed: Node, restarted: Node): void {
  const hasPromise = ({ election }: Node): boolean => election.isPromiseRenewed || election.promisedMs > 0;
  if (hasPromise(crashed) && !hasPromise(restarted) && restarted.term > 0) {
    violated(FULL_PROMISE, `node ${crashed.id} forgot its promise in a restart`);
  }
}

/** Outside an early election, only a node with entries, short promises and no leader campaigns before its timer expires. */
export function assertCampaignIsDue(before: Node, { type }: Message, after: Node): void {
  const { election: { early, status }, id, lead, log, role } = before;
  const isBeforeTimer = type === "Tick" && after.role === "preCandidate" && role !== after.role &&
    after.electionElapsed > 0;
  const hasLostLeader = early?.isAtStart === false;
  const mayCampaignEarly = O.isNone(lead) && log.lastIndex > 0 && status.leaseEndsOnDisconnect;
  if (isBeforeTimer && !hasLostLeader && !mayCampaignEarly) {
    violated("A long timeout is awaited", `node ${id} campaigned after ${after.electionElapsed} ticks`);
  }
}

/** The target of a transfer can be elected for the rest of the term, whatever has happened to its connection. */
export function assertLeaseStaysRevoked(before: Node, { type }: Message, after: Node): void {
  if (before.role === "leader" && after.role === "leader" && before.own.lease.isRevoked && !after.own.lease.isRevoked) {
    violated("A transfer ends the leases of its term", `node ${after.id} regained its lease on a ${type}`);
  }
}
