// The two scripted cluster tests of TinyKV. They run on simulated nodes and on real processes.
import { assert, assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { ColumnFamily } from "../../../effects/kv/mod.ts";
import type { TrialCluster } from "../../tools/trials/cluster.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { right } from "../../support/either.ts";

/** A retrying client that can also read a node's local state. */
export interface StoreClient {
  put(key: string, value: string, cf?: ColumnFamily): Promise<void>;
  delete(key: string, cf?: ColumnFamily): Promise<void>;
  get(key: string, cf?: ColumnFamily): Promise<Option<string>>;
  /** A key's local value: null if it is missing, undefined if the node does not answer. */
  local(id: NodeId, key: string, cf?: ColumnFamily): Promise<string | null | undefined>;
  status(id: NodeId): Promise<LogStatus>;
}

/** The log fields of a node's status. */
export interface LogStatus {
  /** The first index that is not compacted. */
  readonly first: number;
  readonly applied: number;
  /** The newest snapshot; 0 if there is none. */
  readonly snapshot: number;
}

/** The maximum number of polls and the delay between them. */
const MAX_POLLS = 1_200;
const POLL_MS = 50;

/** TestOnePartition2B, with five nodes: a minority neither writes nor reads, and catches up when the partition heals. */
export async function onePartition(cluster: TrialCluster, client: StoreClient): Promise<void> {
  const { ids } = cluster;
  const leader = await leaderOf(cluster);
  const others = ids.filter((id) => id !== leader);
  const [majority, minority] = [[leader, ...others.slice(0, 2)], others.slice(2)];

  partition(cluster, majority, minority);
  await client.put("k1", "v1");
  assertEquals(await client.get("k1"), O.some("v1"));
  for (const id of minority) await mustHave(cluster, client, { id, key: "k1", value: null });
  for (const id of majority) await mustHave(cluster, client, { id, key: "k1", value: "v1" });
  cluster.links.heal();

  // Put the current leader in the minority.
  const old = await leaderOf(cluster);
  const companion = majority.find((id) => id !== old) ?? leader;
  await mustHave(cluster, client, { id: old, key: "k1", value: "v1" });
  partition(cluster, [old, companion], ids.filter((id) => id !== old && id !== companion));
  assertEquals(await client.get("k1"), O.some("v1"));
  await client.put("k1", "changed");
  for (const id of [old, companion]) assertEquals(await client.local(id, "k1"), "v1");
  cluster.links.heal();

  await client.put("k2", "v2");
  await mustHave(cluster, client, { id: old, key: "k2", value: "v2" });
  await mustHave(cluster, client, { id: old, key: "k1", value: "changed" });
}

/**
 * TestOneSnapshot2C, with three nodes that snapshot every ten entries and retain one: a partitioned node receives a
 * snapshot that replaces its state.
 */
export async function oneSnapshot(cluster: TrialCluster, client: StoreClient): Promise<void> {
  const cf = "lock";
  await client.put("k1", "v1", cf);
  await client.put("k2", "v2", cf);
  await mustHave(cluster, client, { id: 1, key: "k1", value: "v1", cf });
  await mustHave(cluster, client, { id: 1, key: "k2", value: "v2", cf });
  // Check that nothing was compacted too early. TinyKV's logs start after index 5, ours after index 0.
  for (const id of cluster.ids) {
    const { first, snapshot } = await client.status(id);
    assertEquals({ first, snapshot }, { first: 1, snapshot: 0 }, `node ${id}`);
  }

  partition(cluster, [1], [2, 3]);
  for (let i = 100; i < 115; i++) await client.put(`k${i}`, `v${i}`, cf);
  await client.delete("k2", cf);
  const { applied } = await client.status(1);
  for (const id of [2, 3]) {
    await until(cluster, `node ${id} cuts its log`, async () => (await client.status(id)).first > applied + 1);
  }
  assertEquals(await client.local(1, "k100", cf), null);
  cluster.links.heal();

  await mustHave(cluster, client, { id: 1, key: "k100", value: "v100", cf });
  assertEquals(await client.local(1, "k1", cf), "v1");
  await mustHave(cluster, client, { id: 1, key: "k2", value: null, cf }); // a snapshot replaces, it does not merge
  assert((await client.status(1)).first > applied + 1, "it was a snapshot that came, not entries");

  await cluster.kill(1);
  right(await cluster.start(1));
  await mustHave(cluster, client, { id: 1, key: "k1", value: "v1", cf });
  for (const id of cluster.ids) {
    await until(cluster, `node ${id} has cut its log`, async () => {
      const { first, applied } = await client.status(id);
      return applied - (first - 1) <= 20;
    });
  }
}

async function leaderOf(cluster: TrialCluster): Promise<NodeId> {
  const leader = await cluster.leader({ timeoutMs: MAX_POLLS * POLL_MS });
  assert(O.isSome(leader), "there is a leader");
  return leader.value;
}

/** Cuts every link between a node of one side and a node of the other. */
function partition(cluster: TrialCluster, side: readonly NodeId[], other: readonly NodeId[]): void {
  for (const a of side) {
    for (const b of other) {
      cluster.links.set(a, b, { isCut: true });
      cluster.links.set(b, a, { isCut: true });
    }
  }
}

/** Waits until a node's local store has `value` under a key, or lacks the key if `value` is null. */
async function mustHave(
  cluster: TrialCluster,
  client: StoreClient,
  { id, key, value, cf }: {
    readonly id: NodeId;
    readonly key: string;
    readonly value: string | null;
    readonly cf?: ColumnFamily;
  },
): Promise<void> {
  await until(cluster, `node ${id} has ${key} = ${value}`, async () => await client.local(id, key, cf) === value);
}

async function until({ clock }: TrialCluster, what: string, test: () => Promise<boolean>): Promise<void> {
  for (let look = 0; look < MAX_POLLS; look++) {
    if (await test()) return;
    await wait(POLL_MS, clock);
  }
  assert(false, `Waited in vain until ${what}.`);
}
