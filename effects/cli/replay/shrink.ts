// The `shrink` command. With a property, it finds minimal inputs that violate it, and writes them as a recording and a
// test. `shrink_log.ts` has the command without a property.
import { resolve, sep } from "node:path";
import { step as coreStep } from "../../../core/step.ts";
import { findRecordings, type OpenRecording } from "../../debugger/open/mod.ts";
import type { Reducer } from "../../recording/mod.ts";
import { Tries } from "../../base/collections/minimize.ts";
import {
  type AnyProperty,
  eventsOfTimeline,
  firstViolatedOf,
  type Script,
  scriptOf,
  scriptOfTimeline,
  shortenRun,
  shrink,
  type Shrunken,
  type Timeline,
} from "../../debugger/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type CommandInput, openInput } from "./input.ts";
import { runOption, selectRun } from "./runs.ts";
import { NotFound } from "./failures.ts";
import type { ShrinkOptions } from "./options.ts";
import { prepareOutputPath } from "./output_files.ts";
import { shrinkLog } from "./shrink_log.ts";
import { withTries } from "./shrink_progress.ts";
import { loadTarget, type ShrinkTarget } from "./shrink_property.ts";
import { writeResult } from "./shrink_result.ts";

/** Runs `shrink`. Exits with 1 if there is nothing to keep, and with 2 if the input is unreadable. */
export async function shrinkRecordings(options: ShrinkOptions, output: Output): Promise<ExitCode> {
  const hasProperty = (options.check ?? options.with) !== undefined;
  const lines = hasProperty ? await shrinkToProperty(options, output) : await shrinkToFindings(options, output);
  for (const line of lines) output.out(line);
  return 0;
}

async function shrinkToFindings(options: ShrinkOptions, output: Output): Promise<readonly string[]> {
  const { files, out, run, to } = options;
  if (to === "jsonl") {
    throw new BadInput("--to jsonl requires --check or --with. Without them, shrink writes a message log.");
  }
  checkOutputPath(out, []);
  return await shrinkLog(await findRecordings(files, run), options, output);
}

async function shrinkToProperty(options: ShrinkOptions, output: Output): Promise<readonly string[]> {
  const { files, out } = options;
  const run = runOption(options.run);
  const target = await loadTarget(options);
  const input = await openInput(files, output, run);
  // Validate the output path first, so that a long search is not wasted.
  checkOutputPath(out, input.recordings);
  await prepareOutputPath(`${out}_test.ts`);
  const candidates = await readCandidates(input, run.segment);
  const found = await withTries(
    output,
    options.tries,
    (tried) => shrinkFirstViolation(candidates, target, { tries: options.tries, tried }),
  );
  return await writeResult(found, target, options);
}

/** The output must not overwrite the input. */
function checkOutputPath(out: string, recordings: readonly OpenRecording[]): void {
  if (out === "" || out.endsWith("/")) {
    throw new BadInput(`--out: "${out}" is a directory. Add a file name prefix, as in ${out}found.`);
  }
  const prefix = resolve(out).replaceAll(sep, "/");
  const overwritten = recordings.flatMap(({ files }) => files).find((file) => {
    const path = resolve(file).replaceAll(sep, "/");
    return path.startsWith(prefix) && /^(-\d+)?\.jsonl$/.test(path.slice(prefix.length));
  });
  if (overwritten === undefined) return;
  throw new BadInput(`${overwritten}: this recording would be overwritten. Choose another name with --out.`);
}

/** A script is the list of a run's inputs. For a cluster, `timeline` is the run that it comes from. */
interface Candidate {
  readonly script: Script;
  readonly timeline?: Timeline;
}

async function readCandidates(input: CommandInput, segment: number | undefined): Promise<readonly Candidate[]> {
  if (input.recordings.length > 1) {
    if (segment !== undefined) throw new BadInput("--run requires a single recording, but several were given.");
    const timeline = await input.timeline({ verify: false });
    return [{ script: scriptOfTimeline(timeline), timeline }];
  }
  const recording = await input.runs({ verify: false });
  const runs = segment === undefined ? recording.runs : [selectRun(recording, segment)];
  return runs.map((run) => ({ script: scriptOf(run) }));
}

/**
 * Each attempt replays a whole script, which is slow for a long run. Once the attempts on a cluster's script add up to this
 * many steps, `shortenRun` first looks for a shorter run with the same violation.
 */
const MAX_LITERAL_STEPS = 2_000_000;

/** Thrown from the progress callback, to end a search that has reached `MAX_LITERAL_STEPS`. */
class TooSlow extends Error {
  constructor(readonly tries: number) {
    super();
  }
}

/** The maximum number of tries, and the callback after each. */
interface Budget {
  readonly tries: number;
  readonly tried: (tries: number, length: number) => void;
}

/** Shrinks the first script that violates the property. */
function shrinkFirstViolation(
  candidates: readonly Candidate[],
  { property, reducer = coreStep }: ShrinkTarget,
  budget: Budget,
): Shrunken {
  for (const candidate of candidates) {
    const found = shrinkCandidate(candidate, firstViolatedOf(candidate.script, property, reducer), reducer, budget);
    if (found !== null) return found;
  }
  throw new NotFound("Nothing in these recordings violates the property.");
}

function shrinkCandidate(
  { script, timeline }: Candidate,
  property: AnyProperty,
  reducer: Reducer,
  budget: Budget,
): Shrunken | null {
  const shrinkScript = (given: Script, usedTries: number, maxSteps = Infinity): Shrunken | null => {
    let steps = 0;
    const found = shrink(given, property, {
      step: reducer,
      tries: budget.tries - usedTries,
      tried: (tries, length) => {
        budget.tried(usedTries + tries, length);
        steps += length;
        // Starting over discards the result so far, so it needs enough of the remaining tries.
        if (steps > maxSteps && tries <= budget.tries / 2) throw new TooSlow(tries);
      },
    });
    return found && { ...found, tries: usedTries + found.tries };
  };
  if (timeline === undefined) return shrinkScript(script, 0);
  try {
    return shrinkScript(script, 0, MAX_LITERAL_STEPS);
  } catch (error) {
    if (!(error instanceof TooSlow)) throw error;
    const tries = new Tries(budget);
    tries.count = error.tries;
    const short = shortenRun(() => eventsOfTimeline(timeline), property, reducer, tries);
    return (short && shrinkScript(short, tries.count)) ?? shrinkScript(script, tries.count);
  }
}
