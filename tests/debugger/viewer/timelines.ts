// Timelines for the tests of the viewer.
import { recordDemo } from "../../../effects/cli/replay/demo.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { openTimeline } from "../../../effects/debugger/timeline/open_timeline.ts";
import { right } from "../../support/either.ts";
import { tempDirectory } from "../../support/directory.ts";

let demo: Promise<Timeline> | null = null;

/** The timeline of the demo. Recording it is slow, so the tests of an isolate share one. */
export function demoTimeline(): Promise<Timeline> {
  return demo ??= openDemo();
}

async function openDemo(): Promise<Timeline> {
  const folder = tempDirectory();
  await recordDemo(folder);
  return await timelineAt(folder);
}

/** Opens a recording. `run` selects a run of an etcd-io/raft recording. */
export async function timelineAt(path: string, run?: string): Promise<Timeline> {
  return right(await openTimeline([path], run === undefined ? {} : { run }));
}

/** The first step, starting at `from`, that satisfies `holds`. */
export function firstStep(timeline: Timeline, holds: (number: number) => boolean, from = 1): number {
  for (let number = from; number <= timeline.length; number++) if (holds(number)) return number;
  throw new Error("There is no such step.");
}

/** The step in which a new leader is elected after the crash. */
export function secondLeader(timeline: Timeline): number {
  const lost = timeline.runs.find(({ end }) => end === "cut");
  return firstStep(timeline, (number) => timeline.columns.role[number - 1] === 3, (lost?.last ?? 0) + 1);
}
