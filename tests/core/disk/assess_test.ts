import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { type DiskObservation, isDispensable } from "../../../core/disk/assess.ts";
import { configuration, NO_MEMBERS } from "../../../core/configuration.ts";
import { assess, type Member, observe, volume } from "./volumes.ts";

interface Row {
  /** What node 1 observes, one assessment after the other. */
  readonly steps: readonly (readonly Member[])[];
  readonly changes?: Partial<DiskObservation>;
  readonly full?: readonly number[];
  readonly excused?: readonly number[];
  /** The member that limits writes. */
  readonly limit: number | undefined;
}

const behind = (freeBytes: number, applied = 9): Member => ({ space: volume(freeBytes), applied });
const UNKNOWN: Member = { space: undefined };

const ROWS: Readonly<Record<string, Row>> = {
  "the tightest ample disk limits writes": { steps: [[9_000, 3_200, 3_200]], limit: 2 },
  "a voter below twice its reserve does not, beside an ample majority": { steps: [[9_000, 8_000, 3_199]], limit: 2 },
  "a voter at its reserve is not full": { steps: [[1_600]], limit: 1 },
  "a voter below its reserve blocks writes": { steps: [[1_599]], full: [1], limit: 1 },
  "it stays full just above its reserve": { steps: [[1_599], [1_799]], full: [1], limit: 1 },
  "writes resume an eighth above the reserve": { steps: [[1_599], [1_800]], limit: 1 },
  "an ample majority excuses a full voter": { steps: [[9_000, 3_200, 1_599]], excused: [3], limit: 2 },
  "a tight majority does not": { steps: [[9_000, 3_199, 1_599]], full: [3], limit: 3 },
  "a stalled voter does not count": { steps: [[9_000, { isStalled: true }, 1_599]], full: [3], limit: 3 },
  "a voter without a report does not count": { steps: [[9_000, null, 1_599]], full: [3], limit: 3 },
  "a silent voter does not count": { steps: [[9_000, { silentMs: 5_000 }, 1_599]], full: [3], limit: 3 },
  "a briefly silent voter counts": { steps: [[9_000, { silentMs: 4_999 }, 1_599]], excused: [3], limit: 1 },
  "a silent voter blocks nothing": { steps: [[3_000, 3_000, { space: volume(0), silentMs: 5_000 }]], limit: 1 },
  "volumes of unknown size count as ample": {
    steps: [[UNKNOWN, UNKNOWN, 0], [UNKNOWN, UNKNOWN, 0]],
    excused: [3],
    limit: undefined,
  },
  "an excused leader still limits writes": { steps: [[1_599, 9_000, 9_000]], excused: [1], limit: 1 },
  "an excuse outlasts the ample room": { steps: [[9_000, 9_000, 500], [9_000, 1_600, 500]], excused: [3], limit: 2 },
  "an excuse ends when the majority is full": {
    steps: [[9_000, 9_000, 500], [9_000, 1_599, 500]],
    full: [2, 3],
    limit: 3,
  },
  "an excuse ends when the voter has room": { steps: [[9_000, 9_000, 500], [9_000, 3_000, 1_800]], limit: 3 },
  "a full learner blocks nothing": {
    steps: [[3_000, 0]],
    changes: { configuration: configuration({ ...NO_MEMBERS, voters: [1], learners: [2] }) },
    limit: 1,
  },
  "a peer that postpones entries blocks nothing": { steps: [[3_000, 399], [3_000, behind(399)]], limit: 1 },
  "a lagging peer with usable room blocks writes": { steps: [[3_000, 399], [3_000, behind(400)]], full: [2], limit: 2 },
  "so does a peer that keeps up": { steps: [[3_000, 399], [3_000, behind(399, 10)]], full: [2], limit: 2 },
  "one report cannot show a lag": { steps: [[3_000, behind(399)]], full: [2], limit: 2 },
  "a node's own lag changes nothing": { steps: [[399], [behind(399)]], full: [1], limit: 1 },
};

describe("assessDisks", () => {
  for (const [name, { changes, excused = [], full = [], limit, steps }] of Object.entries(ROWS)) {
    it(name, () => {
      const verdict = assess(...steps.map((members) => observe(members, changes)));
      assertEquals([verdict.full, verdict.excused, verdict.limit?.id], [full, excused, limit]);
    });
  }

  it("restricts nothing before the first assessment, which is due at once", () => {
    const { excused, full, nextAt, outdated } = assess();
    assertEquals([excused, full, outdated, nextAt], [[], [], [], -Infinity]);
  });

  it("asks a peer for a new sample after a sixteenth of the room for a burst", () => {
    const first = observe([4_000, 4_000]);
    const verdicts = [1_100, 1_101].map((writtenBytes) => assess(first, { ...first, writtenBytes }));
    assertEquals(verdicts.map(({ nextAt, outdated }) => [outdated, nextAt]), [[[], 5_100], [[2], 100]]);
  });

  it("is next due when a member would count as silent, or at once while a disk is tight", () => {
    const clusters = [[3_200, { silentMs: 1_000 }], [3_199, 9_000]];
    assertEquals(clusters.map((members) => assess(observe(members)).nextAt), [4_100, 100]);
  });
});

Deno.test("a node is dispensable if it is excused, or the others are a majority with ample room", () => {
  const after = (...steps: Member[][]): boolean =>
    isDispensable(assess(...steps.map((members) => observe(members))), observe(steps.at(-1)!));
  assertEquals([after([9_000, UNKNOWN, 3_200]), after([9_000, 9_000, 3_199])], [true, false]);
  assertEquals(after([500, 9_000, 9_000], [500, 9_000, 3_199]), true);
});
