// Measures how fast a restarted follower catches up, from the log or from a snapshot.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import type { ProcessCluster } from "../processes/cluster.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";

/** The writes that a follower misses while it is down. */
export interface Backlog {
  /** The number of writes, one log entry each. */
  readonly writes: number;
  readonly valueBytes: number;
}

export interface CatchUp {
  /** Seconds from the follower's restart until it has applied the backlog. */
  readonly seconds: number;
  /** How many elections there were meanwhile. */
  readonly elections: number;
  /** Peak memory growth in MiB. Null if the OS does not report memory use. */
  readonly leaderMiB: number | null;
  readonly followerMiB: number | null;
}

/** Stops a follower, writes, starts it again, and measures until it has everything. */
export async function measureCatchUp(cluster: ProcessCluster, leader: NodeId, backlog: Backlog): Promise<CatchUp> {
  const follower = cluster.ids.find((id) => id !== leader) ?? 0;
  await cluster.stop(follower);
  await write(cluster.locationOf(leader).resp, backlog);
  const before = await status(cluster, leader);
  const [leaderRss] = [rss(cluster, leader)];
  const started = await cluster.start(follower);
  if (E.isLeft(started)) throw new Error(started.left);
  const began = performance.now();
  const followerRss = rss(cluster, follower);
  let [peakLeader, peakFollower] = [leaderRss, followerRss];
  for (;;) {
    const now = await status(cluster, follower).catch(() => null);
    peakLeader = greater(peakLeader, rss(cluster, leader));
    peakFollower = greater(peakFollower, rss(cluster, follower));
    if (now !== null && now.applied >= before.commit) break;
    if (performance.now() - began > 300_000) throw new Error("The follower has not caught up within five minutes.");
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  const seconds = (performance.now() - began) / 1_000;
  const after = await status(cluster, leader);
  return {
    seconds,
    elections: after.term - before.term,
    leaderMiB: difference(peakLeader, leaderRss),
    followerMiB: difference(peakFollower, followerRss),
  };
}

async function write(address: string, { writes, valueBytes }: Backlog): Promise<void> {
  const clients = await Promise.all(Array.from({ length: 16 }, () => RespClient.connect(address, systemClock)));
  const value = "v".repeat(valueBytes);
  let next = 0;
  await Promise.all(clients.map(async (client) => {
    if (E.isLeft(client)) throw new Error(client.left);
    while (next < writes) {
      // APPEND, because pipelined SETs would be merged into one entry.
      const burst = Array.from({ length: Math.min(64, writes - next) }, () => ["APPEND", `key${next++}`, value]);
      await Promise.all(burst.map((words) => client.right.ask(words, 30_000)));
    }
    await client.right.close();
  }));
}

async function status(cluster: ProcessCluster, id: NodeId): Promise<{ applied: number; commit: number; term: number }> {
  const response = await fetch(`http://${cluster.locationOf(id).http}/status`);
  return await response.json();
}

/** Resident memory in MiB (Linux only). */
function rss(cluster: ProcessCluster, id: NodeId): number | null {
  const process = cluster.process(id);
  if (O.isNone(process)) return null;
  try {
    const line = /VmRSS:\s+(\d+) kB/.exec(Deno.readTextFileSync(`/proc/${process.value.pid}/status`));
    return line === null ? null : Number(line[1]) / 1024;
  } catch {
    return null;
  }
}

function greater(a: number | null, b: number | null): number | null {
  return a === null || b === null ? null : Math.max(a, b);
}

function difference(a: number | null, b: number | null): number | null {
  return a === null || b === null ? null : a - b;
}
