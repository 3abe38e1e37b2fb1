// Explains a run without progress, or with an unstable leader, by what its nodes were still sending at its end.
//
// The finders of `replay` detect the stalls that show in the messages alone. `stall/` adds the facts that need the whole
// run, and the stalls that show only if losses, proposals or applied commands are known. `hints/kinds.ts` words them all.
import { type Cause, diagnose, isFromLeader, possibleIf, type Transit } from "../../checks/mod.ts";
import { type FoundHint, HANDLER_HINTS, type Hint, hintOf } from "../../logs/mod.ts";
import { groupBy } from "../../base/group_by.ts";
import { nodesInWords } from "../../base/words.ts";
import type { Cluster } from "./cluster.ts";
import { mistakeOfStall, reasonForHost } from "./host_cause.ts";
import { ObservedRun } from "./observed_run.ts";
import type { Reason } from "./reason.ts";
import type { Churn, Stall } from "./run.ts";
import { findElectionStall } from "./stall/elections.ts";
import {
  findIn,
  type HealthyPeriod,
  MIN_REPEATS,
  periodOf,
  shortestTimeoutOf,
  withFacts,
} from "./stall/healthy_period.ts";
import { findReplicationStall } from "./stall/replication.ts";
import { leadershipOf } from "./stall/leadership.ts";

/** Only the latest terms are searched, because each needs a pass over the run. */
const MAX_TERMS = 20;

/** The causes in the adapter, for a run whose messages show nothing. */
const ADAPTER_CAUSES: readonly Cause<ObservedRun>[] = [
  {
    id: "timers-not-simulated",
    when: (run) => possibleIf(isSilent(run)),
    text:
      "No election timer fires in simulated time. Provide tick, use the host's clock, or set the option globals. For timeouts of a minute or more, state the election timeout.",
  },
  {
    id: "campaign-not-sent",
    when: (run) => possibleIf(isSilent(run)),
    text: "A timeout starts no campaign, or the adapter does not send its requests.",
  },
  {
    id: "reducer-not-driven",
    when: (run) =>
      possibleIf(isSilent(run) && (run.cluster.settings.subject.language ?? "javascript") === "javascript"),
    text:
      "If the nodes run raftfold's reducer: it must get Tick with a random in [0, 1), or the tick is Refused (rule 6 of the contract), and the host must deliver Persist.then (rule 2).",
  },
  {
    id: "heartbeats-not-recognized",
    when: ({ cluster, requests, unknown }) =>
      possibleIf(cluster.settings.electionsOnly === true && unknown.length > 0 && !requests.some(isFromLeader)),
    text:
      "There is a leader whose heartbeats are not recognized. Give them the fields term, leaderId, prevLogIndex and prevLogTerm; the last two may be 0.",
  },
];

function isSilent({ cluster }: ObservedRun): boolean {
  return cluster.network.sent === 0;
}

export function describeStall({ settings }: Cluster, { behind, elapsedMs, messages, nodes }: Stall): string {
  const missing = settings.electionsOnly ? "found no current leader" : "applied no new command";
  return `No progress: ${nodesInWords(behind)} ${missing} within ${elapsedMs} ms and ${messages} messages, ` +
    `although ${nodesInWords(nodes)} were up and connected.`;
}

export function describeChurn({ elapsedMs, leaders }: Churn): string {
  return `Unstable leader: ${leaders} leaders were elected within ${elapsedMs} ms, although every message arrived.`;
}

/** `hints` are those of the run's log. */
export function reasonForStall(cluster: Cluster, stall: Stall, hints: readonly Hint[]): Reason {
  const { behind, elapsedMs, nodes, startMs } = stall;
  // The first half of the wait may still hold the messages of the faults.
  const period = periodOf(new ObservedRun(cluster), nodes, startMs + elapsedMs / 2, startMs + elapsedMs);
  return reasonIn(period, behind, hints);
}

export function reasonForChurn(cluster: Cluster, { elapsedMs }: Churn, hints: readonly Hint[]): Reason {
  const period = periodOf(new ObservedRun(cluster), cluster.ids, 0, elapsedMs);
  return reasonIn(period, cluster.ids, hints);
}

function findStall(period: HealthyPeriod, behind: readonly number[]): FoundHint | null {
  const { requests, run } = period;
  const terms = [...groupBy(requests.filter(isFromLeader), ({ term }) => term).values()];
  if (terms.length === 0) return findElectionStall(period);
  const found = findIn(period, requests);
  const change = withFacts(found, "stale-leader") ?? withFacts(found, "leader-campaigns") ??
    withFacts(found, "no-heartbeats") ??
    withFacts(found, "campaigns-despite-heartbeats", ({ silence }) => ({
      hasShortTimeout: shortestTimeoutOf(run) <= 2 * (silence?.ms ?? 0),
    }));
  if (change !== null || run.cluster.settings.electionsOnly) return change;
  const findInTerm = ([{ term }]: readonly Transit[]): FoundHint | null =>
    findReplicationStall(leadershipOf(period, term), behind);
  if (terms.length <= MIN_REPEATS) return findInTerm(terms.reduce((a, b) => b.length > a.length ? b : a));
  // A follower that its leaders neglect keeps deposing them.
  const neglects = terms.slice(-MAX_TERMS).map(findInTerm).filter((hint) => hint?.facts.kind === "lagging-follower");
  return neglects.length >= MIN_REPEATS ? neglects[neglects.length - 1] : null;
}

function reasonIn(period: HealthyPeriod, behind: readonly number[], hints: readonly Hint[]): Reason {
  const { run, startMs } = period;
  // Every kind of stall argues from a missing message, which may be one of those that were not understood.
  const found = isSilent(run) || run.unknown.some((ms) => ms >= startMs) ? null : findStall(period, behind);
  const hint = found && hintOf(found, { isSimulated: true, isDriven: true, hasAllSends: true }, { nameOf: String });
  if (run.cluster.machines.transcript.isOwn) return reasonForHost(run, found && mistakeOfStall(run, found.facts), hint);
  const diagnosis = hint?.diagnosis ?? diagnose(ADAPTER_CAUSES, run);
  const root = hints.find(({ kind }) => HANDLER_HINTS.get(kind)?.isRoot);
  if (root?.diagnosis === undefined || diagnosis.isProven || followsSnapshot(found)) return { hint, diagnosis };
  return { hint: root, diagnosis: root.diagnosis };
}

/** The log's hints about rejections do not know where a follower's snapshot ends. */
function followsSnapshot(found: FoundHint | null): boolean {
  const facts = found?.facts;
  return facts?.kind === "snapshot-repeated" || (facts?.kind === "appends-rejected" && facts.inSnapshot !== null);
}
