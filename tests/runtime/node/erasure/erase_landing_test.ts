// `erase()` in simulated time, on disks in memory whose every byte is searched.
import { assertEquals, assertGreater, assertLess, assertMatch } from "@std/assert";
import { contentOf } from "../../../../effects/base/disk/content_of.ts";
import * as raft from "../../../../effects/mod.ts";
import { startNodeHandle } from "../../../../effects/runtime/start_node.ts";
import { left, right } from "../../../support/either.ts";
import { times } from "../../../support/times.ts";

const NAME = "Quillfeather";

/** Sets or deletes a customer, and replies with the name and the number of commands so far. */
type Command = readonly [id: number, name: string | null];
type State = { readonly names: Record<number, string>; readonly count: number };
type Node = raft.RaftNode<Command, string, null, State>;

function customers(): raft.StateMachine<Command, string, null, State> {
  return raft.stateMachineOf({
    initial: { names: {}, count: 0 } as State,
    apply({ count, names: { ...names } }: State, [id, name]: Command): [State, string] {
      if (name === null) delete names[id];
      else names[id] = name;
      return [{ names, count: count + 1 }, `${name} ${count}`];
    },
  });
}

class World implements AsyncDisposable {
  readonly clock = new raft.SimulatedClock();
  readonly random = raft.seededRandom(1);
  readonly network = raft.memoryNetwork(this.clock, this.random, { minDelayMs: 0.2, maxDelayMs: 1 });
  readonly disks = new Map<number, raft.MemoryDisk>();
  readonly nodes = new Map<number, Node>();

  constructor(readonly ids: readonly number[]) {}

  /** The name is in the log and a snapshot of every member, but no longer in the state. */
  static async afterDelete(size: number, options?: raft.RequestOptions, disk?: raft.MemoryDisk): Promise<World> {
    const world = new World(Array.from({ length: size }, (_, i) => i + 1));
    if (disk !== undefined) world.disks.set(size, disk);
    for (const id of world.ids) await world.start(id);
    await world.propose(1, [1, NAME], options);
    for (const node of world.nodes.values()) await world.clock.waitFor(node.barrier().then(() => node.compact()));
    await world.propose(1, [1, null]);
    await world.clock.advance(100);
    assertEquals(world.holders(), world.ids);
    return world;
  }

  async start(id: number, maxVersion?: number): Promise<void> {
    const { clock, random } = this;
    const disk = this.disks.get(id) ?? raft.memoryDisk();
    this.disks.set(id, disk);
    const starting = startNodeHandle({
      id,
      cluster: new Map(this.ids.map((member) => [member, `n${member}`])),
      storage: raft.fileStorage("raft", { disk, clock }),
      transport: this.network.transport(`n${id}`),
      stateMachine: customers(),
      logger: raft.silentLogger,
      clock,
      random,
    }, { maxVersion });
    this.nodes.set(id, await clock.waitFor(starting));
  }

  async stop(id: number): Promise<void> {
    await this.clock.waitFor(this.node(id).close({ transferLeadership: false }));
    this.nodes.delete(id);
  }

  node(id: number): Node {
    return this.nodes.get(id)!;
  }

  async propose(id: number, command: Command, options?: raft.RequestOptions): Promise<string> {
    return right(await this.clock.waitFor(this.node(id).propose(command, { timeoutMs: 20_000, ...options })));
  }

  async erase(id: number, options?: raft.RequestOptions): Promise<raft.Erasure> {
    return right(await this.clock.waitFor(this.node(id).erase(options)));
  }

  /** The members that have the name in a file. */
  holders(): readonly number[] {
    return this.ids.filter((id) => hasName(this.disks.get(id)!));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const id of [...this.nodes.keys()]) await this.stop(id);
  }
}

function hasName(disk: raft.MemoryDisk): boolean {
  const decoder = new TextDecoder("latin1");
  return disk.list("raft").some((name) => decoder.decode(contentOf(disk.open(`raft/${name}`))).includes(NAME));
}

Deno.test("erase removes a name from all files, also after a power failure, while every member answers", async () => {
  await using world = await World.afterDelete(3);
  let isErasing = true;
  let count = 2;
  const load = world.ids.map(async (id) => {
    for (; isErasing; count++) right(await world.node(id).propose([2, "Bob"], { timeoutMs: 500 }));
  });
  const { copies, unfinished } = await world.erase(2);
  const survivors = world.ids.filter((id) => hasName(world.disks.get(id)!.crash(world.random)));
  isErasing = false;
  await world.clock.waitFor(Promise.all(load));
  assertEquals([unfinished, copies, world.holders(), survivors], [[], [], [], []]);
  // No member has needed a snapshot to catch up.
  assertEquals(world.ids.map((id) => world.node(id).status().counters.snapshotsSent), [0, 0, 0]);
  for (const id of world.ids) await world.stop(id);
  for (const id of world.ids) await world.start(id);
  assertEquals(right(await world.clock.waitFor(world.node(3).read(null))), { names: { 2: "Bob" }, count });
});

Deno.test("a stored reply serves retries for its retention period, and its command is never repeated", async () => {
  const key = { idempotencyKey: "sign-up" };
  await using world = await World.afterDelete(3, key);
  const erasing = world.node(1).erase();
  await world.clock.advance(40_000);
  assertEquals(await world.propose(2, [1, NAME], key), `${NAME} 0`);
  await world.stop(3); // It restarts with the wait in progress.
  await world.start(3);
  assertEquals([right(await world.clock.waitFor(erasing)).unfinished, world.holders()], [[], []]);
  assertEquals(left(await world.clock.waitFor(world.node(3).propose([1, NAME], key))).type, "Unknown");
  assertEquals(right(await world.clock.waitFor(world.node(3).read(null))), { names: {}, count: 2 });
});

Deno.test("frequent calls under a load with keys all end", async () => {
  await using world = await World.afterDelete(1, { idempotencyKey: "sign-up" });
  let ended = 0;
  for (let i = 0; i < 8; i++) {
    await world.propose(1, [2, "Bob"], { idempotencyKey: `key ${i}` });
    void world.node(1).erase().then((result) => ended += Number(right(result).unfinished.length === 0));
    await world.clock.advance(20_000);
  }
  assertGreater(ended, 3);
  await world.clock.advance(100_000);
  assertEquals([ended, world.holders()], [8, []]);
});

Deno.test("a member that is down is named, and erases when it is back", async () => {
  await using world = await World.afterDelete(3);
  await world.stop(3);
  await world.propose(1, [2, "Bob"]);
  const { unfinished } = await world.erase(1);
  assertEquals([unfinished.map(({ member }) => member), world.holders()], [[3], [3]]);
  assertMatch(unfinished[0].reason, /does not answer/);
  await world.start(3);
  await world.clock.advance(10_000);
  assertEquals(world.holders(), []);
});

Deno.test("a member without room says so, and a later call succeeds", async () => {
  await using world = await World.afterDelete(3);
  const disk = world.disks.get(3)!;
  disk.resize(disk.used());
  const { unfinished } = await world.erase(1);
  assertEquals([unfinished.map(({ member }) => member), world.holders()], [[3], [3]]);
  assertMatch(unfinished[0].reason, /disk is (nearly )?full/);
  disk.resize(1 << 30);
  await world.clock.advance(10_000);
  assertEquals([(await world.erase(1)).unfinished, world.holders()], [[], []]);
});

Deno.test("the result names a file that a repair has kept, and a timeout the members that have not finished", async () => {
  await using world = await World.afterDelete(1, { idempotencyKey: "sign-up" });
  const early = await world.erase(1, { timeoutMs: 1_000 });
  assertEquals([early.unfinished.map(({ member }) => member), world.holders()], [[1], [1]]);
  world.disks.get(1)!.open("raft/log-0000000001.seg.corrupt", { create: true }).close();
  assertEquals((await world.erase(1)).copies, [{ member: 1, place: "the file raft/log-0000000001.seg.corrupt" }]);
});

Deno.test("a leader whose last entries were never committed still erases them", async () => {
  await using world = await World.afterDelete(3, { idempotencyKey: "sign-up" });
  const leader = world.ids.find((id) => world.node(id).status().role === "leader")!;
  const others = world.ids.filter((id) => id !== leader);
  const erasing = world.node(others[0]).erase();
  await world.clock.advance(40_000);
  world.network.partition([[leader], others]);
  // They fill the first segment, whose deletion then waits for an index that the new leader's log does not reach.
  for (let i = 0; i < 100; i++) void world.node(leader).propose([1, NAME.repeat(100)], { timeoutMs: 1_000 });
  for (let i = 0; i < 5; i++) await world.clock.waitFor(world.node(leader).propose([1, NAME], { timeoutMs: 50 }));
  await world.clock.advance(4_000);
  world.network.healAll();
  assertEquals([right(await world.clock.waitFor(erasing)).unfinished, world.holders()], [[], []]);
});

Deno.test("erase is refused until every member supports it", async () => {
  await using world = new World([1]);
  await world.start(1, 10);
  const error = left(await world.clock.waitFor(world.node(1).erase()));
  assertEquals(error.type === "Rejected" && error.reason, "NotReleased");
});

Deno.test("a power failure at any operation of an erasure loses nothing, and the erasure then finishes", async () => {
  const random = raft.seededRandom(2);
  const images: raft.MemoryDisk[] = [];
  let isErasing = false;
  const disk: raft.MemoryDisk = raft.memoryDisk({
    onOperation() {
      for (let i = 0; isErasing && i < times(10, 1); i++) images.push(disk.crash(random));
    },
  });
  {
    await using world = await World.afterDelete(1, {}, disk);
    await world.propose(1, [2, "Bob"]);
    const { last } = world.node(1).status();
    const erasing = world.node(1).erase();
    await world.clock.runUntil(() => world.node(1).status().commit > last, 1_000);
    isErasing = true;
    await world.clock.waitFor(erasing);
    isErasing = false;
  }
  assertGreater(images.length, 20);
  assertLess(images.filter(hasName).length, images.length);
  for (const image of images) {
    await using world = new World([1]);
    world.disks.set(1, image);
    await world.start(1);
    await world.clock.advance(3_000);
    assertEquals(right(await world.clock.waitFor(world.node(1).read(null))), { names: { 2: "Bob" }, count: 3 });
    assertEquals(hasName(image), false);
  }
});
