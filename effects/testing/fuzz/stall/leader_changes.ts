// Finds out why leaders are replaced although every message arrives, or why one does not step down.
import { highest, isCampaign, isFromLeader, type Transit } from "../../../replay/checks/causes/history.ts";
import { pushTo } from "../../../replay/common/push_to.ts";
import type { FoundHint } from "../../../replay/message_log/hints/hint_facts.ts";
import { lineOf, type ObservedRun } from "../observed_run.ts";
import { firstTimeoutOf, type HealthyPeriod, MIN_REPEATS } from "./healthy_period.ts";
import { findLaggingFollower, type Reign, reignOf } from "./replication.ts";

const MAX_REIGNS = 20;

/** How one leader's term ends. */
interface Ending {
  readonly reign: Reign;
  /** The first vote request of a later term. */
  readonly challenge: Transit;
  /** The leader's last message to the challenger, and the time since then. */
  readonly heard: Transit | undefined;
  readonly silenceMs: number;
  /** `neglected` means that the leader kept sending to the other followers. */
  readonly kind: "heard" | "neglected" | "silent" | "own";
}

export function leaderTermsIn({ requests }: HealthyPeriod): readonly number[] {
  return [...new Set(requests.filter(isFromLeader).map(({ term }) => term))].sort((a, b) => a - b);
}

/** The most frequent way in which the terms end. */
export function findLeaderChanges(period: HealthyPeriod): FoundHint | null {
  const byKind = new Map<Ending["kind"], Ending[]>();
  for (const term of leaderTermsIn(period).slice(-MAX_REIGNS)) {
    const ending = endingOf(period, reignOf(period, term));
    if (ending !== null) pushTo(byKind, ending.kind, ending);
  }
  const [endings = []] = [...byKind.values()].sort((a, b) => b.length - a.length);
  if (endings.length < MIN_REPEATS) return null;
  const { challenge, heard, kind, reign, silenceMs } = endings[endings.length - 1];
  const { leader } = reign;
  const node = challenge.from;
  const terms = endings.length;
  const silence = { leader, node, ms: silenceMs };
  const quotes = [
    [lineOf(heard ?? reign.requests.at(0)), heard ? `node ${node} hears from its leader` : `node ${leader} leads`],
    [lineOf(challenge), `node ${node} campaigns`],
  ] as const;
  switch (kind) {
    case "own":
      return { facts: { kind: "leader-campaigns", leader, terms }, quotes };
    case "neglected":
      return findLaggingFollower(reign, node);
    case "silent": {
      const sendsSome = endings.some(({ reign }) => sendsHeartbeats(reign));
      return { facts: { kind: "no-heartbeats", terms, silence, sendsSome }, quotes };
    }
    case "heard": {
      const wasCandidate = endings.every(({ challenge, reign }) =>
        period.run.requests.some((one) => isCampaign(one) && one.from === challenge.from && one.term === reign.term)
      );
      const hasShortTimeout = shortestTimeoutOf(period.run) <= 2 * highest(endings.map((one) => one.silenceMs));
      const hadRejected = endings.every(({ heard }) => heard?.response?.isPositive === false);
      const facts = { terms, silence, wasCandidate, hadRejected, hasShortTimeout };
      return { facts: { kind: "campaigns-despite-heartbeats", ...facts }, quotes };
    }
  }
}

function endingOf({ requests, run }: HealthyPeriod, reign: Reign): Ending | null {
  const challenge = requests.find(({ term, type }) => type === "RequestVote" && term > reign.term);
  if (challenge === undefined) return null;
  const before = reign.requests.filter(({ at }) => at < challenge.sentBy);
  if (before.length === 0) return null;
  const heard = before.findLast(({ to }) => to === challenge.from);
  const silenceMs = challenge.sentMs - (heard?.arrivedMs ?? before[0].sentMs);
  // Election timeouts vary, but rarely by more than a factor of two.
  const isRecent = (ms: number): boolean => 2 * ms < firstTimeoutOf(run);
  const kind = challenge.from === reign.leader
    ? "own"
    : heard !== undefined && isRecent(silenceMs)
    ? "heard"
    : isRecent(challenge.sentMs - before[before.length - 1].sentMs)
    ? "neglected"
    : "silent";
  return { reign, challenge, heard, silenceMs, kind };
}

/** The shortest time from a node's start or campaign to its next campaign. */
function shortestTimeoutOf({ requests }: ObservedRun): number {
  const latest = new Map<number, { readonly term: number; readonly at: number }>();
  let shortest = Infinity;
  for (const { from, sentMs: at, term, type } of requests) {
    const previous = latest.get(from) ?? { term: 0, at: 0 };
    if (type !== "RequestVote" || term <= previous.term) continue;
    shortest = Math.min(shortest, at - previous.at);
    latest.set(from, { term, at });
  }
  return shortest;
}

/** Whether the leader sends an empty request on its own accord, long after its previous one. */
function sendsHeartbeats({ period: { run }, requests }: Reign): boolean {
  const pauseMs = run.cluster.settings.tickMs;
  return requests.some(({ entries, sentMs }, i) =>
    i > 0 && entries.length === 0 && sentMs - requests[i - 1].sentMs >= pauseMs
  );
}

export function findStaleLeader(period: HealthyPeriod): FoundHint | null {
  for (const term of leaderTermsIn(period).slice(0, MAX_REIGNS)) {
    const { leader, requests } = reignOf(period, term);
    // The messages of one step may already be on their way.
    const end = requests.at(-MIN_REPEATS * period.nodes.length)?.sentBy ?? 0;
    const isTelling = (one: Transit): boolean => one.to === leader && one.term > term && one.at < end;
    const told = {
      append: period.requests.find((one) => isFromLeader(one) && isTelling(one)),
      response: period.responses.find(isTelling),
      vote: period.requests.find((one) => one.type === "RequestVote" && isTelling(one)),
    };
    const seenIn = (["append", "response", "vote"] as const).filter((kind) => told[kind] !== undefined);
    const first = told.append ?? told.response ?? told.vote;
    if (first === undefined) continue;
    return {
      facts: { kind: "stale-leader", node: leader, term, seenIn },
      quotes: [
        [lineOf(first), `it receives a message of term ${first.term}`],
        [lineOf(requests.at(-1)), `it still acts as the leader of term ${term}`],
      ],
    };
  }
  return null;
}
