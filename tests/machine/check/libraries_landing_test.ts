// `checkMachine` with real libraries, and its warnings.
import { assertEquals, assertMatch } from "@std/assert";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { ROOT } from "../../examples/manual.ts";
import { runDeno } from "../../support/process.ts";
import { VERDICTS } from "./library_machines.ts";
import { commandsOf, inPlace, jsonOf, storing } from "./machines.ts";
import { verdictOf } from "./verdict.ts";

const commands = commandsOf(50);

for (const [name, [create, verdict]] of Object.entries(VERDICTS)) {
  Deno.test(`checkMachine gives the right verdict on ${name}`, () => {
    assertMatch(verdictOf(create(), { commands }), verdict);
  });
}

Deno.test("checkMachine calls no method or getter of an instance", () => {
  let calls = 0;
  class Ledger {
    _version = 0;
    constructor(readonly items: number[] = []) {}
    toJSON() {
      return this.items;
    }
    deleteExport() {
      calls++;
    }
    get total() {
      return calls++;
    }
    equals() {
      return ++calls > 0;
    }
    *[Symbol.iterator]() {
      yield calls++;
    }
  }
  const machine = inPlace(
    new Ledger(),
    (ledger, { n }) => (ledger._version++, ledger.items.push(n)),
    jsonOf(undefined, (items) => new Ledger(items)),
  );
  assertMatch(verdictOf(machine, { commands }), /^warns.*Ledger\._version/);
  assertEquals(calls, 0);
});

Deno.test("checkMachine does not blame the snapshot for a random choice that it cannot control", () => {
  const random = seededRandom(1);
  for (let run = 0; run < 60; run++) {
    assertMatch(verdictOf(storing(() => random.next() < 0.5), { commands }), /^fails.*data outside the state/);
  }
});

Deno.test("checkMachine warns if a global is frozen", async () => {
  const program = `import { checkMachine } from "./effects/logs/public.ts";
    Object.freeze(Math);
    checkMachine({ initial: 0, apply: (sum, n) => [sum + n, null] }, { commands: [1] });`;
  assertMatch((await runDeno(["eval", program], { cwd: ROOT })).stderr, /could not vary Math\.random/);
});
