// Arrays with named fields, and the exact copy of `initial`, work beside a member of the previous release.
import { assertEquals, assertRejects } from "@std/assert";
import { pathToFileURL } from "node:url";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import * as current from "../../../effects/host/mod.ts";
import type { HostMachine, RunningHost } from "../../../effects/host/mod.ts";
import type { RaftNode } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { RELEASES } from "../releases.ts";
import { IDS, MixedCluster, OLD, type StartMember } from "./mixed_cluster.ts";
import { CURRENT, loadRelease } from "./release.ts";

const { clusterVersion, commit } = RELEASES["0.17.0"];

type State = { counts: object; log: unknown[] };

/** The reply shows which copy of `initial` the cluster has begun with. */
const MACHINE: HostMachine<State, unknown, boolean> = {
  initial: { counts: Object.create(null), log: [] },
  apply(state, command) {
    state.log.push(command);
    return [state, "constructor" in state.counts];
  },
};

const WITH_FIELD = Object.assign([1], { total: 1 });

Deno.test("stateMachineOf beside 0.17.0", async () => {
  await using cluster = new MixedCluster(await loadRelease(commit, clusterVersion, tempDirectory()), 1);
  const start: StartMember<{ node: RaftNode<unknown, boolean, null, State>; close(): Promise<void> }> = async (
    { raft },
    options,
  ) => {
    const stateMachine = raft.stateMachineOf(MACHINE);
    const node = await raft.startNode({ ...options, stateMachine, compaction: { entries: 1_000, keep: 0 } });
    return { node, close: () => node.close({ transferLeadership: false }) };
  };
  const members = await cluster.start(start);
  for (const { node } of members) assertEquals(right(await cluster.run(node.propose(node.id))), false);
  for (const { node } of members) right(await cluster.run(node.propose(WITH_FIELD)));
  for (const { node } of members) await cluster.run(node.compact());

  const upgraded = await cluster.restart(OLD, start, () => cluster.old = CURRENT);
  assertEquals(right(await cluster.run(upgraded.node.read(null))).log, [1, 2, 3, WITH_FIELD, WITH_FIELD, WITH_FIELD]);
  await cluster.assertHealthy();
});

Deno.test("startHost beside 0.17.0", async () => {
  const directory = tempDirectory();
  await loadRelease(commit, clusterVersion, directory);
  const old: typeof current = await import(pathToFileURL(`${directory}/effects/host/mod.ts`).href);
  const clock = new SimulatedClock();
  const storages = new Map<number, current.HostStorage>();
  const hosts = new Map<number, RunningHost<State, unknown, boolean>>();
  const warnings: string[] = [];
  const start = async ({ startHost }: typeof current, id: number) => {
    await hosts.get(id)?.close();
    if (!storages.has(id)) storages.set(id, current.memoryHostStorage());
    const host = await startHost({
      id,
      clock,
      voters: IDS,
      machine: MACHINE,
      forward: true,
      random: seededRandom(id),
      storage: storages.get(id)!,
      send: (to, json) => clock.after(1, () => hosts.get(to)?.receive(JSON.parse(JSON.stringify(json)))),
      onWarning: (text) => warnings.push(text),
    });
    hosts.set(id, host);
    return host;
  };
  const call = async <A>(request: Promise<A>): Promise<A> => (await clock.advance(500), await clock.waitFor(request));
  const [host] = [await start(current, 1), await start(current, 2), await start(old, OLD)];
  for (const leader of [1, OLD]) {
    await call(hosts.get(right(await call(host.waitForLeader())).id)!.transferLeadership(leader));
    await clock.advance(1_000);
    assertEquals(right(await host.waitForLeader()).id, leader);
    for (const id of IDS) assertEquals(right(await call(hosts.get(id)!.propose(WITH_FIELD))), false);
  }
  for (const id of IDS) right(await call(hosts.get(id)!.takeSnapshot()));
  await clock.advance(20_000); // the hosts compare their marks

  // Node 1 returns to the previous release, and the other node leaves it.
  for (const [library, id] of [[old, 1], [current, OLD]] as const) {
    await start(library, id);
    await clock.advance(5_000);
    assertEquals(right(await call(hosts.get(id)!.read())).log, Array(6).fill(WITH_FIELD));
  }
  assertEquals(warnings, []);
  for (const one of hosts.values()) await one.close();

  // 0.16.0 would misread the storage, so it must refuse it.
  const older = tempDirectory();
  await loadRelease(RELEASES["0.16.0"].commit, RELEASES["0.16.0"].clusterVersion, older);
  const stored = await storages.get(OLD)!.read();
  const refusing: typeof current = await import(pathToFileURL(`${older}/effects/host/mod.ts`).href);
  await assertRejects(() => start(refusing, OLD), Error, "needs 0.17.0");
  assertEquals(await storages.get(OLD)!.read(), stored);
});
