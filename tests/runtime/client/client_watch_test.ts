/** Client watches under node and connection failures, on simulated time. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import type { ClientWatchEvent } from "../../../effects/runtime/client/watch_connection.ts";
import type { WatchOptions } from "../../../effects/runtime/node/contract/raft_node.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { right } from "../../support/either.ts";
import { Counter } from "../node/counter.ts";
import { type CounterClient, ServedCluster } from "./served.ts";
import { landingTest } from "../../support/tiers.ts";

type Event = ClientWatchEvent<number, number>;

async function collectUntil(
  client: CounterClient,
  options: WatchOptions,
  isLast: (event: Event) => boolean,
  events: Event[] = [],
): Promise<readonly Event[]> {
  for await (const event of client.watch(options)) {
    events.push(event);
    if (isLast(event)) break;
  }
  return events;
}

/** Makes the client pick the first node. */
const FIRST = { ...seededRandom(1), next: () => 0 };

const oneTo = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i + 1);
const commands = (events: readonly Event[]): readonly number[] =>
  events.flatMap((event) => event.type === "Applied" ? [event.command] : []);
const adds = (by: number) => (event: Event): boolean => event.type === "Applied" && event.command === by;

landingTest("a watch delivers each command once and in order despite crashes and broken connections", async () => {
  const served = await ServedCluster.started(3);
  const { cluster } = served;
  let opened = 0;
  served.between = async (request, node) => {
    const response = await node(request);
    if (!request.url.includes("/watch") || opened++ % 2 === 0) return response;
    const bytes = response.body?.pipeThrough(
      new TransformStream<Uint8Array, Uint8Array>({
        transform(chunk, stream) { // break the connection in the middle of an event
          const cut = new TextDecoder().decode(chunk).indexOf('"command"');
          stream.enqueue(cut < 0 ? chunk : chunk.subarray(0, cut));
          if (cut >= 0) stream.error(new TypeError("connection reset"));
        },
      }),
    );
    return new Response(bytes);
  };
  const client = served.client();
  const events = collectUntil(client, { after: 0 }, adds(30));
  for (const by of oneTo(30)) {
    right(await cluster.waitFor(client.propose(by)));
    if (by % 8 !== 0) continue;
    const { id } = await cluster.leader();
    await cluster.stop(id);
    await cluster.leader();
    await served.start(id);
  }
  const all = await cluster.waitFor(events);
  assertEquals(commands(all), oneTo(30));
  assert(opened > 2, `${opened} connections`);
  await cluster.close();
});

Deno.test("a watch on a compacted log starts with Snapshot or Missed", async () => {
  const served = await ServedCluster.started(1);
  const { cluster } = served;
  const client = served.client();
  for (const by of oneTo(20)) right(await cluster.waitFor(client.propose(by)));
  await served.cluster.stop(1);
  await served.start(1, { compaction: { entries: 10, keep: 2 } });
  await cluster.leader();
  right(await cluster.waitFor(client.propose(21)));
  await cluster.clock.advance(1_000);
  const [snapshot, ...rest] = await cluster.waitFor(collectUntil(client, { after: 0 }, adds(21)));
  assert(snapshot.type === "Snapshot", snapshot.type);
  const copy = new Counter();
  await copy.restore(snapshot.chunks);
  assertEquals([...copy.added, ...commands(rest)], oneTo(21));
  const [missed] = await cluster.waitFor(collectUntil(client, { after: 0, snapshot: false }, () => true));
  assertEquals(missed, { type: "Missed", index: cluster.node(1).status().applied });
  await cluster.close();
});

landingTest("a watch fails over from a silent or partitioned node", async () => {
  const served = await ServedCluster.started(3);
  const { cluster } = served;
  const { id } = await cluster.follower();
  const other = [1, 2, 3].find((other) => other !== id);
  const lost = served.client({
    nodes: [`http://node-${id}`, `http://node-${other}`],
    random: FIRST,
  });
  const events = collectUntil(lost, {}, adds(5));
  await cluster.clock.advance(100);
  cluster.isolate(id);
  right(await cluster.waitFor((await cluster.leader([1, 2, 3].filter((other) => other !== id))).propose(5)));
  await cluster.clock.advance(20_000);
  assertEquals((await events).length, 1);

  served.between = (request, node) =>
    request.url.includes(`node-${other}`) ? Promise.resolve(new Response(new ReadableStream())) : node(request);
  const silent = served.client({
    nodes: [`http://node-${other}`, `http://node-${id}`],
    random: FIRST,
  });
  cluster.network.healAll();
  const later = collectUntil(silent, { after: 0 }, adds(5));
  await cluster.clock.advance(45_000);
  assertEquals((await later).length, 1);
  await cluster.close();
});

Deno.test("a watch ends with Rejected on a permanent error", async () => {
  const served = await ServedCluster.started(1, { token: "secret" });
  const [refused, ...more] = await served.cluster.waitFor(
    collectUntil(served.client({ token: "other" }), {}, () => false),
  );
  assertEquals([refused.type, refused.type === "Rejected" && refused.reason, more], ["Rejected", "Unauthorized", []]);
  const client = served.client({ token: "secret" });
  const [invalid] = await served.cluster.waitFor(collectUntil(client, { after: -1 }, () => false));
  assert(invalid.type === "Rejected", invalid.type);
  assertStringIncludes(invalid.message, "`after` must be a non-negative integer");
  const waiting = collectUntil(client, {}, () => false);
  await served.cluster.clock.advance(100);
  client.close();
  assertEquals(await served.cluster.waitFor(waiting), []);
  await served.cluster.close();
});
