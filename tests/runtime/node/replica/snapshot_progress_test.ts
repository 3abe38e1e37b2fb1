import { assertEquals } from "@std/assert";
import { logProgress } from "../../../../effects/runtime/node/replica/snapshot_progress.ts";

Deno.test("only a large snapshot logs its progress, once in ten seconds", () => {
  const percents = (size: number): unknown[] => {
    const logged: unknown[] = [];
    let seconds = 0;
    const report = logProgress(
      {
        clock: { now: () => 1_000 * seconds },
        logger: { log: (_level, _message, fields) => logged.push(fields?.percent) },
      },
      "loading",
      size,
    );
    while (++seconds <= 25) report(size * seconds / 25);
    return logged;
  };
  assertEquals([percents(1e9), percents(1e6)], [[40, 80], []]);
});
