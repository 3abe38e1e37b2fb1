// What the reports about a run claim, taken from their findings and never from their sentences.
import { causeIds } from "../../../effects/replay/checks/diagnosis.ts";
import { type LogSource, replayLogs } from "../../../effects/replay/message_log/read_log.ts";
import { groupBy } from "../../../effects/runtime/group_by.ts";
import { resultOf } from "../numbered/numbered_runs.ts";
import type { Line } from "./recorded_hosts.ts";

export interface Claims {
  readonly verdict: string;
  /** The broken rules and the kinds of hints. */
  readonly findings: readonly string[];
  /** The first cause of the first hint about the host, or else of the first violation or unexplained message. */
  readonly firstCause: string | undefined;
  /** Whatever says that lines are missing: losses, reasons for skipped rules, and causes. */
  readonly missing: readonly string[];
  /** The first field in which a message is said to differ from the one that was sent. */
  readonly alteredField: string | undefined;
  /** Whether the files are checked separately, because their messages do not confirm each other. */
  readonly isApart: boolean;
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
  const causes = [...results.flatMap(({ hostHints }) => hostHints), ...all.flatMap(({ violations }) => violations)]
    .flatMap(({ diagnosis }) => diagnosis ? causeIds(diagnosis) : []);
  return {
    ...resultOf(logs.map(({ report }) => report)),
    firstCause: causes.at(0) ?? (strays.length > 0 ? "origin-unknown" : undefined),
    missing: [
      ...all.flatMap(({ story }) => story.losses),
      ...all.flatMap(({ skippedRules }) => skippedRules.map(({ gap }) => gap.kind)).filter((kind) =>
        kind !== "strayMessage"
      ),
      ...results.flatMap(({ nodesWithLostSteps }) => nodesWithLostSteps.map((id) => `steps of node ${id}`)),
      ...causes.filter((id) => id === "input-missing"),
    ],
    alteredField: strays.at(0)?.original?.difference.path,
    isApart: all.some(({ isApart }) => isApart),
  };
}
