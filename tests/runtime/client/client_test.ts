/** Client retries and outcomes, on simulated time. */
import { assertEquals, assertLess, assertStringIncludes, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { connect } from "../../../effects/runtime/client/connect.ts";
import { left, right } from "../../support/either.ts";
import { codec, ServedCluster } from "./served.ts";
import { landingTest } from "../../support/tiers.ts";

Deno.test("a client proposes, reads and follows the leader hint", async () => {
  const served = await ServedCluster.started(3);
  const { clock } = served.cluster;
  const leader = await served.cluster.leader();
  const follower = await served.cluster.follower();
  const client = served.client({ nodes: [`http://node-${follower.id}`] });
  assertEquals(await clock.waitFor(client.propose(5)), E.right(5));
  assertEquals(await clock.waitFor(client.read(null)), E.right(5));
  assertEquals(await clock.waitFor(client.read(null, { consistency: "stale" })), E.right(5));
  const there = `node-${leader.id}/read`;
  assertEquals(served.asked, [`node-${follower.id}/propose`, there, there]);
  await served.cluster.close();
});

landingTest("every command is applied once, also when the leader is lost in the middle", async () => {
  const served = await ServedCluster.started(3);
  const { cluster } = served;
  const client = served.client({ timeoutMs: 30_000 });
  const commands = Array.from({ length: 20 }, (_, i) => i + 1);
  const proposals = commands.map(async (command) => {
    await new Promise<void>((resolve) => cluster.clock.after(command * 10, resolve));
    return right(await client.propose(command));
  });
  await cluster.clock.advance(100);
  await cluster.stop((await cluster.leader()).id);
  await cluster.waitFor(Promise.all(proposals));
  const { id } = await cluster.leader();
  assertEquals(cluster.counter(id).added.toSorted((a, b) => a - b), commands);
  await cluster.close();
});

Deno.test("a command whose answer is lost is sent again, and applied once", async () => {
  const served = await ServedCluster.started(3);
  let lost = 0;
  served.between = async (request, node) => {
    const response = await node(request);
    if (++lost <= 4) throw new TypeError("connection reset");
    return response;
  };
  const client = served.client();
  assertEquals(await served.cluster.waitFor(client.propose(5)), E.right(5));
  assertEquals(served.asked.length, 5);
  assertEquals(await served.cluster.waitFor(client.read(null)), E.right(5));
  await served.cluster.close();
});

Deno.test("a rejection after a lost response leaves the outcome unknown", async () => {
  const served = await ServedCluster.started(1);
  let tries = 0;
  served.between = async (request, node) => {
    await node(request);
    if (tries++ % 2 === 0) throw new TypeError("connection reset");
    return new Response("What is that?", { status: 404 });
  };
  const client = served.client();
  assertEquals(left(await served.cluster.waitFor(client.propose(5))).type, "Unknown");
  const error = left(await served.cluster.waitFor(client.read(null)));
  assertEquals([error.type, error.type === "Rejected" && error.reason], ["Rejected", "NotServed"]); // it has no effect
  await served.cluster.close();
});

Deno.test("an error response with an unreadable body is classified by its status", async () => {
  const served = await ServedCluster.started(1);
  const errorFor = async (status: number) => {
    served.between = async (request, node) => (await node(request), new Response('{"error":{"ty', { status }));
    return left(await served.cluster.waitFor(served.client({ timeoutMs: 1_000 }).propose(5)));
  };
  // A node also answers 429 after applying a command, if it has no memory for the reply.
  const overloaded = await errorFor(429);
  assertEquals([overloaded.type, served.cluster.counter(1).value], ["Timeout", 5]);
  assertEquals(overloaded.message, "http://node-1 is overloaded (HTTP 429).");
  for (const [status, reason] of [[401, "Unauthorized"], [403, "Unauthorized"], [413, "TooLarge"]] as const) {
    const error = await errorFor(status);
    assertEquals(error.type === "Rejected" && error.reason, reason);
  }
  await served.cluster.close();
});

Deno.test("a hung node does not use up the whole deadline", async () => {
  const served = await ServedCluster.started(3);
  const hanging = `node-${(await served.cluster.leader()).id}`;
  served.between = (request, node) => new URL(request.url).hostname === hanging ? new Promise(() => {}) : node(request);
  const client = served.client({ nodes: [`http://${hanging}`, `http://node-${(await served.cluster.follower()).id}`] });
  assertEquals(await served.cluster.waitFor(client.propose(5)), E.right(5));
  await served.cluster.close();
});

Deno.test("the error at the deadline says whether the command may have been applied", async () => {
  const served = await ServedCluster.started(3);
  const { cluster } = served;
  const client = served.client({ timeoutMs: 3_000 });
  const outcomeOf = async (answer: ReturnType<typeof client.propose>) => {
    const began = cluster.clock.now();
    const error = left(await cluster.waitFor(answer));
    assertLess(cluster.clock.now() - began, 3_100);
    return error.type === "Rejected" ? error.reason : error.type;
  };

  served.between = () => new Promise(() => {});
  assertEquals(await outcomeOf(client.propose(1)), "Timeout");
  assertEquals(await outcomeOf(client.read(null)), "Timeout");
  served.between = (request, node) => node(request);

  const { id } = await cluster.leader();
  await cluster.stop(id);
  await cluster.stop(id % 3 + 1);
  await cluster.clock.advance(10_000);
  assertEquals(await outcomeOf(client.propose(2)), "NoLeader");
  await cluster.stop((id + 1) % 3 + 1);
  assertEquals(await outcomeOf(client.propose(3)), "Unreachable");
  await cluster.close();
});

landingTest("a last-moment retry does not turn a rejection into a timeout", async () => {
  const served = await ServedCluster.started(3);
  const { cluster } = served;
  const { id } = await cluster.leader();
  await cluster.stop(id);
  await cluster.stop(id % 3 + 1);
  await cluster.clock.advance(10_000);
  for (const timeoutMs of [300, 500, 1_000, 1_100, 2_500, 4_700, 12_000]) {
    const error = left(await cluster.waitFor(served.client({ timeoutMs }).propose(1)));
    assertEquals([error.type, error.type === "Rejected" && error.reason], ["Rejected", "NoLeader"], `${timeoutMs} ms`);
  }
  await cluster.close();
});

Deno.test("a read that misses its deadline fails with Timeout", async () => {
  const served = await ServedCluster.started(3);
  const { cluster } = served;
  const { id } = await cluster.leader();
  cluster.isolate(id);
  const client = served.client({ nodes: [`http://node-${id}`], timeoutMs: 500 });
  assertEquals(left(await cluster.waitFor(client.read(null))).type, "Timeout");
  for (const other of [id % 3 + 1, (id + 1) % 3 + 1]) await cluster.stop(other);
  assertEquals(left(await cluster.waitFor(served.client({ timeoutMs: 1_000 }).read(null))).type, "Timeout");
  await cluster.close();
});

landingTest("if no node responds, the error reports the longest wait", async () => {
  const served = await ServedCluster.started(3);
  served.between = () => new Promise(() => {});
  const { message } = left(await served.cluster.waitFor(served.client({ timeoutMs: 3_000 }).propose(1)));
  assertEquals(message.replace(/^\S+/, "It"), "It did not answer within 1500 ms.");
  await served.cluster.close();
});

landingTest("an impatient caller does not move the other callers off a healthy node", async () => {
  const served = await ServedCluster.started(3);
  const { cluster } = served;
  const host = `node-${(await cluster.leader()).id}`;
  const client = served.client({ nodes: [`http://${host}`] });
  served.between = async (request, node) => {
    await new Promise<void>((resolve) => cluster.clock.after(20, resolve));
    return node(request);
  };
  for (let round = 0; round < 20; round++) {
    right(await cluster.waitFor(client.propose(1)));
    const caller = new AbortController();
    cluster.clock.after(5, () => caller.abort());
    const options = round % 2 === 0 ? { signal: caller.signal } : { timeoutMs: 5 };
    assertEquals(left(await cluster.waitFor(client.propose(1, options))).type, "Timeout");
  }
  assertEquals(new Set(served.asked), new Set([`${host}/propose`]));
  await cluster.clock.advance(1_000);
  await cluster.close();
});

Deno.test("a client leaves a frozen node even if every call gives up early", async () => {
  const served = await ServedCluster.started(3);
  const { cluster } = served;
  const host = `node-${(await cluster.leader()).id}`;
  const client = served.client({ nodes: [`http://${host}`], timeoutMs: 100 });
  right(await cluster.waitFor(client.read(null)));
  served.between = (request, node) => new URL(request.url).hostname === host ? new Promise(() => {}) : node(request);
  const read = () => cluster.waitFor(client.read(null, { consistency: "stale" }));
  for (let call = 0; call < 3; call++) await read();
  assertEquals(await read(), E.right(0));
  await cluster.close();
});

Deno.test("a request ends when its caller gives up, or the client is closed", async () => {
  const served = await ServedCluster.started(1);
  served.between = () => new Promise(() => {});
  const client = served.client();
  const caller = new AbortController();
  const [first, second] = [client.propose(1, { signal: caller.signal }), client.propose(2)];
  await served.cluster.clock.advance(10);
  caller.abort();
  assertEquals(left(await first).type, "Timeout");
  client.close();
  assertEquals(left(await second).type, "Timeout");
  const late = left(await client.propose(3));
  assertEquals([late.type, late.type === "Rejected" && late.reason], ["Rejected", "Aborted"]);
  await served.cluster.close();
});

Deno.test("a missing token is rejected without a retry", async () => {
  const served = await ServedCluster.started(1, { token: "grün" });
  const { cluster } = served;
  for (const token of [undefined, "wrong"]) {
    const error = left(await cluster.waitFor(served.client({ token }).propose(1)));
    assertEquals([error.type, error.type === "Rejected" && error.reason], ["Rejected", "Unauthorized"]);
    assertStringIncludes(error.message, "http://node-1: Missing or wrong token.");
  }
  assertEquals(served.asked.length, 2);
  const invalid = left(await cluster.waitFor(served.client({ token: "s3cret\nx" }).propose(1)));
  assertEquals([invalid.message.includes("single line"), invalid.message.includes("s3cret")], [true, false]);
  assertEquals(await cluster.waitFor(served.client({ token: () => "grün" }).propose(1)), E.right(1));
  await cluster.close();
});

Deno.test("invalid or oversized commands are rejected, and an undecodable reply is Unknown", async () => {
  const served = await ServedCluster.started(1, { limits: { maxBodySize: 10 } });
  const { cluster } = served;
  const reasonOf = async (answer: ReturnType<ReturnType<typeof served.client>["propose"]>) => {
    const error = left(await cluster.waitFor(answer));
    return error.type === "Rejected" ? error.reason : error.type;
  };
  const refusing = {
    encode: (): never => {
      throw new Error("not this one");
    },
    decode: () => E.left("nor that one"),
  };
  assertEquals(await reasonOf(served.client({ codec: { ...codec, command: refusing } }).propose(1)), "InvalidRequest");
  assertEquals(await reasonOf(served.client().propose(NaN)), "InvalidRequest");
  assertEquals(await reasonOf(served.client().propose(12345678901)), "TooLarge");
  assertEquals(await reasonOf(served.client().propose(1, { idempotencyKey: "\n" })), "InvalidRequest");
  assertEquals(await reasonOf(served.client().propose(1, { timeoutMs: 0 })), "InvalidRequest");
  assertEquals(cluster.counter(1).added, []);
  assertEquals(await reasonOf(served.client({ codec: { ...codec, reply: refusing } }).propose(1)), "Unknown");
  assertEquals(cluster.counter(1).added, [1]);
  await cluster.close();
});

Deno.test("invalid options are rejected before anything is sent", async () => {
  const served = await ServedCluster.started(1);
  const untyped = (options: unknown): { readonly signal?: AbortSignal } => options as { readonly signal?: AbortSignal };
  const wrong = [null, { signal: 1 }, { timeoutMs: "5" }, { idempotencyKey: null }, { idempotencyKey: 17 }];
  for (const options of wrong) {
    const error = left(await served.client().propose(1, untyped(options)));
    assertEquals(error.type === "Rejected" && error.reason, "InvalidRequest", error.message);
  }
  for (const options of wrong.slice(0, 3)) {
    const error = left(await served.client().read(null, untyped(options)));
    assertEquals(error.type === "Rejected" && error.reason, "InvalidRequest", error.message);
  }
  assertEquals(served.asked, []);
  await served.cluster.close();
});

Deno.test("connect() throws for invalid URLs", () => {
  for (const nodes of [[], ["127.0.0.1:8001"], ["localhost:8001"], ["http://"], ["http://a/?b"]]) {
    assertThrows(() => connect({ nodes, codec }), Error, "Cannot connect");
  }
});
