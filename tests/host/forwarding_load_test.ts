// The option `forward` of `startHost` under overload and loss.
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { isFullRun, times } from "../support/times.ts";
import { distantCluster, latencyUnderLoss, signalAfter, SMALL_BATCHES, underOverload } from "./forwarding_load.ts";

landingTest(
  "forward: an overloaded follower completes most of its capacity, and with timeouts wastes nothing",
  async () => {
    for (const limit of ["timeout", "signal"] as const) {
      for (const factor of [1.5, 3]) {
        for (const ms of isFullRun ? [500, 550, 700, 1_000, 2_000, 5_000] : [500]) {
          const { succeeded, wasted } = await underOverload(factor, ms, limit);
          assertGreater(
            succeeded,
            limit === "signal" ? 0.7 : 0.9,
            `${factor} times the capacity, with a ${limit} of ${ms} ms`,
          );
          if (limit === "timeout") assertEquals(wasted, 0);
        }
      }
    }
  },
);

landingTest("forward: an overloaded follower soon stops wasting commands on a link that takes seconds", async () => {
  await using cluster = await distantCluster(SMALL_BATCHES);
  cluster.delaysOf = ({ entries, type }) => [type === "ProposeBatch" || entries !== undefined ? 700 : 5];
  const proposals = [];
  for (let i = 0; i < 600; i++) {
    proposals.push(cluster.host(2).propose("a"));
    await cluster.clock.advance(35);
  }
  const later = (await cluster.until(Promise.all(proposals))).slice(250, 550);
  assertEquals(later.filter((result) => E.isLeft(result) && result.left.mayTakeEffect).length, 0);
  assertGreater(later.filter(E.isRight).length, 130);
});

Deno.test("forward: a burst that barely fits its timeout completes", async () => {
  await using cluster = await distantCluster(SMALL_BATCHES);
  const burst = Array.from({ length: 80 }, () => cluster.host(2).propose("a", { timeoutMs: 500 }));
  assertEquals((await cluster.until(Promise.all(burst))).filter(E.isLeft), []);
});

Deno.test("forward: callers who give up early shed no other commands", async () => {
  await using cluster = await distantCluster(SMALL_BATCHES);
  const shared = signalAfter(cluster, 330);
  const patient = [];
  for (let i = 0; i < 100; i++) cluster.host(2).propose("a", shared);
  for (let i = 0; i < 100; i++) {
    const inFlightAt = 400 + 10 * i;
    cluster.host(2).propose("a", i % 2 === 0 ? signalAfter(cluster, inFlightAt) : { timeoutMs: inFlightAt });
    patient.push(cluster.host(2).propose("a", signalAfter(cluster, 3_000)));
  }
  assertEquals((await cluster.until(Promise.all(patient))).filter(E.isLeft), []);
});

landingTest("forward: an overload with short signals sheds nothing from a later burst", async () => {
  await using cluster = await distantCluster(SMALL_BATCHES);
  for (let ms = 0; ms < 3_500; ms += 10) {
    for (let i = 0; i < (ms < 2_000 ? 6 : 1); i++) cluster.host(2).propose("a", signalAfter(cluster, 500));
    await cluster.clock.advance(10);
  }
  const burst = Array.from({ length: 300 }, () => cluster.host(2).propose("a", signalAfter(cluster, 3_000)));
  assertEquals((await cluster.until(Promise.all(burst))).filter(E.isLeft), []);
});

landingTest("forward: patient signals are not shed among short ones, nor for long after them", async () => {
  const lifetimes = { among: (i: number) => i % 10 === 0 ? 9_000 : 500, after: (i: number) => i < 800 ? 500 : 9_000 };
  for (const [name, lifetimeOf] of Object.entries(lifetimes)) {
    await using cluster = await distantCluster(SMALL_BATCHES);
    const patient = [];
    for (let i = 0; i < 2_000; i++) {
      const proposal = cluster.host(2).propose("a", signalAfter(cluster, lifetimeOf(i)));
      if (lifetimeOf(i) > 500 && (name === "among" || i >= 1_600)) patient.push(proposal);
      await cluster.clock.advance(2.5);
    }
    assertEquals((await cluster.until(Promise.all(patient))).filter(E.isLeft).length, 0, name);
  }
});

landingTest("forward: a command with its own timeout is not shed for the short signals of others", async () => {
  await using cluster = await distantCluster(SMALL_BATCHES);
  for (let i = 0; i < 800; i++) {
    cluster.host(2).propose("a", signalAfter(cluster, 500));
    await cluster.clock.advance(2.5);
  }
  // The timeout equals the default, but a caller who states one has revealed the deadline.
  const limits = { signal: new AbortController().signal, timeoutMs: 5_000 };
  const job = Array.from({ length: 200 }, () => cluster.host(2).propose("a", limits));
  assertEquals((await cluster.until(Promise.all(job))).filter(E.isLeft).length, 0);
});

landingTest("forward: callers whose deadline no round trip can meet do not get patient commands shed", async () => {
  for (const limit of ["timeout", "signal"]) {
    for (const ms of [60, 100, 150]) {
      await using cluster = await distantCluster(SMALL_BATCHES);
      const patient = [];
      for (let i = 0; i < 1_500; i++) {
        cluster.host(2).propose("a", limit === "signal" ? signalAfter(cluster, ms) : { timeoutMs: ms });
        for (let n = 0; i % 150 === 0 && n < 30; n++) patient.push(cluster.host(2).propose("a", { timeoutMs: 1_500 }));
        await cluster.clock.advance(3);
      }
      const failures = (await cluster.until(Promise.all(patient))).filter(E.isLeft);
      assertEquals(failures.length, 0, `beside a ${limit} of ${ms} ms`);
    }
  }
});

landingTest("forward: a lost batch costs a few round trips", async () => {
  const { p90, p99 } = await latencyUnderLoss(times(300, 20));
  assertLess(p90, 300);
  assertLess(p99, 600);
});

landingTest("forward: batches of mixed sizes get no copies on a slow link that loses nothing", async () => {
  for (const bytesPerMs of [125, 300, 600, 2_000]) {
    await using cluster = await distantCluster();
    cluster.delaysOf = (message) => [25 + (message.from === 2 ? JSON.stringify(message).length / bytesPerMs : 0)];
    for (let i = 0; i < 30; i++) {
      right(await cluster.until(cluster.host(2).propose("x".repeat(100_000 * cluster.random.next() ** 3))));
    }
    assertEquals(cluster.sent.filter(({ type }) => type === "ProposeBatch").length, 30);
  }
});

landingTest("forward: a signal for shutdown is not taken for a deadline, during or after an overload", async () => {
  for (const [jobAt, isNew] of [[600, false], [600, true], [799, false], [799, true]] as const) {
    await using cluster = await distantCluster(SMALL_BATCHES);
    const shutdown = { signal: new AbortController().signal };
    if (!isNew) right(await cluster.until(cluster.host(2).read(shutdown)));
    const job = [];
    for (let i = 0; i < 800; i++) {
      cluster.host(2).propose("a", signalAfter(cluster, 500));
      // One call shows a signal's age. A new signal differs from the others only in the number of its calls.
      for (let n = 0; i === jobAt && n < (isNew ? 120 : 1); n++) job.push(cluster.host(2).propose("a", shutdown));
      await cluster.clock.advance(2.5);
    }
    assertEquals((await cluster.until(Promise.all(job))).filter(E.isLeft).length, 0, `${jobAt}, ${isNew}`);
  }
});
