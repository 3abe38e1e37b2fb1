// Writes the result of `shrink` with a property: a recording or a log, and a test that repeats it.
import { dirname, isAbsolute, relative, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { step as coreStep } from "../../../core/step.ts";
import { linesOfRuns } from "../../recording/mod.ts";
import {
  describeLine,
  eventsOfScript,
  runsOfScript,
  type Shrunken,
  testOf,
  withFinalTicks,
  writeLog,
} from "../../debugger/mod.ts";
import { many } from "../../describe/describe.ts";
import { isModuleSpecifier } from "./load_module.ts";
import type { ShrinkOptions } from "./options.ts";
import { writeFile } from "./output_files.ts";
import type { ShrinkTarget } from "./shrink_property.ts";

/** Writes the recording and the test, and returns the output lines. */
export async function writeResult(
  found: Shrunken,
  { form, reducer }: ShrinkTarget,
  options: ShrinkOptions,
): Promise<readonly string[]> {
  const { objection: { sentence }, script, tries } = found;
  const { check = "", json, module, out, to } = options;
  const runs = runsOfScript(script, reducer);
  const otherReducer = options.with === undefined ? "" : relativeSpecifier(out, options.with);
  const test = `${out}_test.ts`;
  const { core, tools } = importSpecifiers(relativeSpecifier(out, module));
  const testSource = testOf(script, {
    name: `found by shrinking: ${sentence}`,
    core,
    reducer: form === "same" || otherReducer === "" ? core : otherReducer,
    property: form === "same" ? otherReducer : relativeSpecifier(out, check),
    form,
    debugger: tools,
  });
  const files = to === "log"
    ? [{ file: `${out}.jsonl`, lines: logLinesOf(script, reducer) }]
    : [...runs].map(([id, nodeRuns]) => ({
      file: runs.size === 1 ? `${out}.jsonl` : `${out}-${id}.jsonl`,
      lines: linesOfRuns(nodeRuns, reducer),
    }));
  for (const { file, lines } of files) await writeFile(file, lines);
  await writeFile(test, [testSource.trimEnd()]);
  const recordings = files.map(({ file }) => file);
  const inputs = script.lines.map((line) => [line.node, describeLine(line)] as const);
  if (json) return [JSON.stringify({ inputs, sentence, tries, recordings, test })];
  const effort = many(tries, "try", "tries");
  return [
    `${many(inputs.length, "input")} of ${many(runs.size, "node")}, after ${effort}: ${sentence}`,
    ...inputs.map(([node, input]) => `  ${node} ← ${input}`),
    `${to === "log" ? "Log" : "Recordings"}: ${recordings.join(", ")}; test: ${test}`,
  ];
}

function logLinesOf(script: Shrunken["script"], reducer: ShrinkTarget["reducer"]): readonly string[] {
  const events = withFinalTicks([...eventsOfScript(script, reducer)], reducer ?? coreStep);
  return Array.from(writeLog(events, { hasTimes: false }), ({ text }) => text);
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
