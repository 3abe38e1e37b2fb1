// Instrumented state machines.
import { assert, assertEquals } from "@std/assert";
import { SimulatedClock } from "../../../../effects/base/clock/simulated_clock.ts";
import type { Judgement } from "../../../../effects/testing/sim/checks/guarantees.ts";
import { Replicas } from "../../../../effects/testing/sim/checks/replicas.ts";
import type { StateMachine } from "../../../../effects/machine/state_machine.ts";
import { left, right } from "../../../support/either.ts";
import { counter } from "../../../examples/counter.ts";

type Counter = StateMachine<number, number, null, number>;

function watching() {
  const violations: [Judgement, string][] = [];
  const replicas = new Replicas<number, number, null, number>((check, sentence) => violations.push([check, sentence]));
  return { violations, replicas };
}

/** Decodes and applies entries, as a node does. */
async function apply(machine: Counter, index: number, ...entries: readonly Uint8Array[]): Promise<readonly number[]> {
  const commands = entries.map((data) => {
    return right(machine.codec.command.decode(data));
  });
  return await machine.apply({ commands, index, records: () => [] });
}

Deno.test("a command carries its operation number to every node that applies it", async () => {
  const { replicas, violations } = watching();
  const [one, two] = [replicas.watch(1, counter()), replicas.watch(2, counter())];
  assert(replicas.propose(1, 5, 17), "the first operation");
  const data = one.codec.command.encode(5);
  assertEquals(await apply(two, 1, data), [5]);
  assertEquals(await apply(one, 1, data), [5]);
  assertEquals([replicas.sequence.positionOf(17), violations], [1, []]);
});

Deno.test("equal commands are distinguished even if they are encoded later", () => {
  const { replicas } = watching();
  const machine = replicas.watch(1, counter());
  assert(replicas.propose(1, 5, 17), "the first operation");
  assert(!replicas.propose(1, 5, 18), "it could be taken for operation 17");
  assert(replicas.propose(1, 5, 17), "the same operation, a second time");
  assert(replicas.propose(2, 5, 18), "another node");
  const numbers = [1, 2, 3].map(() => new DataView(machine.codec.command.encode(5).buffer).getUint32(0));
  assertEquals(numbers, [17, 17, 0]);
  replicas.withdraw(2, 18);
  assert(replicas.propose(2, 5, 19), "the one before was withdrawn");
});

Deno.test("a command without an operation number fails to decode", () => {
  const { replicas } = watching();
  left(replicas.watch(1, counter()).codec.command.decode(new Uint8Array(2)));
});

Deno.test("a read records its answer and the number of commands applied", async () => {
  const { replicas } = watching();
  const machine = replicas.watch(1, counter());
  const pending = replicas.expect(1, null);
  assertEquals([replicas.isReadPending(1, null), replicas.isReadPending(2, null)], [true, false]);
  await apply(machine, 1, machine.codec.command.encode(5));
  assertEquals(await machine.query(null), 5);
  assertEquals(pending.seen, { answer: 5, from: 1, to: 1 });
  replicas.finish(pending);
  assert(!replicas.isReadPending(1, null), "it has been answered");
});

Deno.test("a read during an apply records a range of command counts", async () => {
  const { replicas } = watching();
  const clock = new SimulatedClock();
  const bare = counter();
  const later = (): Promise<void> => new Promise((resolve) => void clock.after(10, resolve));
  const machine = replicas.watch(1, {
    ...bare,
    apply: async (batch) => {
      await later();
      return await bare.apply(batch);
    },
    query: async (query) => {
      await later();
      return await bare.query(query);
    },
  });
  const applied = apply(machine, 1, machine.codec.command.encode(5));
  const pending = replicas.expect(1, null);
  const answer = Promise.resolve(machine.query(null));
  assertEquals(await clock.waitFor(Promise.all([applied, answer])), [[5], 5]);
  assertEquals(pending.seen, { answer: 5, from: 0, to: 1 });
});

Deno.test("a snapshot carries its command count to the restored machine", async () => {
  const { replicas, violations } = watching();
  const [one, two] = [replicas.watch(1, counter()), replicas.watch(2, counter())];
  const [first, second] = [one.codec.command.encode(5), one.codec.command.encode(6)];
  await apply(one, 3, first);
  const chunks = one.snapshot();
  await two.restore(chunks, { index: 4, records: [] });
  assertEquals([await apply(one, 5, second), await apply(two, 5, second)], [[11], [11]]);
  assertEquals(violations, []);
});

Deno.test("a snapshot whose command count does not match its index fails", async () => {
  const { replicas, violations } = watching();
  const [one, two] = [replicas.watch(1, counter()), replicas.watch(2, counter())];
  await apply(one, 3, one.codec.command.encode(5));
  await apply(one, 7, one.codec.command.encode(6));
  await two.restore(one.snapshot(), { index: 4, records: [] });
  assertEquals(violations, [
    ["Equal Replicas", "node 2 restores a snapshot at index 4 that contains 2 commands, expected 1"],
  ]);
});

Deno.test("a snapshot starts immediately and is released if abandoned", async () => {
  const { replicas } = watching();
  const happened: string[] = [];
  const machine = replicas.watch(1, {
    ...counter(),
    async *snapshot() {
      try {
        happened.push("copied");
        yield new Uint8Array(1);
        yield new Uint8Array(1);
      } finally {
        happened.push("over");
      }
    },
  });
  const iterator = machine.snapshot()[Symbol.asyncIterator]();
  const first = iterator.next();
  assertEquals(happened, ["copied"]);
  await first;
  await iterator.next();
  await iterator.return?.();
  assertEquals(happened, ["copied", "over"]);
});

Deno.test("a durable machine resumes at its stored index", async () => {
  const { replicas, violations } = watching();
  const bare = counter();
  const durability = { index: 4, records: [], durable: () => 4, sync: () => Promise.resolve(4) };
  const one = replicas.watch(1, counter());
  await apply(one, 3, one.codec.command.encode(5));
  bare.apply({ commands: [5], index: 3, records: () => [] });
  const again = replicas.watch(2, { ...bare, durability });
  assertEquals(again.durability, durability);
  const next = one.codec.command.encode(6);
  assertEquals([await apply(one, 5, next), await apply(again, 5, next)], [[11], [11]]);
  assertEquals([replicas.newest(2)?.done, violations], [2, []]);
});
