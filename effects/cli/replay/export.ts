// `export`: writes recordings as text: JSON Lines, a message log, or a sequence diagram.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { sequenceDiagram } from "../../replay/explain/mermaid.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { exportAsLines, exportAsLog } from "./export_lines.ts";
import { openNodes, readTimeline } from "./open_nodes.ts";
import type { ExportOptions } from "./options.ts";
import { writeFile } from "./output_files.ts";

/** The number of steps drawn without `--to-step`. */
const DEFAULT_DIAGRAM_STEPS = 200;

/** Runs `export`. Exits with 2 if reading or writing fails. */
export function exportRecordings(options: ExportOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { from, to, toStep } = options;
  if (to === "mermaid") return exportAsDiagram(options, output);
  if (from === undefined && toStep === undefined) return (to === "log" ? exportAsLog : exportAsLines)(options, output);
  return TE.left(
    new BadInput("--from and --to-step require --to mermaid. The other formats always contain all steps."),
  );
}

function exportAsDiagram(options: ExportOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { json, out, paths, run } = options;
  return pipe(
    openNodes(paths, output, { run }),
    TE.flatMap((recordings) =>
      pipe(
        readTimeline(recordings, {}, output),
        TE.flatMapEither((timeline) => buildDiagram(timeline, options)),
        TE.tap((lines) =>
          out === undefined ? TE.right(undefined) : writeFile(out, `${lines.join("\n")}\n`, recordings)
        ),
      )
    ),
    TE.map((lines): ExitCode => {
      if (out !== undefined) {
        output.out(json ? diagramToJson(out, lines.length) : `${out}: ${lines.length} lines`);
      } else if (json) output.out(JSON.stringify({ diagram: lines.join("\n") }));
      else for (const line of lines) output.out(line);
      return 0;
    }),
  );
}

function diagramToJson(file: string, lines: number): string {
  return JSON.stringify({ exported: [{ file, lines }] });
}

function buildDiagram(timeline: Timeline, { from = 1, toStep }: ExportOptions): Either<Problem, readonly string[]> {
  const to = toStep ?? from + DEFAULT_DIAGRAM_STEPS - 1;
  if (to < from) {
    return E.left(new BadInput(`--to-step: step ${to} is before step ${from}, the first step of the diagram.`));
  }
  if (from > timeline.length) {
    const there = `these recordings contain steps 1 to ${timeline.length}`;
    return E.left(new BadInput(`Steps ${from} to ${to} are out of range: ${there}.`));
  }
  return E.right(sequenceDiagram(timeline, { from, to }));
}
