import { assert, assertEquals, assertLess } from "@std/assert";
import { type ClientWatchEvent, connect, type Fetch } from "../../../effects/runtime/client/mod.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { planRecovery, runRecovery } from "../../../effects/kv/operations/recover.ts";
import { readEvents } from "../../../effects/runtime/client/read_events.ts";
import { Counter } from "../node/counter.ts";
import { left, right } from "../../support/either.ts";
import { codec, ServedCluster } from "./served.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

/** Collects commands, the types of other events, and "end". */
function collect(events: AsyncIterable<ClientWatchEvent<number, number>>): readonly (number | string)[] {
  const seen: (number | string)[] = [];
  void (async () => {
    for await (const event of events) seen.push(event.type === "Applied" ? event.command : event.type);
    seen.push("end");
  })();
  return seen;
}

function clientWith(fetch: Fetch) {
  const clock = new SimulatedClock();
  return { clock, client: connect({ nodes: ["http://localhost"], codec, clock, fetch, random: seededRandom(1) }) };
}

describe("client retries", () => {
  for (const [code, type] of [["ECONNRESET", "Timeout"], ["EPIPE", "Timeout"], ["ECONNREFUSED", "Rejected"]]) {
    it(`report ${code} as ${type}`, async () => {
      const { client, clock } = clientWith(() => Promise.reject(new TypeError("fetch failed", { cause: { code } })));
      assertEquals(left(await clock.waitFor(client.propose(1), 20_000)).type, type);
    });
  }

  it("end within 40 seconds of the first uncertain attempt, whatever the deadline", async () => {
    const { client, clock } = clientWith(() => new Promise(() => {}));
    const startedAt = clock.now();
    assertEquals(left(await clock.waitFor(client.propose(1, { timeoutMs: 600_000 }), 700_000)).type, "Timeout");
    assertLess(clock.now() - startedAt, 41_000);
  });

  it("reach members that were not configured", async () => {
    const served = await ServedCluster.started(3);
    const { cluster } = served;
    const { id } = await cluster.leader();
    const client = served.client({ nodes: [`http://node-${id}`] });
    right(await cluster.waitFor(client.propose(1)));
    await cluster.stop(id);
    assertEquals(right(await cluster.waitFor(client.propose(1))), 2);
  });
});

describe("watches", () => {
  it("leave a partitioned learner for a member that they discovered", LANDING, async () => {
    const served = await ServedCluster.started(3);
    const { cluster } = served;
    const [leader, { id }] = [await cluster.leader(), await cluster.follower()];
    right(await cluster.waitFor(leader.changeMembers({ learners: new Map([[id, `node-${id}`]]) })));
    // Without the response headers, the members can only be learned from keep-alives.
    served.between = async (request, node) => new Response((await node(request)).body);
    const seen = collect(served.client({ nodes: [`http://node-${id}`] }).watch());
    await cluster.clock.advance(1_000);
    cluster.isolate(id);
    right(await cluster.waitFor(leader.propose(7)));
    await cluster.clock.advance(11_000);
    assertEquals(seen, [7]);
  });

  for (const [delayMs, expected] of [[500, [7]], [4_500, ["Missed"]]] as const) {
    it(`deliver ${expected} for a command that follows the call, if connecting takes ${delayMs} ms`, async () => {
      const served = await ServedCluster.started(1);
      const { clock } = served.cluster;
      served.between = (request, node) => wait(request.method === "GET" ? delayMs : 0, clock).then(() => node(request));
      const client = served.client();
      const watch = client.watch();
      right(await clock.waitFor(client.propose(7)));
      const seen = collect(watch);
      await clock.advance(30_000);
      assertEquals(seen, expected);
    });
  }

  it("start with a gap event for a position from another epoch", async () => {
    const served = await ServedCluster.started(1);
    const [{ cluster }, client] = [served, served.client()];
    right(await cluster.waitFor(client.propose(7)));
    const seen = [0, 5].map((epoch) => collect(client.watch({ after: 1, epoch, snapshot: false })));
    await cluster.clock.advance(1_000);
    assertEquals(seen, [[7], ["Missed"]]);
  });

  it("report one gap after a recovery that reuses their log index", LANDING, async () => {
    const served = await ServedCluster.started(3);
    const { cluster } = served;
    const [leader, survivor] = [await cluster.leader(), await cluster.follower()];
    const known = { index: 0, configuration: survivor.status().configuration };
    const seen = collect(served.client().watch({ snapshot: false }));
    await cluster.stop(survivor.id);
    right(await cluster.waitFor(leader.propose(7)));
    await cluster.clock.advance(1_000);
    await cluster.close();
    served.between = () => Promise.reject(new Error("ECONNREFUSED"));
    const storage = cluster.storages.get(survivor.id);
    assert(storage !== undefined, "the survivor has a disk");
    const open = right(await cluster.waitFor(storage.open()));
    await cluster.waitFor(
      runRecovery(open, right(planRecovery(open, known)), seededRandom(1), cluster.clock).then(() => open.close()),
    );
    await served.start(survivor.id);
    const propose = async (by: number) => right(await cluster.waitFor(cluster.node(survivor.id).propose(by)));
    for (let i = 0; i < 5; i++) await propose(1);
    served.between = (request, node) => node(request);
    await cluster.clock.advance(3_000);
    await cluster.stop(survivor.id);
    await served.start(survivor.id);
    await propose(9);
    await cluster.clock.advance(3_000);
    assertEquals(seen, [7, "Missed", 9]);
  });

  it("carry what a timestamp expired", async () => {
    const served = await ServedCluster.started(1);
    await served.cluster.stop(1);
    await served.start(1, { stateMachine: Object.assign(new Counter(), { expiredToWatchers: () => 42 }) });
    const client = served.client();
    right(await served.cluster.waitFor(client.propose(7)));
    const { value } = await served.cluster.waitFor(client.watch({ after: 0 })[Symbol.asyncIterator]().next());
    assertEquals([value.command, value.expired], [7, 42]);
  });

  it("end when a lagging node is closed", async () => {
    const { cluster } = await ServedCluster.started(3);
    const node = await cluster.follower();
    cluster.isolate(node.id);
    const seen = collect(node.watch({ after: node.status().applied + 1 }));
    await cluster.clock.advance(100);
    await cluster.stop(node.id);
    await cluster.clock.advance(100);
    assertEquals(seen, ["end"]);
  });

  it("fail if the URL serves something else", async () => {
    const { client, clock } = clientWith(() => Promise.resolve(Response.json({})));
    const seen = collect(client.watch());
    await clock.advance(1_000);
    assertEquals(seen, ["Rejected", "end"]);
  });

  it("fail if the node cannot encode an event", async () => {
    const command = {
      ...codec.command,
      encode: (): never => {
        throw new Error("broken");
      },
    };
    const served = await ServedCluster.started(1, { codec: { ...codec, command } });
    right(await served.cluster.waitFor(served.client().propose(7)));
    const seen = collect(served.client().watch({ after: 0 }));
    await served.cluster.clock.advance(1_000);
    assertEquals(seen, ["Rejected", "end"]);
  });

  it("decode events that are split at any byte", async () => {
    const bytes = new TextEncoder().encode("id: 1\ndata: é€😀\n\nid: 2\ndata: b\n\n");
    for (let at = 1; at < bytes.length; at++) {
      const body = ReadableStream.from([bytes.subarray(0, at), bytes.subarray(at)]);
      const events = await Array.fromAsync(readEvents(body, new AbortController().signal));
      assert(events.map(({ id, data }) => `${id} ${data}`).join() === "1 é€😀,2 b", `split at byte ${at}`);
    }
  });
});
