// Records the facts that the host reports. The rules that use them are in `vote.ts`, `campaign.ts`,
// `early_election.ts`, `lease.ts` and `succession.ts`.
import { campaignEarly, stepCampaign, withdrawIfBarred } from "./campaign.ts";
import { hasLostVoter, reviewEarlyElection } from "./early_election.ts";
import { isWhole } from "./entry.ts";
import { O } from "./fp_ts.ts";
import { type Handled, noEffects, refuse } from "./handled.ts";
import { ageLease, agePromise, endShortPromise, forgetWaivedRounds, reviewShortLease } from "./lease.ts";
import type { EntriesRecovered, Fact, PeerStatus, TermAnnounced, TimeElapsed } from "./message.ts";
import type { ElectionState, Node } from "./node.ts";
import { ageProbation } from "./priority.ts";
import { reviewTransfer } from "./transfer.ts";
import { durableEnd, isAsUpToDate } from "./vote.ts";

/** Records a fact. It may rule out a campaign, or allow an early one. */
export function stepFact(node: Node, fact: Fact): Handled {
  if (!durationsIn(fact).every((ms) => Number.isFinite(ms) && ms >= 0)) return refuse(node, { type: "NotADuration" });
  if (!integersIn(fact).every(isWhole)) return refuse(node, { type: "NotAWholeNumber" });
  if (fact.type === "EntriesRecovered") return recover(node, fact);
  const after = reviewEarlyElection(node, reviewShortLease(node, withdrawIfBarred(learn(node, fact))));
  if (after.role === "leader") return reviewTransfer(node, after);
  return hasLostVoter(node, after) ? stepCampaign(after, "preVote") : campaignEarly(after);
}

/** Forgets lost entries once the durable log is as up to date as the log that held them. */
export function forgetRecovered(node: Node): Node {
  const { election: { lost }, pendingSnapshot } = node;
  const isRecovered = O.isSome(lost) && O.isNone(pendingSnapshot) && isAsUpToDate(durableEnd(node), lost.value);
  return isRecovered ? remember(node, { lost: O.none }) : node;
}

function learn(node: Node, fact: Exclude<Fact, EntriesRecovered>): Node {
  switch (fact.type) {
    case "TimeElapsed":
      return passTime(node, fact);
    case "PromiseInherited":
      if (fact.exact === true) return remember(node, { promisedMs: fact.ms, isPromiseRenewed: false });
      return node.term === 0 ? node : remember(node, { promisedMs: Math.max(node.election.promisedMs, fact.ms) });
    case "OwnStatus": {
      const { corrupt, stalled, priority, needsLease, waivesLease, leaseEndsOnDisconnect, connected } = fact;
      const flags = {
        ...waivesLease === true && { waivesLease },
        ...leaseEndsOnDisconnect === true && { leaseEndsOnDisconnect },
        ...connected === true && { connected },
        ...fact.hasLongTimeout === true && { hasLongTimeout: true },
      };
      const election = { ...node.election, status: { corrupt, stalled, priority, needsLease, ...flags } };
      return forgetWaivedRounds({ ...node, election: ageProbation(election, node.options, 0) });
    }
    case "PeerStatus":
      return remember(endShortPromise(node, fact), { peers: withPeer(node, fact) });
    case "EntriesLost": {
      const isKnown = O.isSome(node.election.lost) && isAsUpToDate(node.election.lost.value, fact.last);
      return isKnown ? node : forgetRecovered(remember(node, { lost: O.some(fact.last) }));
    }
    case "ClusterFound":
      return remember(node, { clusterExists: true });
    case "TermAnnounced":
      return announce(node, fact);
  }
}

function remember(node: Node, changes: Partial<ElectionState>): Node {
  return { ...node, election: { ...node.election, ...changes } };
}

function passTime(node: Node, { ms, suspendedMs }: TimeElapsed): Node {
  const announced = ageAnnouncement(node.election, ms);
  const election = { ...agePromise(ageProbation(node.election, node.options, ms), node.options, ms), announced };
  if (node.role !== "leader") return { ...node, election };
  return forgetWaivedRounds({ ...node, election, own: { ...node.own, lease: ageLease(node, ms + suspendedMs) } });
}

function ageAnnouncement({ announced }: ElectionState, ms: number): ElectionState["announced"] {
  if (O.isNone(announced)) return announced;
  const { term, remainingMs } = announced.value;
  return remainingMs > ms ? O.some({ term, remainingMs: remainingMs - ms }) : O.none;
}

/** Replaces the report about one peer, and drops those about former members. */
function withPeer(node: Node, { peer, healthy, priority, promiseMs, connected }: PeerStatus): ElectionState["peers"] {
  const { configuration: { members }, election: { peers } } = node;
  const others = peers.filter((other) => other.peer !== peer && members.includes(other.peer));
  const status = { peer, healthy, priority, promiseMs, ...typeof connected === "boolean" && { connected } };
  return [...others, status].sort((a, b) => a.peer - b.peer);
}

function announce(node: Node, { term, ms }: TermAnnounced): Node {
  const { announced } = node.election;
  if (O.isSome(announced) && announced.value.term >= term) return node;
  return remember(node, { announced: O.some({ term, remainingMs: ms }) });
}

/** Appends recovered entries, unless a leader has changed the log since the host fetched them. */
function recover(node: Node, { previous, entries, commit }: EntriesRecovered): Handled {
  const { election: { lost }, log } = node;
  const isAwaited = O.isSome(lost) && node.role !== "leader" && O.isNone(node.pendingSnapshot);
  if (!isAwaited || previous.index !== log.lastIndex || previous.term !== log.last.term) return noEffects(node);
  const isInOrder = entries.every(({ index, term }, i) =>
    index === previous.index + 1 + i && term >= (i === 0 ? previous : entries[i - 1]).term && term <= node.term
  );
  if (!isInOrder || !isWhole(commit)) return refuse(node, { type: "EntriesOutOfOrder" });
  const committed = Math.min(commit, previous.index + entries.length);
  return noEffects({ ...node, log: log.append(entries), commit: Math.max(node.commit, committed) });
}

function durationsIn(fact: Fact): readonly number[] {
  if (fact.type === "TimeElapsed") return [fact.ms, fact.suspendedMs];
  if (fact.type === "PeerStatus") return [fact.promiseMs];
  return "ms" in fact ? [fact.ms] : [];
}

function integersIn(fact: Fact): readonly number[] {
  if (fact.type === "EntriesLost") return [fact.last.index, fact.last.term];
  if (fact.type === "PeerStatus") return [fact.peer, fact.priority];
  if (fact.type === "OwnStatus") return [fact.priority];
  return fact.type === "TermAnnounced" ? [fact.term] : [];
}
