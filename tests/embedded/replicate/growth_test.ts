// Growing in one deploy, and which of two clusters gives way.
import { assertEquals, assertGreater, assertRejects, assertStringIncludes } from "@std/assert";
import * as raft from "../../../mod.ts";
import { PROGRAM_COMMANDS } from "../../../effects/embedded/replicate/own_commands.ts";
import { loadRelease } from "../../compat/features/release.ts";
import { addressOf, IDS, range, World } from "./process_world.ts";
import { right } from "../../support/either.ts";
import { RELEASES } from "../../compat/releases.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

const add = (sum: number, by: number): number => sum + by;

type Store = raft.ReplicatedStore<number, number>;

/** Processes that run a store with a job, or only a job. */
class Processes extends World {
  readonly fences: number[] = [];
  readonly running = new Set<number>();
  #release: Pick<typeof raft, "fileStorage" | "replicate" | "runOnLeader"> = raft;

  options(n: number, size: number, more: object = {}) {
    const member = this.member(n, size);
    // A storage returns a `Log`, whose internal methods differ between releases.
    const storage = this.#release.fileStorage("data", { disk: this.disks.get(n), clock: this.clock });
    return { ...member, storage, address: addressOf(n), ...more };
  }

  job(n: number, size = 3, more: object = {}): Promise<raft.ClusterMember> {
    return this.#release.runOnLeader(this.options(n, size, more), this.#work(n));
  }

  store(n: number, size = 3, more: object = {}): Promise<Store> {
    return this.#release.replicate(this.options(n, size, more), add, 0, this.#work(n));
  }

  /** Runs process 1 alone, with the state 7, and stops it. */
  async original(kind: "job" | "store", more: object = {}): Promise<string | undefined> {
    const first = await this.wait(this[kind](1, 1, more));
    if ("dispatch" in first) await this.wait((first as Store).dispatch(7));
    await this.until(() => this.running.size === 1);
    const { clusterId } = first.node.status();
    await this.wait(first.close());
    return clusterId;
  }

  /** Lets processes 2 and 3 found a cluster of three without process 1, as 0.15.0 did, and stops them. */
  async foundPrematurely(
    start: (n: number) => Promise<raft.ClusterMember>,
  ): Promise<void> {
    const { clusterVersion, commit } = RELEASES["0.15.0"];
    this.#release = (await loadRelease(commit, clusterVersion, tempDirectory())).raft;
    const members = await this.all([2, 3].map(start));
    this.#release = raft;
    await this.until(() => this.running.has(2) || this.running.has(3));
    await this.clock.advance(500);
    await this.all(members.map((member) => member.close()));
  }

  #work(n: number): raft.LeaderJob {
    return (signal, fence) => {
      this.fences.push(fence);
      this.running.add(n);
      signal.addEventListener("abort", () => this.running.delete(n));
    };
  }
}

async function grow(kind: "job" | "store", hasIds: boolean, order: readonly number[], gapMs: number): Promise<void> {
  await using w = new Processes();
  const more = hasIds ? {} : { id: undefined };
  const clusterId = await w.original(kind, more);
  const starting = order.map((n, i) => w.sleep(i * gapMs).then(() => w[kind](n, 3, more)));
  const members = await w.all(starting);
  for (const member of members) await w.own(member);
  const what = `${kind}, ${hasIds ? "with" : "without"} ids, order ${order}, ${gapMs} ms apart`;
  const isVoter = ({ node }: raft.ClusterMember) =>
    node.status().clusterId === clusterId && node.status().configuration.voters.length === 3;
  await w.clock.runUntil(() => members.every(isVoter), 20_000);
  await w.clock.advance(3_000);
  assertEquals([members.map(isVoter), w.running.size], [[true, true, true], 1], what);
  assertEquals(w.errors(), [], what);
  assertEquals(w.fences, w.fences.toSorted((a, b) => a - b), what);
  if (kind === "store") assertEquals(await w.all(members.map((store) => (store as Store).read())), [7, 7, 7], what);
}

for (const kind of ["job", "store"] as const) {
  landingTest(
    `a ${kind} grows in one deploy if the original process starts last`,
    () => grow(kind, true, [2, 3, 1], 4_000),
  );

  landingTest(`a ${kind} grows in one deploy in every start order, with and without ids`, async () => {
    for (const order of [[1, 2, 3], [1, 3, 2], [2, 1, 3], [3, 1, 2], [2, 3, 1], [3, 2, 1]]) {
      for (const gapMs of [0, 700, 4_000]) for (const hasIds of [true, false]) await grow(kind, hasIds, order, gapMs);
    }
  });
}

Deno.test("requests and subscriptions continue in the original cluster, and the former data is kept", async () => {
  await using w = new Processes();
  await w.original("store");
  const store = await w.own(w.store(2));
  const seen: number[] = [];
  store.subscribe((sum) => seen.push(sum));
  const [dispatched, read] = [store.dispatch(1), store.read()];
  await w.clock.advance(3_000);
  await w.own(w.store(1));
  assertEquals(await w.wait(dispatched), 8);
  assertGreater(await w.wait(read), 6);
  assertEquals([seen, store.state], [[7, 8], 8]);
  assertStringIncludes(w.disks.get(2)!.list("data").join(), ".seg.premature-");
  await w.wait(store.close());
  await w.wait(store.stopped);
});

releaseTest("the fence rises when a stored premature cluster joins an original that was unreachable", async () => {
  await using w = new Processes();
  await w.original("job");
  await w.foundPrematurely((n) => w.job(n));
  await w.own(w.job(1));
  await w.clock.advance(3_000);
  // Probes have no node id, so only an unreachable address keeps them out.
  let isReachable = false;
  const blind = (n: number): raft.Transport => ({
    async open(local, handler) {
      const opened = await w.network.transport(addressOf(n)).open(local, handler);
      const probe = right(opened).probe!.bind(right(opened));
      right(opened).probe = (address, payload) =>
        probe(isReachable || address !== addressOf(1) ? address : "", payload);
      return opened;
    },
  });
  w.isolate(1);
  for (const n of [2, 3]) await w.own(w.job(n, 3, { transport: blind(n) }));
  await w.until(() => w.running.size === 2);
  const highest = Math.max(...w.fences);
  isReachable = true;
  w.network.healAll();
  await w.until(() => w.fences.at(-1)! > highest && w.running.size === 1);
});

releaseTest(
  "reads, a job and actions that change nothing leave a cluster premature, and a change does not",
  async () => {
    for (const by of [0, 1]) {
      await using w = new Processes();
      await w.original("store");
      await w.foundPrematurely((n) => w.store(n));
      const [second] = [await w.own(w.store(2)), await w.own(w.store(3))];
      assertEquals([await w.wait(second.read()), await w.wait(second.dispatch(by))], [0, by]);
      await w.own(w.store(1));
      await w.clock.advance(8_000);
      assertEquals(await w.wait(second.read()), by === 0 ? 7 : 1);
    }
  },
);

releaseTest("a compacted log counts as a change", async () => {
  await using w = new Processes();
  await w.original("job");
  await w.foundPrematurely((n) => w.job(n));
  const added = [
    await w.own(w.job(2, 3, { compaction: { keep: 0 } })),
    await w.own(w.job(3, 3, { compaction: { keep: 0 } })),
  ];
  await w.until(() => w.running.size === 1);
  await w.clock.advance(500);
  await w.all(added.map(({ node }) => node.compact()));
  const before = added.map(({ node }) => node);
  await w.own(w.job(1));
  await w.clock.advance(8_000);
  assertEquals([added.map(({ node }, i) => node === before[i]), w.running.size], [[true, true], 2]);
});

releaseTest("a premature store gives way to a survivor, and says why it cannot join", async () => {
  await using w = new Processes();
  const old = await w.all(IDS.map((n) => w.store(n)));
  await w.all(old.map((store) => store.dispatch(100)));
  await w.all(old.map((store) => store.close()));
  for (const n of [2, 3]) w.disks.delete(n);
  await w.foundPrematurely((n) => w.store(n));
  const [second] = [await w.own(w.store(2)), await w.own(w.store(3))];
  assertEquals(await w.wait(second.read()), 0);
  await w.own(w.store(1));
  await w.clock.advance(5_000);
  await w.wait(assertRejects(() => second.read({ timeoutMs: 2_000 }), raft.StoreError, "has not joined"));
  await w.wait(assertRejects(() => second.stopped, raft.StartFailure, "cannot rejoin"));
});

Deno.test("close ends the wait for the original cluster", async () => {
  await using w = new Processes();
  await w.original("store");
  const second = await w.own(w.store(2));
  await w.own(w.store(1, 3, { acceptJoins: false }));
  await w.until(() => w.logs.some(({ text }) => text.includes("joins it instead of founding one")));
  const read = assertRejects(() => second.read(), raft.StoreError);
  await w.takes(0, 1_000, () => second.close());
  await w.all<unknown>([second.stopped, read]);
});

Deno.test("a process with its own storage stops instead", async () => {
  await using w = new Processes();
  await w.original("job");
  const { storage } = w.environment(2);
  const second = await w.own(w.job(2, 3, { storage: { open: storage.open } }));
  await w.own(w.job(1));
  await w.wait(assertRejects(() => second.stopped, Error, "only with an empty data directory"));
});

for (const size of [1, 3]) {
  landingTest(`a job cluster of ${size} that has run with all its members survives a restore drill`, async () => {
    await using w = new Processes();
    const members = await w.all(range(size).map((n) => w.job(n, size)));
    for (const member of members) await w.own(member);
    await w.until(() => w.running.size === 1);
    await w.clock.advance(2_000);
    // The drill takes the last address. It lists the first, and keeps dialing it.
    const backedUp = await w.own(w.job(9, 1, { id: 1, cluster: [addressOf(9)] }));
    await w.until(() => w.running.has(9));
    const file = right(await w.wait(backedUp.node.backup()));
    const [bytes, shelf] = [new Uint8Array(file.size), raft.memoryDisk()];
    file.read(bytes, 0);
    file.close();
    shelf.open("backup", { create: true }).write(bytes, 0);
    await w.wait(backedUp.close());
    if (size === 3) await w.wait(members.pop()!.close());
    w.disks.delete(3);
    const cluster = new Map(IDS.map((id) => [id, addressOf(id)]));
    const restored = { id: 3, members: cluster, random: w.random() };
    right(
      await w.wait(
        raft.restoreBackup(right(raft.openBackup(shelf, "backup", w.clock)), w.environment(3).storage, restored)(),
      ),
    );
    await w.own(w.job(3));
    const before = members.map(({ node }) => node);
    await w.clock.advance(15_000);
    assertEquals([members.map(({ node }, i) => node === before[i]), w.running.size], [members.map(() => true), 1]);
    right(await w.wait(members[0].node.barrier()));
  });
}

Deno.test("only the last part of a commit with changes or keys is a program's change", () => {
  const part = (index: number, count: number, text: string) =>
    `${JSON.stringify({ writer: 1, token: "a", base: 0, index, count, turnMs: 0 })}\n${text}`;
  const commands = [
    "fence base 5",
    part(0, 0, ""),
    part(0, 2, '{"initial":'),
    part(1, 2, '0,"keys":[],"patches":[]}'),
    part(0, 1, '{"keys":[],"patches":[[]]}'),
    part(0, 1, '{"keys":[{}],"patches":[]}'),
    '{"id":"a","action":1}',
  ];
  assertEquals(commands.map((text) => PROGRAM_COMMANDS.isChange(new TextEncoder().encode(text), true, 1)), [
    false,
    false,
    false,
    false,
    true,
    true,
    true,
  ]);
});
