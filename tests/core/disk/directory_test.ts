// Both sides of the intervals at which a node checks its data directory.
import { assertEquals } from "@std/assert";
import { isCheckDue, raisesAlarm, UNCHECKED, withCheck } from "../../../core/disk/directory.ts";

Deno.test("a node checks its directory at once, and then more often while it gets writes", () => {
  const checks = withCheck(UNCHECKED, false, 1_000);
  assertEquals(isCheckDue(UNCHECKED, "idle", 0), true);
  assertEquals([1_099, 1_100].map((now) => isCheckDue(checks, "writing", now)), [false, true]);
  assertEquals([2_999, 3_000].map((now) => isCheckDue(checks, "idle", now)), [false, true]);
});

Deno.test("a directory raises the alarm once every check for two seconds has missed it", () => {
  const rows: readonly (readonly [lostAt: readonly number[], foundAt: readonly number[], raises: boolean])[] = [
    [[], [0, 2_000], false],
    [[0, 1_999], [], false],
    [[0, 1_000, 2_000], [], true],
    [[0, 2_000], [1_000], false],
    [[0, 2_000], [2_100], false],
  ];
  for (const [lostAt, foundAt, raises] of rows) {
    const times = [...lostAt, ...foundAt].sort((a, b) => a - b);
    const checks = times.reduce((checks, now) => withCheck(checks, lostAt.includes(now), now), UNCHECKED);
    assertEquals(raisesAlarm(checks), raises, `lost at ${lostAt}, found at ${foundAt}`);
  }
});
