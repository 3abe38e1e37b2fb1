/** `connect` batches concurrent calls, and deduplicates them through sessions. */
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import fc from "fast-check";
import { decodeBatch, encodeBatch } from "../../../effects/runtime/client/batch_format.ts";
import { seededRandom } from "../../../effects/runtime/random/random.ts";
import { left, right } from "../../either.ts";
import { times } from "../../long.ts";
import { codec, type CounterClient, ServedCluster } from "./served.ts";

const range = (count: number, first = 1) => Array.from({ length: count }, (_, i) => first + i);
const sorted = (numbers: readonly number[]) => numbers.toSorted((a, b) => a - b);

function proposeAll(served: ServedCluster, client: CounterClient, commands: readonly number[]) {
  return served.cluster.waitFor(Promise.all(commands.map((command) => client.propose(command))));
}

/** Answers like a release without batches, which refuses unknown query parameters. */
const refuseBatch = () =>
  Response.json({ error: { type: "BadRequest", message: 'Unknown query parameter "batch".', executed: "no" } }, {
    status: 400,
  });
const isBatch = (request: Request) => new URL(request.url).searchParams.has("batch");

/** Runs `test` on one node, with a client that already has a session. */
async function withSession(test: (served: ServedCluster, client: CounterClient) => Promise<void>, size = 1) {
  const served = await ServedCluster.started(size);
  const client = served.client();
  (await proposeAll(served, client, Array(100).fill(0))).forEach(right);
  await test(served, client);
  await served.cluster.close();
}

const appliedBy = (served: ServedCluster, id = 1) => served.cluster.counter(id).added.filter((added) => added !== 0);

Deno.test("concurrent commands share one request, and so do concurrent reads", async () => {
  const served = await ServedCluster.started(1);
  const client = served.client();
  assertEquals((await proposeAll(served, client, Array(50).fill(1))).map(right), range(50));
  const reads = await served.cluster.waitFor(Promise.all(range(50).map(() => client.read(null))));
  assertEquals(reads.map(right), Array(50).fill(50));
  assertEquals(served.asked, ["node-1/propose", "node-1/read"]);
  await served.cluster.close();
});

Deno.test("a client that keeps writing does not fill the table of idempotency keys", async () => {
  const served = await ServedCluster.started(1);
  await served.cluster.stop(1);
  await served.start(1, { sessions: { entries: 1_000_000, sessions: 10_000, max: 200 } });
  await served.cluster.leader();
  const client = served.client({ timeoutMs: 1_000 });
  for (let round = 0; round < 20; round++) (await proposeAll(served, client, Array(50).fill(1))).forEach(right);
  for (let i = 0; i < 300; i++) right(await served.cluster.waitFor(client.propose(1)));
  assertEquals(served.cluster.counter(1).value, 1_300);
  await served.cluster.close();
});

Deno.test("a node without batches gets single requests", async () => {
  const served = await ServedCluster.started(1);
  let batches = 0;
  served.between = (request, node) => isBatch(request) ? (batches++, Promise.resolve(refuseBatch())) : node(request);
  const client = served.client();
  for (const first of [1, 11]) (await proposeAll(served, client, range(10, first))).forEach(right);
  assertEquals([sorted(appliedBy(served)), batches], [range(20), 1]);
  await served.cluster.close();
});

Deno.test("calls that are aborted just as their batch is refused still end", async () => {
  const served = await ServedCluster.started(1);
  for (let microtasks = 0; microtasks < 40; microtasks++) {
    const controller = new AbortController();
    const abortAfter = (count: number): void =>
      count === 0 ? controller.abort() : queueMicrotask(() => abortAfter(count - 1));
    served.between = (request, node) =>
      isBatch(request) ? (abortAfter(microtasks), Promise.resolve(refuseBatch())) : node(request);
    const client = served.client({ random: seededRandom(microtasks) });
    const calls = [1, 2].map((n) => client.propose(2 * microtasks + n, { signal: controller.signal }));
    const results = await served.cluster.waitFor(Promise.all(calls));
    for (const [i, result] of results.entries()) {
      if (E.isRight(result) || result.left.type !== "Rejected") continue;
      assertEquals(appliedBy(served).includes(2 * microtasks + i + 1), false);
    }
  }
  await served.cluster.close();
});

Deno.test("a batch that may have been applied is never repeated as single requests", () =>
  withSession(async (served, client) => {
    let requests = 0;
    served.between = async (request, node) => {
      if (++requests === 2) return refuseBatch();
      const response = await node(request);
      if (requests === 1) throw new TypeError("the answer is lost");
      return response;
    };
    assertEquals((await proposeAll(served, client, [1, 2, 3])).map(right), [1, 3, 6]);
    assertEquals(appliedBy(served), [1, 2, 3]);
  }));

Deno.test("a batch is repeated, and applied once, wherever its response is truncated", () =>
  withSession(async (served, client) => {
    // Two results of nine bytes each.
    for (let length = 0; length < 18; length++) {
      let requests = 0;
      served.between = async (request, node) => {
        const response = await node(request);
        return ++requests > 1 ? response : new Response((await response.bytes()).slice(0, length));
      };
      assertEquals((await proposeAll(served, client, [1, -1])).map(right), [1, 0]);
      assertEquals([requests, appliedBy(served).length], [2, 2 * (length + 1)]);
    }
  }));

Deno.test("an invalid command fails alone", () =>
  withSession(async (served) => {
    const lenient = { ...codec.command, encode: (n: number) => new TextEncoder().encode(n < 0 ? "x" : `${n}`) };
    const results = await proposeAll(
      served,
      served.client({ codec: { ...codec, command: lenient }, random: seededRandom(2) }),
      [1, -1, 2],
    );
    const error = left(results[1]);
    assertEquals([right(results[0]), error.type === "Rejected" && error.reason, right(results[2])], [
      1,
      "InvalidRequest",
      3,
    ]);
  }));

Deno.test("a batch larger than the node's queue completes in parts", async () => {
  const served = await ServedCluster.started(1);
  await served.cluster.stop(1);
  await served.start(1, { maxWaiting: 10 });
  await served.cluster.leader();
  (await proposeAll(served, served.client(), range(60))).forEach(right);
  assertEquals(sorted(appliedBy(served)), range(60));
  await served.cluster.close();
});

Deno.test("large answers arrive in several responses", async () => {
  const padded = { ...codec.answer, encode: (n: number) => new TextEncoder().encode(`${n}`.padEnd(1_500_000)) };
  const served = await ServedCluster.started(1, { codec: { ...codec, answer: padded } });
  const client = served.client();
  const reads = await served.cluster.waitFor(Promise.all(range(7).map(() => client.read(null))));
  assertEquals([reads.map(right), served.asked.length], [Array(7).fill(0), 3]);
  await served.cluster.close();
});

Deno.test("a session of a cluster that was recreated is not confused with a new one", () =>
  withSession(async (served, client) => {
    await served.cluster.stop(1);
    served.cluster.storages.delete(1);
    await served.start(1);
    await served.cluster.leader();
    await served.cluster.clock.advance(1_000);
    // The same writes open a session at the same log index.
    const other = served.client();
    await proposeAll(served, other, Array(100).fill(0));
    await proposeAll(served, other, [1, 2]);
    assertEquals((await proposeAll(served, client, [10, 20])).map(right), [13, 33]);
  }));

Deno.test("a session that expired while idle is replaced", async () => {
  const served = await ServedCluster.started(1);
  await served.cluster.stop(1);
  await served.start(1, { sessions: { entries: 1_000_000, sessions: 0 } });
  await served.cluster.leader();
  const client = served.client();
  await proposeAll(served, client, Array(100).fill(0));
  await served.cluster.clock.advance(120_000);
  served.asked.length = 0;
  assertEquals((await proposeAll(served, client, [1, 2])).map(right), [1, 3]);
  assertEquals(served.asked.length, 2);
  await served.cluster.close();
});

Deno.test("a signal ends its own call only, and close rejects queued calls", () =>
  withSession(async (served, client) => {
    const controller = new AbortController();
    served.between = (request, node) => (controller.abort(), node(request));
    const calls = [client.propose(1, { signal: controller.signal }), client.propose(2)];
    const [aborted, other] = await served.cluster.waitFor(Promise.all(calls));
    assertEquals([left(aborted).type, right(other)], ["Timeout", 3]);
    const queued = [client.propose(4), client.propose(8)];
    client.close();
    assertEquals((await served.cluster.waitFor(Promise.all(queued))).map((result) => left(result).type), [
      "Rejected",
      "Rejected",
    ]);
  }));

Deno.test("requests that hang do not hold back later calls", () =>
  withSession(async (served, client) => {
    const { clock } = served.cluster;
    served.between = () => new Promise(() => {});
    const hung: Promise<unknown>[] = [];
    for (let i = 0; i < 4; i++) hung.push(client.propose(0)), await clock.advance(20);
    served.between = (request, node) => node(request);
    const startedAt = clock.now();
    right(await served.cluster.waitFor(client.propose(1)));
    assertLess(clock.now() - startedAt, 200);
    await served.cluster.waitFor(Promise.all(hung));
  }));

for (let seed = 1; seed <= times(20, 1); seed++) {
  Deno.test(`batched commands apply once despite lost and repeated requests and a crash (seed ${seed})`, () =>
    withSession(async (served, client) => {
      const [random, { cluster }] = [seededRandom(seed), served];
      served.between = async (request, node) => {
        const outcome = random.next();
        if (outcome < 0.1) throw new TypeError("the request is lost");
        if (outcome < 0.2) {
          void ((copy) => cluster.clock.after(random.next() * 300, () => void node(copy)))(request.clone());
        }
        const response = await node(request);
        if (outcome > 0.8) throw new TypeError("the answer is lost");
        return response;
      };
      const results = new Map<number, Awaited<ReturnType<CounterClient["propose"]>>>();
      const caller = async (first: number) => {
        for (const command of range(10, first)) {
          results.set(command, await client.propose(command));
          await new Promise<void>((resolve) => cluster.clock.after(Math.floor(random.next() * 3) * 5, resolve));
        }
      };
      const done = Promise.all(range(20, 0).map((i) => caller(10 * i + 1)));
      await cluster.clock.advance(random.next() * 60);
      await cluster.stop((await cluster.leader()).id);
      await cluster.waitFor(done);
      await cluster.clock.advance(1_000);
      const applied = appliedBy(served, (await cluster.leader()).id);
      assertEquals(applied.length, new Set(applied).size);
      assertGreater(applied.length, 150);
      let sum = 0;
      const sumAfter = new Map(applied.map((command) => [command, sum += command]));
      for (const [command, result] of results) {
        if (E.isRight(result)) assertEquals(result.right, sumAfter.get(command));
        else if (result.left.type === "Rejected") assertEquals(sumAfter.has(command), false);
      }
    }, 3));
}

Deno.test("a batch body is decoded exactly or refused", () => {
  const item = fc.record({ tag: fc.nat(), bytes: fc.uint8Array({ maxLength: 12 }) });
  fc.assert(
    fc.property(fc.array(item, { maxLength: 5 }), fc.nat(), fc.nat(255), (items, at, byte) => {
      const body = encodeBatch(items);
      assertEquals(
        decodeBatch(body, 5)?.map(({ tag, bytes }) => [tag, [...bytes]]),
        items.map(({ tag, bytes }) => [tag, [...bytes]]),
      );
      if (body.length === 0) return;
      assertEquals(decodeBatch(body, items.length - 1), null);
      const damaged = body.with(at % body.length, byte);
      const decoded = decodeBatch(damaged, 100);
      if (decoded !== null) assertEquals(encodeBatch(decoded), damaged);
    }),
    { seed: 1, numRuns: 200 },
  );
});
