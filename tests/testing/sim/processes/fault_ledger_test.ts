import { assertEquals } from "@std/assert";
import { FaultLedger } from "./fault_ledger.ts";

type Verdict = "serves" | "may pause" | "beyond the limit";

/** Plays steps such as "lose a b" on the ready founders a, b and c. */
function verdictAfter(steps: string, expect = 3): Verdict {
  let now = 0;
  const ledger = new FaultLedger<string>({ now: () => now });
  const events: Record<string, (name: string) => void> = {
    add: (name) => ledger.added(name, { expect, isEphemeral: true }, "abc".includes(name)),
    ready: (name) => ledger.ready(name),
    crash: (name) => ledger.struck(name, "crash"),
    lose: (name) => ledger.struck(name, "loss"),
    wait: (seconds) => now += 1_000 * Number(seconds),
    delete(name) {
      ledger.closing(name);
      ledger.closed(name);
      ledger.discarded(name);
    },
  };
  for (const step of `add a b c, ready a b c, ${steps}`.split(", ")) {
    const [event, ...names] = step.split(" ");
    names.forEach(events[event]);
  }
  return ledger.isBeyondLimit ? "beyond the limit" : ledger.mustServe ? "serves" : "may pause";
}

const VERDICTS: Record<string, Verdict> = {
  "lose a": "serves",
  "lose a b": "beyond the limit",
  "lose a, crash b": "may pause",
  "lose a, wait 10, delete b, add d, ready d, add e, lose e": "serves",
  "crash a b c": "may pause",
  "crash a b, ready a": "serves",
  "lose a, add d, ready d, lose b": "serves",
  "lose a, add d, lose b": "beyond the limit",
  "add d e f, ready d e f, wait 29, lose d e f": "serves",
  "add d e f, ready d e f, wait 30, lose d e f": "beyond the limit",
  "add d e f, ready d e f, delete a, lose d e f": "beyond the limit",
  "add d, ready d, delete a, wait 30, add e f g, lose e f g": "serves",
  "delete a b": "serves",
  "lose a, wait 10, delete b": "serves",
  "lose a, wait 9, delete b": "beyond the limit",
  "lose a, wait 10, lose b": "beyond the limit",
  "crash a, delete b": "beyond the limit",
};

Deno.test("the ledger excuses only faults beyond the manual's limits", () => {
  for (const [steps, verdict] of Object.entries(VERDICTS)) assertEquals(verdictAfter(steps), verdict, steps);
  assertEquals(verdictAfter("add d e f, lose d e f", 2), "beyond the limit");
  assertEquals(verdictAfter("lose a, add d, ready d, lose b", 6), "serves");
});
