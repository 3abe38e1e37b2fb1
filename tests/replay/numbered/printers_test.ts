/** Numbered lines behind pretty-printers that quote them in their own way, and behind filters. */
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { inspect } from "node:util";
import { checkLog, type LogReport } from "../../../effects/replay/message_log/mod.ts";
import { right } from "../../support/either.ts";
import { Processes } from "../message_log/processes.ts";
import type { Lines } from "../saved/forms.ts";
import { numbered, type Result, resultOf } from "./numbered_runs.ts";

const PRINTERS: Readonly<Record<string, (line: string) => string>> = {
  "util.inspect": (message) => inspect({ message, level: "info" }, { colors: true }),
  "a field of pino-pretty": (line) => `INFO: raft\n    line: ${JSON.stringify(line).replaceAll("\\\\", "\\")}`,
};

const reportOf = (lines: Lines): LogReport => right(checkLog(lines.join("\n")));

for (const [name, print] of Object.entries(PRINTERS)) {
  Deno.test(`commands with escapes are read through ${name}`, () => {
    const lines = numbered(new Processes().lead(1, '{"a":"}"}', "é'\n", "'`\\").files).flat();
    assertEquals(resultOf([reportOf(lines.map(print))]), { verdict: "passed", findings: [] });
    const withApplied = (text: string): Result =>
      resultOf([reportOf(['raftfold: applied 1 2 set "a"', `raftfold: applied 2 2 ${text}`, ...lines].map(print))]);
    assertEquals(withApplied('set "a"').findings, []);
    assertNotEquals(withApplied('set "b"').verdict, "passed");
    const altered = lines.map((line) => print(line.replace("u00e9", "u00e8")));
    assertEquals(resultOf([reportOf(altered)]), { verdict: "incomplete", findings: [] });
  });
}

Deno.test("the report on filtered lines blames neither rotation nor headers, and names unchecked recorders", () => {
  const cluster = new Processes().lead(1, "a");
  cluster.restart(3, "later");
  cluster.give(3, { type: "Campaign" }).settle();
  const processes = numbered(cluster.files);
  const { notes, skippedRules: [{ reason, remedy }] } = reportOf(processes.flatMap((lines) => lines.toSpliced(1, 1)));
  assertStringIncludes(reason, "no step directly follows a header");
  assertStringIncludes(String(remedy), "Keep every numbered line");
  assertStringIncludes(notes.join(), "of 3 recorders, such as p2");
});
