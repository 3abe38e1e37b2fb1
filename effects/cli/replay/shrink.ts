// The `shrink` command: finds minimal inputs that violate a property, and writes them as a recording and a test.
import { dirname, isAbsolute, relative, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { step as coreStep } from "../../../core/step.ts";
import type { Check } from "../../replay/checks/check.ts";
import type { OpenRecording } from "../../replay/open/open_recordings.ts";
import type { Reducer } from "../../replay/recording/run.ts";
import { linesOfRuns } from "../../replay/recording/write_run.ts";
import { runsOfScript, type Script, scriptOf, scriptOfTimeline } from "../../replay/edit/script.ts";
import { doesTheSame, type Property, shrink, type Shrunken, type StepCheck } from "../../replay/edit/shrink.ts";
import { describeLine, type PropertyForm, testOf } from "../../replay/edit/test_file.ts";
import { many } from "../../replay/common/describe.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import { type Output, withProgress } from "../terminal/output.ts";
import { type CommandInput, NotFound, openInput, runOption, selectRun } from "./input.ts";
import { isModuleSpecifier, loadModule, loadReducer } from "./load_module.ts";
import type { ShrinkOptions } from "./options.ts";
import { prepareOutputPath, writeFile } from "./output_files.ts";

/** The property to violate, and how the generated test imports it. */
interface ShrinkTarget {
  readonly property: Property;
  readonly form: PropertyForm;
  readonly reducer: Reducer | undefined;
}

/** Runs `shrink`. Exits with 1 if nothing violates the property, and with 2 if the input is unreadable. */
export function shrinkRecordings(options: ShrinkOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { files, out } = options;
  const run = runOption(options.run);
  return pipe(
    loadTarget(options),
    TE.map((goal) => ({ goal })),
    TE.bindW("input", () => openInput(files, output, { ...run, verify: false })),
    // Validate the output path first, so that a long search is not wasted.
    TE.tap(({ input: { recordings } }) =>
      pipe(TE.fromEither(checkOutputPath(out, recordings)), TE.flatMap(() => prepareOutputPath(`${out}_test.ts`)))
    ),
    TE.bindW("scripts", ({ input }) => readScripts(input, run.segment)),
    TE.flatMap(({ goal, scripts }) =>
      pipe(
        shrinkFirstViolation(scripts, goal, options, output),
        TE.flatMap((found) => writeResult(found, goal, options)),
      )
    ),
    TE.map((lines): ExitCode => {
      lines.forEach(output.out);
      return 0;
    }),
  );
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
  if (check === undefined && other === undefined) {
    return TE.left(new BadInput("Pass a property with --check, or another reducer version with --with."));
  }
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

function toProperty(name: string, value: unknown): Either<Problem, Pick<ShrinkTarget, "property" | "form">> {
  if (isStepCheck(value)) return E.right({ property: () => value, form: "step" });
  if (isFactory(value)) return E.right({ property: value, form: "factory" });
  if (isCheck(value)) return E.right({ property: () => value, form: "check" });
  return E.left(new BadInput(`${name}: its default export is neither a function nor a check.`));
}

function readScripts(input: CommandInput, segment: number | undefined): TaskEither<Problem, readonly Script[]> {
  if (input.recordings.length > 1) {
    if (segment !== undefined) {
      return TE.left(new BadInput("--run requires a single recording, but several were given."));
    }
    return pipe(input.timeline({ verify: false }), TE.map((timeline) => [scriptOfTimeline(timeline)]));
  }
  return pipe(
    input.runs(false),
    TE.flatMapEither((read) =>
      segment === undefined ? E.right(read.runs) : pipe(selectRun(read, segment), E.map((run) => [run]))
    ),
    TE.map((runs) => runs.map(scriptOf)),
  );
}

/** Shrinks the first script that violates the property. */
function shrinkFirstViolation(
  scripts: readonly Script[],
  { property, reducer }: ShrinkTarget,
  { tries }: ShrinkOptions,
  output: Output,
): TaskEither<Problem, Shrunken> {
  return pipe(
    withProgress(output, tries, (bar) =>
      pipe(
        TE.fromTask(() => bar.ready()),
        TE.map(() => {
          const tried = (count: number) => bar.show(count, count);
          for (const script of scripts) {
            const found = shrink(script, property, { step: reducer, tries, tried });
            if (found !== null) return found;
          }
          return null;
        }),
      )),
    TE.flatMap(TE.fromNullable(new NotFound("Nothing in these recordings violates the property."))),
  );
}

/** Writes the recording and the test, and returns the output lines. */
function writeResult(
  found: Shrunken,
  { form, reducer }: ShrinkTarget,
  options: ShrinkOptions,
): TaskEither<Problem, readonly string[]> {
  const { objection: { sentence }, script, tries } = found;
  const { check = "", json, module, out } = options;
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
  return pipe(
    [...runs],
    TE.traverseSeqArray(([id, some]) => {
      const file = runs.size === 1 ? `${out}.jsonl` : `${out}-${id}.jsonl`;
      return pipe(writeFile(file, linesOfRuns(some, reducer)), TE.map(() => file));
    }),
    TE.tap(() => writeFile(test, [text.trimEnd()])),
    TE.map((recordings) => {
      const inputs = script.lines.map((line) => [line.node, describeLine(line)] as const);
      if (json) return [JSON.stringify({ inputs, sentence, tries, recordings, test })];
      return [
        `${many(inputs.length, "input")} of ${many(runs.size, "node")}, after ${
          many(tries, "try", "tries")
        }: ${sentence}`,
        ...inputs.map(([node, input]) => `  ${node} ← ${input}`),
        `Recordings: ${recordings.join(", ")}; test: ${test}`,
      ];
    }),
  );
}

/** The import specifiers of the core and the debugger in the package or directory `module`. */
function importSpecifiers(module: string): { readonly core: string; readonly tools: string } {
  if (!isPath(module)) return { core: `${module}/core`, tools: `${module}/debugger` };
  const folder = module.replace(/\/+$/, "");
  return { core: `${folder}/core/mod.ts`, tools: `${folder}/effects/replay/mod.ts` };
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

function isFactory(value: unknown): value is Property {
  return typeof value === "function";
}

function isCheck(value: unknown): value is Check {
  return typeof value === "object" && value !== null && "name" in value && ("stepped" in value || "started" in value);
}
