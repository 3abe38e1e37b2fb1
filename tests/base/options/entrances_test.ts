// Every entrance and request refuses a misspelled or mistyped option, before it creates or proposes anything.
import {
  assert,
  assertEquals,
  assertGreater,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
  assertThrows,
  fail,
} from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { findInvalidOption } from "../../../core/arguments/option_check.ts";
import { options as reducerOptions } from "../../../core/options.ts";
import { httpServer, kvStateMachine, memoryStore, respServer, sqliteStore } from "../../../effects/kv/mod.ts";
import { fileRecorder } from "../../../effects/recording/public.ts";
import { connect } from "../../../effects/runtime/client/mod.ts";
import { START_JOB_OPTIONS } from "../../../effects/embedded/jobs/start_job_options.ts";
import { START_NODE_OPTIONS } from "../../../effects/runtime/node/contract/option_table.ts";
import * as raft from "../../../mod.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";

const add = (sum: number, by: number) => sum + by;
const number = raft.jsonCodec(t.number);
const codec = { command: number, reply: number, query: raft.jsonCodec(t.null), answer: number };
const counter = () => raft.stateMachineOf({ initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] });

type World = ReturnType<typeof simulatedWorld>;

const ENTRANCES: Record<string, (world: World, more: object) => Promise<{ close(): Promise<void> }>> = {
  startNode: ({ options }, more) =>
    raft.startNode({ ...options(1), cluster: { 1: "n1:1" }, stateMachine: counter(), ...more }),
  runOnLeader: ({ options }, more) => raft.runOnLeader({ ...options(1), ...more }, () => {}),
  replicate: ({ options }, more) => raft.replicate({ ...options(1), ...more }, add, 0),
};

const MISTAKES: readonly (readonly [object, string])[] = [
  [{ electionMS: 5_000 }, "Unknown option `electionMS`. Did you mean `electionMs`?"],
  [{ election_ms: undefined }, "Did you mean `electionMs`?"],
  [{ mostWaiting: 5 }, "Did you mean `maxWaiting`?"],
  [{ sessions: { rememberMS: 1 } }, "Did you mean `sessions.rememberMs`?"],
  [{ sessions: { most: 1 } }, "Unknown option `sessions.most`. The options are sessions.entries, "],
  [{ sessions: new Map([["max", 1]]) }, "`sessions` must be an object"],
  [{ compaction: { entries: "100" } }, '`compaction.entries` must be a non-negative number, got "100".'],
  [{ monitor: 9100 }, '`monitor` must be a "host:port"'],
  [{ monitor: { listen: "127.0.0.1:0", tokn: "a" } }, "Did you mean `monitor.token`?"],
  [{ monitor: { listen: "127.0.0.1:0", token: { fil: "a" } } }, "`monitor.token` must be"],
  [{ monitor: { listen: "127.0.0.1:0", hosts: "a,b" } }, "`monitor.hosts` must be an array of strings"],
  [{ fastFailover: "false" }, '`fastFailover` must be true or false, got "false".'],
  [{ leaseReads: 1 }, "`leaseReads` must be true or false, got 1."],
  [{ logger: null }, "log(level, message, fields)"],
  [{ logger: { info() {} } }, "log(level, message, fields)"],
  [{ electionMs: "0123456789abcdef0123456789abcdef" }, "got a string."],
];

for (const [name, start] of Object.entries(ENTRANCES)) {
  Deno.test(`${name} names an invalid option, and opens nothing`, async () => {
    for (const [mistake, expected] of MISTAKES) {
      const opened: string[] = [];
      const parts = Object.fromEntries(
        ["storage", "transport"].map((part) => [part, { open: () => opened.push(part) }]),
      );
      const failure = await assertRejects(() => start(simulatedWorld(1), { ...parts, ...mistake }), raft.StartFailure);
      assertStringIncludes(failure.message, expected);
      assertEquals([failure.reason.type, opened], ["Settings", []]);
    }
  });

  Deno.test(`${name} takes a logger with any other fields`, async () => {
    let lines = 0;
    const log = () => lines++;
    for (const logger of [Object.create({ log }), Object.assign(() => {}, { log }), { log, level: 3 }]) {
      const world = simulatedWorld(1);
      lines = 0;
      const started = await world.run(start(world, { logger }));
      await world.clock.advance(3_000);
      await world.run(started.close());
      assertGreater(lines, 0);
    }
  });
}

Deno.test("startJob names an invalid option", () => {
  for (const [mistake, expected] of [...MISTAKES, [{ datadir: "a" }, "Did you mean `dataDir`?"]] as const) {
    assertThrows(() => raft.startJob({ local: "reports", ...mistake }, () => {}), raft.StartFailure, expected);
  }
});

Deno.test("each option of a node or a job accepts only one type, and never null", () => {
  for (const table of [START_NODE_OPTIONS, START_JOB_OPTIONS]) {
    for (const [name, type] of Object.entries(table)) {
      const accepted = ["false", 1, true, {}, () => {}].filter((value) => type.is(value));
      assert(accepted.length <= 1 && !type.is(null), `${name} accepts ${Deno.inspect(accepted)}`);
    }
  }
});

Deno.test("the parts of a node, and its servers and clients, name an invalid option", async () => {
  const { clock, options, run } = simulatedWorld(1);
  const stateMachine = kvStateMachine(memoryStore());
  const node = await run(raft.startNode({ ...options(1), cluster: { 1: "n1:1" }, stateMachine }));
  const { storage, transport } = options(1);
  const [listen, disk] = ["127.0.0.1:0", raft.memoryDisk()];
  const functions: readonly (readonly [string, (more: object) => unknown])[] = [
    ["insecure", (more) => raft.tcpTransport({ listen, ...more })],
    ["segmentBytes", (more) => raft.fileStorage("data", { disk, ...more })],
    ["capacity", (more) => raft.memoryDisk(more)],
    ["maxDelayMs", (more) => raft.memoryNetwork(clock, raft.seededRandom(1), more)],
    ["expect", (more) => raft.discoverCluster({ peers: ["n1:1"], storage, transport, ...more })],
    ["skipEntries", (more) => raft.readHistory("data", more)],
    ["level", (more) => raft.textLogger(() => {}, more)],
    ["level", (more) => raft.jsonLogger(() => {}, more)],
    ["insecure", (more) => raft.clientHandler(node, { codec: stateMachine.codec, ...more })],
    ["timeoutMs", (more) => connect({ nodes: ["http://127.0.0.1:1"], codec, ...more })],
    ["origins", (more) => httpServer({ listen, node, clock, ...more })],
    ["readOnlyDefault", (more) => respServer({ listen, node, ...more })],
    ["quarantine", (more) => sqliteStore({ folder: "data", ...more })],
    ["durable", (more) => memoryStore(more)],
    ["payloads", (more) => fileRecorder({ disk, clock, ...more })],
    ["preVote", (more) => right(reducerOptions(more))],
  ];
  for (const [name, call] of functions) {
    await assertRejects(async () => await call({ [`${name}x`]: 1 }), Error, `Did you mean \`${name}\`?`);
    await assertRejects(async () => await call({ [name]: "false" }), Error, `\`${name}\` must be`);
  }
  await run(node.close());
});

Deno.test("a refusal never quotes a token, a password or a key, however short", () => {
  const [listen, node] = ["127.0.0.1:0", { propose() {} }] as [string, never];
  const calls = [
    () => respServer({ listen, node, password: "hunter2" as never }),
    () => httpServer({ listen, node, clock: raft.systemClock, adminToken: "hunter2" as never }),
    () => raft.clientHandler(node, { codec, token: ["hunter2"] as never }),
    () => connect({ nodes: [], codec, token: 2222 as never }),
    () => raft.tcpTransport({ listen, tls: "hunter2" as never }),
  ];
  for (const call of calls) assertNotMatch(assertThrows(call, TypeError).message, /2/);
});

const REQUEST_MISTAKES: readonly (readonly [unknown, string])[] = [
  [{ idempotencykey: "a" }, "Did you mean `idempotencyKey`?"],
  [{ timeout: 5 }, "Did you mean `timeoutMs`?"],
  [{ timeoutMs: "5" }, "`timeoutMs` must be"],
  [{ timeoutMs: NaN }, "`timeoutMs` must be"],
  [{ idempotencyKey: null }, "`idempotencyKey` must be"],
  ["order-1", "The options must be an object"],
];

Deno.test("a request of a node, a session or a client is rejected for an invalid option, and proposes nothing", async () => {
  const { options, run } = simulatedWorld(1);
  const node = await run(raft.startNode({ ...options(1), cluster: { 1: "n1:1" }, stateMachine: counter() }));
  const session = right(await run(node.openSession()));
  const client = connect({ nodes: ["http://127.0.0.1:1"], codec, fetch: () => fail("A request was sent.") });
  const requests: readonly ((options: never) => Promise<E.Either<object, unknown>>)[] = [
    (options) => node.propose(1, options),
    (options) => node.read(undefined as never, options),
    (options) => node.barrier(options),
    (options) => node.openSession(options),
    (options) => node.backup(options),
    (options) => node.resetTime(options),
    (options) => node.transferLeadership(1, options),
    (options) => node.changeMembers({ promote: [1] }, options),
    (options) => node.whileLeader(() => Promise.resolve(), options),
    (options) => session.propose(1, options),
    (options) => client.propose(1, options),
    (options) => client.read(null, options),
    async (options) => E.left((await Array.fromAsync(client.watch(options)))[0]),
  ];
  const { last } = node.status();
  for (const [mistake, expected] of REQUEST_MISTAKES) {
    for (const request of requests) {
      const { left } = await run(request(mistake as never)) as E.Left<{ reason: string; message: string }>;
      assertEquals(left.reason, "InvalidRequest", `${request}`);
      assertStringIncludes(left.message, expected);
    }
    assertThrows(() => node.watch(mistake as never), TypeError, expected);
  }
  const misspelled = await run(node.changeMembers({ delete: [1] } as never));
  assertStringIncludes(JSON.stringify(misspelled), "Unknown option `delete`");
  assertEquals(node.status().last, last);

  const shared = { idempotencyKey: "a", consistency: "stale", timeoutMs: 5_000, after: 0 } as const;
  assertEquals([await run(node.propose(1, shared)), await run(node.propose(1, shared))], [E.right(1), E.right(1)]);
  right(await run(node.read(undefined as never, shared)));
  for (const mistake of [null, { handover: false }]) await run(node.close(mistake as never));
});

Deno.test("a request of a store, also inside its job, is rejected for an invalid option", async () => {
  const { clock, options, run } = simulatedWorld(1);
  const handles: raft.ReplicatedStore<number, number>[] = [];
  const store = await run(raft.replicate(options(1), add, 0, (_signal, _fence, own) => void handles.push(own)));
  await clock.runUntil(() => handles.length > 0, 10_000);
  for (const handle of [store, handles[0]]) {
    for (const [mistake, expected] of REQUEST_MISTAKES) {
      for (const request of [() => handle.dispatch(1, mistake as never), () => handle.read(mistake as never)]) {
        assertEquals((await assertRejects(request, raft.StoreError, expected)).reason, "InvalidRequest");
      }
    }
  }
  assertEquals(await run(store.read({ idempotencyKey: "a", timeoutMs: 5_000 } as object)), 0);
  await run(store.close());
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

Deno.test("options may be inherited, also those of a request", async () => {
  for (const wrap of [asInstance, Object.create as typeof asInstance]) {
    const { options, run } = simulatedWorld(1);
    const store = await run(raft.replicate(wrap({ ...options(1), compaction: wrap({ entries: 50 }) }), add, 0));
    for (const reply of [1, undefined]) {
      assertEquals(await run(store.dispatch(1, wrap({ idempotencyKey: "a" }))), reply);
    }
    await assertRejects(() => store.read(wrap({ timeoutMs: -1 })), raft.StoreError, "`timeoutMs` must be");
    await run(store.close());
  }
  assertEquals(findInvalidOption(Object.create({ datadir: "a" }), START_JOB_OPTIONS)?.option, "datadir");
});

Deno.test("an inherited id, directory or storage is refused beside an own cluster", async () => {
  const { id, storage, ...own } = simulatedWorld(1).options(1);
  for (const [name, value] of Object.entries({ id, storage, dataDir: "data" })) {
    const options = Object.assign(asInstance({ [name]: value }), own) as never;
    await assertRejects(() => raft.replicate(options, add, 0), raft.StartFailure, `\`${name}\` must be an own field`);
    await assertRejects(() => raft.runOnLeader(options, () => {}), raft.StartFailure, "must be an own field");
  }
});

testsThatNeed("net")("a server requires a token that is a method of the options' class", async () => {
  const { clock, options, run } = simulatedWorld(1);
  const stateMachine = kvStateMachine(memoryStore());
  const node = await run(raft.startNode({ ...options(1), cluster: { 1: "n1:1" }, stateMachine }));
  class Secured {
    readonly #token = O.some("secret");
    token() {
      return this.#token;
    }
  }
  const server = right(httpServer(Object.assign(new Secured(), { clock, listen: "127.0.0.1:0", node })));
  const response = await fetch(`http://${right(await server.listening)}/status`);
  await response.text();
  await server.close();
  await run(node.close());
  assertEquals(response.status, 401);
});
