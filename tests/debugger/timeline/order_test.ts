/** Compares the reconstructed step order of a faulty simulated cluster with the true times. */
import { assert, assertEquals, assertExists, assertLess } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { PROFILES } from "../../../effects/testing/sim/plan/profiles.ts";
import type { Fate, Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { openTimeline } from "../../../effects/debugger/timeline/open_timeline.ts";
import { openRecordings } from "../../../effects/debugger/open/open_recordings.ts";
import { right } from "../../support/either.ts";
import { recordedRun } from "../viewer/recorded_run.ts";
import { releaseTest } from "../../support/tiers.ts";

/** The timeline of a simulated run, and the true start time of each record. */
async function simulated(
  run: Parameters<typeof recordedRun>[0],
): Promise<{ readonly timeline: Timeline; readonly recorded: ReadonlyMap<string, number> }> {
  const folder = await recordedRun(run);
  try {
    const recorded = new Map<string, number>();
    for (const recording of await openRecordings([folder])) {
      let began = NaN;
      for await (const some of recording.records()) {
        for (const { record, place } of some) {
          if (record.type === "Segment" && O.isSome(record.began)) began = Date.parse(record.began.value);
          if (record.type === "Steps") recorded.set(`${place.file} ${place.at}`, began + record.ms);
        }
      }
    }
    return { timeline: right(await openTimeline([folder])), recorded };
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

function* numbers({ length }: Timeline): Generator<number> {
  for (let number = 1; number <= length; number++) yield number;
}

releaseTest(
  "step times stay accurate despite duplicated messages and paused nodes",
  async () => {
    for (const [seed, faults] of [[3, PROFILES.chaos], [4, PROFILES.chaos], [3, PROFILES.network]] as const) {
      const { recorded, timeline } = await simulated({ nodes: 5, seconds: 30, seed, faults });
      const late: string[] = [];
      for (const number of numbers(timeline)) {
        const { at, place } = timeline.step(number);
        const ms = recorded.get(`${place.file} ${place.at}`);
        assertExists(at);
        assertExists(ms);
        if (at - ms >= 500) late.push(`step ${number} by ${at - ms} ms`);
      }
      // Steps after a pause can inherit the earlier start time of their record.
      assertLess(late.length, timeline.length / 1000, `seed ${seed}: ${late.join(", ")}`);
    }
  },
);

releaseTest("equal messages arrive in the order in which they were sent", async () => {
  const { timeline } = await simulated({ nodes: 3, seconds: 20, seed: 4, faults: PROFILES.network });
  const last = new Map<string, number>();
  let equal = 0;
  for (const number of numbers(timeline)) {
    for (const { message, received } of timeline.step(number).deliveries) {
      if (received === null || !("to" in message)) continue;
      const key = JSON.stringify(message);
      const before = last.get(key);
      if (before !== undefined) {
        equal++;
        assert(received > before, `what step ${number} sent arrived in step ${received}, an earlier one in ${before}`);
      }
      last.set(key, received);
    }
  }
  assert(equal > 100, `${equal} messages were sent again and received`);
});

releaseTest("an undelivered message is classified as lost, receiver down or unknown", async () => {
  const counts = { received: 0, late: 0, lost: 0, down: 0, unknown: 0 } satisfies Record<Fate, number>;
  const { timeline } = await simulated({ nodes: 5, seconds: 30, seed: 1, faults: PROFILES.chaos });
  for (const number of numbers(timeline)) {
    for (const { fate, isSuperseded, to } of timeline.step(number).deliveries) {
      counts[fate]++;
      if (fate === "received" || fate === "late") continue;
      const runs = timeline.runs.filter(({ first, node }) => node === to && first > 0);
      const isUp = runs.some(({ first, last }) => first <= number && number < last);
      const isOver = runs.every(({ last }) => last <= number) && runs.at(-1)?.end !== "closed";
      const { at } = timeline.columns;
      const mayBeInFlight = isUp && at[runs[runs.length - 1].last - 1] - at[number - 1] < 500;
      if ((mayBeInFlight || (isUp && isSuperseded)) && fate === "unknown") continue;
      assertEquals(fate, isUp ? "lost" : isOver ? "unknown" : "down", `step ${number} to ${to}`);
    }
  }
  for (const [fate, count] of Object.entries(counts)) assert(count > 5, `${fate}: ${count}`);
});
