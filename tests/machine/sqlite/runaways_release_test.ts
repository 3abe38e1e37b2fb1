// A statement that never ends, on real processes with default options.
import { assertEquals, assertGreater } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { tempDirectory } from "../../support/directory.ts";
import { LEDGER, Processes } from "./processes.ts";
import type { Statement } from "./scripted.ts";

const IDS = [1, 2, 3];
const PAY: Statement = ["update accounts set cents = cents + 1 where id = 0"];

function counting(limit: number): Statement {
  return ["with recursive n(i) as (select 0 union all select i + 1 from n where i < ?) select count(*) from n", limit];
}

async function started(): Promise<Processes> {
  const processes = new Processes(tempDirectory());
  await Promise.all(IDS.map((id) => processes.start(id, [LEDGER])));
  await processes.send([PAY]);
  return processes;
}

function linesWith(processes: Processes, pattern: RegExp): readonly string[] {
  return processes.lines.filter((line) => pattern.test(line));
}

async function assertCents(processes: Processes, cents: number): Promise<void> {
  for (const id of IDS) {
    const text = "select cents from accounts where id = 0";
    const read = async () => Object(await processes.ask(id, { type: "report", text })).right;
    assertEquals(await processes.until("a report", read), [{ cents }]);
  }
  assertEquals(linesWith(processes, /other rows/), []);
}

Deno.test("each node that hangs names the entry, and one restart of each fails only that command", async () => {
  await using processes = await started();
  let outcome: boolean | undefined;
  void processes.send([PAY, counting(1e15)]).then((isApplied) => outcome = isApplied);
  const restarted: number[] = [];
  await processes.until("the outcome", async () => {
    for (const line of linesWith(processes, /the command at entry \d+ has run for 10 s/).slice(restarted.length)) {
      const id = Number(line[0]);
      restarted.push(id);
      await processes.stop(id, "SIGKILL");
      await processes.start(id, [LEDGER]);
    }
    const answers = await Promise.all(IDS.map((id) => processes.ask(id, { type: "status" }, 1_000)));
    return outcome !== undefined && answers.every((answer) => answer !== null);
  }, 120_000);
  assertGreater(restarted.length, 1);
  assertEquals([outcome, new Set(restarted).size], [false, restarted.length]);
  await processes.send([PAY]);
  await assertCents(processes, 1002);
});

Deno.test("a long pause inside a command does not count as a hang, even if a kill follows", async () => {
  await using processes = await started();
  const sent = processes.send([PAY, counting(5e6)]);
  await processes.until("a blocked node", async () => await processes.ask(1, { type: "status" }, 300) === null);
  for (const child of processes.children.values()) child.kill("SIGSTOP");
  await delay(12_000);
  for (const child of processes.children.values()) child.kill("SIGCONT");
  await delay(100);
  await Promise.all(IDS.map((id) => processes.stop(id, "SIGKILL")));
  await Promise.all(IDS.map((id) => processes.start(id, [LEDGER])));
  assertEquals([await sent, linesWith(processes, /has run for|TIMED_OUT/)], [true, []]);
  await assertCents(processes, 1002);
});
