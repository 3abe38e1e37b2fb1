// What a leader concludes about a member that may have no room for its snapshot, and the delays between attempts.
import { assertEquals } from "@std/assert";
import {
  type FailedOffer,
  failuresBefore,
  isStranded,
  type LeaderProgress,
  mayHaveShrunk,
  type MemberProgress,
  pausesOffers,
  type RoomReport,
} from "../../../core/disk/offers.ts";
import { offerDelayMs, retryDelayMs } from "../../../core/disk/retries.ts";
import { volume } from "./volumes.ts";

Deno.test("the wait for another attempt at a snapshot doubles from a minute to an hour", () => {
  assertEquals([0, 1, 5, 6, 10_000].map((retries) => retryDelayMs(retries) / 60_000), [1, 2, 32, 60, 60]);
});

Deno.test("the pause between offers doubles, up to a second per megabyte, between five seconds and five minutes", () => {
  assertEquals([0, 1, 4, 5].map((failures) => offerDelayMs(failures, 1)), [250, 500, 4_000, 5_000]);
  assertEquals([5e6, 6e6, 299e6, 1e12].map((size) => offerDelayMs(10_000, size)), [5_000, 6_000, 299_000, 300_000]);
});

Deno.test("a member is stranded only if it has yet to load a snapshot, and may have no room for it", () => {
  const flags = { isApplying: false, isReportDue: false, waitsForRoom: false };
  const member = { ...flags, applied: 9, firstApplied: 9, match: 9, offered: 0, space: volume(5_000) };
  const leader = { compacted: 10, inherited: 5, snapshotBytes: 2_000, stateBytes: 2_000 };
  const rows: readonly (readonly [changes: Partial<MemberProgress & LeaderProgress>, isStranded: boolean])[] = [
    [{}, true],
    [{ applied: 10 }, false],
    [{ match: 10 }, false],
    [{ match: 12, offered: 12 }, true],
    [{ match: 30, offered: 12, applied: 12, compacted: 20 }, false],
    [{ match: 12, compacted: 0, inherited: 12 }, true],
    [{ match: 12, compacted: 0, inherited: 12, firstApplied: 8 }, false],
    [{ match: 12, compacted: 0, inherited: 12, space: volume(9_000) }, false],
    [{ match: 12, compacted: 0, inherited: 12, isApplying: true }, false],
    [{ isApplying: true }, true],
    [{ space: volume(6_399) }, true],
    [{ space: volume(6_400) }, false],
    [{ space: volume(6_400), stateBytes: 4_000 }, true],
    [{ snapshotBytes: 0 }, true],
    [{ space: undefined }, false],
    [{ space: volume(9_000), isReportDue: true }, true],
    [{ match: 10, isReportDue: true }, false],
    [{ waitsForRoom: true, space: volume(9_000) }, true],
    [{ waitsForRoom: true, match: 10, space: undefined }, true],
    [{ waitsForRoom: true, applied: 10 }, false],
  ];
  for (const [changes, expected] of rows) {
    assertEquals(isStranded({ ...member, ...changes }, { ...leader, ...changes }), expected, JSON.stringify(changes));
  }
});

Deno.test("a file is replaced once the state has shrunk by a tenth, or by its age if the state has no size", () => {
  const file = { size: 10e6, ageMs: 100_000, stateBytes: 1_000 };
  assertEquals([900, 899, undefined].map((bytes) => mayHaveShrunk(file, bytes)), [false, true, true]);
  assertEquals(mayHaveShrunk({ ...file, ageMs: 99_999 }, undefined), false);
  assertEquals(mayHaveShrunk({ ...file, size: 1, ageMs: 59_999 }, undefined), false);
});

Deno.test("offers pause only while the snapshot still cannot fit, or after a stream", () => {
  const failed = { at: 100, earlierFailures: 1, size: 5_000, isStream: false, stateBytes: 10_000 };
  const paused = { ...failed, space: volume(5_000), waitsForRoom: false, currentBytes: 10_000, now: 599 };
  type Situation = FailedOffer & RoomReport & { readonly currentBytes: number; readonly now: number };
  const rows: readonly (readonly [changes: Partial<Situation>, isPaused: boolean])[] = [
    [{}, true],
    [{ now: 600 }, false],
    [{ space: volume(9_000) }, false],
    [{ space: undefined }, false],
    [{ space: volume(9_000), waitsForRoom: true }, true],
    [{ currentBytes: 9_000 }, true],
    [{ currentBytes: 8_999 }, false],
    [{ isStream: true, space: undefined, now: 5_099 }, true],
    [{ isStream: true, now: 5_100 }, false],
  ];
  for (const [changes, expected] of rows) {
    const situation = { ...paused, ...changes };
    assertEquals(
      pausesOffers(situation, situation, situation.currentBytes, situation.now),
      expected,
      JSON.stringify(changes),
    );
  }
});

Deno.test("an accepted offer begins a new series of failures, unless the member says that it lacks room", () => {
  const last = { at: 100, earlierFailures: 3, size: 5_000, isStream: false, stateBytes: 5_000 };
  const [silent, waiting] = [false, true].map((waitsForRoom) => ({ space: volume(5_000), waitsForRoom }));
  assertEquals(failuresBefore(undefined, false, waiting), 0);
  assertEquals(failuresBefore(last, false, silent), 4);
  assertEquals(failuresBefore(last, true, silent), 0);
  assertEquals(failuresBefore(last, true, waiting), 4);
});
