// The kinds of members that the scenarios run.
import { assertEquals } from "@std/assert";
import { loadLua } from "../../../effects/kv/lua/mod.ts";
import { Acceptor } from "../../../effects/kv/redis/server.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { right } from "../../support/either.ts";
import { FakeListener, FakeSocket } from "../../kv/redis/fake_socket.ts";
import type { CounterNode } from "../../runtime/node/cluster.ts";
import { Counter } from "../../runtime/node/counter.ts";
import { type Member, MixedCluster, OLD, type StartMember } from "./mixed_cluster.ts";
import type { Release } from "./release.ts";

export const counter: StartMember<Member & { readonly node: CounterNode }> = async ({ raft }, options) => {
  const node = await raft.startNode({ ...options, stateMachine: new Counter(), integrityCheckMs: 1_000 });
  return { node, close: () => node.close({ transferLeadership: false }) };
};

/** Starts a cluster of counters, and writes through each member. */
export async function startCounters(cluster: MixedCluster): Promise<readonly CounterNode[]> {
  const nodes = (await cluster.start(counter)).map(({ node }) => node);
  for (const node of nodes) right(await cluster.run(node.propose(1)));
  return nodes;
}

/** A counter on `stateMachineOf`. */
export const service: typeof counter = async ({ raft }, options) => {
  const machine = { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const };
  const node = await raft.startNode({ ...options, stateMachine: raft.stateMachineOf(machine) as never }) as CounterNode;
  return { node, close: () => node.close({ transferLeadership: false }) };
};

/** Sends an inline command, and resolves with the reply. */
export type RedisClient = (line: string) => Promise<string>;

/** Starts RaftKV with a Redis server on member 1. Returns a function that connects a client. */
export async function startRaftKv(
  cluster: MixedCluster,
): Promise<() => RedisClient> {
  await loadLua();
  const { clock } = cluster;
  const listener = new FakeListener();
  await cluster.start(async ({ kv, raft }, options) => {
    const node = await raft.startNode({ ...options, stateMachine: kv.kvStateMachine(kv.memoryStore({ clock })) });
    const server = options.id === 1 ? new Acceptor(listener, { listen: "", node, clock, logger: silentLogger }) : null;
    return {
      node,
      close: () => Promise.resolve(server?.close()).then(() => node.close({ transferLeadership: false })),
    };
  });
  return () => {
    const socket = new FakeSocket();
    listener.give(socket);
    return async (line) => {
      socket.give(`${line}\r\n`);
      await clock.runUntil(() => socket.writes.length > 0, 5_000);
      return socket.writes.splice(0).join("").replaceAll("\r\n", " ").trimEnd();
    };
  };
}

/** The only old member of a service loses its disk. Returns the cluster version once it has rejoined as `successor`. */
export async function versionAfterLostDisk(old: Release, successor: Release = old): Promise<number | undefined> {
  await using cluster = new MixedCluster(old, 1);
  const start: typeof service = async (release, { cluster: addresses, id, ...options }) => {
    const peers = Object.values(addresses);
    const discovered = await release.raft.discoverCluster({ ...options, address: addresses[id], peers });
    return await service(release, { ...options, ...discovered } as never);
  };
  const [leader] = await cluster.start(start);
  right(await cluster.run(leader.node.propose(1)));
  // The leader replaces the member in two steps, between which no member is old.
  const { node } = await cluster.restart(OLD, start, () => {
    cluster.disks.delete(OLD);
    cluster.old = successor;
  });
  assertEquals([node.id, right(await cluster.run(node.propose(2)))], [OLD + 1, 3]);
  await cluster.clock.advance(successor === old ? 15_000 : 1_000);
  await cluster.assertHealthy();
  return leader.node.status().clusterVersion;
}
