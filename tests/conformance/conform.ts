// Checks etcd conformance recordings and prints the results.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Difference } from "./difference.ts";
import { RULES } from "./exclusions.ts";
import type { ReadCount } from "../../effects/base/input/read_count.ts";
import { checkFile } from "../../effects/base/input/reader.ts";
import { judgeFile } from "./judge_file.ts";
import {
  addReport,
  type Disagreement,
  emptyReport,
  exclusionLimitErrors,
  isPassing,
  type Report,
  type Summary,
  type Tally,
} from "./report.ts";
import { attempt, type Problem } from "../../effects/base/problem.ts";
import type { ExitCode } from "../../effects/cli/exit_code.ts";
import type { Output } from "../../effects/cli/terminal/output.ts";
import { type Progress, withProgress } from "../../effects/cli/terminal/progress.ts";
import type { ConformOptions } from "../tools/commands/options.ts";
import { allRecordings, shippedRecordings } from "./find_recordings.ts";

interface ConformanceResult {
  readonly files: readonly { readonly file: string; readonly report: Report }[];
  readonly total: Report;
  readonly seconds: number;
}

function checkConformance(files: readonly string[], json: boolean, output: Output): TaskEither<Problem, ExitCode> {
  return pipe(
    attempt(() => Promise.all(files.map((file) => checkFile(file)))), // report a missing file before any other output
    TE.flatMap((sizes) =>
      withProgress(
        output,
        sizes.reduce((sum, size) => sum + size, 0),
        (bar) => attempt(() => checkFiles(files, bar, (line) => json || output.out(line))),
      )
    ),
    TE.map((judgement): ExitCode => {
      if (json) output.out(JSON.stringify(toJson(judgement)));
      else for (const line of conclusion(judgement)) output.out(line);
      return isPassing(judgement.total) ? 0 : 1;
    }),
  );
}

async function checkFiles(
  files: readonly string[],
  bar: Progress,
  say: (line: string) => void,
): Promise<ConformanceResult> {
  const started = performance.now();
  const total = emptyReport();
  const judged: { file: string; report: Report }[] = [];
  const count: ReadCount = { bytes: 0 };
  for (const file of files) {
    const before = total.transitions.total;
    const tell = ({ transitions }: Report) => bar.update(count.bytes, before + transitions.total);
    const report = await judgeFile(file, { count, tell });
    addReport(total, report);
    judged.push({ file, report });
    bar.makeRoom();
    say(`${file}: ${describeReport(report)}`);
  }
  return { files: judged, total, seconds: (performance.now() - started) / 1000 };
}

function describeReport({ transitions, ready, init }: Report): string {
  return [
    describeTally(transitions, "transitions"),
    `${ready.total} ready, ${ready.disagree} disagree`,
    `${init.total} init, ${init.disagree} disagree`,
  ].join("; ");
}

function describeTally({ total, agree, excluded, disagree }: Tally, of?: string): string {
  return `${total}${of === undefined ? "" : ` ${of}`}, ${agree} agree, ${excluded} excluded, ${disagree} disagree`;
}

function conclusion({ total }: ConformanceResult): readonly string[] {
  const { samples, exclusions, transitions, ready, init } = total;
  const lines = samples.flatMap(describeDisagreement);
  if (exclusions.size > 0) {
    lines.push("", "Excluded:");
    for (const [name, count] of exclusions) {
      const { kind, reason } = RULES[name];
      lines.push(`${String(count).padStart(8)}  ${name.padEnd(14)}  only in ${kind} runs: ${reason}`);
    }
  }
  for (const excess of exclusionLimitErrors(total)) lines.push("", `Too many transitions are excluded: ${excess}`);
  const all = lines.length > 0 ? [...lines, ""] : lines;
  return [
    ...all,
    `TOTAL: ${describeTally(transitions, "transitions")}`,
    `READY: ${describeTally(ready)}`,
    `INIT: ${describeTally(init)}`,
  ];
}

function describeDisagreement({ file, line, run, node, what, input, differences }: Disagreement): readonly string[] {
  return [
    "",
    `${file}:${line}: ${what} of node ${node} in run ${run} differs`,
    `  input: ${show(input, 400)}`,
    ...differences.map(({ field, expected, got }: Difference) =>
      `  ${field}: expected ${show(expected, 300)}, got ${show(got, 300)}`
    ),
  ];
}

function show(value: unknown, limit: number): string {
  const text = typeof value === "string" ? value : JSON.stringify(value) ?? "nothing";
  return text.length > limit ? `${text.slice(0, limit)}…` : text;
}

function toJson({ files, total, seconds }: ConformanceResult): object {
  const tallies = ({ transitions, ready, init }: Report) => ({ transitions, ready, init });
  return {
    files: files.map(({ file, report }) => ({ file, ...tallies(report) })),
    total: tallies(total),
    exclusions: Object.fromEntries(total.exclusions),
    excesses: exclusionLimitErrors(total),
    disagreements: total.samples,
    summary: summaryToJson(total.summary),
    seconds,
  };
}

function summaryToJson(summary: Summary): unknown {
  return {
    ...summary,
    campaigns: Object.fromEntries(summary.campaigns),
    followings: Object.fromEntries(summary.followings),
  };
}

/**
 * Checks the files, by default all available recordings. Exits 0 on agreement, 1 on a difference and 2 on bad input.
 */
export function conform({ conformance, files, json }: ConformOptions, output: Output): TaskEither<Problem, ExitCode> {
  return pipe(
    attempt(async (): Promise<readonly string[]> =>
      files.length > 0 ? files : [...await shippedRecordings(), ...await allRecordings(conformance)]
    ),
    TE.flatMap((named) => checkConformance(named, json, output)),
  );
}
