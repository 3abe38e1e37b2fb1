// Records the *facts* that the host reports: what it knows about time, this node and its peers, and what no Raft
// message carries. The rules that use them are in `vote.ts`, `campaign.ts`, `early_election.ts`, `lease.ts` and
// `succession.ts`.
//
// A *promise* is the time for which a node votes for no new leader, so that the current one may rely on its lease.
// *Lost* entries are those that a node had acknowledged, but no longer has after damage to its disk.
import { campaignEarly, stepCampaign, withdrawIfBarred } from "./campaign.ts";
import { hasLostVoter, reviewEarlyElection } from "./early_election.ts";
import { type EntryId, isWhole } from "./entry.ts";
import { O } from "./fp_ts.ts";
import { type Handled, noEffects, refuse } from "./handled.ts";
import { ageLease, agePromise, endShortPromise, forgetWaivedRounds, reviewShortLease } from "./lease.ts";
import type {
  EntriesLost,
  EntriesRecovered,
  Fact,
  OwnStatus,
  PeerStatus,
  PromiseInherited,
  TermAnnounced,
  TimeElapsed,
} from "./message.ts";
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
      return inheritPromise(node, fact);
    case "OwnStatus":
      return withOwnStatus(node, fact);
    case "PeerStatus":
      return remember(endShortPromise(node, fact), { peers: withPeer(node, fact) });
    case "EntriesLost":
      return recordLoss(node, fact);
    case "ClusterFound":
      return remember(node, { clusterExists: true });
    case "TermAnnounced":
      return announce(node, fact);
  }
}

function remember(node: Node, changes: Partial<ElectionState>): Node {
  return { ...node, election: { ...node.election, ...changes } };
}

/** Takes over a promise from before a restart. Unless its length is `exact`, it can only extend the current one. */
function inheritPromise(node: Node, { exact, ms }: PromiseInherited): Node {
  if (exact === true) return remember(node, { promisedMs: ms, isPromiseRenewed: false });
  // A node in term 0 has never heard a leader, so it has promised nothing.
  return node.term === 0 ? node : remember(node, { promisedMs: Math.max(node.election.promisedMs, ms) });
}

function withOwnStatus(node: Node, fact: OwnStatus): Node {
  const { corrupt, stalled, priority, needsLease, waivesLease, leaseEndsOnDisconnect, connected } = fact;
  // An optional flag is stored only while it is true, so that a false flag and an absent one give equal states.
  const flags = {
    ...waivesLease === true && { waivesLease },
    ...leaseEndsOnDisconnect === true && { leaseEndsOnDisconnect },
    ...connected === true && { connected },
    ...fact.hasLongTimeout === true && { hasLongTimeout: true },
  };
  const election = { ...node.election, status: { corrupt, stalled, priority, needsLease, ...flags } };
  // No time passes, but the new status may start a probation (`priority.ts`).
  return forgetWaivedRounds({ ...node, election: ageProbation(election, node.options, 0) });
}

/** Remembers the end of the lost entries, unless a later end is already known. */
function recordLoss(node: Node, { last }: EntriesLost): Node {
  const { lost } = node.election;
  const isKnown = O.isSome(lost) && isAsUpToDate(lost.value, last);
  return isKnown ? node : forgetRecovered(remember(node, { lost: O.some(last) }));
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
  const isInOrder = entries.every((entry, i) =>
    mayFollow(entries[i - 1] ?? previous, entry) && entry.term <= node.term
  );
  if (!isInOrder || !isWhole(commit)) return refuse(node, { type: "EntriesOutOfOrder" });
  const committed = Math.min(commit, previous.index + entries.length);
  return noEffects({ ...node, log: log.append(entries), commit: Math.max(node.commit, committed) });
}

function mayFollow(before: EntryId, entry: EntryId): boolean {
  return entry.index === before.index + 1 && entry.term >= before.term;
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
