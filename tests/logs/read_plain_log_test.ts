// `readLog` of `/fold` agrees with that of `/log` on a log as it was written, and refuses a log that was changed.
import { assertEquals, assertMatch } from "@std/assert";
import { readLog as readAnyLog } from "../../effects/logs/public.ts";
import { readLog, recordLog } from "../../effects/logs/public_fold.ts";
import { Numbering } from "../../effects/recorder/numbering.ts";
import { recordWith } from "../../effects/recorder/record_log.ts";
import { createCluster } from "../../effects/testing/cluster/mod.ts";
import { fresh } from "../cli/replay/small_shell.ts";
import { left, right } from "../support/either.ts";

const TICK = { type: "Tick", random: 0 } as const;

/** Two nodes tick until they campaign, and one of them restarts. */
function linesOf(log: ReturnType<typeof recordLog>): readonly string[] {
  const nodes = [fresh(1), fresh(2)];
  for (let i = 0; i < 30; i++) [nodes[i % 2]] = log.step(nodes[i % 2], TICK);
  log.step(fresh(1), TICK);
  return log.lines;
}

const NUMBERED = linesOf(recordLog({ numbered: true }));

const LOGS: Readonly<Record<string, string | readonly string[] | Uint8Array>> = {
  "without numbers": linesOf(recordLog()),
  "with numbers": NUMBERED,
  "with repeated states": linesOf(recordWith(new Numbering("a", () => 500), {})),
  "in bytes, with Windows line ends": new TextEncoder().encode(`\ufeff${NUMBERED.join("\r\n")}\r\n`),
  "of a test cluster": createCluster(3).elect(1).crash(2).propose("a").restart(2).tick(2).messageLog(),
  "by hand, with an instant disk":
    '{"nodes":[1]}\n# a comment\n{"type":"Campaign"}\n{"type":"Propose","entries":["a"]}',
};

for (const [name, log] of Object.entries(LOGS)) {
  Deno.test(`both readers return the same events for a log ${name}`, () => {
    assertEquals(right(readLog(log)), right(readAnyLog(log)));
  });
}

Deno.test("the header of one recorder does not restart the node of another in the same output", () => {
  const lines: string[] = [];
  const logs = [1, 2].map(() => recordLog({ numbered: true, write: (line) => lines.push(line) }));
  const nodes = [fresh(1), fresh(2)];
  for (const i of [0, 1, 0]) [nodes[i]] = logs[i].step(nodes[i], TICK);
  const events = right(readLog(lines)).map(({ node, type }) => `${type} ${node}`);
  assertEquals(events, ["Started 1", "Received 1", "Started 2", "Received 2", "Received 1"]);
});

Deno.test("a log that is changed, incomplete or malformed is refused at its first such line", () => {
  const malformed = recordLog();
  malformed.step(fresh(1), { type: "Tick" } as never);
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [NUMBERED.toSpliced(4, 1), /^log:5: expected line 5 of its recorder, got line 6\. readLog of \/log/],
    [NUMBERED.map((line) => `INFO ${line}`), /^log:1: this numbered line is not as it was written/],
    [malformed.lines, /^log:2: node 1 gets a malformed Tick/],
    [['{"type":"Heartbeat","from":1,"to":2,"term":1}', '{"node":1,"type":"Campaign"}'], /must begin with a header/],
    [[], /no messages/],
  ];
  for (const [lines, reason] of cases) assertMatch(left(readLog(lines)).message, reason);
});
