// `demo`: simulates an election, replication and a leader crash, explains the run and opens the playground.
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { explainIndex, explainLeadership, openTimeline, type Timeline } from "../../debugger/mod.ts";
import { linesOfSentences } from "../../describe/sentence.ts";
import type { Problem } from "../../base/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import type { DemoOptions } from "./options.ts";
import { hasDisplay, view } from "./view.ts";
import { CALM } from "../../testing/trials/faults.ts";
import { subject } from "../../testing/sim/batch/kv_subject.ts";
import { RunRecording } from "../../testing/sim/batch/recording.ts";
import type { Plan } from "../../testing/sim/plan/plan.ts";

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

/** The scripted events. The seed determines everything else. */
const PLAN: Plan = {
  seed: 9,
  nodes: 3,
  clients: 2,
  ms: 4_000,
  electionMs: 500,
  heartbeatMs: 100,
  leaseReads: false,
  compaction: { entries: 1_000, keep: 100 },
  faults: { ...CALM, delayMs: [1, 8] },
  events: [{ type: "crashes", node: "leader", at: 1_800, forMs: 1_400 }],
};

/** Simulates the run and writes one recording directory per node into `folder`. */
export async function recordDemo(folder: string): Promise<void> {
  const recording = new RunRecording();
  const { outcome: { failure } } = await subject.run(PLAN, recording);
  if (failure !== null) throw new Error(`${failure.check}: ${failure.sentence}`);
  await recording.copyTo(folder);
}
