// A log of raftfold 0.2.0 holds actions instead of changes. tests/compat has directories that this release has written.
import { assertEquals, assertRejects } from "@std/assert";
import { startMember } from "../../../effects/embedded/replicate/member.ts";
import { replicate, type ReplicateOptions } from "../../../effects/embedded/mod.ts";
import { StoreMachine } from "../../../effects/embedded/replicate/store_machine.ts";
import { right } from "../../support/either.ts";
import { simulatedWorld } from "./world.ts";

type Reducer = (state: number, action: number) => number;

const add: Reducer = (sum, by) => sum + by;
const rejectAll: Reducer = () => NaN;

function machineOf(reducer: (state: never, action: never) => unknown, { clock }: ReturnType<typeof simulatedWorld>) {
  return new StoreMachine(reducer as (state: unknown, action: unknown) => unknown, clock, {
    wantsEachState: () => false,
    changed() {},
    initialized() {},
    partApplied() {},
    legacyApplied() {},
  });
}

/** A stopped store whose log has the action 7. */
async function oldStore() {
  const world = simulatedWorld(1);
  const node = await world.run(startMember("store", world.options(1), machineOf(add, world)));
  right(await world.run(node.propose({ id: "a", action: 7, initial: 0 }, { idempotencyKey: "a" })));
  await world.run(node.close());
  const start = (reducer: Reducer, more: Partial<ReplicateOptions<number>> = {}) =>
    world.run(replicate({ ...more, ...world.options(1) }, reducer, 0));
  const read = async (reducer: Reducer, more: Partial<ReplicateOptions<number>> = {}): Promise<number> => {
    const store = await start(reducer, more);
    const state = await world.run(store.read());
    await world.clock.advance(8_000);
    await world.run(store.close());
    return state;
  };
  return { ...world, read, start };
}

Deno.test("a log of actions is replayed and then stored, so that the next release does not depend on them", async () => {
  const { read } = await oldStore();
  assertEquals([await read(add), await read(rejectAll, { appVersion: 1 })], [7, 7]);
});

Deno.test("the state of a log of actions is migrated once", async () => {
  const { read } = await oldStore();
  const options = { appVersion: 1, migrate: (sum: number) => sum * 10 };
  assertEquals([await read(add, options), await read(add, options)], [70, 70]);
});

Deno.test("a store stops, with its data intact, if a new appVersion rejects a logged action", async () => {
  const { read, run, start } = await oldStore();
  const store = await start(rejectAll, { appVersion: 1 });
  await run(assertRejects(() => store.stopped, Error, "previous reducer first"));
  assertEquals(await read(add, { appVersion: 1 }), 7);
});

Deno.test("a logged action that the reducer rejects is reported, if no version says whether it has changed", async () => {
  const { errors, read } = await oldStore();
  await read(rejectAll);
  assertEquals(errors.map((error) => error.includes("is now missing")), [true]);
});

Deno.test("the replay of an action refuses an undefined property, as 0.2.0 did", async () => {
  const machine = machineOf(() => ({ due: undefined }), simulatedWorld(1));
  const commands = [{ id: "a", action: null, initial: { due: 1 } }];
  const [reply] = await machine.apply({ commands, index: 1, time: 0, stamped: false, records: () => [] });
  assertEquals([reply?.reason, machine.state], ["NotSerializable", { due: 1 }]);
});
