/** Members exchange their client addresses. */
import { assert, assertEquals } from "@std/assert";
import type { ClientAddresses } from "../../../../effects/runtime/node/contract/raft_node.ts";
import { left, right, some } from "../../../support/either.ts";
import { Cluster } from "../cluster.ts";

/** The members' client addresses, as seen by node `id`. */
function known(cluster: Cluster, id: number): readonly (ClientAddresses | undefined)[] {
  return cluster.node(id).status().members.map(({ clients }) => clients);
}

Deno.test("members learn each other's client addresses, including after a change or restart", async () => {
  const cluster = new Cluster(3);
  const served = new Map([1, 2, 3].map((id) => [id, `host-${id}:80`]));
  const start = (id: number) => cluster.start(id, { clients: () => ({ http: served.get(id) ?? "" }) });
  const areKnown = () =>
    [1, 2, 3].every((id) => known(cluster, id).every((clients, i) => clients?.["http"] === served.get(i + 1)));

  for (const id of [1, 2, 3]) await start(id);
  assert(await cluster.clock.runUntil(areKnown, 2_000), "nobody has told them");

  served.set(2, "elsewhere:80");
  assert(await cluster.clock.runUntil(areKnown, 200), "a change was not told at once");

  await cluster.stop(3);
  assertEquals(known(cluster, 1)[2], { http: "host-3:80" });
  served.set(3, "host-3:81");
  await start(3);
  assert(await cluster.clock.runUntil(areKnown, 2_000), "node 3 did not receive the addresses after its restart");
  await cluster.close();
});

Deno.test("a rejection includes the leader's client addresses", async () => {
  const cluster = await Cluster.started(2, { clients: (address) => ({ http: `${address}:80` }) });
  const leader = await cluster.leader();
  const follower = cluster.node(3 - leader.id);
  await cluster.clock.runUntil(() => known(cluster, follower.id).every((clients) => clients !== undefined), 2_000);
  const refused = left(await cluster.clock.waitFor(follower.changeMembers({ add: new Map([[3, ""]]) })));
  assert(refused.type === "Rejected", refused.type);
  assertEquals(some(refused.leader).clients, { http: `node-${leader.id}:80` });
  await cluster.close();
});

Deno.test("a failing clients callback does not stop the node", async () => {
  const wrong = [() => JSON.parse("null"), () => ({ http: JSON.parse("80") }), () => {
    throw new Error("no server yet");
  }];
  for (const clients of wrong) {
    const said: string[] = [];
    const logger = { log: (_level: string, message: string) => void said.push(message) };
    const cluster = await Cluster.started(2, { clients, logger });
    const leader = await cluster.leader();
    assertEquals(right(await cluster.waitFor(leader.propose(1))), 1);
    await cluster.clock.advance(1_000);
    for (const id of [1, 2]) assertEquals(known(cluster, id), [undefined, undefined]);
    const about = said.filter((message) => message.includes("`clients`"));
    assertEquals(about.length, 2, "each node says it once");
    await cluster.close();
  }
});
