// No callback of a program sees the async context of another caller.
import { assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { AsyncLocalStorage } from "node:async_hooks";
import { bindContext } from "../../../effects/base/async_context.ts";
import { type Clock, jsonCodec, replicate, startNode } from "../../../mod.ts";
import { runProcess } from "../../support/process.ts";
import { bundled, RUNTIMES, testInRuntimes } from "./runtimes.ts";
import { simulatedWorld } from "./world.ts";
import { wait } from "../../../effects/base/clock/clock.ts";

const USERS = ["ann", "bob", "cy", undefined];

function setUp() {
  const world = simulatedWorld(1);
  const user = new AsyncLocalStorage<string | undefined>();
  // Real timers pass their context on.
  const clock: Clock = {
    now: () => world.clock.now(),
    after: (ms, callback) => world.clock.after(ms, bindContext(callback)),
    soon: (callback) => world.clock.soon(bindContext(callback)),
  };
  const seen = new Set<string>();
  const note = (callback: string): void => void seen.add(`${callback}: ${user.getStore()}`);
  const options = {
    ...world.options(1),
    clock,
    logger: { log: () => note("logger") },
    onLeaderChange: () => note("onLeaderChange"),
  };
  const asEachUser = <A>(call: () => Promise<A>): Promise<A[]> =>
    // An idle node is woken by its first caller.
    world.clock.advance(10).then(() => world.run(Promise.all(USERS.map((name) => user.run(name, call)))));
  return { asEachUser, note, options, run: world.run, seen, user };
}

Deno.test("a reducer and `result` run in the context of their dispatch, and a subscriber in that of `subscribe`", async () => {
  const { asEachUser, note, options, run, seen, user } = setUp();
  const name = (): string => `${user.getStore()}`;
  const store = await run(
    user.run("start", () =>
      replicate(options, (_: string, __: null) => name(), "", (_signal, _fence, store) => {
        note("job");
        user.run("run", () => store.subscribe(() => note("job's subscriber")));
      })),
  );
  user.run("stream", () => store.subscribe(() => note("subscriber")));
  for (let round = 0; round < 3; round++) {
    const results = await asEachUser(() => store.dispatch(null, { result: (state) => [state, name()] }));
    assertEquals(results, USERS.map((one) => [`${one}`, `${one}`]));
  }
  assertEquals([...seen].sort(), [
    "job's subscriber: run",
    "job: start",
    "logger: start",
    "onLeaderChange: start",
    "subscriber: stream",
  ]);
  await run(store.close());
});

Deno.test("`apply` runs in the context of the start, and `query` in that of its `read`", async () => {
  const { asEachUser, note, options, run, seen, user } = setUp();
  const node = await run(user.run("start", () =>
    startNode<number, number, null, string | undefined>({
      ...options,
      cluster: { 1: "n1:1" },
      stateMachine: {
        codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
        apply: ({ commands }) => (note("apply"), commands),
        query: () => user.getStore(),
        async *snapshot() {},
        async restore() {},
      },
    })));
  for (let round = 0; round < 3; round++) {
    await asEachUser(() => node.propose(1));
    assertEquals(await asEachUser(() => node.read(null)), USERS.map((name) => E.right(name)));
  }
  assertEquals([...seen].sort(), ["apply: start", "logger: start", "onLeaderChange: start"]);
  await run(node.close());
});

Deno.test("an action that waits for a later batch keeps its context", async () => {
  const { options, run, user } = setUp();
  const store = await run(replicate(options, (_: string, __: null) => `${user.getStore()}`, ""));
  // A repeated key ends the batch.
  const results = ["ann", "ann", "bob"].map((name) =>
    user.run(name, () => store.dispatch(null, { idempotencyKey: name }))
  );
  assertEquals(await run(Promise.all(results)), ["ann", undefined, "bob"]);
  await run(store.close());
});

Deno.test("an action that is reported as aborted has no effect, in whichever microtask the abort comes", async () => {
  const { options, run } = setUp();
  let beforeTask = (): void => {};
  const clock: Clock = { ...options.clock, soon: (callback) => options.clock.soon(() => (beforeTask(), callback())) };
  const store = await run(replicate({ ...options, clock }, (sum: number, by: number) => sum + by, 0));
  const reasons = new Set<string>();
  for (let microtasks = 0; microtasks < 12; microtasks++) {
    const before = await run(store.dispatch(0));
    await run(wait(10, clock));
    const controller = new AbortController();
    const outcome = store.dispatch(1, { signal: controller.signal }).then(() => "Applied", ({ reason }) => reason);
    beforeTask = async () => {
      for (let i = 0; i < microtasks; i++) await null;
      controller.abort();
    };
    const reason = await run(outcome);
    reasons.add(reason);
    assertEquals(await run(store.dispatch(0)), reason === "Aborted" ? before : before + 1, `${microtasks}`);
  }
  assertEquals([reasons.has("Aborted"), reasons.has("OutcomeUnknown")], [true, true]);
  await run(store.close());
});

testInRuntimes("concurrent dispatches each keep their context", async (runtime) => {
  const [command, ...args] = [...RUNTIMES[runtime](), await bundled("context_program")];
  const { stderr, stdout } = await runProcess(command, args);
  assertEquals(stdout.trim(), "ann,bob,undefined", stderr);
}, ["node", "bun"]);

testInRuntimes("a closed store leaves no async resource for Jest to report as an open handle", async (runtime) => {
  const [command, ...args] = [...RUNTIMES[runtime](), await bundled("closed_program")];
  const { stderr, stdout } = await runProcess(command, args);
  assertEquals(stdout.trim(), "0 open", stderr);
}, ["node"]);
