// Both sides of every limit on commands, entries and snapshots.
import { assertEquals, assertGreater, assertLessOrEqual } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { needsOwnEntry, NO_ROOM_HISTORY, requestLimits, withMeasurement } from "../../../core/disk/allowance.ts";
import { roomToFlush, roomToRewrite } from "../../../core/disk/flush.ts";
import { atQuota, walFillsVolume, withReserve } from "../../../core/disk/reserve.ts";
import {
  compactionForRoom,
  consumesFile,
  declinesSnapshots,
  discardsState,
  fileFits,
  missingRoom,
  neededToStart,
  neededWithoutSnapshot,
  streamFillsDisk,
} from "../../../core/disk/snapshots.ts";
import {
  commandFits,
  deleteFits,
  DISK_USES,
  type DiskUse,
  logFits,
  needsMeasurement,
  nextMeasurement,
  rationLog,
  repeatsForSpace,
  sizeInLog,
  takesEntries,
} from "../../../core/disk/writes.ts";
import { proposal } from "../../../core/mod.ts";
import { assess, type Member, observe, volume } from "./volumes.ts";

const MIB = 2 ** 20;

/** Whether a command fits behind 10 queued bytes. */
const fits = (free: Member, use: DiskUse, bytes: number) => commandFits(assess(observe([free])), use, bytes, 1_010);

/** The limits of a request at time `now`, on a disk that had `earlier` bytes free at time 0. */
function limits(free: number, earlier = free, now = 0) {
  const history = withMeasurement(NO_ROOM_HISTORY, volume(earlier), 0);
  return requestLimits(volume(free), withMeasurement(history, volume(free), now), now);
}

const flushFits = (size: object) =>
  roomToFlush({ copyBytes: 0, stepBytes: 0, growthBytes: 0, ...size }) <= 2 * MIB + 131_072;

const discards = (changes: object, third: Member = {}) =>
  discardsState(
    { from: 2, index: 10, lastIndex: 9, missingBytes: 1, ...changes },
    observe([{ applied: 9 }, null, third], { stateBytes: 500 }),
  );

/** The log has 100 entries of 50 bytes each on disk. */
const compaction = (free: number, isFull: boolean, appliedByPeers: number) =>
  compactionForRoom(volume(free), isFull, { compacted: 100, applied: 200, bytes: 200, appliedByPeers });

function needed(...members: Member[]): readonly number[] {
  const seen = observe(members, { stateBytes: 5_001 });
  return neededWithoutSnapshot(assess(seen), seen);
}

/** Each condition holds for `max`, and not for one more. */
const LIMITS: Readonly<Record<string, readonly [max: number, holds: (n: number) => boolean]>> = {
  "data may take half of the reserve, counted twice": [390, (n) => fits(1_600, "data", n)],
  "data is rejected below the reserve": [1_599, (n) => !fits(n, "data", 1)],
  "metadata counts sixteen times": [40, (n) => fits(1_200, "metadata", n)],
  "a log entry counts twice against half of the free space": [99_995, (n) => fits(400_000, "log", n)],
  "the log always has 64 KiB": [32_763, (n) => fits(0, "log", n)],
  "a large delete needs room for its entry and its flush": [100_000, (n) => fits(431_072, "keys", n)],
  "its entry may use the headroom": [150_000, (n) => deleteFits(volume(431_072), MIB, 0, n)],
  "it may count on borrowed space": [100_000, (n) => deleteFits(volume(0), 0, 431_072, n)],
  "a flush needs room for its copy and its largest row": [MIB, (n) => flushFits({ copyBytes: MIB, stepBytes: n })],
  "or for its growth": [MIB, (n) => flushFits({ copyBytes: MIB, growthBytes: n })],
  "or for the slack of its copy and one part": [1_805_880, (n) => flushFits({ copyBytes: n })],
  "a request may always rewrite 32 KiB": [32_768, (n) => n <= limits(0).writeBytes],
  "it keeps 256 KiB for five seconds": [4_999, (n) => limits(0, MIB, n).writeBytes === 262_144],
  "scripts keep their small growth as long": [4_999, (n) => limits(0, 201, n).smallGrowthBytes > 0],
  "they get none below an eighth of the reserve": [200, (n) => limits(n).smallGrowthBytes === 0],
  "requests share an entry while one may rewrite the whole state": [32_768, (n) => !needsOwnEntry(limits(0), n)],
  "entries leave 4 KiB of the log": [1_904, (n) => logFits(volume(5_000), 1_000, n)],
  "a follower repeats a write for half of its timeout": [2_499, (n) => repeatsForSpace(n, 5_000 - n)],
  "and for at most ten seconds": [9_999, (n) => repeatsForSpace(n, Infinity)],
  "16 KiB are appended without a measurement": [12_288, (n) => !needsMeasurement(undefined, 0, n)],
  "so is the headroom": [95_904, (n) => !needsMeasurement(volume(0), 100_000, n)],
  "another program can fill 1,250 MiB unnoticed": [1_250 * MIB - 1, (n) => needsMeasurement(volume(n), 0, MIB)],
  "a follower takes entries down to a quarter of the reserve": [
    300,
    (n) => takesEntries(volume(1_000), n, true) === "yes",
  ],
  "a needed voter takes committed ones down to an eighth": [400, (n) => takesEntries(volume(1_000), n, true) !== "no"],
  "a required file leaves a quarter of the reserve": [3_600, (n) => fileFits(volume(4_000), n, 999, false)],
  "an optional file leaves twice the reserve": [800, (n) => fileFits(volume(4_000), n, 999, true)],
  "a small optional file counts as required": [100, (n) => fileFits(volume(1_000), 1, n, true)],
  "a stream is closed below a quarter of the reserve": [399, (n) => streamFillsDisk(volume(n), 9_000)],
  "a stream on a full disk may take half of the rest": [149, (n) => streamFillsDisk(volume(n), 300)],
  "a node without usable room declines snapshots": [400, (n) => declinesSnapshots(volume(n))],
  "a snapshot needs room for its remainder": [1_200, (n) => missingRoom(volume(1_500), n, 100, false) === 0],
  "a durable state needs a tenth more": [1_000, (n) => missingRoom(volume(1_501), n, 0, true) === 0],
  "a snapshot file stays if twice its size is free": [
    300,
    (size) => !consumesFile(volume(1_000), { size, hasCopy: true, hasFailedBefore: false }),
  ],
  "the state is discarded only if that makes enough room": [500, (n) => discards({ missingBytes: n })],
  "the state is discarded only for a snapshot beyond the log": [9, (n) => !discards({ index: n })],
  "the state is discarded only if a majority is beyond the log": [9, (n) => discards({ index: 20, lastIndex: n })],
  "the log is not kept on a tight disk": [3_199, (n) => needed(n, 0).length === 0],
  "the log is kept if a snapshot would not fit here": [5_901, (n) => needed(n, 0).length === 1],
  "the log is kept if a snapshot would not fit there": [5_901, (n) => needed(5_000, n).length === 1],
  "a compaction must free half of the reserve": [115, (n) => compaction(3_000, false, n) === null],
  "on a full disk, a sixteenth": [101, (n) => compaction(1_000, true, n) === null],
  "a lagging member loses its entries below half of the reserve": [799, (n) => compaction(n, true, 150) === 200],
};

describe("The limits of a disk", () => {
  for (const [name, [max, holds]] of Object.entries(LIMITS)) {
    it(name, () => assertEquals([holds(max), holds(max + 1)], [true, false]));
  }

  it("the reserve is 40 MiB and a quarter of the state, up to a tenth of the volume or 512 MiB", () => {
    const reserve = (total: number, state: number): number =>
      withReserve({ freeBytes: 0, totalBytes: total * MIB }, state * MIB).reserveBytes / MIB;
    assertEquals([reserve(410, 0), reserve(390, 0), reserve(9_000, 1_884), reserve(9_000, 1_892)], [40, 39, 511, 512]);
  });

  it("a request may rewrite no more than the store can flush", () => {
    for (let freeBytes = 200_000; freeBytes < 1_024 * MIB; freeBytes = Math.ceil(1.1 * freeBytes)) {
      const disk = withReserve({ freeBytes, totalBytes: 2 * freeBytes }, 0);
      assertLessOrEqual(roomToRewrite(requestLimits(disk, NO_ROOM_HISTORY, 0).writeBytes), freeBytes);
    }
    const disk = withReserve({ freeBytes: 6 * MIB, totalBytes: 40 * MIB }, 0);
    assertEquals(requestLimits(disk, NO_ROOM_HISTORY, 0).writeBytes, 2.5 * MIB);
  });

  it("a full disk takes commands that need nothing, and the entries that cannot commit without it", () => {
    assertEquals(DISK_USES.filter((use) => fits(0, use, MIB)), ["nothing"]);
    assertEquals(takesEntries(volume(0), 1, false), "ifNeeded");
  });

  it("a volume of unknown size allows everything", () => {
    const allowed = [
      fits({ space: undefined }, "data", MIB),
      logFits(undefined, 0, MIB),
      fileFits(undefined, MIB, MIB, true),
    ];
    assertEquals([allowed, streamFillsDisk(undefined, MIB), needed(null, 0)], [[true, true, true], false, []]);
  });

  it("an idle volume is measured before another program could reach the reserve, and every five seconds", () => {
    const times = [1, 1_249, 1_251].map((mib) => nextMeasurement(volume(1_600 + mib * MIB), 100));
    assertEquals(times, [104, 5_096, 5_100]);
  });

  it("a log that is short of room takes the writes that fit, and lets only later ones wait", () => {
    // The log has room for 100 bytes, and the state machine has borrowed 50.
    const rows = [
      [[60, 40, 1], "append append wait"],
      [[150, 151, 101], "wait reject wait"],
      [[60, 91, 90], "append reject wait"],
      [[101, 10, 101], "reject append wait"],
    ] as const;
    for (const [sizes, expected] of rows) assertEquals(rationLog(volume(4_096), 100, 50, sizes).join(" "), expected);
  });

  it("an entry takes 32 bytes besides its data", () => {
    assertEquals(sizeInLog([proposal(new Uint8Array(5)), proposal(new Uint8Array(1))]), 70);
  });

  it("the state is kept unless the other copies are known to be intact", () => {
    const thirds = [{ isEligible: false }, { isStalled: true }, { silentMs: 5_000 }, { applied: 9 }, null];
    assertEquals(thirds.filter((third) => discards({}, third)), []);
  });

  it("the log is kept from a member's applied index", () => {
    assertEquals([needed(5_000, { space: volume(0), applied: 7 }), compaction(1_000, true, 150)], [[7], 150]);
  });
});

Deno.test("a load deletes its file only if a peer has just sent it", () => {
  const consumes = (freeBytes: number, hasCopy: boolean, hasFailedBefore: boolean): boolean =>
    consumesFile(volume(freeBytes), { size: 1_000, hasCopy, hasFailedBefore });
  assertEquals([consumes(0, true, false), consumes(9_000, true, true)], [true, true]);
  assertEquals([consumes(0, false, false), consumes(9_000, false, true)], [false, false]);
});

Deno.test("after a failed start, the unread part of a snapshot counts two to four times", () => {
  const rows = [[0, 0, 2_000], [100, 100, 1_900], [100, 300, 3_000], [100, 900, 4_500], [1_000, 1_200, 1_200]];
  for (const [readBytes, writtenBytes, stateBytes] of rows) {
    const needed = neededToStart(volume(0), { size: 1_000, readBytes, writtenBytes, insufficientBytes: writtenBytes });
    assertEquals(needed, 1.1 * stateBytes + 2_000 + volume(0).reserveBytes, `${readBytes}, ${writtenBytes}`);
  }
  const size = 1 << 30;
  const complete = { size, readBytes: size, writtenBytes: 0, insufficientBytes: 0 };
  assertEquals(neededToStart(volume(0), complete), (8 << 20) + volume(0).reserveBytes);
});

Deno.test("after a failed start, the request covers a state that was still buffered", () => {
  const failed = { size: 3_000_000, readBytes: 3_000_000, writtenBytes: 500_000, insufficientBytes: 500_000 };
  assertGreater(neededToStart(volume(0), failed), 2 * failed.size);
});

Deno.test("a volume at a quota counts as empty only if its free space hides the quota", () => {
  assertEquals([9_000, 1_600, 1_599].map((free) => atQuota(volume(free)).freeBytes), [0, 0, 1_599]);
});

Deno.test("a WAL fills a volume if it exceeds the ample free space, or a quarter of a reserve on a tight one", () => {
  const rows: readonly (readonly [freeBytes: number | undefined, walBytes: number, fills: boolean])[] = [
    [3_200, 3_200, false],
    [3_200, 3_201, true],
    [3_199, 400, false],
    [3_199, 401, true],
    [undefined, 1e9, false],
  ];
  for (const [free, walBytes, fills] of rows) {
    assertEquals(walFillsVolume(free === undefined ? free : volume(free), walBytes), fills, `${free}, ${walBytes}`);
  }
});
