// What the reports about a run claim, taken from their findings and never from their sentences.
import { causeIds, type Diagnosis } from "../../../effects/checks/diagnosis.ts";
import { type LogSource, replayLogs } from "../../../effects/logs/read_log.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import type { Finding } from "../../../effects/runtime/findings/finding.ts";
import { groupBy } from "../../../effects/base/group_by.ts";
import { resultOf } from "../numbered/numbered_runs.ts";
import type { Line } from "./recorded_hosts.ts";

export interface Claims {
  readonly verdict: string;
  /** The broken rules and the kinds of hints. */
  readonly findings: readonly string[];
  /** The first cause of the first hint about the host or its deployment, or else of the first violation or unexplained message. */
  readonly firstCause: string | undefined;
  /** The ids of all causes that the hints and violations give. */
  readonly causes: readonly string[];
  /** The advice of the hints and violations, and the reasons why the check is incomplete. */
  readonly advice: string;
  /** Whatever says that lines are missing: losses, reasons for skipped rules, and causes. */
  readonly missing: readonly string[];
  /** The first field in which a message is said to differ from the one that was sent. */
  readonly alteredField: string | undefined;
  /** Whether the files are checked separately, because their messages do not confirm each other. */
  readonly isApart: boolean;
  readonly runs: number;
  /** The length of the longest description of a violation. */
  readonly longestMessage: number;
}

export function sourcesOf(lines: readonly Line[], hasFilePerNode: boolean): readonly LogSource[] {
  return [...groupBy(lines, ({ node }) => hasFilePerNode ? `n${node}.log` : "all.log")]
    .map(([name, own]) => ({ name, open: () => [own.map(({ text }) => text)] }));
}

export async function claimsAbout(lines: readonly Line[], hasFilePerNode: boolean = false): Promise<Claims> {
  const logs = await replayLogs(sourcesOf(lines, hasFilePerNode));
  const all = logs.map(({ findings }) => findings);
  const results = all.flatMap(({ story }) => story.groups.map(({ result }) => result));
  const strays = results.flatMap(({ stray }) => stray ?? []);
  const idsOf = (found: readonly { readonly diagnosis?: Diagnosis }[]): readonly string[] =>
    found.flatMap(({ diagnosis }) => diagnosis ? causeIds(diagnosis) : []);
  const violations = all.flatMap(({ violations }) => violations);
  const causes = idsOf([
    ...results.flatMap(({ deploymentHints, hostHints }) => [...deploymentHints, ...hostHints]),
    ...violations,
  ]);
  return {
    ...resultOf(logs.map(({ report }) => report)),
    firstCause: causes.at(0) ?? (strays.length > 0 ? "origin-unknown" : undefined),
    causes: idsOf([...all.flatMap(({ hints }) => hints), ...violations]),
    advice: logs.flatMap(({ report: { hints, incompleteBecause = [], violations } }) => [
      ...[...hints, ...violations].map(({ cause }) => cause),
      ...incompleteBecause,
    ]).join("\n"),
    missing: [
      ...all.flatMap(({ story }) => story.losses),
      ...all.flatMap(({ skippedRules }) => skippedRules.map(({ gap }) => gap.kind)).filter((kind) =>
        kind !== "strayMessage"
      ),
      ...results.flatMap(({ nodesWithLostSteps }) => nodesWithLostSteps.map((id) => `steps of node ${id}`)),
      ...causes.filter((id) => id === "input-missing"),
    ],
    alteredField: strays.at(0)?.original?.difference.path,
    runs: results.length,
    longestMessage: Math.max(
      0,
      ...logs.flatMap(({ report }) => report.violations.map(({ message }) => message.length)),
    ),
    isApart: all.some(({ isApart }) => isApart),
  };
}

/** The code of each alert, and the type of each other finding. */
export function namesOf(findings: readonly Finding[]): readonly string[] {
  return findings.map(({ cause }) => cause.type === "Alert" ? cause.code ?? cause.type : cause.type);
}

/** The steps of whose messages `explain` says that they never arrived. */
export function neverArrived(timeline: Timeline): readonly number[] {
  return Array.from({ length: timeline.length }, (_, i) => i + 1).filter((number) => {
    const { deliveries, node } = timeline.step(number);
    return deliveries.some(({ fate, ignored, to }) => fate === "lost" && ignored === undefined && to !== node);
  });
}
