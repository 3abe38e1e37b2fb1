// Habits of programs that no release may break: set-up between our calls, classes as options, stubs and own files.
import { assertEquals, assertObjectMatch, assertRejects, assertStrictEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { replicate, runOnLeader, startNode } from "../../effects/mod.ts";
import { httpServer, kvStateMachine, memoryStore } from "../../effects/kv/mod.ts";
import { logDirectory, markRestored } from "../../effects/runtime/backup/restored_directory.ts";
import { right } from "../support/either.ts";
import { testsThatNeed } from "../support/permissions.ts";
import { Counter } from "../runtime/node/counter.ts";
import { simulatedWorld } from "../runtime/replicate/world.ts";
import { pipeWorld } from "../runtime/transport/pipes.ts";
import { tempDirectory } from "../support/directory.ts";
import { landingTest } from "../support/tiers.ts";

const add = (sum: number, by: number) => sum + by;

/** The states that a subscriber gets after a restart with the state 7, on a transport that allows early elections. */
async function statesAfterRestart(lateMs: number, { hasJob = false, readsFirst = false } = {}): Promise<number[]> {
  const world = pipeWorld();
  const { clock } = world;
  const options = { ...simulatedWorld(1).options(1), cluster: ["node-1:1"], clock, transport: world.transport(1) };
  const first = await clock.waitFor(replicate(options, add, 0));
  await clock.waitFor(first.dispatch(7).then(first.close));
  const store = await clock.waitFor(
    replicate(options, add, 0, hasJob ? (_signal, _fence, run) => run.read().then(() => run.dispatch(1)) : undefined),
  );
  if (readsFirst) await clock.waitFor(store.read());
  await clock.advance(lateMs);
  const states: number[] = [];
  store.subscribe((state) => states.push(state));
  await clock.advance(3_000);
  await clock.waitFor(store.close());
  return states;
}

landingTest("a program that awaits its own set-up after a restart still gets the current state once", async () => {
  for (const lateMs of [0, 50, 300, 700, 1_990]) assertEquals(await statesAfterRestart(lateMs), [7], `${lateMs} ms`);
  assertEquals(await statesAfterRestart(700, { hasJob: true }), [8]);
});

Deno.test("a subscription after a read, or long after the restart, gets only new states", async () => {
  assertEquals(await statesAfterRestart(50, { readsFirst: true }), []);
  assertEquals(await statesAfterRestart(2_010), []);
});

/** An instance whose options are getters of its class, beside a getter that raftfold must not call. */
function asInstance<Options extends object>(options: Options): Options {
  class Config {
    get databaseUrl(): never {
      throw new Error("DATABASE_URL is not set");
    }
  }
  for (const [name, value] of Object.entries(options)) {
    Object.defineProperty(Config.prototype, name, { get: () => value });
  }
  return new Config() as Options;
}

for (const [form, wrap] of [["getters", asInstance], ["inherited", Object.create as typeof asInstance]] as const) {
  Deno.test(`options may be ${form}`, async () => {
    const { options, run } = simulatedWorld(3);
    const alone = (id: number) => ({ ...options(id), cluster: { [id]: `n${id}:1` }, leaderPriority: 7 });
    const node = await run(startNode(wrap({ ...alone(1), maxCommandBytes: 1, stateMachine: new Counter() })));
    assertObjectMatch(await run(node.propose(1_000_000)), { left: { reason: "TooLarge" } });
    const store = await run(replicate(wrap(alone(2)), add, 0));
    const job = await run(runOnLeader(wrap(alone(3)), () => {}));
    for (const one of [node, store.node, job.node]) assertEquals(one.status().members[0].leaderPriority, 7);
    await assertRejects(() => run(store.read(wrap({ signal: AbortSignal.abort() }))));
    await run(Promise.all([node.close(), store.close(), job.close()]));
  });
}

Deno.test("a class's own members are not taken for options, and do not move a store", async () => {
  const { errors, options, run } = simulatedWorld(1);
  const calls: string[] = [];
  const methods = ["listen", "join", "recorder", "meters", "clients", "onLeaderChange"]
    .map((name) => [name, () => calls.push(name)]);
  const own = { ...Object.fromEntries(methods), seeds: 3, tracer: {}, electionMs: "500", address: "Main Street 1" };
  const store = await run(replicate(Object.assign(Object.create(own), options(1)), add, 0));
  assertEquals([await run(store.dispatch(1)), calls, store.node.status().leader?.address], [1, [], "n1:1"]);
  assertEquals(errors, ["The option `address` is ignored, because it is inherited. To use it, make it a plain field."]);
  await run(store.close());
});

Deno.test("a class's getter that throws fails the start only if the cluster is a getter too", async () => {
  const { errors, options, run } = simulatedWorld(3);
  class Settings {
    get sessions(): never {
      throw new Error("not connected");
    }
  }
  const alone = (id: number) => ({ ...options(id), cluster: { [id]: `n${id}:1` } });
  const started = [
    await run(startNode(Object.assign(new Settings(), alone(1), { stateMachine: new Counter() }))),
    await run(replicate(Object.assign(new Settings(), alone(2)), add, 0)),
    await run(runOnLeader(Object.assign(new Settings(), alone(3)), () => {})),
  ];
  await run(Promise.all(started.map((one) => one.close())));
  assertEquals(errors, started.map(() => "The option `sessions` is ignored, because its getter failed."));
  const inherited = Object.create(Object.assign(new Settings(), alone(1)));
  await assertRejects(() => run(runOnLeader(inherited, () => {})), Error, "not connected");
});

testsThatNeed("net")("a server requires a token that is a getter", async () => {
  const { clock, options, run } = simulatedWorld(1);
  const stateMachine = kvStateMachine(memoryStore());
  const node = await run(startNode({ ...options(1), cluster: { 1: "n1:1" }, stateMachine }));
  const secured = asInstance({ token: () => O.some("secret") });
  const server = right(httpServer(Object.assign(secured, { clock, listen: "127.0.0.1:0", node })));
  const response = await fetch(`http://${right(await server.listening)}/status`);
  await response.text();
  await server.close();
  await run(node.close());
  assertEquals(response.status, 401);
});

Deno.test("a transfer with a short timeout succeeds while a founder listens", async () => {
  const world = pipeWorld();
  const { clock } = world;
  const place = { address: "node-1:1", cluster: ["node-1:1"], clock, transport: world.transport(1) };
  const store = await clock.waitFor(replicate({ ...simulatedWorld(1).options(1), ...place }, add, 0));
  assertEquals(store.node.status().forming?.state, "Listening");
  assertEquals(right(await clock.waitFor(store.node.transferLeadership(1, { timeoutMs: 50 }))), 1);
  await clock.waitFor(store.close());
});

Deno.test("JavaScript may pass `dispatch` to `map`, also while a founder listens", async () => {
  const world = pipeWorld();
  const { clock } = world;
  const place = { address: "node-1:1", cluster: ["node-1:1"], clock, transport: world.transport(1) };
  const store = await clock.waitFor(replicate({ ...simulatedWorld(1).options(1), ...place }, add, 0));
  const dispatch: (action: number) => Promise<number> = store.dispatch;
  assertEquals(await clock.waitFor(Promise.all([1, 2, 3].map(dispatch))), [1, 3, 6]);
  await clock.waitFor(store.close());
});

Deno.test("the timeout of a read may be a getter", async () => {
  const { clock, options, run } = simulatedWorld(3);
  const store = await run(replicate(options(1), add, 0));
  const began = clock.now();
  await assertRejects(() => run(store.read(asInstance({ timeoutMs: 300 }))));
  assertEquals(Math.round((clock.now() - began) / 1_000), 0);
  await run(store.close());
});

Deno.test("a program's own `monitor` is ignored unless it holds a host:port", async () => {
  for (const monitor of ["http://127.0.0.1:9090", "udp://[::1]:8125", "daily at 10:30", { listen: "tcp://a:1" }]) {
    const { errors, options, run } = simulatedWorld(1);
    const store = await run(replicate({ ...options(1), monitor }, add, 0));
    assertEquals([await run(store.dispatch(1)), errors.length], [1, 1]);
    await run(store.close());
  }
});

Deno.test("a test can replace the node of a handle, and put it back", async () => {
  const { options, run } = simulatedWorld(2);
  for (const handle of [await run(replicate(options(1), add, 0)), await run(runOnLeader(options(2), () => {}))]) {
    for (const node of [{}, handle.node]) assertStrictEquals(Object.assign(handle, { node }).node, node);
    Object.create(handle).node = {};
    assertEquals(typeof handle.node.status, "function");
    await run(handle.close());
  }
});

testsThatNeed("read", "write")("only a restored log moves a program's data to raft/", () => {
  const directory = tempDirectory();
  const write = (path: string) => Deno.writeTextFileSync(`${directory}/${path}`, "Copied back on Monday.\n");
  Deno.mkdirSync(`${directory}/RESTORED`);
  assertEquals(logDirectory(directory), directory);
  Deno.removeSync(`${directory}/RESTORED`);
  write("RESTORED");
  Deno.mkdirSync(`${directory}/raft`);
  write("raft/notes.txt");
  assertEquals(logDirectory(directory), directory);
  markRestored(directory);
  assertEquals(logDirectory(directory), `${directory}/raft`);
  write("raft/log-1.seg");
  write("RESTORED");
  assertEquals(logDirectory(directory), `${directory}/raft`, "an edited note");
});
