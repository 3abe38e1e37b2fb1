// A program's error may quote a whole response, which must not become a log line.
import { assertLess, assertMatch } from "@std/assert";
import { jsonLogger, runOnLeader } from "../../../effects/mod.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";

Deno.test("a huge error of a job or a callback is truncated in the log", async () => {
  const { clock, options, run } = simulatedWorld(1);
  const lines: string[] = [];
  const logger = jsonLogger((line) => lines.push(line));
  const fail = (): never => {
    throw new Error("x".repeat(100_000));
  };
  const member = await run(runOnLeader({ ...options(1), logger, onLeaderChange: fail }, fail));
  await clock.advance(3_000);
  await run(member.close());
  assertLess(Math.max(...lines.map(({ length }) => length)), 16_000);
  for (const source of ["job failed", "onLeaderChange"]) {
    assertMatch(lines.find((line) => line.includes(source)) ?? "", /x… \(92000 more characters\)/);
  }
});
