// `connect` batches concurrent calls if the node allows it, and deduplicates commands through sessions.
import { assertEquals, assertGreater, assertLess, assertStringIncludes, fail } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import fc from "fast-check";
import { decodeBatch, encodeBatch } from "../../../effects/runtime/client/batch_format.ts";
import { clientHandler } from "../../../effects/runtime/client/client_handler.ts";
import { connect } from "../../../effects/runtime/client/connect.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { left, right } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { codec, type CounterClient, ServedCluster } from "./served.ts";
import { landingTest } from "../../support/tiers.ts";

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

/** Returns a client that has learned from a first response what its node accepts. */
async function acquainted(served: ServedCluster, options: Parameters<ServedCluster["client"]>[0] = {}) {
  const client = served.client(options);
  // The first response may come from a follower, which names the leader.
  for (let i = 0; i < 2; i++) right(await served.cluster.waitFor(client.read(null)));
  served.asked.length = 0;
  return client;
}

const BATCHES = { batches: true };

/** Runs `test` with a client that already has a session. */
async function withSession(
  test: (served: ServedCluster, client: CounterClient) => Promise<void>,
  size = 1,
  options = BATCHES,
) {
  const served = await ServedCluster.started(size, options);
  const client = await acquainted(served);
  (await proposeAll(served, client, Array(100).fill(0))).forEach(right);
  await test(served, client);
  await served.cluster.close();
}

const appliedBy = (served: ServedCluster, id = 1) => served.cluster.counter(id).added.filter((added) => added !== 0);

landingTest("concurrent commands share one request, and so do concurrent reads", async () => {
  const served = await ServedCluster.started(1, BATCHES);
  const client = await acquainted(served);
  assertEquals((await proposeAll(served, client, Array(50).fill(1))).map(right), range(50));
  const reads = await served.cluster.waitFor(Promise.all(range(50).map(() => client.read(null))));
  assertEquals(reads.map(right), Array(50).fill(50));
  assertEquals(served.asked, ["node-1/propose", "node-1/read"]);
  await served.cluster.close();
});

landingTest("a burst that times out without batches names the option, and a single call does not", async () => {
  const clock = new SimulatedClock();
  const hang = (_: string, { signal }: RequestInit) =>
    new Promise<Response>((_, reject) => signal?.addEventListener("abort", reject));
  const client = connect({ nodes: ["http://127.0.0.1:1"], codec, clock, fetch: hang, timeoutMs: 1_000 });
  const namesOption = async (count: number) => {
    const results = await clock.waitFor(Promise.all(range(count).map(() => client.propose(1))));
    return new Set(results.map((result) => left(result).message.includes("`batches: true`")));
  };
  assertEquals([await namesOption(1), await namesOption(1_100)], [new Set([false]), new Set([true])]);
});

landingTest("without the option, middleware sees every command and query in its own request", async () => {
  // These requests have no Content-Length. One that was rejected as overloaded would be seen twice.
  const served = await ServedCluster.started(1);
  const bodies: unknown[] = [];
  served.between = async (request, node) => {
    assertEquals(request.headers.has("idempotency-key"), request.url.includes("/propose"));
    bodies.push(await request.clone().json());
    return await node(request);
  };
  const client = served.client();
  for (const first of [1, 51, 101]) (await proposeAll(served, client, range(50, first))).forEach(right);
  (await served.cluster.waitFor(Promise.all([client.read(null), client.read(null)]))).forEach(right);
  assertEquals(bodies, [...range(150), null, null]);
  await served.cluster.close();
});

Deno.test("without the option, a node refuses batches", async () => {
  const served = await ServedCluster.started(1);
  served.between = async (request, node) => {
    const body = new Uint8Array(encodeBatch([{ tag: 1, bytes: await request.bytes() }]));
    return await node(new Request(`${request.url}&batch=true`, { method: "POST", body }));
  };
  const client = served.client();
  for (const result of await served.cluster.waitFor(Promise.all([client.propose(1), client.read(null)]))) {
    assertStringIncludes(left(result).message, "does not accept batches");
  }
  assertEquals(appliedBy(served), []);
  await served.cluster.close();
});

landingTest(
  "after a failover, a node without the option gets the batch's commands singly, and applies each once",
  async () => {
    for (const warmUp of [0, 100]) { // with keys, and in a session
      const served = await ServedCluster.started(2, BATCHES);
      const { clock, nodes } = served.cluster;
      const client = await acquainted(served);
      (await proposeAll(served, client, Array(warmUp).fill(0))).forEach(right);
      const leader = (await served.cluster.leader()).id;
      const other = clientHandler(nodes.get(3 - leader)!, { codec, clock, insecure: true });
      const bodies: number[] = [];
      served.between = async (request, node) => {
        if (new URL(request.url).hostname !== `node-${leader}`) {
          bodies.push(await request.clone().json());
          return await other(request);
        }
        await node(request);
        throw new TypeError("the response is lost");
      };
      assertEquals((await proposeAll(served, client, [1, 2, 3])).map(right), [1, 3, 6]);
      assertEquals([bodies, appliedBy(served, leader)], [[1, 2, 3], [1, 2, 3]]);
      await served.cluster.close();
    }
  },
);

for (const batches of [false, true]) {
  Deno.test(`each call is sent with the token of its caller (batches: ${batches})`, async () => {
    const served = await ServedCluster.started(1, { batches });
    const user = new AsyncLocalStorage<string>();
    const client = await acquainted(served, { token: () => user.getStore() ?? "nobody" });
    const sent: Record<string, number[]> = {};
    served.between = async (request, node) => {
      const body = await request.clone().bytes();
      const commands = isBatch(request) ? decodeBatch(body, 20)?.map(({ bytes }) => bytes) ?? [] : [body];
      (sent[`${request.headers.get("authorization")}`] ??= []).push(
        ...commands.map((c) => right(codec.command.decode(c))),
      );
      return await node(request);
    };
    const calls = range(6).map((n) => user.run(n % 2 === 0 ? "even" : "odd", () => client.propose(n)));
    (await served.cluster.waitFor(Promise.all(calls))).forEach(right);
    assertEquals([sent, served.asked.length], [{ "Bearer odd": [1, 3, 5], "Bearer even": [2, 4, 6] }, batches ? 2 : 6]);
    await served.cluster.close();
  });

  landingTest(
    `a client that keeps writing does not fill the table of idempotency keys (batches: ${batches})`,
    async () => {
      const served = await ServedCluster.started(1, { batches });
      await served.cluster.stop(1);
      await served.start(1, { sessions: { entries: 1_000_000, sessions: 10_000, max: 200 } });
      await served.cluster.leader();
      const client = served.client({ timeoutMs: 1_000 });
      for (let round = 0; round < 6; round++) (await proposeAll(served, client, Array(50).fill(1))).forEach(right);
      for (let i = 0; i < 200; i++) right(await served.cluster.waitFor(client.propose(1)));
      assertEquals(served.cluster.counter(1).value, 500);
      await served.cluster.close();
    },
  );

  Deno.test(`commands that may have been applied do not restart when their session expires (batches: ${batches})`, () =>
    withSession(
      async (served, client) => {
        const error = {
          type: "Rejected",
          reason: "SessionExpired",
          message: "The session has expired.",
          executed: "no",
        };
        const applied = new Set<string | null>();
        served.between = async (request, node) => {
          const session = new URL(request.url).searchParams.get("session");
          if (applied.has(session)) return Response.json({ error }, { status: 409 });
          const response = await node(request);
          if (session === null || session === "new") return response;
          applied.add(session);
          throw new TypeError("the response is lost");
        };
        const results = await proposeAll(served, client, [1, 2]);
        assertEquals(appliedBy(served), [1, 2]);
        assertEquals(results.map((result) => left(result).type), ["Unknown", "Unknown"]);
      },
      1,
      { batches },
    ));
}

Deno.test("an expired idempotency key leaves the outcome unknown, because an earlier call may have used it", async () => {
  const served = await ServedCluster.started(1);
  const node = served.cluster.node(1);
  const expired = E.left({ type: "Rejected", reason: "SessionExpired", leader: O.none } as const);
  const { id, stopped } = node;
  const handler = clientHandler(
    {
      id,
      stopped,
      status: () => node.status(),
      propose: () => Promise.resolve(expired),
      read: () => fail(),
      watch: () => fail(),
    },
    { codec, clock: served.cluster.clock, insecure: true },
  );
  served.between = (request) => handler(request);
  assertEquals(left(await served.cluster.waitFor(served.client().propose(1, { idempotencyKey: "a" }))).type, "Unknown");
  await served.cluster.close();
});

landingTest("a burst has at most 1,024 requests in flight, and a waiting call still ends on time", async () => {
  const clock = new SimulatedClock();
  let [inFlight, peak] = [0, 0];
  const fetch = async (): Promise<Response> => {
    peak = Math.max(peak, ++inFlight);
    await wait(1_000, clock);
    inFlight--;
    return new Response("1");
  };
  const client = connect({ nodes: ["http://node-1"], codec, clock, fetch });
  const burst = Promise.all(range(1_100).map((n) => client.propose(n)));
  const aborting = new AbortController();
  const impatient = [client.propose(0, { timeoutMs: 300 }), client.propose(0, { signal: aborting.signal })];
  aborting.abort();
  const errors = (await clock.waitFor(Promise.all(impatient), 400)).map((result) => left(result).type);
  (await clock.waitFor(burst)).forEach(right);
  assertEquals([errors, peak], [["Rejected", "Rejected"], 1_024]);
});

Deno.test("a proxy that refuses batches gets single requests", async () => {
  const served = await ServedCluster.started(1, BATCHES);
  let batches = 0;
  served.between = (request, node) => isBatch(request) ? (batches++, Promise.resolve(refuseBatch())) : node(request);
  const client = await acquainted(served);
  for (const first of [1, 11]) (await proposeAll(served, client, range(10, first))).forEach(right);
  assertEquals([sorted(appliedBy(served)), batches], [range(20), 1]);
  await served.cluster.close();
});

Deno.test("a node that refuses sessions gets idempotency keys", () =>
  withSession(
    async (served, client) => {
      served.between = (request, node) =>
        request.url.includes("session=") ? Promise.resolve(refuseBatch()) : node(request);
      // More commands than sessions, so that some requests ask for a new one.
      for (const first of [1, 51]) (await proposeAll(served, client, range(50, first))).forEach(right);
      assertEquals(sorted(appliedBy(served)), range(100));
    },
    1,
    { batches: false },
  ));

landingTest("calls that are aborted just as their batch is refused still end", async () => {
  const served = await ServedCluster.started(1, BATCHES);
  for (let microtasks = 0; microtasks < 40; microtasks++) {
    const controller = new AbortController();
    const abortAfter = (count: number): void =>
      count === 0 ? controller.abort() : queueMicrotask(() => abortAfter(count - 1));
    served.between = (request, node) =>
      isBatch(request) ? (abortAfter(microtasks), Promise.resolve(refuseBatch())) : node(request);
    const client = await acquainted(served, { random: seededRandom(microtasks) });
    const calls = [1, 2].map((n) => client.propose(2 * microtasks + n, { signal: controller.signal }));
    const results = await served.cluster.waitFor(Promise.all(calls));
    for (const [i, result] of results.entries()) {
      if (E.isRight(result) || result.left.type !== "Rejected") continue;
      assertEquals(appliedBy(served).includes(2 * microtasks + i + 1), false);
    }
  }
  await served.cluster.close();
});

Deno.test("commands that may have been applied in a session are never repeated outside it", () =>
  withSession(async (served, client) => {
    let requests = 0;
    served.between = async (request, node) => {
      // The repeated batch is refused, and then each of its commands.
      if (++requests > 1 && requests <= 5) return refuseBatch();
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
        return ++requests > 1 ? response : new Response((await response.bytes()).slice(0, length), response);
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
      await acquainted(served, { codec: { ...codec, command: lenient }, random: seededRandom(2) }),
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
  const served = await ServedCluster.started(1, BATCHES);
  await served.cluster.stop(1);
  await served.start(1, { maxWaiting: 10 });
  await served.cluster.leader();
  (await proposeAll(served, await acquainted(served), range(60))).forEach(right);
  assertEquals(sorted(appliedBy(served)), range(60));
  await served.cluster.close();
});

landingTest("large answers arrive in several responses", async () => {
  const padded = { ...codec.answer, encode: (n: number) => new TextEncoder().encode(`${n}`.padEnd(1_500_000)) };
  const served = await ServedCluster.started(1, { ...BATCHES, codec: { ...codec, answer: padded } });
  const client = await acquainted(served);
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
    const other = await acquainted(served);
    await proposeAll(served, other, Array(100).fill(0));
    await proposeAll(served, other, [1, 2]);
    assertEquals((await proposeAll(served, client, [10, 20])).map(right), [13, 33]);
  }));

landingTest("a session that expired while idle is replaced", async () => {
  for (const commands of [[1], [1, 2]]) {
    const served = await ServedCluster.started(1, BATCHES);
    await served.cluster.stop(1);
    await served.start(1, { sessions: { entries: 1_000_000, sessions: 0 } });
    await served.cluster.leader();
    const client = await acquainted(served);
    await proposeAll(served, client, Array(100).fill(0));
    await served.cluster.clock.advance(120_000);
    served.asked.length = 0;
    (await proposeAll(served, client, commands)).forEach(right);
    assertEquals([appliedBy(served), served.asked.length], [commands, 2]);
    await served.cluster.close();
  }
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

for (let seed = 1; seed <= times(20, 2); seed++) {
  const options = { batches: seed % 2 === 1 };
  landingTest(`commands apply once despite lost and repeated requests and a crash (seed ${seed})`, () =>
    withSession(
      async (served, client) => {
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
      },
      3,
      options,
    ));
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
