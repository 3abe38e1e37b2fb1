// The `shrink` command. With a property, it finds minimal inputs that violate it, and writes them as a recording and a
// test. `shrink_log.ts` has the command without a property.
import { dirname, isAbsolute, relative, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { step as coreStep } from "../../../core/step.ts";
import type { Check } from "../../checks/invariants/mod.ts";
import { findRecordings, type OpenRecording } from "../../debugger/open/mod.ts";
import { linesOfRuns, type Reducer } from "../../recording/mod.ts";
import { Tries } from "../../base/collections/minimize.ts";
import {
  type AnyProperty,
  type CheckedStep,
  describeLine,
  doesTheSame,
  eventsOfScript,
  eventsOfTimeline,
  firstViolatedOf,
  type PropertyForm,
  runsOfScript,
  type Script,
  scriptOf,
  scriptOfTimeline,
  shortenRun,
  shrink,
  type Shrunken,
  type StepCheck,
  testOf,
  type Timeline,
  withFinalTicks,
  writeLog,
} from "../../debugger/mod.ts";
import { many } from "../../describe/describe.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attempt, orThrow, type Problem } from "../../base/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { type CommandInput, NotFound, openInput, runOption, selectRun } from "./input.ts";
import { isModuleSpecifier, loadModule, loadReducer } from "./load_module.ts";
import type { ShrinkOptions } from "./options.ts";
import { prepareOutputPath, writeFile } from "./output_files.ts";
import { shrinkLog } from "./shrink_log.ts";
import { withTries } from "./shrink_progress.ts";

/** The property to violate, and how the generated test imports it. */
interface ShrinkTarget {
  readonly property: AnyProperty;
  readonly form: PropertyForm;
  readonly reducer: Reducer | undefined;
}

/** Runs `shrink`. Exits with 1 if there is nothing to keep, and with 2 if the input is unreadable. */
export function shrinkRecordings(options: ShrinkOptions, output: Output): TaskEither<Problem, ExitCode> {
  const hasProperty = (options.check ?? options.with) !== undefined;
  return pipe(
    (hasProperty ? shrinkToProperty : shrinkToFindings)(options, output),
    TE.map((lines): ExitCode => {
      lines.forEach(output.out);
      return 0;
    }),
  );
}

function shrinkToFindings(options: ShrinkOptions, output: Output): TaskEither<Problem, readonly string[]> {
  const { files, out, run, to } = options;
  if (to === "jsonl") {
    return TE.left(new BadInput("--to jsonl requires --check or --with. Without them, shrink writes a message log."));
  }
  return pipe(
    TE.fromEither(checkOutputPath(out, [])),
    TE.flatMap(() => findRecordings(files, run)),
    TE.flatMap((found) => shrinkLog(found, options, output)),
  );
}

function shrinkToProperty(options: ShrinkOptions, output: Output): TaskEither<Problem, readonly string[]> {
  const { files, out } = options;
  const run = runOption(options.run);
  return attempt(async () => {
    const goal = orThrow(await loadTarget(options)());
    const input = orThrow(await openInput(files, output, run)());
    // Validate the output path first, so that a long search is not wasted.
    orThrow(checkOutputPath(out, input.recordings));
    orThrow(await prepareOutputPath(`${out}_test.ts`)());
    const candidates = orThrow(await readCandidates(input, run.segment)());
    const found = orThrow(await shrinkFirstViolation(candidates, goal, options, output)());
    return orThrow(await writeResult(found, goal, options)());
  });
}

/** The output must not overwrite the input. */
function checkOutputPath(out: string, recordings: readonly OpenRecording[]): Either<Problem, void> {
  if (out === "" || out.endsWith("/")) {
    return E.left(new BadInput(`--out: "${out}" is a directory. Add a file name prefix, as in ${out}found.`));
  }
  const found = resolve(out).replaceAll(sep, "/");
  const over = recordings.flatMap(({ files }) => files).find((file) => {
    const path = resolve(file).replaceAll(sep, "/");
    return path.startsWith(found) && /^(-\d+)?\.jsonl$/.test(path.slice(found.length));
  });
  if (over === undefined) return E.right(undefined);
  return E.left(new BadInput(`${over}: this recording would be overwritten. Choose another name with --out.`));
}

function loadTarget({ check, with: other }: ShrinkOptions): TaskEither<Problem, ShrinkTarget> {
  return pipe(
    other === undefined ? TE.right(undefined) : loadReducer(other),
    TE.flatMap((reducer: Reducer | undefined): TaskEither<Problem, ShrinkTarget> => {
      if (check === undefined) {
        return TE.right({ property: doesTheSame(reducer ?? coreStep), form: "same", reducer: undefined });
      }
      return pipe(
        loadModule(check),
        TE.flatMapEither((module) => toProperty(check, module.default)),
        TE.map((found) => ({ ...found, reducer })),
      );
    }),
  );
}

/** The errors of the resulting property are thrown when it first runs, because only then does a function show its result. */
function toProperty(name: string, value: unknown): Either<Problem, Pick<ShrinkTarget, "property" | "form">> {
  if (isStepCheck(value)) return E.right({ property: () => withCheckedResult(name, value), form: "step" });
  if (isFactory(value)) return E.right({ property: () => toChecks(name, value()), form: "factory" });
  if (isCheck(value)) return E.right({ property: () => value, form: "check" });
  const why = Array.isArray(value)
    ? "is a list. Export a function that creates the checks, because each attempt needs new ones"
    : "is neither a function nor a check with the method stepped or started";
  return E.left(new BadInput(`${name}: its default export ${why}.`));
}

function toChecks(name: string, created: unknown): StepCheck | readonly Check[] {
  if (typeof created === "function") return withCheckedResult(name, (step) => created(step));
  const checks = [created].flat().filter(hasHook);
  if (checks.length > 0) return checks;
  throw new BadInput(
    `${name}: its default export returns nothing that can check a step. ` +
      "Return a function of the step, a check with the method stepped or started, or a list of checks.",
  );
}

function withCheckedResult(name: string, check: (step: CheckedStep) => unknown): StepCheck {
  return (step) => {
    const result = check(step) ?? null;
    if (result === null) return null;
    // Any other value reports a violation, so these would report one at the first step.
    const isMisuse = result === false || typeof result === "function" || result instanceof Promise ||
      [result].flat().some(hasHook);
    if (!isMisuse) return String(result);
    throw new BadInput(
      `${name}: a function of each step must return an error message or null, got ${typeof result}. ` +
        "If it creates a check, export a function without parameters that calls it.",
    );
  };
}

/** A script, and for a cluster the timeline that it comes from. */
interface Candidate {
  readonly script: Script;
  readonly timeline?: Timeline;
}

function readCandidates(input: CommandInput, segment: number | undefined): TaskEither<Problem, readonly Candidate[]> {
  if (input.recordings.length > 1) {
    if (segment !== undefined) {
      return TE.left(new BadInput("--run requires a single recording, but several were given."));
    }
    return pipe(
      input.timeline({ verify: false }),
      TE.map((timeline) => [{ script: scriptOfTimeline(timeline), timeline }]),
    );
  }
  return pipe(
    input.runs(false),
    TE.flatMapEither((read) =>
      segment === undefined ? E.right(read.runs) : pipe(selectRun(read, segment), E.map((run) => [run]))
    ),
    TE.map((runs) => runs.map((run) => ({ script: scriptOf(run) }))),
  );
}

/** Once the attempts on a cluster's literal script add up to this many steps, its run is shortened as a scenario instead. */
const MAX_LITERAL_STEPS = 2_000_000;

/** Ends the search in a literal script. */
class TooSlow extends Error {
  constructor(readonly tries: number) {
    super();
  }
}

/** Shrinks the first script that violates the property. */
function shrinkFirstViolation(
  candidates: readonly Candidate[],
  { property: whole, reducer = coreStep }: ShrinkTarget,
  { tries: limit }: ShrinkOptions,
  output: Output,
): TaskEither<Problem, Shrunken> {
  return withTries(output, limit, (tried) =>
    attempt(() => {
      for (const { script, timeline } of candidates) {
        const property = firstViolatedOf(script, whole, reducer);
        const shrinkAfter = (given: Script, count: number, maxSteps: number = Infinity): Shrunken | null => {
          let steps = 0;
          const found = shrink(given, property, {
            step: reducer,
            tries: limit - count,
            tried: (n, length) => {
              tried(count + n, length);
              // Starting over discards the result so far, so it needs enough of the remaining tries.
              if ((steps += length) > maxSteps && n <= limit / 2) throw new TooSlow(n);
            },
          });
          return found && { ...found, tries: count + found.tries };
        };
        let found: Shrunken | null;
        try {
          found = shrinkAfter(script, 0, timeline && MAX_LITERAL_STEPS);
        } catch (error) {
          if (!(error instanceof TooSlow) || timeline === undefined) throw error;
          const first = new Tries({ tries: limit, tried });
          first.count = error.tries;
          const short = shortenRun(() => eventsOfTimeline(timeline), property, reducer, first);
          found = (short && shrinkAfter(short, first.count)) ?? shrinkAfter(script, first.count);
        }
        if (found !== null) return found;
      }
      throw new NotFound("Nothing in these recordings violates the property.");
    }));
}

/** Writes the recording and the test, and returns the output lines. */
function writeResult(
  found: Shrunken,
  { form, reducer }: ShrinkTarget,
  options: ShrinkOptions,
): TaskEither<Problem, readonly string[]> {
  const { objection: { sentence }, script, tries } = found;
  const { check = "", json, module, out, to } = options;
  const runs = runsOfScript(script, reducer);
  const other = options.with === undefined ? "" : relativeSpecifier(out, options.with);
  const test = `${out}_test.ts`;
  const { core, tools } = importSpecifiers(relativeSpecifier(out, module));
  const text = testOf(script, {
    name: `found by shrinking: ${sentence}`,
    core,
    reducer: form === "same" || other === "" ? core : other,
    property: form === "same" ? other : relativeSpecifier(out, check),
    form,
    debugger: tools,
  });
  const files = to === "log"
    ? [{
      file: `${out}.jsonl`,
      lines: Array.from(
        writeLog(withFinalTicks([...eventsOfScript(script, reducer)], reducer ?? coreStep), { hasTimes: false }),
        ({ text }) => text,
      ),
    }]
    : [...runs].map(([id, some]) => ({
      file: runs.size === 1 ? `${out}.jsonl` : `${out}-${id}.jsonl`,
      lines: linesOfRuns(some, reducer),
    }));
  return pipe(
    files,
    TE.traverseSeqArray(({ file, lines }) => pipe(writeFile(file, lines), TE.map(() => file))),
    TE.tap(() => writeFile(test, [text.trimEnd()])),
    TE.map((recordings) => {
      const inputs = script.lines.map((line) => [line.node, describeLine(line)] as const);
      if (json) return [JSON.stringify({ inputs, sentence, tries, recordings, test })];
      const effort = many(tries, "try", "tries");
      return [
        `${many(inputs.length, "input")} of ${many(runs.size, "node")}, after ${effort}: ${sentence}`,
        ...inputs.map(([node, input]) => `  ${node} ← ${input}`),
        `${to === "log" ? "Log" : "Recordings"}: ${recordings.join(", ")}; test: ${test}`,
      ];
    }),
  );
}

/** The import specifiers of the core and the debugger in the package or directory `module`. */
function importSpecifiers(module: string): { readonly core: string; readonly tools: string } {
  if (!isPath(module)) return { core: `${module}/core`, tools: `${module}/debugger` };
  const folder = module.replace(/\/+$/, "");
  return { core: `${folder}/core/mod.ts`, tools: `${folder}/effects/debugger/public.ts` };
}

function isPath(specifier: string): boolean {
  return /^(\.|file:)/.test(specifier) || isAbsolute(specifier);
}

/** Rewrites a path relative to the working directory as an import specifier for a file next to `out`. */
function relativeSpecifier(out: string, specifier: string): string {
  if (isModuleSpecifier(specifier)) return specifier;
  const path = relative(dirname(out), specifier).replaceAll(sep, "/");
  // On Windows there is no relative path between drives.
  if (isAbsolute(path)) return pathToFileURL(path).href;
  return path.startsWith("../") ? path : `./${path}`;
}

function isStepCheck(value: unknown): value is StepCheck {
  return typeof value === "function" && value.length > 0;
}

function isFactory(value: unknown): value is () => unknown {
  return typeof value === "function";
}

function isCheck(value: unknown): value is Check {
  return hasHook(value) && "name" in value;
}

/** Whether a script would call any method of a check. */
function hasHook(value: unknown): value is Check {
  return typeof value === "object" && value !== null &&
    ["stepped", "started", "crashed", "released"].some((hook) => hook in value);
}
