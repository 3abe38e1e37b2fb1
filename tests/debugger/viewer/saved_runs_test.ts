/** A run that the playground saves is the same run in the viewer, in the commands and in a fork. */
import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes, assertThrows } from "@std/assert";
import type { Node } from "../../../core/node.ts";
import { createCluster, type TestCluster } from "../../../effects/checks/cluster/test_cluster.ts";
import { stoppedBy } from "../../../effects/recorder/disruption.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { checkLog, Node as NodeCodec } from "../../../effects/logs/public.ts";
import { translateLogs } from "../../../effects/debugger/open/translate_log.ts";
import { buildTimeline, EditError, forkTimeline, type Timeline } from "../../../effects/debugger/public.ts";
import { eventsOf } from "../../../effects/debugger/viewer/events.ts";
import { ForkedView } from "../../../effects/debugger/viewer/forked_view.ts";
import { narrate } from "../../../effects/debugger/viewer/playground/narrate.ts";
import { PRESETS } from "../../../effects/debugger/viewer/playground/presets.ts";
import { stepDetails } from "../../../effects/debugger/viewer/step_details.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { randomSession } from "./sessions.ts";

async function open(log: string): Promise<Timeline> {
  return right(await buildTimeline(await translateLogs([{ name: "log", open: () => [log.split("\n")] }])));
}

function saved(log: string): string {
  const path = `${tempDirectory()}/playground.jsonl`;
  Deno.writeTextFileSync(path, log);
  return path;
}

const stateOf = (node: Node | undefined, isUp: boolean | undefined) => [node && NodeCodec.encode(node), isUp];

function assertEndsLike(timeline: Timeline, cluster: TestCluster, label: string): void {
  const [states, { nodes }] = [timeline.state(timeline.length), stepDetails(timeline, timeline.length, 10)];
  for (const id of cluster.ids) {
    const shown = stateOf(states.get(id), nodes.find((node) => node.id === id)?.running);
    assertEquals(shown, stateOf(cluster.node(id), cluster.isUp(id)), `${label}, node ${id}`);
  }
}

function countFates(timeline: Timeline): readonly number[] {
  const fates = Array.from({ length: timeline.length }, (_, i) => timeline.step(i + 1).deliveries).flat()
    .filter(({ message }) => isFromPeer(message)).map(({ fate }) => fate);
  return ["unknown", "lost", "down"].map((fate) => fates.filter((one) => one === fate).length);
}

/** Consecutive seeds use different presets. */
const SEEDS = Array.from({ length: times(300, PRESETS.length) }, (_, i) => i + 1);

landingTest("a saved session has the state of every node, and the fate of every message", async () => {
  for (const seed of SEEDS) {
    const { cluster } = randomSession(seed).frames.at(-1)!;
    const [log, label] = [cluster.messageLog(), `seed ${seed}`];
    assertEquals(right(checkLog(log)).causes.filter((cause) => cause !== "limited-format"), [], label);
    const timeline = await open(log);
    assertEndsLike(timeline, cluster, label);
    const reasons = cluster.events().flatMap((event) => event.type === "lost" ? event.reason : []);
    const down = reasons.filter((reason) => reason === "down").length;
    assertEquals(countFates(timeline), [cluster.inFlight().length, reasons.length - down, down], label);

    const steps = cluster.events().filter((event) => event.type === "stepped");
    for (const [i, event] of steps.entries()) {
      if (event.message.type !== "RequestVote" && event.message.type !== "RequestPreVote") continue;
      const { vote } = stepDetails(timeline, i + 1, 1);
      assertEquals(narrate(event).filter(({ text }) => text === vote).length, 1, `${label}: ${vote}`);
    }
    const at = Math.floor(timeline.length * (seed % 5) / 4);
    assertEndsLike(new ForkedView(timeline, forkTimeline(timeline, { at })), cluster, `${label}, forked at ${at}`);
  }
});

landingTest("the commands read a saved session, and export and fork write it again", async () => {
  for (const seed of SEEDS) {
    const { cluster } = randomSession(seed).frames.at(-1)!;
    const [path, label] = [saved(cluster.messageLog()), `seed ${seed}`];
    const replayed = await run("replay", "--json", path);
    assertEquals(replayed.code, 0, `${label}: ${replayed.out}`);
    const roles = JSON.parse(replayed.out).recordings[0].nodes.map(({ role }: Node) => role);
    assertEquals(roles, cluster.ids.map((id) => cluster.isUp(id) ? cluster.node(id).role : "stopped"), label);
    const explained = await run("explain", path);
    const [leader] = cluster.leaders();
    assertEquals(explained.code, 0, `${label}: ${explained.err}`);
    if (leader === undefined) assertNotMatch(explained.out, /At the end node \d leads/, label);
    assertEndsLike(await open((await run("export", path, "--to", "log")).out), cluster, label);
    assertEndsLike(await open((await run("fork", path, "--at", "0", "--to", "log")).out), cluster, label);
  }
});

landingTest("a changed fork keeps the stops and the partitions", async () => {
  for (const seed of SEEDS) {
    const { cluster } = randomSession(seed).frames.at(-1)!;
    const [path, timeline] = [saved(cluster.messageLog()), await open(cluster.messageLog())];
    const at = timeline.length >> 1;
    const running = stepDetails(timeline, at, 1).nodes.find(({ running }) => running);
    if (running === undefined) continue;
    const insert = `${running.id}:{"type":"Campaign"}`;
    const { err, out } = await run("fork", path, "--at", `${at}`, "--insert", insert, "--to", "log");
    assertEquals(right(checkLog(out)).causes.filter((cause) => cause !== "limited-format"), [], `seed ${seed} ${err}`);
    const forked = await open(out);
    assertEquals(stoppedBy(forked.disruptions!), stoppedBy(timeline.disruptions!), `seed ${seed}`);
    for (let number = at + 1; number <= forked.length; number++) {
      const { message } = forked.step(number);
      const links = forked.disruptions!.filter((one) => one.type === "links").findLast(({ after }) => after < number);
      const isBlocked = isFromPeer(message) &&
        links?.blocked.some((link) => `${link}` === `${message.from},${message.to}`);
      assert(!isBlocked, `seed ${seed}: step ${number} crosses a broken link`);
    }
  }
});

const STALE = createCluster(3).elect(1).partition(1).propose("x=1", 1).settle().elect(2).propose("x=2", 2).settle()
  .heal().tick(3).crash(3);

landingTest("a saved run shows its partition, its commands, its votes and its overwritten entry", async () => {
  const timeline = await open(STALE.messageLog());
  const texts = eventsOf(timeline).map(({ text }) => text).join("\n");
  assertMatch(
    texts,
    /separates node 1 from the rest\n[^]*All links are restored\n[^]*1 overwrites entry 2\/1\nNode 3 stops$/,
  );
  const contents = Array.from({ length: timeline.length }, (_, i) => stepDetails(timeline, i + 1, 1).contents).flat();
  assertEquals(contents.filter((line) => line.includes("command")).at(0), 'the command "x=1"');
  const { out } = await run("replay", saved(STALE.messageLog()));
  for (
    const text of [
      "a partition separates node 1 from the rest",
      'node 1 appends the command "x=1" at 2/1',
      "node 3 votes for node 2 in term 2, because it has not voted in term 2, and node 2's log (1/1) is at least as up " +
      "to date as its own (1/1)",
      "node 1 overwrites its entry 2/1",
      "At the end node 3 is stopped.",
    ]
  ) assertStringIncludes(out, text);
});

Deno.test("a stopped node takes no input, in a log or in a fork", async () => {
  const error = left(checkLog(`${STALE.messageLog()}{"node":3,"message":{"type":"Campaign"}}`));
  assertStringIncludes(error.message, "node 3 has stopped");
  const timeline = await open(STALE.messageLog());
  const insert = [{ node: 3, message: { type: "Campaign" } }] as const;
  assertThrows(() => forkTimeline(timeline, { at: timeline.length, insert }), EditError, "it is stopped");
});

Deno.test("an invalid event is refused with its line", () => {
  for (
    const event of [
      '"pause"',
      '"stop"',
      '"stop","node":9',
      '"links","blocked":[1]',
      '"loss","reason":"down","of":{"type":"Beat"}',
    ]
  ) {
    assertMatch(left(checkLog(`${createCluster(3).messageLog()}{"event":${event}}`)).message, /^log:2: /);
  }
});

Deno.test("in a log without times and events, a message that may be in flight at the end is not lost", async () => {
  const cluster = createCluster(3, { latency: 3 }).elect(1).propose("a").tick(1);
  const timeline = await open(cluster.messageLog().replace('"events":"logged",', ""));
  assertEquals([timeline.disruptions, countFates(timeline)], [undefined, [cluster.inFlight().length, 0, 0]]);
});
