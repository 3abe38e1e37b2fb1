// A RaftKV follower returns and needs a snapshot, on a real volume that may have no room to load it.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import type { ProcessCluster } from "../../tools/processes/cluster.ts";
import { right, some } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { waitFor } from "../../support/wait.ts";
import { type SmallVolumes, volumeTest as test, withSmallVolumes } from "./small_volumes.ts";

const VALUE_BYTES = [10_000, 4_200, 20, 5_000, 100, 2_100, 3_000, 500, 1_000];
const DATA_BYTES = 10 << 20;

/** `RAFTFOLD_RUNS` sets the number of seeds. */
const SEEDS = Number(Deno.env.get("RAFTFOLD_RUNS") ?? times(9, 1));

/** Resolves with the reply, or with null after any error. */
async function call(cluster: ProcessCluster, id: number, name: string, args: readonly string[]): Promise<unknown> {
  const { Redis } = await import("ioredis");
  const options = { retryStrategy: () => null, enableReadyCheck: false, disconnectTimeout: 0 };
  const redis = new Redis(`redis://${cluster.locationOf(id).resp}`, options).on("error", () => {});
  return await redis.call(name, [...args]).catch(() => null).finally(() => redis.disconnect());
}

async function returnFromOutage({ cluster, shell }: SmallVolumes, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const value = "v".repeat(VALUE_BYTES[seed % VALUE_BYTES.length]);
  // Estimates matter most where the volume is a little over half full.
  const fullShare = seed % 2 === 1 ? 0.5 + 0.15 * random.next() : 0.3 + 0.6 * random.next();
  const log = (): Promise<string> => shell(3, "cat ../node-3.log");
  const served = (id: number, name: string, args: readonly string[] = []): Promise<unknown> =>
    waitFor(`${name} on node ${id}`, () => call(cluster, id, name, args), { details: log });
  const usedKib = async (): Promise<number> => parseInt(await shell(3, "df --output=used . | tail -1"));
  const resize = async (kib: number): Promise<void> =>
    assertEquals(await shell(3, `mount -o remount,size=${Math.ceil(kib)}k volume "$PWD" && echo done`), "done\n");

  let keys = 0;
  const perBatch = Math.ceil(DATA_BYTES / 50 / (value.length + 30));
  for (let i = 0; i < 50; i++) {
    await served(3, "mset", Array.from({ length: perBatch }, () => [`key:${1e6 + keys++}`, value]).flat());
  }
  // Small entries replace the large ones in the log, whose space the snapshot would otherwise get.
  for (let i = 0; i < 30; i++) await served(3, "set", [`later:${keys++}`, "v"]);
  await served(3, "raft", ["snapshot"]);
  await cluster.stop(3);
  const databaseKib = parseInt(await shell(3, "du -sk kv"));
  await resize(await usedKib() + databaseKib * (1 / fullShare - 1));
  for (let i = 0; i < 60; i++) await served(1, "set", [`later:${keys++}`, "v"]);
  for (const id of [1, 2]) await served(id, "raft", ["snapshot"]);

  /** A node that still has its snapshot file loads it at the start, and refuses to start if that does not fit. */
  async function start(): Promise<void> {
    if (E.isRight(await cluster.start(3))) return;
    assert(await grantRequest(), await log());
    right(await cluster.start(3));
  }

  let grantedMib = 0;
  async function grantRequest(): Promise<boolean> {
    const mib = Number([...(await log()).matchAll(/needs about ([\d.]+) MiB of free space/g)].at(-1)?.[1] ?? 0);
    if (mib <= grantedMib) return false;
    grantedMib = mib;
    await resize(await usedKib() + 1024 * mib);
    return true;
  }

  await start();
  for (let kills = Math.floor(3 * random.next()); kills > 0; kills--) {
    await shell(3, "timeout 8 sh -c 'until [ -s kv/*.part ]; do sleep 0.005; done'");
    await cluster.kill(3);
    await start();
  }
  if (random.next() < 0.5) {
    const leader = some(await cluster.leader({ timeoutMs: 30_000 }));
    await wait(1_000 * random.next(), systemClock);
    await cluster.kill(leader);
    await wait(3_000 * random.next(), systemClock);
    right(await cluster.start(leader));
  }
  let failedReads = 0;
  await waitFor("node 3 to catch up", async () => {
    assert(cluster.running().includes(3), await log());
    for (let i = 0; i < 20; i++) await served(1, "set", [`later:${keys++}`, value]);
    if (await call(cluster, 3, "dbsize", []) === keys) return true;
    if (++failedReads > 2) await grantRequest(); // The node first gets time to make room by itself.
    return false;
  }, { details: log });
  assertEquals(await shell(3, "ls kv | grep -e corrupt -e '^pairs-1.db$'"), "");
  await cluster.kill(3);
  right(await cluster.start(3));
  assertEquals([await served(3, "dbsize"), await served(3, "get", ["key:1000000"])], [keys, value]);
  await wait(50, systemClock); // Closed ioredis clients leave timers behind.
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`a returning follower catches up, at the latest with the space that it asks for (seed ${seed})`, () =>
    withSmallVolumes(3, 200, (volumes) => returnFromOutage(volumes, seed), ["--compact-entries", "20"]));
}
