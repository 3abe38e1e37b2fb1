/** If files of the recordings are missing, `explain` and the viewer say less, but nothing that the whole ones refute. */
import { assert, assertAlmostEquals, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { findingsOf } from "../../../effects/debugger/findings/findings_of.ts";
import { buildTimeline, explainLeadership, linesOfSentences, type Timeline } from "../../../effects/debugger/public.ts";
import { diskFiles } from "../../../effects/recording/disk_files.ts";
import { readRecording, type RecordingFile } from "../../../effects/recording/reader.ts";
import { leadersOf } from "../../../effects/debugger/timeline/index/leaders.ts";
import { stepsWhere } from "../../../effects/debugger/timeline/index/steps.ts";
import { eventsOf } from "../../../effects/debugger/viewer/events.ts";
import { stepDetails } from "../../../effects/debugger/viewer/step_details.ts";
import { nodesOf } from "../../../effects/runtime/findings/affected_nodes.ts";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import type { Finding } from "../../../effects/runtime/findings/finding.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { explained, RecordedCluster } from "./recorded.ts";

type Files = readonly (readonly RecordingFile[])[];

const IDS = [1, 2, 3];

/** Records crashes, graceful restarts and partitions, with writes in between. */
async function recordRun(seed: number, below: (limit: number) => number): Promise<Files> {
  const cluster = await new RecordedCluster(3, seed).led();
  for (let round = 0; round < 4; round++) {
    const { id: leader } = await cluster.leader();
    const victims = [[leader], [leader], [leader % 3 + 1], IDS][below(4)];
    const kind = below(victims === IDS ? 2 : 3);
    if (kind === 2) cluster.isolate(victims[0]);
    else for (const id of victims) await (kind === 0 ? cluster.crash(id) : cluster.stop(id));
    await cluster.clock.advance(2_000 + below(3_000));
    if (kind === 2) cluster.network.healAll();
    else for (const id of victims) await cluster.start(id);
    await cluster.clock.advance(4_000);
    for (let i = below(3) * 10; i > 0; i--) await cluster.waitFor(cluster.node(1).propose(1));
    await cluster.clock.advance(2_000);
  }
  await cluster.finish();
  return [...cluster.recordings.values()].map((disk) => diskFiles(disk));
}

async function timelineOf(files: Files): Promise<Timeline> {
  return right(await buildTimeline(files.map((own, i) => ({ name: `${i + 1}`, records: () => readRecording(own) }))));
}

/** Drops files from the start, the middle or the end of some recordings. */
function withoutSome(files: Files, below: (limit: number) => number): Files {
  return files.map((own) => {
    const count = 1 + below(own.length - 2);
    const start = [0, 1 + below(own.length - count - 1), own.length - count, own.length][below(4)];
    return own.toSpliced(start, count);
  });
}

/** A node that is silent, or a change of leader, may be reported without the cause that a missing file has. */
const STANDS_FOR: Partial<Record<Finding["cause"]["type"], readonly string[]>> = {
  Down: ["Crashed", "Restarted", "Cut"],
  // If a recording resumes during a partition, the rest may be too short to show more than the loss of each message.
  LostMessages: ["Cut"],
};

function assertTrueFindings(part: Timeline, whole: Timeline, label: string): void {
  const truth = findingsOf(whole);
  const leaderTimes = [...stepsWhere(whole, { role: "leader" })].map((step) => whole.columns.at[step - 1]);
  const end = part.columns.at[part.length - 1];
  for (const finding of findingsOf(part)) {
    const { cause, effects, from } = finding;
    const [to, text] = [finding.to ?? end, `${label}: ${describeFinding(finding)}`];
    const concurrent = truth.filter((one) => one.from <= to + 1_000 && from - 3_000 <= (one.to ?? Infinity));
    for (const one of [cause, ...effects]) {
      if (one.type === "Elected" || one.type === "LeaderChanged") {
        const elected = leadersOf(whole).changes.find(({ term }) => term === one.term);
        assertEquals(elected?.node, one.node, text);
        assertAlmostEquals("at" in one ? one.at : from, elected!.at, 200, text);
      } else if (one.type === "NoQuorum") {
        assert(
          concurrent.some((other) =>
            other.effects.some(({ type }) => type === "NoQuorum") || other.cause.type === "Restarted"
          ),
          text,
        );
      }
    }
    if (cause.type === "NoLeader") assert(!leaderTimes.some((at) => at > from + 200 && at < to - 200), text);
    else if (cause.type === "WritesWaited" || cause.type === "HandedOver") assert(concurrent.length > 0, text);
    else if (cause.type !== "LeaderChanged") {
      const types = [cause.type, ...STANDS_FOR[cause.type] ?? []];
      const nodes = concurrent.filter((one) => types.includes(one.cause.type)).flatMap((one) => nodesOf(one.cause));
      assert(nodesOf(cause).every((id) => nodes.includes(id)), text);
    }
  }
}

function assertTrueSteps(part: Timeline, whole: Timeline, label: string): void {
  const numberInWhole = (number: number): number => {
    const { node, run, step } = part.step(number);
    return whole.find(node, run, step)!;
  };
  for (let number = 1; number <= part.length; number++) {
    const [step, real] = [part.step(number), whole.step(numberInWhole(number))];
    assertAlmostEquals(step.at!, real.at!, 10, `${label}: the time of step ${number}`);
    const received = real.deliveries.filter((one) => one.received !== null && one.to !== real.node).map(({ to }) => to);
    for (const { fate, to } of step.deliveries.filter(({ fate }) => fate === "lost" || fate === "down")) {
      const sent = real.deliveries.filter((one) => one.to === to).length;
      assert(received.filter((id) => id === to).length < sent, `${label}: step ${number} to node ${to} is ${fate}`);
    }
    if (number % 50 !== 0) continue;
    const running = stepDetails(whole, real.number, 1).nodes.map(({ running }) => running);
    for (const [i, node] of stepDetails(part, number, 1).nodes.entries()) {
      assert(
        node.running || node.isUnrecorded || !running[i] || isNearStart(whole, node.id, real.at!),
        `${label}: node ${node.id} is down in step ${number}`,
      );
    }
  }
  const stops = (timeline: Timeline): readonly string[] =>
    eventsOf(timeline).filter(({ text }) => /crashes|is shut down|restarts/.test(text)).map(({ number, text }) => {
      const { run, step } = timeline.step(number);
      return `${text} ${run} ${step}`;
    });
  const real = stops(whole);
  assertEquals(stops(part).filter((event) => !real.includes(event)), [], label);
}

/** Steps of the same moment may come in another order. */
function isNearStart({ columns: { at }, runs }: Timeline, id: number, time: number): boolean {
  return runs.some(({ first, last, node }) =>
    node === id && [first, last].some((step) => Math.abs(at[step - 1] - time) < 150)
  );
}

/** The sentences about leaders that claim an absence, without their step numbers, which differ. */
function claimsIn(timeline: Timeline): readonly string[] {
  return linesOfSentences(explainLeadership(timeline))
    .filter((line) =>
      /No node led|No leader was elected|had been no leader|believed|took no steps|crashed after|was down|were down|gracefully after|never/
        .test(line)
    )
    .map((line) =>
      line.trim().replace(/;.*|: [\d,]+ (steps?|campaigns?).*|, and .*| \(.*/, "").replace(
        /steps? [\d,]+|^\d+ messages?/g,
        "",
      )
    )
    .flatMap(perNode);
}

/** Splits a claim about two nodes, because the other recordings may support it for only one. */
function perNode(claim: string): readonly string[] {
  const [list, ...ids] = /odes (\d) and (\d)/.exec(claim) ?? [];
  return list === undefined ? [claim] : ids.map((id) => claim.replace(list, `ode ${id}`).replace(" were ", " was "));
}

releaseTest("recordings that lack files yield no statement that the whole ones refute", async () => {
  // With seed 8, the newest file of a node has no step.
  for (const seed of new Set([8, ...Array.from({ length: times(40, 1) }, (_, i) => i + 1)])) {
    const random = seededRandom(seed);
    const below = (limit: number): number => Math.floor(random.next() * limit);
    const files = await recordRun(seed, below);
    const whole = await timelineOf(files);
    const claims = claimsIn(whole);
    for (let round = 0; round < 6; round++) {
      const kept = withoutSome(files, below);
      const label = `seed ${seed}, files ${
        kept.map((own) => own.map(({ name }) => parseInt(name)).join()).join(" / ")
      }`;
      const part = await timelineOf(kept);
      assertTrueSteps(part, whole, label);
      assertTrueFindings(part, whole, label);
      assertEquals(claimsIn(part).filter((claim) => !claims.includes(claim)), [], label);
    }
  }
});

landingTest("a crash of all nodes at once is a lost quorum, however long the next election takes", async () => {
  const cluster = await new RecordedCluster(3).led();
  for (const id of IDS) await cluster.crash(id);
  await cluster.clock.advance(1_200);
  for (const id of IDS) await cluster.start(id);
  cluster.network.partition(IDS.map((id) => [id]));
  await cluster.clock.advance(2_500);
  cluster.network.healAll();
  await cluster.clock.advance(12_000);
  assertMatch(await explained([await cluster.finish()]), /^No quorum: nodes 1, 2 and 3 unavailable.*crashed/);
});

landingTest("founders that wait for the last one have not stalled", async () => {
  const cluster = new RecordedCluster(3);
  for (const id of IDS) await cluster.start(id), await cluster.clock.advance(4_000);
  for (const id of IDS) await cluster.stop(id);
  for (const id of [2, 3]) cluster.storages.delete(id), await cluster.start(id);
  await cluster.clock.advance(6_000);
  await cluster.start(1);
  await cluster.clock.advance(3_000);
  assertNotMatch(await explained([await cluster.finish()]), /stalled/);
});
