import { assert, assertEquals } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS } from "../../../core/mod.ts";
import { clockOffsets, type SendReceivePair } from "../../../effects/debugger/timeline/clocks.ts";
import type { ClockRun } from "../../../effects/debugger/timeline/clock_aligner.ts";
import type { TrackRun } from "../../../effects/debugger/timeline/track_run.ts";
import { right } from "../../support/either.ts";

const STATE = right(bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1]));

/** `lasts` and `previous` have one item for each run. */
function offsetsOf(
  runs: readonly ClockRun[],
  lasts: readonly number[],
  previous: readonly (number | null)[],
  pairs: readonly SendReceivePair[],
): readonly number[] {
  return clockOffsets(runs.map((run, i) => ({ ...run, lastMs: lasts[i], previous: previous[i] })), pairs);
}

function run(number: number, began: number | null, changes: Partial<TrackRun> = {}): TrackRun {
  return {
    clusterIds: [],
    run: number,
    before: 0,
    state: STATE,
    outbox: [],
    began,
    isExact: true,
    payloads: "full",
    place: { file: "", at: 0, unit: "byte" },
    first: 0,
    afterLast: 0,
    end: "cut",
    leftOut: 0,
    ...changes,
  };
}

/** Send/receipt pairs between runs with the given clock `offsets` and message `delays`, in milliseconds. */
function exchangeMessages(
  offsets: readonly number[],
  a: number,
  b: number,
  delays: readonly number[],
): readonly SendReceivePair[] {
  return delays.flatMap((delay, i) => {
    const at = 100_000 + 50 * i;
    return [
      { from: a, sent: at - offsets[a], to: b, received: at + delay - offsets[b] },
      { from: b, sent: at - offsets[b], to: a, received: at + delay - offsets[a] },
    ];
  });
}

Deno.test("without wall-clock times, offsets come from the fastest message in each direction", () => {
  const truth = [0, 60_000, -3_000];
  const pairs = [...exchangeMessages(truth, 0, 1, [40, 4, 90]), ...exchangeMessages(truth, 1, 2, [7, 30])];
  const offsets = offsetsOf([run(1, null), run(1, null), run(1, null)], [0, 0, 0], [null, null, null], pairs);
  assertEquals(offsets, truth);
});

Deno.test("wall-clock times are used unless a message would arrive before it was sent", () => {
  const truth = [1e12, 1e12 + 500];
  const pairs = exchangeMessages(truth, 0, 1, [10]);
  const begun = (second: number) => offsetsOf([run(1, 1e12), run(1, second)], [0, 0], [null, null], pairs);
  assertEquals(begun(1e12 + 506), [1e12, 1e12 + 506]);
  assertEquals(begun(1e12 + 900), [1e12, 1e12 + 510]);
  assertEquals(begun(1e12 - 400), [1e12, 1e12 + 490]);
  // If they differ by over a second, the median clock becomes the reference. Of two, that is the earlier one.
  assertEquals(begun(1e12 - 900), [1e12 - 1_390, 1e12 - 900]);
});

Deno.test("a run starts after the node's previous run ended", () => {
  assertEquals(offsetsOf([run(1, null), run(2, null)], [700, 90], [null, 0], []), [0, 700]);
  assertEquals(offsetsOf([run(1, null), run(2, 5)], [700, 90], [null, 0], []), [0, 700]);
  // Messages narrow down the start time.
  const truth = [0, 0, 9_000];
  const pairs = [...exchangeMessages(truth, 0, 1, [5]), ...exchangeMessages(truth, 0, 2, [5])];
  const offsets = offsetsOf([run(1, null), run(1, null), run(2, null)], [90_000, 700, 90], [null, null, 1], pairs);
  assertEquals(offsets, truth);
});

Deno.test("a run keeps its clock across a recording gap", () => {
  const parts = [run(1, 1e12, { end: "gap" }), run(1, null), run(1, 1e12 + 40)];
  assertEquals(offsetsOf(parts, [700, 1_000, 1], [null, 0, null], []), [1e12, 1e12, 1e12 + 40]);
});

Deno.test("a run without messages still gets an offset", () => {
  const offsets = offsetsOf([run(1, null), run(1, null), run(1, 77)], [0, 0, 0], [null, null, null], []);
  assert(offsets.every((offset) => Number.isFinite(offset)), offsets.join(" "));
  assertEquals(offsets[2], 77);
});
