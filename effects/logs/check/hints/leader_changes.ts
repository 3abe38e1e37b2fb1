// Hints about leaders that are replaced although nothing failed: a leader campaigns against itself, a follower
// campaigns while heartbeats reach it, or a leader sends no heartbeats.
//
// Any one election may be the result of a partition or a restart, so a hint needs a pattern that most terms of the run
// share. A reign is the term of one leader, and `reign_endings.ts` collects the facts about each. A run is `lossless`
// if every message is known to have arrived.
import type { NodeId } from "../../../../core/entry.ts";
import { type LogGroup, peerMessageOf } from "../../events/log_event.ts";
import type { Reign } from "./campaigns.ts";
import { type Finder, hasFailed, isDefaultLog } from "./hint.ts";
import type { FoundHint, Silence } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";
import { nodesIn } from "./kinds/row.ts";
import { staleLeaderFinder } from "./stale_leaders.ts";
import { addToReign, type Challenge, type EndedReign, isWithinTimeout, startReign } from "./reign_endings.ts";

/** The number of terms that must show a pattern. */
const MIN_TERMS = 3;
/** Without times, a restart of all nodes looks the same, and tests do that up to five times in a row. */
const MIN_UNTIMED_TERMS = 6;
/** The share of all ended terms that must show a pattern, in a run without faults and in any other. */
const MIN_SHARE = { lossless: 0.5, other: 0.8 };
/** With this many terms, in a failed and in any other run, three fifths of all are enough. */
const MIN_CHRONIC_TERMS = { failed: 6, other: 20 };
/** Unit tests start elections directly and tick no clock, but they do not run for this many terms. */
const MIN_SILENT_TERMS = 5;
/** A challenger that has waited more than this many of its usual gaps between messages had reason to campaign. */
const MAX_SILENCE_RATIO = 2;

/** A term that a campaign has ended, without a transfer of leadership. */
type ChallengedReign = EndedReign & { readonly challenge: Challenge };

export function leaderChangeFinders(group: LogGroup, reigns: readonly Reign[]): readonly Finder[] {
  // A default log shows no heartbeats.
  return isDefaultLog(group) ? [] : [needlessCampaignFinder(group, reigns), staleLeaderFinder(group)];
}

/** Passes each event to the reigns that it may concern, and then looks for a pattern in how they have ended. */
function needlessCampaignFinder(group: LogGroup, starts: readonly Reign[]): Finder {
  const reigns = starts.map(startReign);
  /** The number of reigns that have begun so far. */
  let begun = 0;
  let showsSentHeartbeat = false;
  /** By node, the term of its latest campaign. */
  const campaigns = new Map<NodeId, number>();
  return {
    take(event) {
      if (event.line === reigns.at(begun)?.line) begun++;
      // The vote request to the old leader may be logged after the new leader's first append, so both reigns get it.
      for (let i = Math.max(0, begun - 2); i < begun; i++) addToReign(reigns[i], event, group, campaigns);
      const message = peerMessageOf(event);
      if (message?.type === "RequestVote") campaigns.set(message.from, message.term);
      showsSentHeartbeat ||= event.happened.kind === "sent" && event.happened.sent.type === "Heartbeat";
    },
    finish() {
      const ended = reigns.filter(isChallenged);
      const hint = findLeaderCampaigns(group, ended) ?? findCampaignsDespiteHeartbeats(group, ended) ??
        findMissingHeartbeats(group, ended, { showsSentHeartbeat });
      return hint === null ? [] : [hint];
    },
  };
}

function isChallenged(reign: EndedReign): reign is ChallengedReign {
  return reign.challenge !== null && !reign.isTransferred;
}

/** Leaders whose own election timer keeps running. */
function findLeaderCampaigns(group: LogGroup, ended: readonly ChallengedReign[]): FoundHint | null {
  const matching = ended.filter(({ challenge, leader }) => challenge.node === leader);
  if (!group.lossless || !isPattern(group, matching, ended)) return null;
  return {
    facts: { kind: "leader-campaigns", leader: matching[0].leader, terms: matching.length },
    quotes: quotesOf(group, matching),
  };
}

/** Followers that do not reset their election timer. */
function findCampaignsDespiteHeartbeats(group: LogGroup, ended: readonly ChallengedReign[]): FoundHint | null {
  const heard = ended.filter(({ challenge, silenceRatio, wasReachable }) =>
    wasReachable && challenge.heard !== null && (silenceRatio ?? 0) <= MAX_SILENCE_RATIO
  );
  // When timers are never reset, many terms end before their first heartbeat. The number of terms makes up for that.
  const minChronic = hasFailed(group) ? MIN_CHRONIC_TERMS.failed : MIN_CHRONIC_TERMS.other;
  const areThreeFifths = 5 * heard.length >= 3 * ended.length;
  const isChronic = heard.length >= minChronic && areThreeFifths && ended.some(({ hasHeartbeats }) => hasHeartbeats);
  const matching = isChronic || group.lossless ? heard : heard.filter(({ hasHeartbeats }) => hasHeartbeats);
  if (!isChronic && !isPattern(group, matching, ended)) return null;

  const details = group.lossless && {
    silence: longestSilence(matching),
    wasCandidate: matching.every(({ challenge }) => challenge.wasCandidate),
    hadRejected: matching.every(({ challenge }) => challenge.heard?.hasRejected),
  };
  return {
    facts: { kind: "campaigns-despite-heartbeats", terms: matching.length, ...details },
    quotes: quotesOf(group, matching),
  };
}

/** Leaders that are up and connected, but send nothing. */
function findMissingHeartbeats(
  group: LogGroup,
  ended: readonly ChallengedReign[],
  { showsSentHeartbeat }: { readonly showsSentHeartbeat: boolean },
): FoundHint | null {
  const { lossless } = group;
  const reachable = ended.filter(({ wasReachable }) => wasReachable);
  const sendsSome = ended.some(({ hasHeartbeats }) => hasHeartbeats);
  const neverSends = reachable.length >= MIN_SILENT_TERMS && !sendsSome && !showsSentHeartbeat;
  const matching = reachable.filter(({ challenge }) =>
    lossless ? !isWithinTimeout(challenge.idleMs, lossless.timeoutMs) : neverSends
  );
  if (!isPattern(group, matching, ended)) return null;

  const details = lossless && { silence: longestSilence(matching) };
  return {
    facts: { kind: "no-heartbeats", terms: matching.length, sendsSome, ...details },
    quotes: quotesOf(group, matching),
  };
}

/** Whether the matching terms are too many, and too large a share of all, to be accidents. */
function isPattern(group: LogGroup, matching: readonly ChallengedReign[], all: readonly ChallengedReign[]): boolean {
  const areTimed = matching.every(({ silenceRatio }) => silenceRatio !== null);
  const minTerms = hasFailed(group) || areTimed ? MIN_TERMS : MIN_UNTIMED_TERMS;
  const minShare = group.lossless ? MIN_SHARE.lossless : MIN_SHARE.other;
  return matching.length >= minTerms && matching.length / all.length >= minShare;
}

/** The evidence from the first two terms. */
function quotesOf(group: LogGroup, reigns: readonly ChallengedReign[]): readonly Quote[] {
  return reigns.slice(0, 2).flatMap(({ challenge, leader, line, term }): readonly Quote[] => {
    const challenger = nodesIn(group, challenge.node);
    const before: Quote = challenge.heard === null
      ? [line, `${nodesIn(group, leader)} leads term ${term}`]
      : [challenge.heard.line, `${challenger} hears from the leader of term ${term}`];
    return [before, [challenge.line, `${challenger} campaigns`]];
  });
}

function longestSilence(reigns: readonly ChallengedReign[]): Silence {
  const silences = reigns.map(({ challenge, leader }) => ({ leader, node: challenge.node, ms: challenge.silenceMs }));
  return silences.reduce((longest, silence) => silence.ms > longest.ms ? silence : longest);
}
