import { assertEquals, assertLessOrEqual, assertRejects } from "@std/assert";
import * as t from "io-ts";
import { jsonCodec, memoryStorage, startNode } from "../../../effects/mod.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import { reportOf } from "../../../effects/runtime/diagnosis/node_report.ts";
import { diagnoseReports } from "../../../effects/runtime/diagnosis/report_evidence.ts";
import {
  type ClusterMember,
  type MemberOptions,
  replicate,
  runOnLeader,
  type StoreError,
} from "../../../effects/embedded/mod.ts";
import { startTieBreaker } from "../../../effects/embedded/replicate/tie_breaker.ts";
import { left, right } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { foundingByMajority } from "../../runtime/node/forming/by_majority.ts";
import { simulatedWorld } from "./world.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const add = (sum: number, by: number): number => sum + by;

/** Processes 1 and 2 run a store with a job, and process 3 is a tie-breaker unless `areEqual`. */
async function started(common: Partial<MemberOptions> = {}, seed = 1, areEqual = false) {
  const world = simulatedWorld(3, seed);
  const runs: { id: number; signal: AbortSignal; sum: number }[] = [];
  const options = (id: number): MemberOptions => ({ ...world.options(id), ...common });
  const server = (id: number, own: Partial<MemberOptions> = {}) =>
    replicate({ ...options(id), ...own }, add, 0, (signal, _, store) => runs.push({ id, signal, sum: store.state }));
  const [first, second, third] = await world.run(
    Promise.all([server(1), server(2), areEqual ? server(3) : startTieBreaker(options(3))]),
  );
  await world.run(first.dispatch(1));
  await world.clock.advance(2_000);
  return { ...world, options, runs, server, servers: [first, second], third };
}

/**
 * Loses the leading server while only process 3 has its last entry, so that process 3 wins the election. Returns the times
 * from that win until a write succeeds and until the job runs. Before the win, all clusters behave alike.
 */
async function afterElection(seed: number, delayMs: number, areEqual: boolean) {
  const { clock, isolate, network, run, runs, servers, third } = await started({}, seed, areEqual);
  if (!servers[0].isLeader) right(await run(servers[0].node.transferLeadership(1)));
  network.set({ minDelayMs: delayMs, maxDelayMs: delayMs });
  await clock.advance(1_000);
  isolate(2);
  await run(servers[0].dispatch(1));
  network.healAll();
  isolate(1);
  await clock.runUntil(() => third.isLeader, 20_000);
  const electedAt = clock.now();
  const written = servers[1].dispatch(10).then((sum) => ({ sum, writeMs: clock.now() - electedAt }));
  await clock.runUntil(() => runs.at(-1)?.id !== 1, 20_000);
  const jobMs = clock.now() - electedAt;
  const { sum, writeMs } = await run(written);
  assertEquals([runs.at(-1)?.id, sum], [areEqual ? 3 : 2, 12]);
  return { jobMs, writeMs };
}

describe("a tie-breaker", LANDING, () => {
  for (const [delayMs, maxExtraMs] of [[1, 20], [20, 200]]) {
    it(`adds at most ${maxExtraMs} ms to a failover if a message takes ${delayMs} ms`, async () => {
      for (let seed = 1; seed <= times(10); seed++) {
        const [passedOn, equal] = [await afterElection(seed, delayMs, false), await afterElection(seed, delayMs, true)];
        assertLessOrEqual(Math.max(passedOn.jobMs - equal.jobMs, passedOn.writeMs - equal.writeMs), maxExtraMs);
      }
    });
  }

  it("is known to have passed leadership on, even without the report of its successor", async () => {
    const { clock, isolate, network, run, servers, third } = await started();
    if (!servers[0].isLeader) right(await run(servers[0].node.transferLeadership(1)));
    await clock.advance(5_000);
    const { at: since } = reportOf(third.node);
    isolate(2);
    await run(servers[0].dispatch(1));
    network.healAll();
    isolate(1);
    await clock.runUntil(() => third.isLeader, 20_000);
    await clock.advance(500);
    const findings = diagnoseReports([reportOf(third.node)]).filter(({ from }) => from > since - 1_000);
    const winners = findings.map(({ cause, effects }) => [cause.type, effects.map((one) => Object(one).node)]);
    assertEquals(winners, [["Unheard", [3, 2]]]);
  });

  it("causes no finding by winning the first election", async () => {
    let wins = 0;
    for (let seed = 1; wins === 0; seed++) {
      const { servers, third } = await started({ fastFailover: false }, seed);
      const reports = [...servers, third].map(({ node }) => reportOf(node));
      wins += reports[2].observations.filter((one) => one.type === "Elected" && one.leader === 3).length;
      assertEquals(diagnoseReports(reports), []);
      assertLessOrEqual(seed, 20, "the tie-breaker never won");
    }
  });

  it("is not chosen when a server closes, and passes on a leadership that it is given", async () => {
    const { clock, errors, run, runs, server, servers, third } = await started();
    right(await run(third.node.transferLeadership(3)));
    await clock.advance(300);
    assertEquals([third.isLeader, runs.at(-1)?.signal.aborted], [false, false]);
    right(await run(third.node.transferLeadership(2)));
    await clock.advance(2_000);
    const { term } = third.node.status();
    await run(servers[1].close().then(() => server(2)));
    assertEquals([servers[0].isLeader, third.node.status().term, errors], [true, term + 1, []]);
  });

  it("gives the remaining server a new term if a transfer to the lost one has ended its lease", async () => {
    const { clock, isolate, run, runs, servers } = await started();
    const [{ id }] = runs;
    runs[0].signal.addEventListener("abort", () => isolate(3 - id)); // the transfer has started
    left(await run(servers[id - 1].node.transferLeadership(3 - id)));
    await clock.advance(2_500); // the leader may try the lost server once more, and then backs off
    assertEquals(runs.map((run) => [run.id, run.signal.aborted]), [[id, true], [id, false]]);
  });

  it("holds back no rollout, even while it is down, and is admitted afterwards", async () => {
    const { clock, errors, options, run, server, servers, third } = await started();
    await run(servers[0].close());
    const upgraded = await run(server(1, { appVersion: 1 }));
    await run(assertRejects(() => upgraded.dispatch(1, { timeoutMs: 3_000 }), Error, "these nodes: 2."));
    await run(servers[1].close().then(third.close).then(() => server(2, { appVersion: 1 })));
    assertEquals(await run(upgraded.dispatch(1)), 2);
    const { node } = await run(startTieBreaker(options(3)));
    await clock.advance(2_000);
    assertEquals([node.status().appVersion, node.status().applied, errors], [1, upgraded.node.status().applied, []]);
    const members = upgraded.node.status().members.map(({ appVersion, tieBreaker }) => [appVersion, tieBreaker]);
    assertEquals(members, [[1, undefined], [1, undefined], [undefined, true]]);
  });

  it("does not lock out the servers by leading without them", async () => {
    const { clock, ids, options, run } = simulatedWorld(3);
    const [{ node }] = await run(Promise.all(ids.slice(1).map((id) => startTieBreaker(options(id)))));
    await clock.advance(6_000);
    const { term } = node.status();
    await clock.advance(2_000);
    assertEquals(node.status().term, term, "two tie-breakers must not pass the leadership back and forth");
    await run(node.compact());
    const store = await run(replicate(options(1), add, 5));
    assertEquals(await run(store.dispatch(1)), 6);
    await clock.advance(2_000);
    assertEquals(store.node.status().role, "leader");
  });

  it("keeps a full copy, which it passes to a server in a snapshot", LANDING, async () => {
    const { clock, errors, options, run, runs, server, servers, third } = await started({
      compaction: { entries: 10 },
    });
    await run(servers[1].close());
    for (let i = 0; i < 40; i++) await run(servers[0].dispatch(1, { idempotencyKey: `${i}` }));
    await clock.advance(500);
    await run(third.close().then(servers[0].close));
    const [store] = await run(Promise.all([server(2), startTieBreaker(options(3))]));
    assertEquals(await run(store.dispatch(1, { idempotencyKey: "7" })), undefined);
    assertEquals(store.state, 41);
    await clock.advance(1_000);
    assertEquals([runs.at(-1)?.id, runs.at(-1)?.sum, errors], [2, 41, []]);
  });

  it("decides which server is right if their states differ", LANDING, async () => {
    const common = { appVersion: 3, integrityCheckMs: 1_000 };
    const { clock, run, server, servers } = await started(common);
    await run(servers[1].close());
    await run(servers[0].dispatch(10));
    const wrong = await run(server(2, { skipEntries: [servers[0].node.status().last] }));
    assertEquals(await run(wrong.read()), 1);
    await clock.advance(10_000);
    assertEquals(wrong.state, 11);
  });

  it("makes an outvoted server hide its state until it is repaired", LANDING, async () => {
    const { clock, options, run, server, servers, third } = await started({ appVersion: 3, integrityCheckMs: 1_000 });
    await run(servers[1].close());
    await run(servers[0].dispatch(10));
    await clock.advance(100);
    await run(third.close());
    const wrong = await run(server(2, { skipEntries: [servers[0].node.status().last] }));
    const seen: number[] = [];
    await clock.advance(3_000);
    wrong.subscribe((state) => seen.push(state));
    await run(startTieBreaker(options(3)));
    const shown: unknown[] = [];
    const show = (value: unknown) => shown.at(-1) === value || shown.push(value);
    for (let ms = 0; ms < 10_000; ms++) {
      await clock.advance(1);
      try {
        show(wrong.state);
      } catch (error) {
        show((error as StoreError).reason);
      }
    }
    // It refuses while the tie-breaker is unreachable, serves while that one hashes, and refuses once it is outvoted.
    assertEquals(shown, ["Aborted", 1, "Aborted", 11]);
    assertEquals(seen, [11]);
  });

  it("serves runOnLeader, whose job stays on the servers when it fails on both", LANDING, async () => {
    const { clock, errors, isolate, options, run } = simulatedWorld(3);
    const runs: { id: number; fence: number }[] = [];
    const server = (id: number): Promise<ClusterMember> =>
      runOnLeader(options(id), (_, fence) => runs.push({ id, fence }) < 3 && Promise.reject(new Error("failed")));
    const [, , first] = await run(Promise.all([server(1), server(2), startTieBreaker(options(3))]));
    await clock.advance(10_000);
    await run(first.node.compact().then(first.close).then(() => startTieBreaker(options(3))));
    await clock.advance(2_000);
    const [{ fence, id }] = runs;
    assertEquals(runs, [{ id, fence }, { id: 3 - id, fence: fence + 1 }, { id, fence: fence + 2 }]);
    isolate(id);
    await clock.advance(5_000);
    assertEquals([runs.length, runs[3].id, errors.length], [4, 3 - id, 2]);
  });

  it("rejoins by itself after it has lost its disk", LANDING, async () => {
    const { clock, options, run, servers, third } = await started();
    await run(third.close());
    const { node } = await run(startTieBreaker({ ...options(3), address: "n3:1", storage: memoryStorage() }));
    await clock.advance(5_000);
    await run(servers[0].close());
    assertEquals([node.status().configuration.voters, await run(servers[1].dispatch(1))], [[1, 2, 4], 2]);
  });

  for (const source of ["log", "snapshot"]) {
    it(`stops on another application's ${source}`, async () => {
      const { clock, options, run } = simulatedWorld(3);
      const nodes = await run(Promise.all([1, 2].map((id) =>
        startNode({
          ...options(id),
          id,
          transport: foundingByMajority(options(id).transport),
          cluster: { 1: "n1:1", 2: "n2:1", 3: "n3:1" },
          compaction: { keep: 0 },
          stateMachine: {
            codec: { command: jsonCodec(t.string), reply: jsonCodec(t.string) },
            apply: ({ commands }) => commands,
            query: () => {},
            async *snapshot() {
              yield new TextEncoder().encode("[1]");
            },
            restore: () => wait(0, clock),
          },
        })
      )));
      right(await run(nodes[0].propose("foreign")));
      await clock.advance(500);
      if (source === "snapshot") await run(Promise.all(nodes.map((node) => node.compact())));
      const { stopped } = await run(startTieBreaker(options(3)));
      await run(assertRejects(() => stopped, Error, "only a cluster of `replicate` or `runOnLeader`"));
    });
  }
});
