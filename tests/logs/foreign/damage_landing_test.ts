// A damaged log of a correct run yields no violation, and no hint that the intact log does not yield.
import { assert, assertEquals, assertGreater } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import { COMPLETE_LOG_RULES } from "../../../effects/checks/safety/rules.ts";
import { checkLog, type LogReport } from "../../../effects/logs/public.ts";
import { right } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { goTest } from "../tinykv_lines.ts";
import { type Printer, PRINTERS, runOf } from "./printed_runs.ts";

type Lines = readonly string[];

/** Returns a random integer below `limit`. */
type Random = (limit: number) => number;

function randomFrom(seed: number): Random {
  const values = fc.sample(fc.noBias(fc.nat()), { seed, numRuns: 200 });
  let next = 0;
  return (limit) => values[next++ % values.length] % limit;
}

/** A field's name, and its value if that is a scalar or a flat list. */
const FIELD = /"?\b([A-Za-z_]{2,})"?[:=](?:"?\w+"?(?![\w[])|\[[^\]]*\])?[ ,]?/g;

function editField(line: string, random: Random, edit: (field: string, name: string) => string): string {
  const fields = [...line.matchAll(FIELD)];
  if (fields.length === 0) return line;
  const { 0: field, 1: name, index } = fields[random(fields.length)];
  return line.slice(0, index) + edit(field, name) + line.slice(index + field.length);
}

/** Damage that leaves a trace. Each function changes line `at`. */
const DAMAGE: Readonly<Record<string, (lines: Lines, at: number, random: Random, printer: Printer) => Lines>> = {
  "cut": (lines, at, random, { isDelimited }) =>
    lines.with(at, lines[at].slice(0, 3 + random(lines[at].length - 3)) + (isDelimited ? "" : "…")),
  "joined with the next one": (lines, at) => lines.toSpliced(at, 2, lines.slice(at, at + 2).join("")),
  "replaced by an ellipsis": (lines, at, random) => lines.toSpliced(at, 1 + random(5), "[...]"),
  "given a misspelled field": (lines, at, random) =>
    lines.with(at, editField(lines[at], random, (field, name) => field.replace(name, `${name}z`))),
  "robbed of a field": (lines, at, random, { printsZeros }) =>
    printsZeros ? lines.with(at, editField(lines[at], random, () => "")) : lines,
};

/** Null if the log is refused, which blames nobody. */
function reportOf(lines: Lines): LogReport | null {
  const result = checkLog(lines);
  return E.isRight(result) ? result.right : null;
}

function assertNoViolation(report: LogReport | null, label: string): void {
  assertEquals(report?.violations.slice(0, 1).map(({ line, message }) => `${line}: ${message}`) ?? [], [], label);
}

const RUNS = await Promise.all(Array.from({ length: times(6, 2) }, (_, seed) => runOf(seed)));

for (const [format, printer] of Object.entries(PRINTERS)) {
  // A failed test lowers the thresholds of the hints, so that a single missed line can cause one.
  const inTest = (lines: Lines): Lines => format === "raftfold" ? lines : goTest("TestRun", "FAIL", ...lines);

  describe(`a correct run in ${format}`, () => {
    it("is read completely", () => {
      for (const run of RUNS) {
        const { leaders, notes, violations } = right(checkLog(printer.print(run)));
        assertEquals([violations, notes], [[], []]);
        assertGreater(leaders.length, 0);
      }
    });

    it("yields no violation and no new hint if a line is damaged", () => {
      for (const [seed, run] of RUNS.entries()) {
        const [lines, random] = [printer.print(run), randomFrom(seed)];
        const known = right(checkLog(inTest(lines))).hints.map(({ kind }) => kind);
        for (const [name, damage] of Object.entries(DAMAGE)) {
          for (let i = 0; i < times(8, 1); i++) {
            // Hints look at the end of a log.
            const at = lines.length - 1 - random(i % 2 === 0 ? lines.length : Math.min(12, lines.length));
            const damaged = damage(lines, at, random, printer);
            const [report, label] = [reportOf(inTest(damaged)), `seed ${seed}, line ${at + 1} ${name}: ${damaged[at]}`];
            assertNoViolation(report, label);
            const added = report?.hints.filter(({ kind }) => !known.includes(kind) && kind !== "last-step") ?? [];
            assertEquals(added.map(({ message }) => message), [], label);
          }
        }
      }
    });

    it("yields no violation if its ends are dropped, or another run is appended", () => {
      for (const [seed, run] of RUNS.entries()) {
        const [lines, random] = [printer.print(run), randomFrom(seed)];
        assertNoViolation(reportOf(lines.slice(random(20), lines.length - random(20))), `seed ${seed}, excerpt`);
        const both = [...lines, ...printer.print(RUNS[(seed + 1) % RUNS.length])];
        // A default log shows a new cluster by its start lines.
        if (!format.includes("default")) assertNoViolation(reportOf(both), `seed ${seed}, concatenated`);
      }
    });

    // Such a log is exactly that of a node that acts without the dropped message, so the rules for complete logs apply.
    it("breaks only the rules for complete logs if lines vanish without a trace", () => {
      for (const [seed, run] of RUNS.entries()) {
        const report = reportOf(printer.print(run).filter((_, i) => (i + seed) % 11 > 0));
        for (const { message, rule } of report?.violations ?? []) {
          assert(COMPLETE_LOG_RULES.includes(rule) || format === "raftfold", `seed ${seed}: ${message}`);
        }
      }
    });
  });
}
