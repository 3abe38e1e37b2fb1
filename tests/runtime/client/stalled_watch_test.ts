import { assertEquals } from "@std/assert";
import type { ClientWatchEvent, Logger } from "../../../effects/runtime/client/mod.ts";
import { right } from "../../support/either.ts";
import { Cluster } from "../node/cluster.ts";
import { ServedCluster } from "./served.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

/** Collects commands, rejection reasons, other event types, and how the watch ended. */
function collect(events: AsyncIterable<ClientWatchEvent<number, number>>): readonly (number | string)[] {
  const seen: (number | string)[] = [];
  void (async () => {
    for await (const event of events) {
      seen.push(event.type === "Applied" ? event.command : event.type === "Rejected" ? event.reason : event.type);
    }
  })().then(() => seen.push("end"), ({ message }) => seen.push(message.split(":")[0]));
  return seen;
}

class StallCounter implements Logger {
  stalls = 0;

  log(level: string, message: string): void {
    if (level === "error" && message.includes("stalled")) this.stalls++;
  }
}

describe("a node's watch", LANDING, () => {
  it("survives an idle period and an election, but fails on a removed node with failOnStall", async () => {
    const cluster = await Cluster.started(5);
    const node = await cluster.follower();
    const seen = collect(node.watch({ failOnStall: true }));
    await cluster.stop((await cluster.leader()).id);
    await cluster.clock.advance(21_000);
    assertEquals(seen, []);
    right(await cluster.waitFor((await cluster.leader()).changeMembers({ remove: [node.id] })));
    await cluster.clock.advance(21_000);
    assertEquals(seen, ["Watches are stalled"]);
    await cluster.close();
  });

  it("logs a partition once and resumes, unless it has failOnStall", async () => {
    const logger = new StallCounter();
    const cluster = await Cluster.started(3, { logger });
    const [leader, node] = [await cluster.leader(), await cluster.follower()];
    cluster.isolate(node.id);
    const seen = [{}, { failOnStall: true }, { failOnStall: true, after: 99 }].map((options) =>
      collect(node.watch(options))
    );
    right(await cluster.waitFor(leader.propose(7)));
    await cluster.clock.advance(40_000);
    cluster.network.healAll();
    await cluster.clock.advance(5_000);
    assertEquals(seen, [[7], ["Watches are stalled"], ["Watches are stalled"]]);
    assertEquals(logger.stalls, 1);
    await cluster.close();
  });
});

describe("a client's watch", LANDING, () => {
  for (const [outage, stopped] of [["a lost quorum", [1]], ["a total outage", [1, 2]]] as const) {
    it(`logs ${outage} once and resumes, unless it has failOnStall`, async () => {
      const [served, logger] = [await ServedCluster.started(2), new StallCounter()];
      const [{ cluster }, client] = [served, served.client({ logger })];
      const seen = [false, true].map((failOnStall) => collect(client.watch({ after: 0, failOnStall })));
      await cluster.clock.advance(1_000);
      for (const id of stopped) await cluster.stop(id);
      await cluster.clock.advance(70_000);
      for (const id of stopped) await served.start(id);
      right(await cluster.waitFor(client.propose(7)));
      await cluster.clock.advance(5_000);
      assertEquals([seen, logger.stalls], [[[7], ["Unreachable", "end"]], 1]);
    });
  }

  it("does not mistake separate restarts of an idle node for one outage", async () => {
    const served = await ServedCluster.started(1);
    const seen = collect(served.client().watch({ failOnStall: true }));
    for (let i = 0; i < 4; i++) {
      await served.cluster.clock.advance(20_000);
      await served.cluster.stop(1);
      await served.start(1);
    }
    assertEquals(seen, []);
  });

  it("fails with failOnStall if it never connects", async () => {
    const served = await ServedCluster.started(1);
    await served.cluster.stop(1);
    const seen = collect(served.client().watch({ failOnStall: true }));
    await served.cluster.clock.advance(35_000);
    assertEquals(seen, ["Unreachable", "end"]);
  });
});
