// A membership change that has succeeded survives the loss of the leader, and waiting for that never fails the change.
import { assertAlmostEquals, assertEquals, assertLess } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { right } from "../../../support/either.ts";
import { type Cluster, type CounterNode, withCluster } from "../cluster.ts";
import { landingTest } from "../../../support/tiers.ts";

interface Roles {
  readonly leader: CounterNode;
  readonly followers: readonly CounterNode[];
}

async function settled(cluster: Cluster): Promise<Roles> {
  cluster.network.set({ minDelayMs: 5, maxDelayMs: 5 });
  await cluster.clock.advance(5_000);
  const leader = await cluster.leader();
  return { leader, followers: [...cluster.nodes.values()].filter((node) => node !== leader) };
}

/** The node that is asked, and the node that it removes. */
const CALLS: Readonly<Record<string, (roles: Roles) => readonly [CounterNode, CounterNode]>> = {
  "the leader removes a follower": ({ followers, leader }) => [leader, followers[0]],
  "the leader removes itself": ({ leader }) => [leader, leader],
  "a follower removes another": ({ followers }) => [followers[0], followers[1]],
  "a follower removes itself": ({ followers }) => [followers[0], followers[0]],
  "a follower removes the leader": ({ followers, leader }) => [followers[0], leader],
};

for (const [name, choose] of Object.entries(CALLS)) {
  Deno.test(`two of three voters serve if the leader dies just after ${name}`, () =>
    withCluster(4, {}, async (cluster) => {
      const [asked, removed] = choose(await settled(cluster));
      const startedAt = cluster.clock.now();
      let survivors: number[] = [];
      const removal = asked.changeMembers({ remove: [removed.id] }).finally(() => {
        const others = [...cluster.nodes.values()].filter((node) => node !== removed);
        survivors = others.filter((node) => node.status().role !== "leader").map(({ id }) => id);
        cluster.network.partition([survivors]);
      });
      right(await cluster.waitFor(removal));
      assertLess(cluster.clock.now() - startedAt, 1_000);
      assertEquals(survivors.length, 2);
      right(await cluster.waitFor((await cluster.leader(survivors)).propose(1)));
    }));
}

function asLearner(node: CounterNode): ReadonlyMap<number, string> {
  const { address } = node.status().members.find(({ id }) => id === node.id)!;
  return new Map([[node.id, O.toUndefined(address)!]]);
}

Deno.test("a leader's own demotion succeeds at its deadline if no successor can be elected", () =>
  withCluster(3, {}, async (cluster) => {
    const { followers, leader } = await settled(cluster);
    cluster.isolate(followers[0].id);
    const startedAt = cluster.clock.now();
    const demotion = leader.changeMembers({ force: true, learners: asLearner(leader) }, { timeoutMs: 300 });
    assertEquals(right(await cluster.waitFor(demotion)).learners, [leader.id]);
    assertAlmostEquals(cluster.clock.now() - startedAt, 300, 1);
  }));

for (const asked of ["leader", "follower"] as const) {
  Deno.test(`two of three voters serve just after the ${asked} has made the leader a learner`, () =>
    withCluster(4, {}, async (cluster) => {
      const { followers, leader } = await settled(cluster);
      const learners = asLearner(leader);
      let survivors: number[] = [];
      const demotion = (asked === "leader" ? leader : followers[0]).changeMembers({ learners }).finally(() => {
        survivors = followers.filter((node) => node.status().role !== "leader").map(({ id }) => id).slice(0, 2);
        cluster.network.partition([survivors]);
      });
      assertEquals(right(await cluster.waitFor(demotion)).learners, [leader.id]);
      right(await cluster.waitFor((await cluster.leader(survivors)).propose(1)));
    }));
}

/** Asks for a removal, and cuts the leader off once it has appended the extra entry. Resolves with the duration of the call. */
async function removeUnconfirmed(
  cluster: Cluster,
  asked: "leader" | "follower",
  options: { readonly timeoutMs: number; readonly signal?: AbortSignal },
): Promise<number> {
  const { followers, leader } = await settled(cluster);
  const [node, startedAt] = [asked === "leader" ? leader : followers[0], cluster.clock.now()];
  const { last } = leader.status();
  const removal = node.changeMembers({ remove: [followers[1].id] }, options);
  await cluster.clock.runUntil(() => leader.status().last > last + 1, 1_000);
  cluster.isolate(leader.id);
  assertEquals(right(await cluster.waitFor(removal)).voters.length, 3);
  return cluster.clock.now() - startedAt;
}

for (const asked of ["leader", "follower"] as const) {
  Deno.test(`an unconfirmed change succeeds on the ${asked} at its deadline`, () =>
    withCluster(4, {}, async (cluster) => {
      assertAlmostEquals(await removeUnconfirmed(cluster, asked, { timeoutMs: 150 }), 150, 1);
    }));

  Deno.test(`an unconfirmed change succeeds on the ${asked} when it is aborted`, () =>
    withCluster(4, {}, async (cluster) => {
      const abort = new AbortController();
      cluster.clock.after(5_150, () => abort.abort());
      assertLess(await removeUnconfirmed(cluster, asked, { signal: abort.signal, timeoutMs: 60_000 }), 151);
    }));

  landingTest(
    `an unconfirmed change succeeds on the ${asked} once the leader is lost`,
    () =>
      withCluster(4, {}, async (cluster) => {
        assertLess(await removeUnconfirmed(cluster, asked, { timeoutMs: 60_000 }), 5_000);
      }),
  );
}
