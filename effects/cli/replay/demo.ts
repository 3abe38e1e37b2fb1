// `demo`: simulates an election, replication and a leader crash, explains the run and opens the playground.
import * as E from "fp-ts/lib/Either.js";
import { explainIndex, explainLeadership, openTimeline, type Timeline } from "../../debugger/mod.ts";
import { linesOfSentences } from "../../describe/sentence.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import type { DemoOptions } from "./options.ts";
import { hasDisplay, view } from "./view.ts";
import { CALM } from "../../testing/trials/faults.ts";
import { subject } from "../../testing/sim/batch/kv_subject.ts";
import { RunRecording } from "../../testing/sim/batch/recording.ts";
import type { Plan } from "../../testing/sim/plan/plan.ts";

/** Prints the explanation. If there is a display, serves the viewer until Ctrl-C or `interrupt`. */
export async function demo(
  { open, port, text }: DemoOptions,
  output: Output,
  interrupt?: AbortSignal,
): Promise<ExitCode> {
  const folder = await Deno.makeTempDir({ prefix: "raftfold-demo-" });
  try {
    await recordDemo(folder);
    const timeline = await openTimeline([folder]);
    if (E.isLeft(timeline)) throw timeline.left;
    for (const line of explainDemo(timeline.right)) output.out(line);
    if (text) return 0;
    output.out("");
    if (open && !hasDisplay()) {
      output.out("No display was found. Run `demo --no-open` to serve the interactive playground.");
      return 0;
    }
    output.out("Try it yourself in the playground. Its Replay tab shows the run above.");
    const options = { files: [folder], port, open, run: undefined, follow: false, json: false, hash: "#playground" };
    return await view(options, output, interrupt);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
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
