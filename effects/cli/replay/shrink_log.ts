// `shrink` without a property: turns a failing message log into a small one, describes its steps, and says how to test the fix.
import { type ExcerptContext, shrinkByPlaying, shrinkToExcerpt, type Target, targetOf } from "../../debugger/mod.ts";
import { Tries } from "../../base/collections/minimize.ts";
import { type Findings, replayLogs } from "../../logs/mod.ts";
import type { FoundRecording } from "../../debugger/open/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { Output } from "../terminal/output.ts";
import { type CheckedFiles, checkLogFiles } from "./check_log_files.ts";
import { HeapFull, heapGuard } from "./heap_limit.ts";
import { describeInput } from "./input.ts";
import { NotFound } from "./failures.ts";
import type { ShrinkOptions } from "./options.ts";
import { prepareOutputPath, writeFile } from "./output_files.ts";
import { adviceOn, FOR_START_NODE, GUIDE } from "./shrink_advice.ts";
import { describeOutcome, type Outcome, type SearchResult, toJson } from "./shrink_outcome.ts";
import { withTries } from "./shrink_progress.ts";
import { describeLines, quoteLines } from "./shrink_story.ts";

/** Returns the output lines. */
export async function shrinkLog(
  found: readonly FoundRecording[],
  options: ShrinkOptions,
  output: Output,
): Promise<readonly string[]> {
  const { logs, sources } = await readLogs(found, output);
  const target = chooseTarget(logs.map(({ findings }) => findings));
  const nameOf = fileNamer(options.out, target.findings);
  // Validate the output path first, so that a long search is not wasted.
  await prepareOutputPath(nameOf(0, 1), found);

  const saved = logs.flatMap((log) => log.findings === target.findings ? log.saved : []);
  const context = { saved, sources, nameOf, checkMemory: heapGuard() };
  const result = await withTries(
    output,
    options.tries,
    (tried) => search(target, context, new Tries({ tries: options.tries, tried })),
  );
  for (const { lines, name } of result.files) await writeFile(name, lines, found);

  const outcome = await checkResult(target, result);
  return options.json ? [JSON.stringify(toJson(outcome))] : describeOutcome(outcome);
}

/** Names the result's files after `--out`. They have numbers only if there are several. */
function fileNamer(out: string, { log }: Findings): ExcerptContext["nameOf"] {
  const base = out.replace(/\.(jsonl|log)$/, "");
  const extension = log.format === "raftfold" && log.origin.kind !== "foreign" ? "jsonl" : "log";
  return (index, count) => count > 1 ? `${base}-${index + 1}.${extension}` : `${base}.${extension}`;
}

async function readLogs(found: readonly FoundRecording[], output: Output): Promise<CheckedFiles> {
  const files = found.flatMap(({ files, format }) => format === "log" ? files : []);
  if (files.length === 0) {
    throw new BadInput(
      "Pass a property with --check, or another reducer version with --with. Only message logs need neither. " +
        `To shrink a safety violation in recordings, convert them with export --to log. ${FOR_START_NODE}`,
    );
  }
  // The result must have the real commands. They are kept outside the heap.
  const options = { hooksFor: () => ({ test: found[0].run }), maxPayloadBytes: Infinity };
  const checked = await checkLogFiles(files, output, options);
  for (const line of describeInput(found, checked.logs.map(({ story }) => story))) output.err(`note: ${line}`);
  return checked;
}

/** The first log with a violation, or else with a hint about its host. */
function chooseTarget(logs: readonly Findings[]): Target {
  const targets = logs.flatMap((findings) => targetOf(findings) ?? []);
  const target = targets.find(({ violation }) => violation !== null) ?? targets.at(0);
  if (target !== undefined) return target;
  const kinds = [...new Set(logs.flatMap(({ hints }) => hints.map(({ kind }) => kind)))];
  const others = kinds.length === 0
    ? ""
    : ` Its other hints (${kinds.join(", ")}) prove no bug, and explain describes them.`;
  throw new NotFound(
    `There is nothing to shrink: replay finds no violation and no hint about the host.${others} ` +
      `A log does not show every mistake, so test your storage with checkStorage, your state machine with checkMachine, ` +
      `and a handwritten host with rerun and the whole log (${GUIDE}). ` +
      `${FOR_START_NODE} To keep a property of your own, pass it with --check.`,
  );
}

/** Prefers a new, shorter run of the reducer with the same findings. Failing that, it selects lines of the original. */
async function search(target: Target, context: ExcerptContext, tries: Tries): Promise<SearchResult> {
  let kind: SearchResult["kind"] = "excerpt";
  try {
    const lines = shrinkByPlaying(target, tries, context.checkMemory);
    if (lines !== null) return { files: [{ name: context.nameOf(0, 1), lines }], kind: "replayed", tries };
  } catch (error) {
    if (!(error instanceof HeapFull)) throw error;
    kind = "excerpt-for-lack-of-heap";
  }
  const files = await shrinkToExcerpt(target, context, tries);
  if (files !== null) return { files, kind, tries };
  throw new NotFound(
    "No plain log with the same findings was found. They depend on how these files were saved, such as where they " +
      "may have lost lines. replay quotes the lines that prove them.",
  );
}

async function checkResult(target: Target, result: SearchResult): Promise<Outcome> {
  const { files, kind } = result;
  const [{ findings, report }] = await replayLogs(files.map(({ lines, name }) => ({ name, open: () => [lines] })));
  return {
    ...result,
    target,
    lineCount: files.reduce((sum, { lines }) => sum + lines.length, 0),
    report,
    story: kind === "replayed" ? describeLines(findings) : quoteLines(files),
    advice: adviceOn(target, findings),
  };
}
