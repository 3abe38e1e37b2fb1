// An object that implements an interface of an earlier release may have any field of its own.
import { assertEquals, assertGreater } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { kvStateMachine, type KvStore, memoryStore } from "../../effects/kv/mod.ts";
import { checkMessage, type Evidence, initialEvidence } from "../../effects/replay/message_log/mod.ts";
import type { TimelineSource } from "../../effects/replay/mod.ts";
import { explore } from "../../effects/testing/explore/mod.ts";
import { type ReleaseOptions, simulate } from "../../effects/testing/sim/mod.ts";
import * as raft from "../../mod.ts";
import { bytes } from "../support/bytes.ts";
import { addressOf, counter, IDS, range, right, World } from "./manual/ec0f4964/world.ts";
import type { OwnStatus } from "../../core/mod.ts";
import { landingTest } from "../support/tiers.ts";

/**
 * The members of each interface that users implement: those of the first release, and the later ones that
 * effects/runtime/node/contract/later_members.ts guards. Do not add to these lists. A new member must have a symbol as its key.
 */
const MEMBERS = {
  StateMachine: [["codec", "apply", "query", "snapshot", "restore", "durability"], [
    "due",
    "toWatchers",
    "expiredToWatchers",
    "watchedBytes",
    "digest",
    "mayGrow",
    "endsBatch",
    "merging",
  ]],
  Durability: [["index", "records", "durable", "sync"], ["wasCorrupt", "notices", "size"]],
  Codec: [["encode", "decode"], ["readsWhatItWrites", "mediaType"]],
  Storage: [["open"], ["peekIdentity"]],
  OpenStorage: [[
    "found",
    "identify",
    "write",
    "sync",
    "rememberPeer",
    "compact",
    "createSnapshot",
    "receiveSnapshot",
    "openSnapshot",
    "keepSnapshots",
    "close",
  ], ["dropSnapshots", "takeSnapshot", "createBackup", "space"]],
  SnapshotFile: [["snapshot", "size", "read", "chunks", "close"], ["prefetch"]],
  Transport: [["open"], []],
  OpenTransport: [[
    "address",
    "setPeers",
    "send",
    "flush",
    "request",
    "sendSnapshot",
    "counters",
    "violations",
    "close",
  ], ["probe", "resolve", "certificate"]],
  Disk: [["makeFolder", "list", "open", "rename", "remove", "syncFolder", "lock"], ["space"]],
  DiskFile: [["size", "read", "write", "sync", "truncate", "close"], []],
  Clock: [["now", "after", "soon"], ["date"]],
  Random: [["next", "bytes"], []],
  Logger: [["log"], []],
  Meters: [["sync", "apply"], []],
  Recorder: [["begin", "folded", "close"], []],
  NodeTracer: [["proposal"], []],
  KvStore: [["get", "scan", "count", "put", "remove", "commit", "snapshot", "restore", "durability", "close"], [
    "lengthOf",
    "lengthsOf",
    "clear",
    "keepsAttributes",
    "keepsCollections",
    "clock",
  ]],
  TimelineSource: [["name", "sequenced", "timed", "sharesId", "report", "story", "records"], []],
  Evidence: [[
    "assumptions",
    "trustsAppends",
    "checksSnapshots",
    "votersFor",
    "line",
    "terms",
    "nodes",
    "links",
    "snapshots",
  ], []],
} as const;

type Name = keyof typeof MEMBERS;

interface Interfaces {
  StateMachine: raft.StateMachine<unknown, unknown>;
  Durability: raft.Durability;
  Codec: raft.Codec<unknown>;
  Storage: raft.Storage;
  OpenStorage: raft.OpenStorage;
  SnapshotFile: raft.SnapshotFile;
  Transport: raft.Transport;
  OpenTransport: raft.OpenTransport;
  Disk: raft.Disk;
  DiskFile: raft.DiskFile;
  Clock: raft.Clock;
  Random: raft.Random;
  Logger: raft.Logger;
  Meters: raft.Meters;
  Recorder: raft.Recorder;
  NodeTracer: raft.NodeTracer;
  KvStore: KvStore;
  TimelineSource: TimelineSource;
  Evidence: Evidence;
}

type Unlisted = {
  [N in Name]: `${N}.${Exclude<keyof Interfaces[N] & string, typeof MEMBERS[N][number][number]>}`;
}[Name];

/** Fails to compile if an interface has gained a member with a string key, and names that member. */
export const NO_NEW_MEMBERS: [Unlisted] extends [never] ? true : Unlisted = true;

/** Builds frozen objects with the members of the first release, and `value` in each field that was added later. */
class OwnObjects {
  /** The names that the product has read, although no release declares them. */
  readonly unlisted = new Set<string>();

  constructor(readonly value: unknown) {}

  of<A extends object>(name: Name, inner: A): A {
    const [first, later] = MEMBERS[name];
    const member = (key: string) => {
      const value = Reflect.get(inner, key);
      return [key, typeof value === "function" ? value.bind(inner) : value];
    };
    const own = Object.freeze(Object.fromEntries([...first.map(member), ...later.map((key) => [key, this.value])]));
    return new Proxy(own, {
      get: (_, key) => {
        if (typeof key === "string" && !(key in own) && key !== "then") this.unlisted.add(`${name}.${key}`);
        return own[key];
      },
    });
  }

  environment(w: World, id: number) {
    const { clock, logger, random, transport } = w.environment(id);
    const files = raft.fileStorage("data", { disk: this.of("Disk", w.disks.get(id)!), clock });
    const openStorage = (open: raft.OpenStorage) => {
      const openSnapshot = open.openSnapshot.bind(open);
      open.openSnapshot = (at) => {
        const file = openSnapshot(at);
        return file._tag === "None" ? file : { ...file, value: this.of("SnapshotFile", file.value) };
      };
      return this.of("OpenStorage", open);
    };
    return {
      clock: this.of("Clock", clock),
      random: this.of("Random", random),
      logger: this.of("Logger", logger),
      storage: this.of<raft.Storage>("Storage", { open: () => files.open().then(E.map(openStorage)) }),
      transport: this.of<raft.Transport>("Transport", {
        open: (local, handler) => transport.open(local, handler).then(E.map((open) => this.of("OpenTransport", open))),
      }),
    };
  }
}

for (const value of [7, "text", null, new Map()]) {
  const test = (name: string, run: (w: World, own: OwnObjects) => Promise<void>) =>
    landingTest(`own fields that hold ${Deno.inspect(value)}: ${name}`, async () => {
      const [w, own] = [new World(), new OwnObjects(value)];
      await run(w, own);
      await w.close();
      assertEquals([w.errors(), [...own.unlisted]], [[], []]);
    });

  test("nodes replicate, watch, check each other and send a snapshot", async (w, own) => {
    const durability = { index: 0, records: [], durable: () => 0, sync: () => Promise.resolve(0) };
    const [leader, follower, lagging] = await w.nodes((id) => ({
      ...own.environment(w, id),
      compaction: { entries: 10 },
      integrityCheckMs: 1_000,
      stateMachine: own.of("StateMachine", counter()),
    }));
    const watch = follower.watch()[Symbol.asyncIterator]().next();
    w.isolate(lagging.id);
    for (const _ of range(30)) right(await w.wait(follower.propose(1)));
    w.network.healAll();
    assertEquals([await w.wait(lagging.read(null)), (await w.wait(watch)).value.command], [E.right(30), 1]);
    right(await w.wait(leader.backup())).close();
    await w.clock.advance(3_000);
    const stateMachine = own.of("StateMachine", { ...counter(), durability: own.of("Durability", durability) });
    const durable = await w.node(4, { ...own.environment(w, 4), cluster: { 4: addressOf(4) }, stateMachine });
    assertEquals(await w.wait(durable.propose(1)), E.right(1));
    assertEquals(durable.status().certificateExpiresAt, undefined);
  });

  test("replicate starts", async (w, own) => {
    const stores = [];
    for (const id of IDS) {
      const options = { ...w.member(id), ...own.environment(w, id), address: addressOf(id) };
      stores.push(await w.own(raft.replicate(options, (sum: number, by: number) => sum + by, 0)));
    }
    assertEquals(await w.wait(stores[0].dispatch(5)), 5);
  });

  test("a key-value store serves", async (w, own) => {
    const stateMachine = kvStateMachine(own.of("KvStore", memoryStore({ clock: w.clock })));
    const node = await w.own(
      raft.startNode({ ...w.environment(1), id: 1, cluster: { 1: addressOf(1) }, stateMachine }),
    );
    const [cf, key] = ["default", bytes("a")] as const;
    right(await w.wait(node.propose({ type: "Set", cf, key, value: key, condition: "always", returnOld: false })));
    right(await w.wait(node.read({ type: "Get", cf, keys: [key] })));
    right(await w.wait(node.propose({ type: "Delete", cf, keys: [key] })));
  });

  test("simulate runs the state machine", async (_, own) => {
    const app = { machine: () => own.of("StateMachine", counter()), command: () => 1, query: () => null };
    assertGreater(
      (await simulate(app, { seeds: 1, faults: "calm", seconds: 1, nodes: 3, clients: 1 })).requests.answered,
      0,
    );
  });
}

landingTest("a program's own field `disconnects` does not change what `explore` visits", async () => {
  const bounds = { nodes: 2, terms: 1, unreachable: 1 };
  const own = { ...bounds, disconnects: 1 };
  assertEquals((await explore(own)).states, (await explore(bounds)).states);
});

Deno.test("`checkMessage` keeps a program's own field `recent`", () => {
  const own = { ...initialEvidence(), recent: 5 };
  const [after] = checkMessage(own, { type: "RequestVoteResponse", from: 2, to: 1, term: 1, granted: true });
  assertEquals(Reflect.get(after, "recent"), 5);
});

/** The options of a local job are assignable to a record, such as the fields of a log line. */
export const asRecord = (options: Extract<raft.StartJobOptions, { local: string }>): Record<string, unknown> => options;

// A complete set of the released options must still compile.
({ faults: 6, seeds: 3 }) satisfies Required<ReleaseOptions>;
({
  type: "OwnStatus",
  corrupt: false,
  stalled: false,
  priority: 0,
  needsLease: false,
  waivesLease: false,
  leaseEndsOnDisconnect: false,
  connected: true,
  moveReason: "",
}) satisfies Required<OwnStatus>;
