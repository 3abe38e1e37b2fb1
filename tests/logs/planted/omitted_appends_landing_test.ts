/** A host may omit an empty append that another one follows at once. No report takes that for a loss. */
import { assertEquals, assertGreater } from "@std/assert";
import { scriptOfTimeline } from "../../../effects/debugger/edit/script.ts";
import { runsOfScript } from "../../../effects/debugger/edit/play_script.ts";
import { findingsOf } from "../../../effects/debugger/findings/findings_of.ts";
import { type Delivery, STEP_FLAGS, type Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { right } from "../../support/either.ts";
import { timelineOf as timelineOfRuns } from "../../debugger/stories/chaos.ts";
import { timelineOf } from "./causes.ts";
import { claimsAbout } from "./claims.ts";
import { type Packet, RecordedHosts } from "./recorded_hosts.ts";

const COMMANDS = 40;

const isEmptyAppend = ({ entries, type }: Packet): boolean => type === "Append" && entries?.length === 0;

/** One caller waits for each reply, and then for `pauseMs`. No empty append arrives until its last command. */
async function sequentialCaller(seed: number, pauseMs: number): Promise<RecordedHosts> {
  const hosts = new RecordedHosts({ seed, hasRecorderPerProcess: seed > 0, hasTimes: true });
  await hosts.clock.waitFor((async () => {
    await hosts.start();
    await hosts.work(1);
    hosts.network = (packet) => isEmptyAppend(packet) ? null : packet;
    for (let i = 0; i < COMMANDS; i++) {
      right(await hosts.leader!.propose("a"));
      if (pauseMs > 0) await hosts.sleep(pauseMs);
    }
    const last = hosts.leader!.propose("a");
    await hosts.sleep(1);
    hosts.network = (packet) => packet;
    right(await last);
    await hosts.sleep(2_000);
    await hosts.stop();
  })());
  return hosts;
}

function deliveriesIn(timeline: Timeline): readonly Delivery[] {
  return Array.from({ length: timeline.length }, (_, i) => timeline.step(i + 1).deliveries).flat();
}

Deno.test("the empty appends between the commands of one caller are not lost", async () => {
  // A real clock may advance between the two appends.
  for (const [seed, pauseMs] of [[0, 0], [2, 0], [2, 1]]) {
    const hosts = await sequentialCaller(seed, pauseMs);
    const timeline = await timelineOf(seed, hosts);
    const { findings, verdict } = await claimsAbout(hosts.lines);
    assertEquals([verdict, findings, findingsOf(timeline)], ["passed", [], []]);
    assertEquals(deliveriesIn(timeline).filter(({ fate }) => fate === "lost").length, 0);
    assertEquals(timeline.columns.flags.filter((flags) => flags & STEP_FLAGS.lost).length, 0);
    assertGreater(deliveriesIn(timeline).filter(({ isSuperseded }) => isSuperseded).length, COMMANDS);
  }
});

Deno.test("an empty append that no other one follows soon is still lost", async () => {
  const timeline = await timelineOf(0, await sequentialCaller(0, 150));
  assertEquals(deliveriesIn(timeline).filter(({ fate }) => fate === "lost").length, 2 * COMMANDS);
});

Deno.test("an empty append that a script does not deliver is lost", async () => {
  const script = scriptOfTimeline(await timelineOf(0, await sequentialCaller(0, 0)));
  const deliveries = deliveriesIn(await timelineOfRuns(runsOfScript(script)));
  assertEquals(deliveries.filter(({ isSuperseded }) => isSuperseded), []);
  assertGreater(deliveries.filter(({ fate }) => fate === "lost").length, COMMANDS);
});
