// `demo`: simulates an election, replication and a leader crash, explains the run and opens the playground.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { explainIndex } from "../../replay/explain/entry.ts";
import { explainLeadership } from "../../replay/explain/leadership.ts";
import { linesOfSentences } from "../../replay/common/sentence.ts";
import { openTimeline } from "../../replay/timeline/open_timeline.ts";
import type { Timeline } from "../../replay/timeline/timeline.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { recordDemo } from "./demo_run.ts";
import { hasDisplay } from "./open_browser.ts";
import type { DemoOptions } from "./options.ts";
import { view } from "./view.ts";

/** Prints the explanation. If there is a display, serves the viewer until Ctrl-C or `interrupt`. */
export function demo(options: DemoOptions, output: Output, interrupt?: AbortSignal): TaskEither<Problem, ExitCode> {
  return TE.bracket(
    TE.fromTask(() => Deno.makeTempDir({ prefix: "raftfold-demo-" })),
    (folder) =>
      pipe(
        TE.fromTask(() => recordDemo(folder)),
        TE.flatMap(() => () => openTimeline([folder])),
        TE.map((timeline) => explainDemo(timeline).forEach((line) => output.out(line))),
        TE.flatMap(() => runDemoIn(folder, options, output, interrupt)),
      ),
    (folder) => TE.fromTask(() => Deno.remove(folder, { recursive: true })),
  );
}

function runDemoIn(
  folder: string,
  { open, port, text }: DemoOptions,
  output: Output,
  interrupt?: AbortSignal,
): TaskEither<Problem, ExitCode> {
  if (text) return TE.right(0);
  output.out("");
  if (open && !hasDisplay()) {
    output.out("No display was found. Run `demo --no-open` to serve the interactive playground.");
    return TE.right(0);
  }
  output.out("Try it yourself in the playground. Its Replay tab shows the run above.");
  const options = { files: [folder], port, open, run: undefined, follow: false, json: false, hash: "#playground" };
  return view(options, output, interrupt);
}

/** The index of one of the first writes. */
const EXAMPLE_WRITE_INDEX = 5;

function explainDemo(timeline: Timeline): readonly string[] {
  const leadership = linesOfSentences(explainLeadership(timeline));
  const write = linesOfSentences(explainIndex(timeline, EXAMPLE_WRITE_INDEX));
  return [...leadership, "The path of one write", ...write.map((line) => `  ${line}`)];
}
