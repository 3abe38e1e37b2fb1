// Each function plants a fault in what a user of `startHost` has written or set: the network, the storage, the machine or the
// ids. It compares the hints of `replay` and the findings of `explain` with that truth, and returns the outcome.
import { assertEquals, assertGreater, assertMatch, assertNotMatch } from "@std/assert";
import { type HostStorage, type HostWrite, memoryHostStorage } from "../../../effects/host/mod.ts";
import { findingsOf } from "../../../effects/debugger/findings/findings_of.ts";
import { TEXT_MACHINE } from "../../host/host_cluster.ts";
import { claimsOf, followerOf, record, timelineOf } from "./causes.ts";
import { type Claims, claimsAbout, namesOf, neverArrived } from "./claims.ts";
import { type HostsOptions, type Line, RecordedHosts, withoutStorageIds } from "./recorded_hosts.ts";

const TIMED = { hasTimes: true };
const LIMIT = 2_000;
const FATAL = "fatal";

/** What only the author of a host or of a Raft could act on. */
const RAFT_INTERNALS = /\bPersist\b|\bSend\b|\bApplied\b|bootstrap|nextIndex|must trigger|handwritten|Record with `now/;

/** The first cause of `replay` is the planted one, and no advice concerns code that the user has not written. */
function assertBlames({ advice, firstCause, missing }: Claims, planted: string): void {
  assertEquals({ firstCause, missing }, { firstCause: planted, missing: [] });
  assertNotMatch(advice, RAFT_INTERNALS);
}

async function explainedAs(seed: number, hosts: RecordedHosts): Promise<readonly string[]> {
  return namesOf(findingsOf(await timelineOf(seed, hosts)));
}

export async function plantSizeLimit(seed: number): Promise<string> {
  const hosts = await record(seed, async (hosts) => {
    // The limit is before all nodes, or before one follower.
    const only = seed % 2 === 0 ? followerOf(hosts) : undefined;
    hosts.network = (packet) =>
      JSON.stringify(packet).length > LIMIT && packet.to === (only ?? packet.to) ? null : packet;
    hosts.leader!.propose("x".repeat(LIMIT + hosts.draw(10_000)));
    await hosts.sleep(12_000);
  }, TIMED);
  const claims = await claimsOf(seed, hosts);
  assertBlames(claims, "size-limit");
  assertEquals([claims.verdict, (await explainedAs(seed, hosts))[0]], ["passed", "NotDelivered"]);
  return "named";
}

export async function plantPastSizeLimit(seed: number): Promise<string> {
  const hosts = await record(seed, async (hosts) => {
    hosts.network = (packet) => JSON.stringify(packet).length > LIMIT ? null : packet;
    hosts.leader!.propose("x".repeat(2 * LIMIT));
    await hosts.sleep(6_000);
    hosts.network = (packet) => packet;
    await hosts.sleep(3_000);
  }, TIMED);
  const [{ cause, to }] = findingsOf(await timelineOf(seed, hosts));
  assertEquals([cause.type === "Alert" && cause.code, to !== null], ["NotDelivered", true]);
  return "named";
}

/** An altered part either breaks the JSON of its message, which is then dropped, or changes the command. */
export async function plantAlteredParts(seed: number): Promise<string> {
  const breaksJson = seed % 2 === 0;
  const hosts = await record(seed, async (hosts) => {
    const [from, to] = breaksJson ? ["{", "("] : ["xx", "xy"];
    hosts.network = (packet) => packet.text === undefined ? packet : { ...packet, text: packet.text.replace(from, to) };
    hosts.leader!.propose("x".repeat(3 * LIMIT));
    await hosts.sleep(4_000);
  }, { ...TIMED, overrides: () => ({ maxMessageBytes: LIMIT }) });
  const claims = await claimsOf(seed, hosts);
  assertNotMatch(claims.advice, RAFT_INTERNALS);
  if (claims.isApart) return "cannot tell";
  if (breaksJson) {
    // A log has whole messages, so it cannot show which of the network's faults has kept one from arriving.
    assertEquals(claims.causes.slice(0, 2), ["size-limit", "parts-altered"]);
    assertEquals((await explainedAs(seed, hosts))[0], "NotDelivered");
  } else assertEquals([claims.firstCause, claims.longestMessage < LIMIT], ["message-changed", true]);
  return "named";
}

/** A follower's machine is cloned with its storage, or a second process starts empty. It gets no or half of the messages. */
export async function plantDuplicateId(seed: number): Promise<string> {
  const hosts = await record(seed, async (hosts) => {
    const id = followerOf(hosts);
    const storage = memoryHostStorage();
    if (seed % 4 > 0) {
      for (const write of await hosts.storages.get(id)!.read()) await storage.write(write as HostWrite);
    }
    await hosts.work(hosts.draw(10));
    const clone = new RecordedHosts({ ...TIMED, seed: seed + 1_000, clock: hosts.clock, lines: hosts.lines });
    clone.storages.set(id, storage);
    await clone.start([id]);
    if (seed % 5 === 0) {
      clone.network = (packet) => (hosts.hosts.get(packet.to)?.receive(packet), null);
      hosts.network = (packet) => {
        if (packet.to !== id || hosts.draw(2) === 0) return packet;
        hosts.clock.after(5, () => clone.hosts.get(id)?.receive(packet));
        return null;
      };
    }
    await hosts.work(40);
    await clone.stop();
    hosts.network = (packet) => packet;
  }, { ...TIMED, hasRecorderPerProcess: true });
  const claims = await claimsOf(seed, hosts);
  assertNotMatch(claims.advice, RAFT_INTERNALS);
  // An empty process that hears nobody may as well be another test. The report says that it is checked as a run of its own.
  if (claims.runs > 1) return "cannot tell";
  assertEquals([claims.firstCause, await explainedAs(seed, hosts)], ["duplicate-id", ["DuplicateId"]]);
  return "named";
}

function storageThat(write: (write: HostWrite, inner: HostStorage) => ReturnType<HostStorage["write"]>): HostStorage {
  const inner = memoryHostStorage();
  return { read: () => inner.read(), write: (one) => write(one, inner) };
}

export async function plantChangedEntry(seed: number): Promise<string> {
  const [from, to] = seed % 2 === 0 ? ["é", "?"] : ["caf", "CAF"];
  const hosts = await record(seed, async (hosts) => {
    const id = followerOf(hosts);
    await hosts.crash([id]);
    const stored = await hosts.storages.get(id)!.read();
    const storage = storageThat((write, inner) => inner.write(JSON.parse(JSON.stringify(write).replaceAll(from, to))));
    for (const write of stored) await storage.write(write as HostWrite);
    hosts.storages.set(id, storage);
    await hosts.start([id]);
    hosts.leader!.propose("café");
    await hosts.work(5);
    await hosts.crash([id]);
    await hosts.start([id]);
  });
  const claims = await claimsOf(seed, hosts);
  assertBlames(claims, "entryData");
  assertEquals(claims.verdict, "failed");
  return "named";
}

/** Proposes `FATAL`, which stops one follower or all nodes, and nothing after it. */
async function recordStop(seed: number, overrides: HostsOptions["overrides"]): Promise<RecordedHosts> {
  let victim: number | undefined;
  const hosts = new RecordedHosts({
    ...TIMED,
    seed,
    hasRecorderPerProcess: seed % 3 > 0,
    overrides: (id, hosts) => {
      const faulty = overrides!(id, hosts);
      const isFaulty = (): boolean => id === (victim ?? id);
      const { machine = TEXT_MACHINE, storage } = faulty;
      const sound = memoryHostStorage();
      return {
        machine: { ...TEXT_MACHINE, apply: (...input) => (isFaulty() ? machine : TEXT_MACHINE).apply(...input) },
        storage: { read: () => [], write: (write) => (isFaulty() ? storage ?? sound : sound).write(write) },
      };
    },
  });
  await hosts.clock.waitFor((async () => {
    await hosts.start();
    await hosts.work(2 + hosts.draw(5));
    if (seed % 2 === 0) victim = followerOf(hosts);
    hosts.leader!.propose(FATAL);
    await hosts.sleep(4_000);
    await hosts.stop();
  })());
  return hosts;
}

export async function plantFailedWrite(seed: number): Promise<string> {
  const hosts = await recordStop(seed, (_, hosts) => ({
    storage: storageThat(async (write) => {
      await hosts.sleep(1);
      if (JSON.stringify(write).includes(FATAL)) throw new Error("the disk is full");
    }),
  }));
  assertBlames(await claimsOf(seed, hosts), "write-unfinished");
  // If all nodes stop at once, it looks like the closing of a busy cluster, which is no incident.
  assertEquals((await explainedAs(seed, hosts)).at(0), seed % 2 === 0 ? "UnfinishedWrite" : undefined);
  return "named";
}

export async function plantCloseDuringWrite(seed: number): Promise<string> {
  const hosts = new RecordedHosts({
    ...TIMED,
    seed,
    overrides: (_, hosts) => ({ storage: storageThat(() => hosts.sleep(20)) }),
  });
  await hosts.clock.waitFor((async () => {
    await hosts.start();
    await hosts.work(3);
    // A leader that is still saving its commit index would hold the command back until after the close.
    await hosts.sleep(500);
    hosts.leader!.propose("last");
    await hosts.sleep(10);
    assertEquals([...hosts.hosts.values()].map(({ node }) => node.log.lastIndex - node.stable), [1, 1, 1]);
    await Promise.all(hosts.voters.map((id) => hosts.stop([id])));
  })());
  const { advice, verdict } = await claimsOf(0, hosts);
  assertMatch(advice, /^The log cannot tell why: `close\(\)`/);
  assertEquals([verdict, await explainedAs(0, hosts)], ["passed", []]);
  return "passed";
}

/** The leader's next heartbeat stops the second process, whose log is then checked by itself. */
export async function plantEmptyTwin(seed: number): Promise<string> {
  const twinLines: Line[] = [];
  await record(seed, async (hosts) => {
    const id = followerOf(hosts);
    const twin = new RecordedHosts({ ...TIMED, seed: seed + 1_000, clock: hosts.clock, lines: twinLines });
    await twin.start([id]);
    hosts.network = (packet) => {
      if (packet.type === "Heartbeat") twin.hosts.get(packet.to)?.receive(withoutStorageIds(packet));
      return packet;
    };
    await hosts.work(5);
    await twin.stop();
  }, TIMED);
  assertEquals((await claimsAbout(twinLines)).causes.slice(0, 2), ["duplicate-id", "restart"]);
  return "named";
}

function machineThat(onFatal: () => void): typeof TEXT_MACHINE {
  return {
    ...TEXT_MACHINE,
    apply(...input) {
      if (input[1] === FATAL) onFatal();
      return TEXT_MACHINE.apply(...input);
    },
  };
}

export async function plantThrowingApply(seed: number): Promise<string> {
  const hosts = await recordStop(seed, () => ({
    machine: machineThat(() => {
      throw new Error("the price is missing");
    }),
  }));
  assertBlames(await claimsOf(seed, hosts), "apply-failed");
  assertEquals((await explainedAs(seed, hosts))[0], "UnfinishedApply");
  return "named";
}

export async function plantBlockingApply(seed: number): Promise<string> {
  const hosts = await recordStop(seed, (_, hosts) => ({ machine: machineThat(() => hosts.blockedMs += 3_000) }));
  assertBlames(await claimsOf(seed, hosts), "apply-blocks");
  assertEquals((await explainedAs(seed, hosts))[0], "BlockingApply");
  return "named";
}

/** The network reorders messages, so the leader probes, and withholds the copies of large probes. */
export async function plantNoLoss(seed: number): Promise<string> {
  const overrides = () => seed % 2 === 0 ? { maxMessageBytes: LIMIT } : {};
  const hosts = await record(seed, async (hosts) => {
    for (let i = 0; i < 60; i++) {
      hosts.leader!.propose("x".repeat(i % 6 === 0 ? 12_000 : 5));
      await hosts.sleep(1 + hosts.draw(60));
    }
    await hosts.sleep(5_000);
  }, { ...TIMED, overrides, delayMs: (hosts) => 2 + hosts.draw(40) });
  const timeline = await timelineOf(seed, hosts);
  assertGreater(timeline.length, 1_000);
  // What is sent to a node just before its crash may arrive just after it.
  const isNearCrash = (step: number): boolean =>
    hosts.crashes.some(({ at }) => Math.abs(timeline.step(step).at! - at) < 200);
  assertEquals(neverArrived(timeline).filter((step) => !isNearCrash(step)), []);
  assertEquals((await claimsOf(seed, hosts)).findings, []);
  assertEquals(namesOf(findingsOf(timeline)).filter((name) => name !== "Crashed" && name !== "WritesWaited"), []);
  return "passed";
}
