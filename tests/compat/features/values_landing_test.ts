// A cluster keeps to plain JSON while it has a member of 0.15.0, and keeps all values from then on.
import { assertEquals, assertStringIncludes } from "@std/assert";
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

const { clusterVersion, commit } = RELEASES["0.15.0"];

/** The command `share` makes a state that JSON changes, and `date` one that it refuses. */
const MACHINE: HostMachine<unknown[], unknown, unknown> = {
  initial: [],
  apply(list, command) {
    if (command === "share") list.push(list[0]);
    else if (command === "date") list.push(new Date(0));
    else list.push(command);
    return [list, { length: list.length, none: undefined }];
  },
};

const OPTIONAL = { a: 1, none: undefined };
const MAP = new Map([[1n, OPTIONAL]]);

Deno.test("stateMachineOf beside 0.15.0", async () => {
  await using cluster = new MixedCluster(await loadRelease(commit, clusterVersion, tempDirectory()), 1);
  const early: Promise<unknown>[] = [];
  const start: StartMember<{ node: RaftNode<unknown, unknown, null, unknown[]>; close(): Promise<void> }> = async (
    { raft },
    options,
  ) => {
    const stateMachine = raft.stateMachineOf(MACHINE);
    const node = await raft.startNode({ ...options, stateMachine, compaction: { entries: 1_000, keep: 0 } });
    // The node does not know the cluster's version yet.
    if (early.length === 0 && options.id === 1) {
      early.push(node.propose(OPTIONAL).then(right), node.propose(MAP).then(left));
    }
    return { node, close: () => node.close({ transferLeadership: false }) };
  };
  const [{ node }] = await cluster.start(start);
  assertStringIncludes(Object((await cluster.run(Promise.all(early)))[1]).message, "JSON cannot hold");

  const key = { idempotencyKey: "shared" };
  cluster.network.partition([[1, 2]]);
  right(await cluster.run(node.propose("share", key)));
  await cluster.run(node.compact());
  cluster.network.healAll();
  const old = await cluster.restart(OLD, start, () => {});
  assertEquals(right(await cluster.run(old.node.read(null))), [{ a: 1 }, { a: 1 }]);
  assertEquals(right(await cluster.run(old.node.propose("share", key))), { length: 2 });
  await cluster.assertHealthy();

  const upgraded = await cluster.restart(OLD, start, () => cluster.old = CURRENT);
  await cluster.clock.advance(3_000);
  right(await cluster.run(upgraded.node.propose(MAP)));
  await cluster.run(upgraded.node.compact());
  const restarted = await cluster.restart(OLD, start, () => {});
  assertEquals(right(await cluster.run(restarted.node.read(null))), [{ a: 1 }, { a: 1 }, MAP]);
  await cluster.assertHealthy();
});

Deno.test("startHost beside 0.15.0", async () => {
  const directory = tempDirectory();
  await loadRelease(commit, clusterVersion, directory);
  const old: typeof current = await import(pathToFileURL(`${directory}/effects/host/mod.ts`).href);
  const clock = new SimulatedClock();
  const storages = new Map<number, current.HostStorage>();
  const hosts = new Map<number, RunningHost<unknown[], unknown, unknown>>();
  const warnings: string[] = [];
  const start = async ({ startHost }: typeof current, id: number) => {
    await hosts.get(id)?.close();
    if (!storages.has(id)) storages.set(id, current.memoryHostStorage());
    const host = await startHost({
      ...{ id, clock, voters: IDS, machine: MACHINE, forward: true, random: seededRandom(id) },
      storage: storages.get(id)!,
      send: (to, json) => clock.after(1, () => hosts.get(to)?.receive(JSON.parse(JSON.stringify(json)))),
      onWarning: (text) => warnings.push(text),
    });
    hosts.set(id, host);
    return host;
  };
  const call = async <A>(request: Promise<A>): Promise<A> => (await clock.advance(500), await clock.waitFor(request));
  const [host] = [await start(current, 1), await start(current, 2), await start(old, OLD)];
  right(await call(host.propose(OPTIONAL)));
  right(await call(hosts.get(right(await host.waitForLeader()).id)!.transferLeadership(1)));
  assertStringIncludes(left(await call(host.propose(MAP))).message, "JSON cannot hold");

  await clock.advance(20_000); // the new hosts compare their marks, which the old one must ignore
  await hosts.get(OLD)?.close();
  for (const command of ["share", "share"]) {
    right(await call(host.propose(command)));
    right(await call(host.takeSnapshot()));
  }
  assertEquals(right(await call((await start(old, OLD)).read())), Array(3).fill({ a: 1 }));

  right(await call(host.propose("date")));
  assertStringIncludes(left(await call(host.takeSnapshot())).message, "JSON cannot hold an instance of Date");
  assertStringIncludes(warnings.splice(0).join(), "takes no snapshot for now");

  await start(current, OLD);
  right(await call(host.propose("upgraded")));
  right(await call(hosts.get(2)!.propose(MAP)));
  // A member that has never answered must not undo the switch, not even after a restart of all others.
  right(await call(host.changeMembers({ addLearners: [4] })));
  for (const id of IDS) right(await call((await start(current, id)).takeSnapshot()));
  await clock.advance(20_000);
  const { length } = right(await call(hosts.get(OLD)!.read()));
  assertEquals([length, hosts.get(OLD)?.state.at(-1), warnings], [6, MAP, []]);
  for (const one of hosts.values()) await one.close();
});
