// Redis clients of a node that is cut off from its peers. The peers talk through memory, and the clients over real sockets.
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { Redis } from "ioredis";
import { createCluster } from "redis";
import { kvStateMachine, memoryStore, respServer } from "../../../effects/kv/mod.ts";
import * as raft from "../../../mod.ts";
import { right } from "../../support/either.ts";
import { freeAddresses } from "../../support/ports.ts";
import { releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";

async function startCluster() {
  const addresses = freeAddresses(3);
  const network = raft.memoryNetwork(raft.systemClock, raft.seededRandom(1));
  const nodes = await Promise.all([1, 2, 3].map((id) =>
    raft.startNode({
      ...{ id, cluster: { 1: "n1", 2: "n2", 3: "n3" }, logger: raft.silentLogger, requestTimeoutMs: 1_000 },
      storage: raft.memoryStorage(),
      transport: network.transport(`n${id}`),
      stateMachine: kvStateMachine(memoryStore()),
    })
  ));
  const clientAddress = (id: number) => O.some(addresses[id - 1]);
  const servers = nodes.map((node, i) => right(respServer({ node, listen: addresses[i], clientAddress })));
  for (const node of nodes) right(await node.barrier({ timeoutMs: 60_000 }));
  const leader = await waitFor("a leader", () => nodes.find((node) => node.status().role === "leader") ?? false);
  return {
    /** The leader's address comes first, so that clients ask it first. */
    urls: [leader, ...nodes.filter((node) => node !== leader)].map(({ id }) => `redis://${addresses[id - 1]}`),
    cutOffLeader: () => network.partition([nodes.filter((node) => node !== leader).map(({ id }) => id)]),
    async [Symbol.asyncDispose]() {
      await Promise.all(servers.map((server) => server.close()));
      await Promise.all(nodes.map((node) => node.close({ transferLeadership: false })));
    },
  };
}

const IOREDIS_OPTIONS = {
  "its defaults": {},
  // Without the check, the leader gets no CLUSTER INFO, like a leader that is elected later.
  "slotsRefreshInterval": { enableReadyCheck: false, slotsRefreshInterval: 500 },
};

for (const [name, options] of Object.entries(IOREDIS_OPTIONS)) {
  releaseTest(`the Cluster of ioredis leaves a leader that is cut off, with ${name}`, async () => {
    await using cluster = await startCluster();
    const client = new Redis.Cluster(cluster.urls, options).on("error", () => {});
    try {
      assertEquals(await client.set("key", "before"), "OK");
      cluster.cutOffLeader();
      await waitFor("a write", () => client.set("key", "after").then(() => true, () => false));
    } finally {
      client.disconnect();
    }
  });
}

releaseTest("the cluster client of node-redis leaves it when the program connects again after NoLeader", async () => {
  await using cluster = await startCluster();
  const connect = () =>
    createCluster({ rootNodes: cluster.urls.map((url) => ({ url })) }).on("error", () => {}).connect();
  let client = await connect();
  try {
    assertEquals(await client.set("key", "before"), "OK");
    cluster.cutOffLeader();
    await waitFor("a write", async () => {
      const error = await client.set("key", "after").then(() => null, String);
      if (!error?.includes("NoLeader")) return error === null;
      client.destroy();
      client = await connect();
      return false;
    });
  } finally {
    client.destroy();
  }
});

releaseTest(
  "a node that is cut off closes only the connections of cluster clients that get NoLeader",
  async () => {
    await using cluster = await startCluster();
    const [asking, writing, plain] = [0, 1, 2].map(() => new Redis(cluster.urls[0], { retryStrategy: null }));
    try {
      assertEquals(await writing.set("key", "before"), "OK");
      await writing.cluster("INFO");
      cluster.cutOffLeader();
      await waitFor("CLUSTERDOWN", () => asking.cluster("SLOTS").then(() => false, () => true));
      assertMatch(await asking.cluster("SHARDS").then(String, String), /CLUSTERDOWN This node has had no leader/);
      await assertRejects(() => plain.set("key", "after"), Error, "REJECTED NoLeader");
      await assertRejects(() => writing.set("key", "after"), Error, "REJECTED NoLeader");
      await waitFor("the end of the connection", () => writing.status === "end");
      await plain.cluster("INFO"); // as a monitor may, long after the outage
      assertEquals([await asking.ping(), await plain.ping()], ["PONG", "PONG"]);
    } finally {
      for (const client of [asking, writing, plain]) if (client.status !== "end") client.disconnect();
    }
  },
);
