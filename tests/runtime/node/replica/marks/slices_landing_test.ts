// A periodic mark hashes a large state in slices, and commands wait for it instead of finishing it at once.
import { assertGreater, assertLess } from "@std/assert";
import type * as raft from "../../../../../effects/mod.ts";
import { type Machine, PERIOD_MS, Service } from "./service.ts";

const ITEMS = 50_000;

Deno.test("a command that triggers a mark does not block the event loop for the whole hash", async () => {
  await using service = new Service({ size: 1 });
  const reads = { total: 0, inTurn: 0, maxInTurn: 0 };
  // Each read of an item takes a microsecond, and each timer begins a turn of the event loop.
  const clock: raft.Clock = {
    now: () => service.clock.now() + reads.total / 1_000,
    date: () => service.clock.date(),
    soon: (work) => service.clock.soon(work),
    after: (ms, work) =>
      service.clock.after(ms, () => {
        reads.inTurn = 0;
        work();
      }),
  };
  const counted = () => Array.from({ length: ITEMS / 100 }, () => countedRow());
  function countedRow() {
    return new Proxy(Array(100).fill(0), {
      get(target, key) {
        reads.total++;
        reads.maxInTurn = Math.max(reads.maxInTurn, ++reads.inTurn);
        return Reflect.get(target, key);
      },
    });
  }
  const machine: Machine = {
    initial: { rows: {} },
    apply(state) {
      state.rows.items ??= counted();
      return [state, null];
    },
  };
  await service.start(1, machine, { clock });
  const writeFor = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 100) {
      await service.propose(1);
      await service.clock.advance(100);
    }
  };
  await writeFor(3_000); // The search for values that no snapshot holds comes first.
  const before = reads.total;
  reads.maxInTurn = 0;
  await writeFor(2 * PERIOD_MS);
  assertGreater(reads.total - before, ITEMS);
  assertLess(reads.maxInTurn, (reads.total - before) / 4);
});
