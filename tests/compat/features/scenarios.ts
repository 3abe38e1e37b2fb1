// One scenario for each gated feature. The type of `SCENARIOS` requires one for every row of `FEATURE_VERSIONS`.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { Feature } from "../../../effects/runtime/node/state/cluster_record.ts";
import { decodeRequest as decodeIntegrityRequest } from "../../../effects/runtime/node/replica/integrity_requests.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { isStamped, readStamp } from "../../../effects/runtime/session/stamp.ts";
import type { Parcel } from "../../../effects/runtime/transport/memory/network_conditions.ts";
import { ConnectionReports } from "../../../effects/testing/sim/simulated_host/connection_reports.ts";
import { right } from "../../support/either.ts";
import { ExpiringCounter } from "../../runtime/node/counter.ts";
import { contentOf, FOLDER } from "../../runtime/storage/opening.ts";
import {
  callsIn,
  commandsIn,
  counter,
  envelopesIn,
  hasRun,
  logContains,
  requestsIn,
  startCounters,
  startRaftKv,
  store,
} from "./members.ts";
import { IDS, MixedCluster, OLD } from "./mixed_cluster.ts";
import { type Release, textOf } from "./release.ts";

/**
 * Starts the cluster and makes a current member use the feature if it may. Resolves with whether the feature has reached
 * the old member. A scenario runs once with a current leader and once with the old one, and must leave every member up.
 */
export type Scenario = (cluster: MixedCluster) => Promise<boolean>;

/** The first byte of a tagged entry (`envelope.ts`). */
const TAGGED_ENTRY = 7;

function carries(parcel: Parcel, type: RegExp): boolean {
  return parcel.type === "Message" && type.test(parcel.message.type);
}

async function startEphemeral(cluster: MixedCluster): Promise<void> {
  const stores = await cluster.start((release, options) => {
    const discovering = {
      id: undefined,
      cluster: Object.values(options.cluster),
      address: options.cluster[options.id],
    };
    const settings = { ...options, ...discovering, ephemeralMember: options.id !== OLD };
    return release.raft.replicate(settings, (sum: number, by: number) => sum + by, 0);
  });
  await cluster.run(stores[0].dispatch(1));
}

export const SCENARIOS: Readonly<Record<Feature, Scenario>> = {
  async logTime(cluster) {
    await startCounters(cluster);
    return cluster.entries.some(({ data, type }) => type === "normal" && isStamped(data));
  },

  async record(cluster) {
    await startCounters(cluster);
    return logContains(cluster, '"lineage"') || requestsIn(cluster).some(({ type }) => type === "Profile");
  },

  async forcedChange(cluster) {
    const [node] = await startCounters(cluster);
    right(await cluster.run(node.changeMembers({ learners: new Map([[4, "node-4:1"]]), force: true })));
    return requestsIn(cluster).some((request) => request.type === "Members" && request.changes.force === true);
  },

  async integrityChecks(cluster) {
    await startCounters(cluster);
    await cluster.clock.advance(3_000);
    return cluster.requests.some((request) => decodeIntegrityRequest(request) !== null);
  },

  async readWitness(cluster) {
    const [node] = await startCounters(cluster);
    assertEquals(right(await cluster.run(node.read(null))), IDS.length);
    return requestsIn(cluster).some((request) => "witness" in request && request.witness !== undefined);
  },

  async timeReset(cluster) {
    const [node] = await startCounters(cluster);
    await cluster.run(node.resetTime());
    const stamped = cluster.entries.filter(({ data, type }) => type === "normal" && isStamped(data));
    return stamped.some(({ data }) => right(readStamp(data)).stamp.resets !== undefined) ||
      requestsIn(cluster).some(({ type }) => type === "ResetTime");
  },

  async forwardTag(cluster) {
    await startCounters(cluster);
    return commandsIn(cluster).some(([first]) => first === TAGGED_ENTRY);
  },

  async kvEngine(cluster) {
    const ask = (await startRaftKv(cluster))();
    assertEquals(await ask(`EVAL "return redis.call('incr', 'n')" 0`), ":1");
    return callsIn(cluster).length > 0;
  },

  async storeChanges(cluster) {
    const stores = await cluster.start(store);
    await cluster.run(stores[0].dispatch({ count: 1 }));
    for (const one of stores) assertEquals(await cluster.run(one.read()), { count: 1 });
    return logContains(cluster, "patches");
  },

  async entryRepair(cluster) {
    const [node] = await startCounters(cluster);
    const marker = 7654321;
    for (const command of [marker, 1, 1]) right(await cluster.run(node.propose(command)));
    await cluster.clock.advance(300);
    // The leader must not repair the log before the member asks for the entries.
    cluster.network.setFilter((_, to, parcel) => to !== 2 || !carries(parcel, /^Append$/));
    await cluster.restart(2, counter, () => {
      const disk = cluster.disks.get(2)!;
      const [name] = disk.list(FOLDER).filter((name) => name.endsWith(".seg"));
      const at = textOf(contentOf(disk, name)).indexOf(String(marker));
      assertGreater(at, 0);
      disk.flip(`${FOLDER}/${name}`, at);
    });
    await cluster.clock.advance(2_000);
    cluster.network.setFilter(() => true);
    return cluster.requests.some((request) => decodeIntegrityRequest(request)?.type === "Entries");
  },

  async kvLimits(cluster) {
    const ask = (await startRaftKv(cluster, { memoryBytes: 1 << 30 }))();
    assertMatch(await ask("CONFIG SET script-max-instructions 5000000"), /^\+OK|upgrade every node/);
    return hasRun(cluster, "config");
  },

  async kvTickets(cluster) {
    const ask = (await startRaftKv(cluster))();
    await ask("RPUSH jobs first");
    assertMatch(await ask("BLPOP jobs 1"), /first$/);
    assertEquals(await ask("BLPOP jobs 0.2"), "*-1");
    return callsIn(cluster).some(({ ticket }) => ticket !== undefined);
  },

  async keyArrival(cluster) {
    const [node] = await startCounters(cluster);
    right(await cluster.run(node.propose(1, { idempotencyKey: "once" })));
    await cluster.clock.advance(300);
    return envelopesIn(cluster).some((envelope) => envelope.type === "Keyed" && envelope.arrival !== undefined);
  },

  // Member 2 holds an uncommitted membership change when the old member, which lacks it, asks for its vote.
  async commitNotice(cluster) {
    const [node] = await startCounters(cluster);
    await cluster.lead(1);
    cluster.network.setFilter((from, to) => from === 1 && to === 2);
    const changed = node.changeMembers({ learners: new Map([[4, "node-4:1"]]), force: true });
    await cluster.clock.advance(100);
    cluster.network.setFilter((from, to, parcel) =>
      from !== 1 && to !== 1 && (from === OLD || !carries(parcel, /Vote$/))
    );
    await cluster.clock.advance(5_000);
    cluster.network.setFilter(() => true);
    await cluster.run(changed);
    return cluster.messages.some(({ type }) => type === "CommitNotice");
  },

  async leaseWaiver(cluster) {
    const reports = new ConnectionReports(cluster.clock, seededRandom(1));
    await cluster.start((release, options) =>
      counter(release, { ...options, transport: reports.wrap(options.transport) })
    );
    return cluster.messages.some((message) => "waivesLease" in message);
  },

  async shortPromises(cluster) {
    const reports = new ConnectionReports(cluster.clock, seededRandom(1));
    await cluster.start(({ raft }, options) =>
      raft.runOnLeader(
        { ...options, leaseEndsOnDisconnect: true, transport: reports.wrap(options.transport) },
        () => {},
      )
    );
    return cluster.messages.some((message) => "leaseEndsOnDisconnect" in message);
  },

  async bareObjects(cluster) {
    const stores = await cluster.start(store);
    await cluster.run(stores[0].dispatch("bare"));
    const [first, ...others] = await cluster.run(Promise.all(stores.map((one) => one.read())));
    assertEquals(others, [first, first]);
    return Object.getPrototypeOf(first) === null;
  },

  async keptTurns(cluster) {
    const stores = await cluster.start(store);
    const counts = stores.map(() => 0);
    await cluster.run(Promise.all(stores.map(async (one, writer) => {
      while (Math.max(...counts) < 8) await one.dispatch({ writer, count: ++counts[writer] });
    })));
    assertGreater(Math.min(...counts), 1, `a writer starves: ${counts}`);
    const [first, ...others] = await cluster.run(Promise.all(stores.map((one) => one.read())));
    assertEquals(others, [first, first]);
    return logContains(cluster, '"again"');
  },

  // The old fence starts at the cluster's date, and the new one at twice that.
  async datedFence(cluster) {
    const fences: number[] = [];
    await cluster.start(({ raft }, options) => raft.runOnLeader(options, (_, fence) => void fences.push(fence)));
    for (const id of IDS) await cluster.lead(id);
    assertEquals(fences, [...new Set(fences)].sort((a, b) => a - b), "the fence must rise with each leader");
    return fences.some((fence) => fence > 1.5 * cluster.clock.date());
  },

  async kvGuestScripts(cluster) {
    const connect = await startRaftKv(cluster, { password: () => O.some("w"), readPassword: () => O.some("r") });
    const [writer, reader] = [connect(), connect()];
    for (const line of ["AUTH w", "MSET a 1 b 2 c 3"]) assertEquals(await writer(line), "+OK");
    assertEquals(await reader("AUTH r"), "+OK");
    assertMatch(await reader("SCAN 0 COUNT 1"), /^\*2/);
    await cluster.clock.advance(300);
    return callsIn(cluster).some(({ isGuest }) => isGuest === true);
  },

  async kvFullDiskScripts(cluster) {
    for (const id of IDS) cluster.space.set(id, { freeBytes: 30 << 20, totalBytes: 1 << 30 });
    const ask = (await startRaftKv(cluster))();
    assertMatch(await ask(`EVAL "return redis.call('del', 'k')" 0`), /^(:0|-DISKFULL)/);
    return callsIn(cluster).some(({ isDiskFull }) => isDiskFull === true);
  },

  async kvDiskAllowance(cluster) {
    for (const id of IDS) cluster.space.set(id, { freeBytes: 100 << 20, totalBytes: 1 << 30 });
    const ask = (await startRaftKv(cluster))();
    assertEquals([await ask("SETBIT bits 7 1"), await ask("RPUSH jobs first")], [":0", ":1"]);
    assertMatch(await ask("BLPOP jobs 1"), /first$/);
    return callsIn(cluster).some(({ allowance }) => allowance !== undefined);
  },

  // An older member would keep taking entries until its disk is full, so it must block the write.
  async fullMinority(cluster) {
    const [node] = await startCounters(cluster);
    cluster.space.set(OLD, { freeBytes: 1 << 20, totalBytes: 1 << 30 });
    await cluster.clock.advance(7_000);
    const result = await cluster.run(node.propose(1));
    cluster.space.clear();
    return result._tag === "Right";
  },

  async ephemeralMembers(cluster) {
    await startEphemeral(cluster);
    return logContains(cluster, '"ephemeral"');
  },

  async presence(cluster) {
    await startEphemeral(cluster);
    await cluster.clock.advance(2_000);
    return requestsIn(cluster).some((request) => request.type === "Profile" && request.profile.includes('"presence"'));
  },

  async kvMemoryDefault(cluster) {
    const ask = (await startRaftKv(cluster, { memoryBytes: 1 << 30 }))();
    assertEquals(await ask("RPUSH jobs first"), ":1");
    return hasRun(cluster, "config version");
  },

  // A deadline passes between two ticks, so a read on each follower needs a new timestamp.
  async readPoints(cluster) {
    const members = await cluster.start(async ({ raft }, options) => {
      const node = await raft.startNode({ ...options, stateMachine: new ExpiringCounter() });
      return { node, close: () => node.close({ transferLeadership: false }) };
    });
    for (const { node } of members) {
      right(await cluster.run(node.propose(1)));
      await cluster.clock.advance(ExpiringCounter.TTL_MS);
      assertEquals(right(await cluster.run(node.read(null))), 0);
    }
    return requestsIn(cluster).some(({ type }) => type === "ReadPoint" || type === "AdvanceTime");
  },

  // The leader's link to the old member becomes slow, so member 2 tests its own link to that member.
  async moveReasons(cluster) {
    const [node] = await startCounters(cluster);
    await cluster.lead(1);
    for (const to of [OLD, 1]) {
      void node.transferLeadership(to);
      await cluster.clock.advance(500);
    }
    return requestsIn(cluster).some((request) => "reason" in request);
  },

  async transferWithout(cluster) {
    const [node] = await startCounters(cluster);
    await cluster.lead(OLD);
    // The abort lets the transfer happen, but keeps the members.
    void node.changeMembers({ remove: IDS.filter((id) => id !== node.id) }, { signal: AbortSignal.abort() });
    await cluster.clock.advance(1_000);
    return requestsIn(cluster).some((request) => "removed" in request);
  },

  async linkReports(cluster) {
    const [node] = await startCounters(cluster);
    await cluster.lead(1);
    cluster.network.set({ minDelayMs: 600, maxDelayMs: 600 }, { from: 1, to: OLD });
    for (let i = 0; i < 30; i++) {
      void node.propose(1);
      await cluster.clock.advance(200);
    }
    cluster.network.set({ minDelayMs: 0.2, maxDelayMs: 1 });
    await cluster.clock.advance(1_000);
    return requestsIn(cluster).some(({ type }) => type === "SpeedTest");
  },
};

/** Runs a feature's scenario beside `old`, and checks the cluster afterwards. Resolves with whether it used the feature. */
export async function isUsed(feature: Feature, old: Release, leader: number): Promise<boolean> {
  await using cluster = new MixedCluster(old, leader);
  const used = await SCENARIOS[feature](cluster);
  await cluster.assertHealthy();
  return used;
}
