// The sentences in the overview of a cluster. Each rule is a function from the facts to the sentences that apply, which
// are listed as problems, warnings or footnotes. The *observer* is the node whose view counts, usually the leader.
import { SYMPTOMS } from "../diagnosis/diagnose.ts";
import { describeForeign } from "../diagnosis/fetch_reports.ts";
import { describeFinding } from "../findings/describe_finding.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import { blockedVoters, isQuorumUp, whyUnavailable } from "./availability.ts";
import { isHarmlessLoss, remarksIn } from "./remarks.ts";
import { describeMove } from "../findings/move_reasons.ts";
import { type Facts, medianOf } from "./overview_facts.ts";

const MIN_CRASH_LOOP = 3;

/** `doctor` lists the older ones. */
const MAX_RECENT_EVENTS = 5;

export type Sentences = readonly string[];

type Rule = (facts: Facts) => Sentences;

/** Any of these makes the cluster degraded. The most severe comes first. */
export const PROBLEMS: readonly Rule[] = [
  otherClusters,
  outdatedVoters,
  outageAndFindings,
  unexplainedMembers,
  risks,
  missingProgram,
];

/** These affect neither the health nor an exit code. Screens show warnings near the top, and footnotes at the end. */
export const WARNINGS: readonly Rule[] = [remarks, harmlessLosses, crashLoops];

export const FOOTNOTES: readonly Rule[] = [versionInForce, missingReports, lastMove];

function otherClusters({ answers }: Facts): Sentences {
  return describeForeign(answers);
}

/** A member that leaves does not store that it has left, so after a restart it lists the voters of that time. */
function outdatedVoters({ answers, leader, observer }: Facts): Sentences {
  const isSettling = answers.reports.some(({ forming, id }) => id === observer.id && forming?.state === "Settling");
  if (leader !== null || !isSettling) return [];
  return [`These voters are the last that node ${observer.id} knew. It and others may have left since.`];
}

/** The findings that explain a lost quorum come first, and replace the general sentence about the outage. */
function outageAndFindings(facts: Facts): Sentences {
  const { ongoing } = facts;
  const causes = isQuorumUp(facts)
    ? []
    : ongoing.filter(({ effects }) =>
      effects.some((effect) => effect.type === "NoQuorum" && effect.until === undefined)
    );
  const described = [...causes, ...ongoing.filter((finding) => !causes.includes(finding))].map(describeFinding);
  const outage = whyUnavailable(facts);
  return causes.length > 0 || outage === null ? described : [outage, ...described];
}

/** The diagnosis waits for evidence, so it may not mention a member that has only just failed. */
function unexplainedMembers(facts: Facts): Sentences {
  const { members, ongoing, removed } = facts;
  const blocked = blockedVoters(facts);
  const isExplained = (id: number): boolean =>
    ongoing.some(({ cause }) => "node" in cause && cause.node === id && !SYMPTOMS.includes(cause.type));
  return members
    .filter(({ id, state }) => !removed.includes(id) && (state !== "up" || blocked.includes(id)) && !isExplained(id))
    .map(({ id, state }) => `Node ${id} is ${state === "up" ? "up, but is not storing new entries" : state}.`);
}

export function risks({ answers }: Facts): Sentences {
  return remarksIn(answers.reports).risks;
}

function missingProgram(facts: Facts): Sentences {
  const hasProgram = facts.members.some(({ state, tieBreaker }) => state === "up" && !tieBreaker);
  if (hasProgram || whyUnavailable(facts) !== null) return [];
  return ["Only tie-breakers are up, so no process runs your program."];
}

/** A finding names the elections that it caused, and any other election is a finding of its own. */
export function recentEvents(facts: Facts): Sentences {
  const shown = crashLoops(facts);
  const newestFirst = facts.findings.filter(({ to }) => to !== null).sort((a, b) => (b.to ?? 0) - (a.to ?? 0));
  return newestFirst.map(describeFinding).filter((text) => !shown.includes(text)).slice(0, MAX_RECENT_EVENTS);
}

function remarks({ answers }: Facts): Sentences {
  return remarksIn(answers.reports).warnings;
}

function harmlessLosses({ findings }: Facts): Sentences {
  return findings.filter((finding) => finding.to === null && isHarmlessLoss(finding)).map(describeFinding);
}

/** A member that keeps crashing is up most of the time, and has no chance to log anything. */
function crashLoops({ answers: { reports }, findings }: Facts): Sentences {
  const now = medianOf(reports.map(({ at }) => at));
  return findings.filter(({ cause, to }) =>
    cause.type === "Crashed" && cause.times >= MIN_CRASH_LOOP && to !== null && now - to < THRESHOLDS.restartGapMs
  ).map(describeFinding);
}

/** Quotes why the current leader has replaced its predecessor, if a node decided that. */
function lastMove({ answers: { reports }, observer: { term } }: Facts): Sentences {
  return reports.flatMap(({ observations }) => observations).flatMap((observation) =>
    observation.type === "Elected" && observation.term === term && observation.moveReason !== undefined
      ? describeMove(observation.leader, observation.moveReason)
      : []
  ).slice(0, 1);
}

function versionInForce({ observer: { machine } }: Facts): Sentences {
  if (machine === undefined) return [];
  return [
    `Version ${machine.version} of the machine is in force, and the oldest one needed is ${machine.oldestNeeded}.`,
  ];
}

function missingReports({ answers: { reports, unanswered }, members }: Facts): Sentences {
  const missing = members.filter(({ id, state }) =>
    state !== "unreachable" && state !== "empty" && !reports.some((report) => report.id === id)
  );
  return missing.map(({ id }) => {
    const failure = unanswered.find((other) => other.id === id);
    const why = failure === undefined ? "it has no known HTTP address" : `${failure.address}: ${failure.why}`;
    return `Node ${id} sent no report (${why}), so problems that only it sees are not listed.`;
  });
}
