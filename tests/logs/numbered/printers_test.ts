/** Numbered lines behind pretty-printers and file formats that quote or split them in their own way, and behind filters. */
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { inspect } from "node:util";
import { checkLog, type LogReport } from "../../../effects/logs/public.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { Processes } from "../processes.ts";
import { type Lines, wrapped } from "../saved/forms.ts";
import { numbered, type Result, resultOf } from "./numbered_runs.ts";
import { LOGGERS } from "./properties.ts";

const PRINTERS: Readonly<Record<string, (line: string) => string>> = {
  "util.inspect": (message) => inspect({ message, level: "info" }, { colors: true }),
  "a field of pino-pretty": (line) => `INFO: raft\n    line: ${JSON.stringify(line).replaceAll("\\\\", "\\")}`,
};

const PASSED: Result = { verdict: "passed", findings: [] };
const INCOMPLETE: Result = { verdict: "incomplete", findings: [] };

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

const ENTITIES: Readonly<Record<string, string>> = { "&": "amp", "<": "lt", ">": "gt", '"': "quot", "'": "apos" };

const XML: Readonly<Record<string, (text: string) => string>> = {
  "named entities": (text) => text.replace(/[&<>"']/g, (char) => `&${ENTITIES[char]};`),
  "numbered entities, also for line breaks": (text) => text.replace(/[&<>"'\n]/g, (char) => `&#${char.charCodeAt(0)};`),
  "hexadecimal entities": (text) => text.replace(/[&<>"']/g, (char) => `&#x${char.charCodeAt(0).toString(16)};`),
  "plain quotes": (text) => text.replace(/[&<>]/g, (char) => `&${ENTITIES[char]};`),
  "CDATA": (text) => `<![CDATA[${text.replaceAll("]]>", "]]]]><![CDATA[>")}]]>`,
};

landingTest("numbered lines are read in a JUnit report and in a CSV export, also inside a logger's JSON", () => {
  const lines = numbered(new Processes().lead(1, '<a b="">&amp;', "]]>,'").files).flat();
  const forms = {
    ...XML,
    "CSV": (text: string) => text.replaceAll('"', '""').replace(/.+/g, '1,"$&",""'),
    "one CSV cell": (text: string) => `1,"${text.replaceAll('"', '""')}"`,
  };
  for (const [name, quote] of Object.entries(forms)) {
    const resultWith = (some: Lines): Result =>
      resultOf([reportOf([`<system-out>${quote(some.join("\n"))}</system-out>`])]);
    assertEquals(resultWith(lines), PASSED, name);
    assertEquals(resultWith(lines.map((msg) => JSON.stringify({ msg }))), PASSED, `${name}, in JSON`);
    assertEquals(resultWith(lines.map((line) => line.replace("<a", "<b"))), INCOMPLETE, `${name}, altered`);
  }
});

Deno.test("a line of CSV or XML may be inside a record, or split", () => {
  const lines = numbered(new Processes().lead(1, 'é"').files).flat();
  for (const quoted of [lines.map(LOGGERS.CSV), lines.map(LOGGERS.XML)]) {
    assertEquals(resultOf([reportOf(quoted.map((line) => JSON.stringify({ log: `${line}\n` })))]), PASSED);
    assertEquals(resultOf([reportOf(wrapped(quoted, 71))]), PASSED);
  }
});

landingTest("a split line is joined without the prefix of each part, wherever it is split", () => {
  const lines = numbered(new Processes().lead(1, '\\"{ 12: info', "x".repeat(200)).files).flat();
  for (
    const logger of [String, (line: string) => `info: ${line}`, (msg: string) => JSON.stringify({ level: 30, msg })]
  ) {
    for (const width of [70, 71, 72, 73]) {
      const parts = wrapped(lines.map(logger), width).map((part, i) => `[kv "${i}"] 00:23:${i % 60}: ${part}`);
      assertEquals(resultOf([reportOf(parts)]), PASSED);
      if (width === 70) assertEquals(resultOf([reportOf(parts.filter((part) => !/: x{70}$/.test(part)))]), INCOMPLETE);
    }
  }
});
