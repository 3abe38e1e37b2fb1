/** How a node handles undecodable entries, invalid messages and inconsistent storage. */
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { wait } from "../../../effects/base/clock/clock.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { describeStop, StartFailure } from "../../../effects/runtime/node/contract/failures.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { memoryStorage } from "../../../effects/runtime/storage/memory_storage.ts";
import type { Transport, TransportHandler } from "../../../effects/runtime/transport/transport.ts";
import { opened } from "../storage/opening.ts";
import { persistOf } from "../storage/persists.ts";
import { Cluster } from "./cluster.ts";
import { Counter } from "./counter.ts";
import { landingTest } from "../../support/tiers.ts";

Deno.test("an undecodable committed entry stops the node", async () => {
  const machine = new Counter();
  const { command, reply } = machine.codec;
  const decode = (bytes: Uint8Array): E.Either<string, number> =>
    E.filterOrElse((by: number) => by !== 13, () => "13 is no number")(command.decode(bytes));
  Object.assign(machine, { codec: { command: { ...command, decode, readsWhatItWrites: true }, reply } }); // a false claim
  const cluster = new Cluster(1);
  const node = await cluster.start(1, { stateMachine: machine });
  await cluster.leader();
  const outcome = await cluster.waitFor(node.propose(13));
  assertEquals(E.isLeft(outcome) && outcome.left.type, "Unknown");
  const reason = await cluster.waitFor(node.stopped);
  const { term } = node.status();
  const message = `Cannot read the committed entry 3 (term ${term}): 13 is no number. ` +
    "If a release has changed the `commandCodec` or its schema, start the previous release. If no fix is possible, " +
    "start all of them with `skipEntries: [3]`, or run `recover --skip-entry 3` on each.";
  assertEquals(reason, { type: "StateMachineFailed", message });
});

Deno.test("an exception in due() stops the node but not the process", async () => {
  const cluster = new Cluster(1);
  const due = (): number => {
    throw new Error("no calendar");
  };
  const node = await cluster.start(1, { stateMachine: Object.assign(new Counter(), { due }) });
  await cluster.leader();
  const [reason] = await cluster.waitFor(Promise.all([node.stopped, node.propose(1)]));
  assertEquals(reason, { type: "StateMachineFailed", message: "no calendar" });
});

Deno.test("a node refuses to start on inconsistent storage and names the inconsistency", async () => {
  const storage = memoryStorage();
  const before = await opened(storage);
  before.write([persistOf({ hardState: { term: 1, vote: O.none, commit: 5 } })]); // but there are no entries
  await before.sync();
  await before.close();
  const cluster = new Cluster(1);
  cluster.storages.set(1, storage);
  const failure = await assertRejects(() => cluster.start(1), StartFailure);
  assertStringIncludes(failure.message, "Cannot start: the stored state is inconsistent");
  assertEquals(failure.reason.type === "Contradiction" && failure.reason.error, {
    type: "CommitOutOfRange",
    commit: 5,
    first: 0,
    last: 0,
  });
  await (await opened(storage)).close(); // the failed start released the storage
});

Deno.test("a node with a missing log or missing state refuses to start and gives the remedy", async () => {
  const durability = { index: 5, records: [], durable: () => 5, sync: () => Promise.resolve(5) };
  const remedy = "remove the node from the cluster, and add it under a new id with an empty data directory.";
  const noLog = await assertRejects(
    () => new Cluster(1).start(1, { stateMachine: Object.assign(new Counter(), { durability }) }),
    StartFailure,
  );
  assertStringIncludes(noLog.message, "the log ends at 0, but the state machine has applied entries up to 5");
  assertStringIncludes(noLog.message, remedy);

  const cluster = new Cluster(1);
  const stateMachine = Object.assign(new Counter(), { durability: { ...durability, index: 0 } });
  const node = await cluster.start(1, { stateMachine, compaction: { entries: 4 } });
  await cluster.leader();
  for (let i = 0; i < 10; i++) await cluster.waitFor(node.propose(1));
  await cluster.stop(1);
  const noState = await assertRejects(() => cluster.start(1), StartFailure);
  assertStringIncludes(
    noState.message,
    "the state machine lacks those entries. Start the node with its original store",
  );
  assertStringIncludes(noState.message, remedy);
});

Deno.test("an invalid peer message is refused and logged, and closes its connection", async () => {
  const cluster = new Cluster(3);
  const handlers: TransportHandler[] = [];
  const transport: Transport = {
    open(local, handler) {
      handlers.push(handler);
      return cluster.network.transport("node-1").open(local, handler);
    },
  };
  const logged: unknown[] = [];
  const logger = { log: (_level: string, ...rest: unknown[]) => void logged.push(rest) };
  const node = await cluster.start(1, { transport, logger });
  const [handler] = handlers;
  handler.admit({ id: 2, incarnation: "0000000000000002", address: O.none });
  await cluster.clock.advance(10); // waits for node 2's incarnation to be fsynced
  const violations: string[] = [];
  const { term } = node.status();
  const message = { type: "Heartbeat", from: 2, to: 1, term: term + 1, commit: 0.5, read: O.none } as const;
  handler.receive(2, [message], (reason) => void violations.push(reason));
  assertEquals(violations, ["Heartbeat: NotAWholeNumber"]);
  assertEquals(logged.at(-1), ["A message was refused", { message: "Heartbeat", reason: "NotAWholeNumber" }]);
  assertEquals(node.status().counters.refused, 1);
  await cluster.close();
});

Deno.test("meters receive fsync and apply latencies in milliseconds", async () => {
  const cluster = new Cluster(1);
  const disk = memoryDisk({ onSync: () => wait(40, cluster.clock, new AbortController().signal) });
  const synced: number[] = [];
  const applied: number[] = [];
  const meters = { sync: (ms: number) => void synced.push(ms), apply: (ms: number) => void applied.push(ms) };
  const machine = new Counter();
  const apply = machine.apply.bind(machine);
  machine.apply = async (batch) => {
    await wait(25, cluster.clock, new AbortController().signal);
    return apply(batch);
  };
  const storage = fileStorage("data", { disk, clock: cluster.clock });
  const node = await cluster.start(1, { storage, meters, stateMachine: machine });
  await cluster.leader();
  await cluster.waitFor(node.propose(1));
  assertEquals([...new Set(synced)], [40]);
  assertEquals(Math.max(...applied), 25);
  await cluster.close();
});

Deno.test("the description of a data fault includes the remedy", () => {
  const older = describeStop({ type: "Fault", reason: { type: "CommitBeyondLog", commit: 7, last: 5 } });
  assertStringIncludes(older, "its data is older than it was: the log ends at 5");
  assertStringIncludes(older, '(Fault {"type":"CommitBeyondLog",');
  const odd = describeStop({ type: "Fault", reason: { type: "PersistedFromTheFuture", term: 3 } });
  assertStringIncludes(odd, "its stored state is inconsistent. Keep the data directory and the logs for a bug report");
});

landingTest("a peer may connect while a node whose disk has failed waits for its state machine to stop", async () => {
  const cluster = new Cluster(3);
  let isBroken = false;
  const disk = memoryDisk({ onSync: () => isBroken ? Promise.reject(new Error("I/O error")) : Promise.resolve() });
  const counter = new Counter();
  const apply = counter.apply.bind(counter);
  const stateMachine = Object.assign(counter, {
    apply: (batch: Parameters<typeof apply>[0]) => wait(20_000, cluster.clock).then(() => apply(batch)),
  });
  const node = await cluster.start(1, { stateMachine, storage: fileStorage("data", { disk, clock: cluster.clock }) });
  for (const id of [2, 3]) await cluster.start(id);
  await cluster.leader();
  await cluster.waitFor(cluster.node(2).propose(1));
  await cluster.clock.advance(200);
  isBroken = true;
  await cluster.waitFor(cluster.node(2).propose(1));
  await cluster.stop(3);
  await cluster.start(3);
  assertEquals((await cluster.waitFor(node.stopped)).type, "StorageFailed");
  await cluster.close();
});
