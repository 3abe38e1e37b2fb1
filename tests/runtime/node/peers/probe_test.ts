import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { spy } from "@std/testing/mock";
import { NO_BYTES } from "../../../../core/entry.ts";
import { encodeRequest } from "../../../../effects/runtime/node/peers/peer_codec.ts";
import { decodeResponse } from "../../../../effects/runtime/node/peers/response_codec.ts";
import { Arrivals } from "../../../../effects/runtime/session/arrivals.ts";
import type { TransportHandler } from "../../../../effects/runtime/transport/transport.ts";
import { right } from "../../../support/either.ts";
import { withCluster } from "../cluster.ts";
import { ledByNode1 } from "../faults.ts";
import { landingTest } from "../../../support/tiers.ts";

describe("a probe response", () => {
  it("does not claim uncommitted entries as permanent", async () => {
    const handlers = new Map<number, TransportHandler>();
    const cluster = await ledByNode1((id, { network }) => ({
      transport: {
        open(local, handler) {
          handlers.set(id, handler);
          return network.transport(`node-${id}`).open(local, handler);
        },
      },
    }));
    cluster.isolate(1);
    await cluster.waitFor(cluster.node(1).propose(1, { timeoutMs: 100 }));
    const { commit, stable } = cluster.node(1).status();
    assertGreater(stable, commit);
    for (const type of ["Date", "Probe"] as const) {
      const response = await handlers.get(1)?.request(2, encodeRequest({ run: type, counter: 1 }, { type }));
      assertEquals(right(right(decodeResponse("Date", response ?? NO_BYTES))).durableIndex, commit);
    }
    await cluster.close();
  });

  it("gives followers each other's applied index and last contact", async () => {
    const cluster = await ledByNode1();
    await cluster.clock.advance(1_100);
    const { applied } = cluster.node(3).status();
    await cluster.stop(3);
    await cluster.clock.advance(2_000);
    const [first, self, third] = cluster.node(2).status().members;
    assertEquals([self.lastContactMs, third.applied], [undefined, applied]);
    assertLess(first.lastContactMs ?? Infinity, 110);
    assertGreater(third.lastContactMs ?? 0, 1_999);
    await cluster.close();
  });
});

Deno.test("a follower at rest reads the time every second, even if its only probes accompany heartbeats", () =>
  withCluster(2, { electionMs: 1_000, heartbeatMs: 100 }, async (cluster) => {
    await cluster.leader();
    await cluster.clock.advance(10_000);
    using readings = spy(Arrivals.prototype, "tick");
    await cluster.clock.advance(10_000);
    const counts = Map.groupBy(readings.calls, ({ self }) => self).values().map(({ length }) =>
      length >= 9 && length <= 20
    );
    assertEquals([...counts], [true, true]);
  }));

landingTest(
  "the survivors of a dead follower come to rest, and notice its return at once",
  () =>
    withCluster(3, { electionMs: 1_000, heartbeatMs: 100 }, async (cluster) => {
      const { id } = await cluster.follower();
      await cluster.clock.advance(2_000);
      await cluster.stop(id);
      await cluster.clock.advance(35_000);
      using readings = spy(Arrivals.prototype, "tick");
      await cluster.clock.advance(10_000);
      assertLess(readings.calls.length, 50, "active ticks, of 200");
      const leader = await cluster.leader();
      await cluster.start(id);
      await cluster.clock.advance(200);
      assertEquals(right(await cluster.waitFor(leader.transferLeadership(id, { timeoutMs: 200 }))), id);
    }),
);
