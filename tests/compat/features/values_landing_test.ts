// A cluster sends no named field of an array while it has a member of 0.16.0, and begins with the copy of `initial` that such a
// member makes. Once that member is upgraded, the fields are kept, and the state stays what it was.
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { pathToFileURL } from "node:url";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import * as current from "../../../effects/host/mod.ts";
import type { HostMachine, RunningHost } from "../../../effects/host/mod.ts";
import type { RaftNode } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { left, right } from "../../support/either.ts";
import { RELEASES } from "../releases.ts";
import { IDS, MixedCluster, OLD, type StartMember } from "./mixed_cluster.ts";
import { CURRENT, loadRelease } from "./release.ts";

const { clusterVersion, commit } = RELEASES["0.16.0"];

type State = { counts: object; log: unknown[] };

/** The reply shows which copy of `initial` the cluster has begun with. */
const MACHINE: HostMachine<State, unknown, boolean> = {
  initial: { counts: Object.create(null), log: [] },
  apply(state, command) {
    state.log.push(command === "match" ? /a/.exec("ba") : command);
    return [state, "constructor" in state.counts];
  },
};

const WITH_FIELD = Object.assign([1], { total: 1 });

Deno.test("stateMachineOf beside 0.16.0", async () => {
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
  for (const { node } of members) assertEquals(right(await cluster.run(node.propose(node.id))), true);
  const [{ node }] = members;
  assertStringIncludes(left(await cluster.run(node.propose(WITH_FIELD))).message, "Finish the upgrade");

  // The member of 0.16.0 falls behind, and must get entries, because it could not read the snapshot.
  cluster.network.partition([[1, 2]]);
  right(await cluster.run(node.propose("match")));
  await assertRejects(() => cluster.run(node.compact()), Error, "Finish the upgrade");
  cluster.network.healAll();
  await cluster.assertHealthy();

  const upgraded = await cluster.restart(OLD, start, () => cluster.old = CURRENT);
  await cluster.clock.advance(3_000);
  assertEquals(right(await cluster.run(upgraded.node.propose(WITH_FIELD))), true);
  await cluster.run(upgraded.node.compact());
  const restarted = await cluster.restart(OLD, start, () => {});
  assertEquals(right(await cluster.run(restarted.node.read(null))).log, [1, 2, 3, /a/.exec("ba"), WITH_FIELD]);
  await cluster.assertHealthy();
});

Deno.test("startHost beside 0.16.0", async () => {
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
  for (const id of IDS) assertEquals(right(await call(hosts.get(id)!.propose(id))), true);
  right(await call(hosts.get(right(await host.waitForLeader()).id)!.transferLeadership(1)));
  assertStringIncludes(left(await call(host.propose(WITH_FIELD))).message, "Finish the upgrade");
  await clock.advance(20_000); // the hosts compare their marks

  await hosts.get(OLD)?.close();
  right(await call(host.propose("match")));
  assertStringIncludes(left(await call(host.takeSnapshot())).message, "Finish the upgrade");
  assertStringIncludes(warnings.splice(0).join(), "cannot take a snapshot");

  await start(current, OLD);
  right(await call(host.propose("upgraded")));
  assertEquals(right(await call(hosts.get(2)!.propose(WITH_FIELD))), true);
  // A member that has never answered must not undo the switch, not even after a restart of all others.
  right(await call(host.changeMembers({ addLearners: [4] })));
  for (const id of IDS) right(await call((await start(current, id)).takeSnapshot()));
  await clock.advance(20_000);
  const { log } = right(await call((await start(current, OLD)).read()));
  assertEquals([log, warnings], [[1, 2, 3, /a/.exec("ba"), "upgraded", WITH_FIELD], []]);
  for (const one of hosts.values()) await one.close();

  // 0.16.0 would misread the storage from now on, so it must refuse it.
  const stored = await storages.get(OLD)!.read();
  await assertRejects(() => start(old, OLD), Error, "needs 0.17.0");
  assertEquals(await storages.get(OLD)!.read(), stored);
});
