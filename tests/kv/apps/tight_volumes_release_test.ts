// Snapshots on tight volumes cost neither data nor service: RaftKV processes on real volumes, under the scenario and the
// invariants of `runtime/node/replica/tight_volumes/`.
//
// `RAFTFOLD_SEED` sets the first seed, and `RAFTFOLD_RUNS` the number of seeds.
import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import type { ProcessCluster } from "../../tools/processes/cluster.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { type Reply, ReplyError } from "../../../effects/testing/processes/resp_reply.ts";
import {
  CATCHES_UP,
  COSTS_LITTLE,
  KEEPS_DATA,
  KEEPS_QUORUM,
} from "../../runtime/node/replica/tight_volumes/invariants.ts";
import { some } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { waitFor } from "../../support/wait.ts";
import { type SmallVolumes, volumeTest as test, withSmallVolumes } from "./small_volumes.ts";

const FIRST_SEED = Number(Deno.env.get("RAFTFOLD_SEED") ?? 1);
const RUNS = Number(Deno.env.get("RAFTFOLD_RUNS") ?? times(30, 1));

const SIZES = [1, 2, 3, 5, 3];
const VALUE_BYTES = [10_000, 4_200, 100, 2_100, 3_000, 500, 1_000];
const VOLUME_MIB = 200;

/** The data before the outage. As much again is written during it, twice. */
const DATA_KIB = 3 << 10;

/**
 * A node's first replica check ends within this time after its last entry, and the next follows a minute later. Each reads
 * as much as three snapshots, which is no cost of the lagging node.
 */
const FIRST_REPLICA_CHECK_MS = 12_000;

/** For each stage of a snapshot, whether it shows on the leader, and the shell's test for it. */
const STAGES = [
  [true, "ls raft/making-*.part"],
  [false, "ls raft/incoming-*.part"],
  [false, "find raft -name 'incoming-*.part' -size +0 | grep ."],
  [false, "ls kv/*.part"],
] as const;
const FAULTS = ["moveLeader", "removeLeader", "removeLeader", "removeFollower", "killLeader", "killLagging"] as const;

class Scenario {
  readonly #cluster: ProcessCluster;
  readonly #shell: SmallVolumes["shell"];
  readonly #random: Random;
  readonly #value: string;
  #voters: readonly number[];
  #lagging: readonly number[] = [];
  /** The lagging nodes whose whole volume is smaller than the snapshot. */
  readonly #hopeless = new Set<number>();
  /** The length of each node's log when it last got space. */
  readonly #grantedAt = new Map<number, number>();
  #keys = 0;

  constructor({ cluster, shell }: SmallVolumes, seed: number) {
    [this.#cluster, this.#shell, this.#random, this.#voters] = [cluster, shell, seededRandom(seed), cluster.ids];
    this.#value = "v".repeat(VALUE_BYTES[seed % VALUE_BYTES.length]);
  }

  /** Nodes that kept their data in memory start together with SQLite, so each has only a snapshot file. */
  async startTogether(switchStore: () => void): Promise<void> {
    const cluster = this.#cluster;
    await this.#write(DATA_KIB);
    for (const id of cluster.ids) await this.#compact(id);
    await cluster.kill(...cluster.ids);
    switchStore();
    for (const id of cluster.ids) await this.#leaveFree(id, 300 + 2 * DATA_KIB * this.#random.next());
    const isKilled = cluster.ids.map(() => this.#random.next() < 0.3);
    await Promise.all(cluster.ids.map(async (id, i) => {
      const starting = cluster.start(id);
      if (isKilled[i]) await this.#until(id, "ls kv/*.part").then(() => cluster.kill(id));
      await starting;
      await this.#start(id);
    }));
    await this.checkData();
  }

  /** A minority misses entries that the others compact. Of two nodes, one becomes a learner for that. */
  async outage(): Promise<void> {
    const cluster = this.#cluster;
    const leader = await this.#leader();
    this.#lagging = cluster.ids.filter((id) => id !== leader).slice(cluster.ids.length === 5 ? -2 : -1);
    if (cluster.ids.length === 2) {
      const [id] = this.#lagging;
      await this.#served(leader, "RAFT", "MEMBER", "LEARNER", `${id}`, cluster.locationOf(id).peer);
      this.#voters = [leader];
    }
    for (const id of this.#lagging) await this.#compact(id);
    await cluster.stop(...this.#lagging);
    await this.#write(2 * DATA_KIB);
    for (const id of cluster.running()) await this.#compact(id);
    for (const id of this.#lagging) {
      const usedKib = await this.#usedKib(id);
      const totalKib = usedKib + 300 + 6 * DATA_KIB * this.#random.next() ** 2;
      await this.#resize(id, totalKib);
      // The old state can be deleted, but the log cannot.
      if (totalKib - parseInt(await this.#shell(id, "du -sk raft")) < 2.5 * DATA_KIB) this.#hopeless.add(id);
    }
    await Promise.all(this.#lagging.map((id) => this.#start(id)));
  }

  async strike(): Promise<void> {
    if (this.#lagging.length === 0) return;
    const cluster = this.#cluster;
    const [fault, target, [isOnLeader, probe]] = [this.#pick(FAULTS), this.#pick(this.#lagging), this.#pick(STAGES)];
    if (this.#random.next() < 0.3) await this.#grantRequest(target);
    const leader = await this.#leader();
    await this.#until(isOnLeader ? leader : target, probe);
    const follower = this.#voters.find((id) => id !== leader && !this.#lagging.includes(id));
    if (fault === "killLeader" || fault === "killLagging") {
      const id = fault === "killLeader" ? leader : target;
      await cluster.kill(id);
      await this.#start(id);
    } else if (follower === undefined) return;
    else if (fault === "moveLeader") await this.#call(leader, "RAFT", "TRANSFER", `${follower}`);
    else if (this.#voters.length > 2) await this.#remove(leader, fault === "removeLeader" ? leader : follower);
  }

  async checkCost(): Promise<void> {
    if (this.#hopeless.size === 0) return;
    await wait(FIRST_REPLICA_CHECK_MS, systemClock);
    const peers = this.#cluster.running().filter((id) => !this.#lagging.includes(id));
    const readKib = async (): Promise<number> => {
      const counts = peers.map((id) => this.#shell(id, `grep rchar /proc/${some(this.#cluster.process(id)).pid}/io`));
      return (await Promise.all(counts)).reduce((sum, line) => sum + Number(line.split(" ")[1]) / 1024, 0);
    };
    const before = await readKib();
    await wait(4_000, systemClock);
    const copies = (await readKib() - before) / (3 * DATA_KIB);
    assertLessOrEqual(copies, 6 * this.#lagging.length, `${COSTS_LITTLE}, but they read ${copies} snapshots`);
  }

  /** The first request may precede any attempt to load, and is then only an estimate. */
  async provideRoom(): Promise<void> {
    let requests = 0;
    const details = async (): Promise<string> =>
      (await Promise.all(this.#lagging.map((id) => this.#log(id)))).join("\n");
    await waitFor(CATCHES_UP, async () => {
      let isDone = true;
      for (const id of this.#lagging) {
        assert(this.#cluster.running().includes(id), `${CATCHES_UP} without a restart:\n${await this.#log(id)}`);
        if (await this.#call(id, "DBSIZE") === this.#keys) continue;
        isDone = false;
        if (await this.#grantRequest(id)) requests++;
      }
      assertLessOrEqual(requests, 2 * this.#lagging.length, `${CATCHES_UP}:\n${await details()}`);
      return isDone;
    }, { details });
  }

  /** The room for a snapshot need not suffice for further writes, so all volumes are enlarged first. */
  async checkData(): Promise<void> {
    for (const id of this.#cluster.ids) await this.#resize(id, VOLUME_MIB << 10);
    await this.#served(await this.#leader(), "SET", `key:${1e6 + this.#keys++}`, "v");
    for (const id of this.#cluster.running()) {
      const found = [await this.#served(id, "DBSIZE"), await this.#served(id, "GET", "key:1000000")];
      assertEquals(found, [this.#keys, this.#value], KEEPS_DATA);
    }
  }

  async #remove(leader: number, removed: number): Promise<void> {
    const reply = await this.#call(leader, "RAFT", "MEMBER", "REMOVE", `${removed}`);
    const voters = this.#voters.filter((id) => id !== removed);
    const needsHopeless = 2 * voters.filter((id) => this.#hopeless.has(id)).length >= voters.length;
    const isRefused = reply instanceof ReplyError && reply.message.includes("would lose the quorum");
    assert(!needsHopeless || reply !== "OK", `${KEEPS_QUORUM}: the voters ${voters} need ${[...this.#hopeless]}`);
    if (isRefused || needsHopeless) return;
    // After any other error, the outcome is unknown.
    if (reply !== "OK") await this.#served(voters[0], "RAFT", "MEMBER", "REMOVE", `${removed}`, "FORCE");
    this.#voters = voters;
    this.#lagging = this.#lagging.filter((id) => id !== removed);
    await this.#cluster.kill(removed);
  }

  /** A node may refuse to start, but then keeps its snapshot, and starts with the space that it asks for. */
  async #start(id: number): Promise<void> {
    if (E.isRight(await this.#cluster.start(id))) return;
    await this.#cluster.kill(id);
    assert(await this.#shell(id, "ls raft/*.snapshot") !== "", `${KEEPS_DATA}:\n${await this.#log(id)}`);
    const isStarted = await this.#grantRequest(id) && E.isRight(await this.#cluster.start(id));
    assert(isStarted, `${CATCHES_UP}:\n${await this.#log(id)}`);
  }

  /** Returns false if the node has asked for nothing since it last got space. */
  async #grantRequest(id: number): Promise<boolean> {
    const log = await this.#log(id);
    const request = [...log.slice(this.#grantedAt.get(id)).matchAll(/needs about ([\d.]+) MiB of free space/g)].at(-1);
    if (request === undefined) return false;
    this.#grantedAt.set(id, log.length);
    this.#hopeless.delete(id);
    const [totalKib, kib] = [await this.#df(id, "size"), await this.#usedKib(id) + 1024 * Number(request[1])];
    if (kib > totalKib) await this.#resize(id, kib);
    return kib > totalKib;
  }

  /** Ends with small entries, because the large ones would otherwise stay in the log. */
  async #write(kib: number): Promise<void> {
    const leader = await this.#leader();
    const perBatch = Math.ceil(1024 * kib / 20 / (this.#value.length + 11));
    for (let i = 0; i < 20; i++) {
      const pairs = Array.from({ length: perBatch }, () => [`key:${1e6 + this.#keys++}`, this.#value]);
      await this.#served(leader, "MSET", ...pairs.flat());
    }
    for (let i = 0; i < 45; i++) await this.#served(leader, "SET", `key:${1e6 + this.#keys++}`, "v");
  }

  async #compact(id: number): Promise<void> {
    await this.#served(id, "DBSIZE");
    await this.#served(id, "RAFT", "SNAPSHOT");
  }

  async #call(id: number, ...words: readonly string[]): Promise<Reply | undefined> {
    const client = await RespClient.connect(this.#cluster.locationOf(id).resp, systemClock);
    if (E.isLeft(client)) return undefined;
    const outcome = await client.right.ask(words, words[0] === "DBSIZE" ? 2_000 : 20_000);
    await client.right.close();
    return outcome.type === "Reply" ? outcome.reply : undefined;
  }

  #served(id: number, ...words: readonly string[]): Promise<unknown> {
    return waitFor(`${words[0]} on node ${id}`, async () => {
      const reply = await this.#call(id, ...words);
      return reply instanceof ReplyError ? undefined : reply;
    }, { details: () => this.#log(id) });
  }

  async #leader(): Promise<number> {
    return some(await this.#cluster.leader({ timeoutMs: 30_000 }));
  }

  /** Waits until a shell command succeeds on a node, or for two seconds. */
  async #until(id: number, command: string): Promise<void> {
    await this.#shell(id, `timeout 2 sh -c "until ${command}; do sleep 0.005; done" >/dev/null 2>&1`);
  }

  #log(id: number): Promise<string> {
    return Deno.readTextFile(this.#cluster.locationOf(id).log);
  }

  #usedKib(id: number): Promise<number> {
    return this.#df(id, "used");
  }

  async #df(id: number, column: "size" | "used"): Promise<number> {
    return parseInt(await this.#shell(id, `df -k --output=${column} . | tail -1`));
  }

  async #leaveFree(id: number, kib: number): Promise<void> {
    await this.#resize(id, await this.#usedKib(id) + kib);
  }

  async #resize(id: number, kib: number): Promise<void> {
    assertEquals(
      await this.#shell(id, `mount -o remount,size=${Math.ceil(kib)}k volume "$PWD" && echo done`),
      "done\n",
    );
  }

  #pick<A>(choices: readonly A[]): A {
    return choices[Math.floor(this.#random.next() * choices.length)];
  }
}

for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS; seed++) {
  const nodes = SIZES[seed % SIZES.length];
  // The cluster reads its flags at each start of a node.
  const flags = ["--compact-entries", "20", "--store", "memory"];
  test(`snapshots on tight volumes cost RaftKV neither data nor service (seed ${seed})`, () =>
    withSmallVolumes(nodes, VOLUME_MIB, async (volumes) => {
      const scenario = new Scenario(volumes, seed);
      await scenario.startTogether(() => flags.splice(-1, 1, "sqlite"));
      if (nodes === 1) return;
      await scenario.outage();
      for (let faults = 0; faults < 2; faults++) await scenario.strike();
      await scenario.checkCost();
      await scenario.provideRoom();
      await scenario.checkData();
    }, flags));
}
