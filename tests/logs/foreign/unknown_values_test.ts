/** A value that a message lacks is unknown. It blames no correct node, and the check says what it has left out. */
import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { checkLog } from "../../../effects/logs/public.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { ask, firstTerm, send } from "../rpc_lines.ts";
import { PRINTERS, runOf } from "./printed_runs.ts";

const INDEX = /(?<="(?:PrevLogIndex|LastLogIndex|LeaderCommit)":)\d+/g;

const CHANGES: Readonly<Record<string, (name: string, value: string) => string>> = {
  "has an unknown name": (name, value) => `"${name.at(-1)}${name.length}":${value}`,
  "is null": (name) => `"${name}":null`,
};

/** A null index means an empty log, so it hides nothing. */
const LOGS = [
  { format: "calls in JSON", fields: ["Term", "PrevLogTerm", "LastLogTerm", "LeaderCommit"], isFromZero: false },
  { format: "calls in JSON", fields: ["Term", "PrevLogTerm", "LastLogTerm"], isFromZero: true },
  { format: "Maelstrom's messages", fields: ["Term", "PrevLogTerm", "LastLogTerm"], isFromZero: true },
  { format: "etcd's JSON", fields: ["term", "logTerm", "index"], isFromZero: false },
];

landingTest("no correct run fails if a field has an unknown name or is null, in all lines or in one", async () => {
  for (let seed = 0; seed < times(20, 2); seed++) {
    const run = await runOf(seed);
    for (const { fields, format, isFromZero } of LOGS) {
      const lines = PRINTERS[format].print(run).map((line) =>
        line.replace(INDEX, (index) => `${+index - +isFromZero}`)
      );
      assertEquals(right(checkLog(lines)).violations, []);
      for (const name of fields) {
        const field = new RegExp(`"${name}":(\\d+)`);
        const places = lines.flatMap((line, i) => field.test(line) ? [i] : []);
        for (const [how, change] of Object.entries(CHANGES)) {
          for (const only of [null, places[seed % places.length], places.at(-1 - seed % places.length)]) {
            const changed = lines.map((line, i) =>
              (only ?? i) === i ? line.replace(field, (_, value) => change(name, value)) : line
            );
            const result = checkLog(changed);
            const label = `seed ${seed}, ${format} from ${isFromZero ? 0 : 1}: ${name} ${how} in line ${only}`;
            if (E.isRight(result)) assertEquals(result.right.violations.slice(0, 1), [], label);
          }
        }
      }
    }
  }
});

Deno.test("the previous term of index 0 is unknown in a log that counts from 0", () => {
  const lines = [ask(1, 2, 1, [-1, 0]), send(1, 2, 1, [-1, 0], ["a"], -1), send(1, 2, 1, [0, 1], ["b"], 0)];
  const { verdict, violations } = right(checkLog(lines.map((line) => line.replace("prevLogTerm", "before"))));
  assertEquals([verdict, violations], ["incomplete", []]);
});

Deno.test("a request whose term is null is unreadable", () => {
  const lines = firstTerm(2, 3);
  const { incompleteBecause } = right(checkLog(lines.with(2, lines[2].replace(/"term":1/, '"term":null'))));
  assertMatch(String(incompleteBecause), /only in part \(line 3\)/);
  assertNotEquals(right(checkLog(lines)).verdict, "incomplete");
});

Deno.test("an append whose previous term is unknown still shows who leads", () => {
  const append = (from: number, to: number) =>
    send(from, to, 2, [5, 1], [], 0).replace(/"prevLogTerm":1/, '"prevLogTerm":null');
  const rulesIn = (...lines: string[]) => right(checkLog(lines)).violations.map(({ rule }) => rule);
  assertEquals(rulesIn(append(1, 2), append(1, 3)), []);
  assertEquals(rulesIn(append(1, 3), append(2, 3)), ["two-leaders"]);
});
