// Each function plants one cause in a seeded run, compares the reports with that truth, and returns the outcome.
import { assertAlmostEquals, assertEquals, assertGreater } from "@std/assert";
import { findingsOf } from "../../../effects/debugger/findings/findings_of.ts";
import { leaderlessFacts } from "../../../effects/debugger/findings/progress_facts.ts";
import { indexCluster } from "../../../effects/debugger/findings/recorded_cluster.ts";
import { translateLogs } from "../../../effects/debugger/open/translate_log.ts";
import { buildTimeline } from "../../../effects/debugger/timeline/build_timeline.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { right } from "../../support/either.ts";
import { shuffled } from "../numbered/numbered_runs.ts";
import { type Claims, claimsAbout, sourcesOf } from "./claims.ts";
import { type HostsOptions, type Packet, RecordedHosts, withoutStorageIds } from "./recorded_hosts.ts";

/** The seed selects one recorder, a recorder for each process in one file, or a file for each node. */
const hasFilePerNode = (seed: number): boolean => seed % 3 === 2;

type Script = (hosts: RecordedHosts) => Promise<void>;

/** Runs `script` between some ordinary work. In some runs a node has restarted before. */
export async function record(
  seed: number,
  script: Script,
  options: Partial<HostsOptions> = {},
): Promise<RecordedHosts> {
  const hosts = new RecordedHosts({ seed, hasRecorderPerProcess: seed % 3 > 0, hasTimes: seed % 2 > 0, ...options });
  await hosts.clock.waitFor((async () => {
    await hosts.start();
    await hosts.work(2);
    if (hosts.draw(3) === 0) {
      const follower = followerOf(hosts);
      await hosts.crash([follower]);
      await hosts.start([follower]);
      await hosts.work(4);
    }
    await script(hosts);
    await hosts.work(3);
    await hosts.stop();
  })());
  return hosts;
}

export function followerOf({ leader }: RecordedHosts): number {
  return leader!.node.id % 3 + 1;
}

export function claimsOf(seed: number, { lines }: RecordedHosts): Promise<Claims> {
  return claimsAbout(lines, hasFilePerNode(seed));
}

export async function timelineOf(seed: number, { lines }: RecordedHosts): Promise<Timeline> {
  return right(await buildTimeline(await translateLogs(sourcesOf(lines, hasFilePerNode(seed)))));
}

function assertPassed({ findings, missing, verdict }: Claims): void {
  assertEquals({ verdict, findings, missing }, { verdict: "passed", findings: [], missing: [] });
}

/** No line is missing, and the first cause is the planted one unless the report says that it cannot tell. */
function outcomeOf(claims: Claims, planted: string): "named" | "cannot tell" {
  const { firstCause, isApart, missing } = claims;
  assertEquals(missing.filter((claim) => !isApart || claim !== "noLogOf"), []);
  if (firstCause === "origin-unknown" || (isApart && firstCause === undefined)) return "cannot tell";
  assertEquals(firstCause, planted);
  return "named";
}

export async function plantNothing(seed: number): Promise<string> {
  const hosts = await record(seed, (hosts) => hosts.work(10), { hasTimes: true });
  assertPassed(await claimsOf(seed, hosts));
  const types = findingsOf(await timelineOf(seed, hosts)).map(({ cause }) => cause.type);
  assertEquals(types, hosts.crashes.map(() => "Crashed"));
  return "passed";
}

function withCommands(packet: Packet, word: string): Packet | null {
  const text = JSON.stringify(packet);
  return text.includes("command") ? JSON.parse(text.replace("command", word)) : null;
}

/** Each gives the field that it alters, and returns null for a message without that field. */
const ALTERATIONS: readonly (readonly [field: string, alter: (packet: Packet) => Packet | null])[] = [
  ["entries[0].data", (packet) => withCommands(packet, "comm?")],
  ["entries[0].data", (packet) => withCommands(packet, "commanD")],
  ["commit", (packet) => packet.type === "Append" && packet.entries?.length ? { ...packet, commit: 0 } : null],
  ["commit", (packet) => packet.type === "Heartbeat" ? { ...packet, commit: 900 } : null],
  ["index", (packet) => packet.type === "AppendResponse" ? { ...packet, index: 900 } : null],
];

export async function plantAlteredMessage(seed: number): Promise<string> {
  const [field, alter] = ALTERATIONS[seed % ALTERATIONS.length];
  const hosts = await record(seed, (hosts) => {
    let remaining = 1 + hosts.draw(3);
    hosts.network = (packet) => {
      const altered = alter(packet);
      return altered !== null && remaining-- > 0 ? altered : packet;
    };
    return hosts.work(3);
  });
  const claims = await claimsOf(seed, hosts);
  const outcome = outcomeOf(claims, "message-changed");
  if (!claims.isApart) assertEquals(claims.alteredField, field);
  return outcome;
}

/** An unrecorded cluster with the same ids and a longer log also sends to this one for a while. */
export async function plantSecondCluster(seed: number): Promise<string> {
  const hosts = await record(seed, async (hosts) => {
    const other = new RecordedHosts({ seed: seed + 1_000, clock: hosts.clock });
    await other.start();
    await other.work(15);
    other.network = (packet) => {
      hosts.hosts.get(packet.to)?.receive(withoutStorageIds(packet));
      return packet;
    };
    await other.work(1);
    await other.stop();
  });
  return outcomeOf(await claimsOf(seed, hosts), "other-cluster");
}

export async function plantLostStorage(seed: number): Promise<string> {
  const hosts = await record(seed, async (hosts) => {
    const id = 1 + hosts.draw(3);
    await hosts.crash([id]);
    hosts.storages.delete(id);
    await hosts.start([id]);
  });
  return outcomeOf(await claimsOf(seed, hosts), "restart");
}

export async function plantLostLine(seed: number): Promise<string> {
  const hosts = await record(seed, (hosts) => hosts.work(2));
  // The numbers cannot show that a recorder's last line is lost.
  const recorders = hosts.lines.map(({ text }) => /s\d+p\d+/.exec(text)?.[0]);
  const positions = [...recorders.keys()].filter((i) => recorders.includes(recorders[i], i + 1));
  hosts.lines.splice(positions[hosts.draw(positions.length)], 1);
  const { findings, firstCause, missing, verdict } = await claimsOf(seed, hosts);
  assertEquals({ verdict, findings, firstCause }, { verdict: "incomplete", findings: [], firstCause: undefined });
  assertGreater(missing.length, 0);
  return "named";
}

/** A node's last step may precede its crash by one tick. */
const TICK_MS = 100;

export async function plantCrashesOfAllNodes(seed: number): Promise<string> {
  const outages: number[] = [];
  const hosts = await record(seed, async (hosts) => {
    for (let remaining = 2 + hosts.draw(3); remaining > 0; remaining--) {
      outages.push(hosts.now());
      await hosts.crash();
      await hosts.sleep(2_000 + hosts.draw(6_000));
      for (const id of shuffled(hosts.voters, (limit) => hosts.draw(limit))) {
        await hosts.start([id]);
        await hosts.sleep(hosts.draw(2) === 0 ? 50 : 800);
      }
      await hosts.work(4);
      if (hosts.draw(3) > 0) continue;
      const follower = followerOf(hosts);
      await hosts.crash([follower]);
      await hosts.start([follower]);
      await hosts.work(6);
    }
  }, { hasTimes: true });
  assertPassed(await claimsOf(seed, hosts));
  const timeline = await timelineOf(seed, hosts);
  assertCrashCounts(timeline, hosts);
  const leaderless = [...leaderlessFacts(indexCluster(timeline))].filter(({ to }) => to > outages[0]);
  assertEquals(leaderless.length, outages.length);
  leaderless.forEach(({ from, to }, i) => {
    assertAlmostEquals(from, outages[i], TICK_MS);
    assertEquals(to, hosts.electionTimes.find((at) => at > outages[i]));
  });
  return "named";
}

/** Each crash is in exactly one finding, whose count is that of the node which crashed most often in its period. */
function assertCrashCounts(timeline: Timeline, { crashes }: RecordedHosts): void {
  const reported = findingsOf(timeline).flatMap(({ cause, from, to }) => {
    if (cause.type !== "Crashed") return [];
    const byNode = [cause.node, ...cause.others ?? []].map((id) =>
      crashes.filter(({ at, node }) => node === id && at >= from && at <= (to ?? Infinity))
    );
    assertEquals(cause.times, Math.max(...byNode.map(({ length }) => length)));
    return byNode.flat();
  });
  assertEquals(reported.map((one) => crashes.indexOf(one)).sort((a, b) => a - b), [...crashes.keys()]);
}
