import { assert, assertEquals, assertExists, assertGreaterOrEqual, assertThrows } from "@std/assert";
import type { Message, NodeId } from "../../../core/mod.ts";
import { STEP_FLAGS, type Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { canonical } from "../../core/properties/canonical.ts";
import { observable } from "../../wire/round_trip.ts";
import {
  randomStories,
  recordStory,
  type Story,
  type StoryRecording,
  type StoryStep,
  timelineOf,
} from "../stories/timeline_story.ts";
import { releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";

const STORIES = randomStories(times(20, 10), 80, 4).filter(({ steps }) => steps.length > 20);
const FINE: StoryRecording = { hashEvery: 1, flushMs: 1 };
const COARSE: StoryRecording = {};
const WITHOUT_TIMES: StoryRecording = { msPerStep: 0 };

releaseTest(
  "a timeline holds every step of every node, in the node's own order, with its states and outbox",
  async () => {
    for (const story of STORIES.slice(0, 7)) {
      for (const recording of [FINE, COARSE, WITHOUT_TIMES]) {
        const timeline = await timelineOf(await recordStory(story, recording), { keepEvery: 7 });
        assertEquals(timeline.length, story.steps.length);
        for (const id of timeline.nodes) {
          const expected = story.steps.filter((step) => step.id === id);
          const got = numbers(timeline).filter((number) => timeline.step(number).node === id);
          assertEquals(got.length, expected.length);
          got.forEach((number, i) => assertStep(timeline, number, expected[i]));
        }
      }
    }
  },
);

releaseTest("every message is received after it was sent, by its addressee, and has one sender", async () => {
  let [causes, duplicates] = [0, 0];
  for (const story of STORIES) {
    for (const recording of [FINE, COARSE, WITHOUT_TIMES, { ...FINE, dated: true, skew: (id: NodeId) => 400 * id }]) {
      const timeline = await timelineOf(await recordStory(story, recording));
      const received = new Map<number, number>();
      for (const number of numbers(timeline)) {
        const { deliveries } = timeline.step(number);
        for (const { duplicates: again, message, received: by, to } of deliveries) {
          for (const receiver of by === null ? again : [by, ...again]) {
            const step = timeline.step(receiver);
            assert(receiver > number, `${receiver} receives what ${number} sends`);
            assertEquals([step.node, step.cause], [to, number]);
            assertEquals(withoutData(step.message), withoutData(message));
            received.set(receiver, number);
          }
          duplicates += again.length;
        }
      }
      for (const number of numbers(timeline)) {
        assertEquals(received.get(number) ?? null, timeline.step(number).cause);
        if (timeline.step(number).cause !== null) causes++;
      }
    }
  }
  assert(causes > times(5_000) && duplicates > times(5, 0), `${causes} causes, ${duplicates} duplicates`);
});

Deno.test("with timestamps, receipts match their true sends except among identical messages", async () => {
  const counts = { all: 0, right: 0, equal: 0 };
  for (const story of STORIES) {
    const timeline = await timelineOf(await recordStory(story, { ...FINE, dated: true }));
    const truth = indexOf(story);
    for (const number of numbers(timeline)) {
      const { cause, node, step, run } = timeline.step(number);
      const expected = truth.get(`${node} ${ordinal(timeline, node, run)} ${step}`);
      assertExists(expected);
      const told = cause === null ? null : timeline.step(cause);
      const got = told === null
        ? null
        : truth.get(`${told.node} ${ordinal(timeline, told.node, told.run)} ${told.step}`);
      counts.all++;
      if (got?.number === expected.cause || (got === null && expected.cause === null)) counts.right++;
      else if (isRepeated(story, expected.message)) counts.equal++;
      else throw new Error(`step ${number} has the cause ${got?.number}, not ${expected.cause}`);
    }
  }
  // Delays are unbounded here, so identical messages cannot always be distinguished.
  assert(counts.right > 0.85 * counts.all, JSON.stringify(counts));
});

Deno.test("an unreceived message counts as lost, and its sending step is marked", async () => {
  let lost = 0;
  for (const story of STORIES) {
    const timeline = await timelineOf(await recordStory(story, FINE));
    for (const number of numbers(timeline)) {
      const fates = timeline.step(number).deliveries.map(({ fate }) => fate);
      const isLost = fates.includes("lost") || fates.includes("down");
      assertEquals(isLost, (timeline.columns.flags[number - 1] & STEP_FLAGS.lost) !== 0);
      lost += fates.filter((fate) => fate === "lost").length;
    }
  }
  assert(lost > times(100, 50), `${lost} are lost`);
});

Deno.test("a message is late if a later one on the same link overtook it", async () => {
  const counts = { late: 0, twice: 0, waited: 0 };
  for (const story of STORIES) {
    const timeline = await timelineOf(await recordStory(story, FINE));
    const newest = new Map<string, number>();
    const newestThatWaited = new Map<string, number>();
    for (const number of numbers(timeline)) {
      const { cause, node } = timeline.step(number);
      const marked = (timeline.columns.flags[number - 1] & STEP_FLAGS.late) !== 0;
      if (cause === null) {
        assert(!marked, `step ${number}`);
        continue;
      }
      const { deliveries, node: from, outbox } = timeline.step(cause);
      const at = deliveries.findIndex(({ duplicates, received }) => received === number || duplicates.includes(number));
      const position = 1_000 * cause + at;
      const way = `${from} ${node}`;
      const twice = deliveries[at].received !== number;
      const { message } = deliveries[at];
      const waits = outbox.some((effect) => effect.type === "Persist" && effect.then.some((then) => then === message));
      const late = position < ((waits ? newestThatWaited : newest).get(way) ?? 0);
      if (waits && !late && !twice && position < (newest.get(way) ?? 0)) counts.waited++;
      newest.set(way, Math.max(position, newest.get(way) ?? 0));
      if (waits) newestThatWaited.set(way, Math.max(position, newestThatWaited.get(way) ?? 0));
      assertEquals(marked, late || twice, `step ${number}`);
      if (!twice) assertEquals(deliveries[at].fate, late ? "late" : "received");
      counts[twice ? "twice" : "late"] += marked ? 1 : 0;
    }
  }
  assert(counts.late > times(50, 15) && counts.twice > 3 && counts.waited > 20, JSON.stringify(counts));
});

releaseTest("every node's state is available after any step", async () => {
  for (const story of STORIES.slice(0, 10)) {
    const timeline = await timelineOf(await recordStory(story, { ...FINE, dated: true }), { keepEvery: 5 });
    const states = new Map(timeline.state(0));
    assertEquals([...states.keys()], [...timeline.nodes]);
    for (const number of numbers(timeline)) {
      states.set(timeline.step(number).node, timeline.after(number));
      const got = timeline.state(number);
      for (const id of timeline.nodes) assertEquals(observable(got.get(id)), observable(states.get(id)), `${number}`);
    }
  }
});

Deno.test("runs report where a node started and how it stopped", async () => {
  let restarts = 0;
  for (const story of STORIES) {
    const timeline = await timelineOf(await recordStory(story, FINE));
    for (const id of timeline.nodes) {
      const runs = timeline.runs.filter(({ node, first }) => node === id && first > 0);
      const starts = [...new Set(story.steps.filter((step) => step.id === id).map(({ start }) => start))];
      assertEquals(runs.length, starts.length);
      runs.forEach(({ before, end, first, last, state }, i) => {
        assertEquals([before, end], [0, "closed"]);
        assertEquals(timeline.before(first), state);
        assertEquals(
          numbers(timeline).filter((number) => number >= first && number <= last && timeline.step(number).node === id)
            .length,
          story.steps.filter((step) => step.id === id && step.start === starts[i]).length,
        );
      });
      restarts += runs.length - 1;
    }
  }
  assert(restarts > 5, `${restarts} restarts`);
});

Deno.test("times are monotonic, and a step can be found by its number in its run", async () => {
  const timeline = await timelineOf(await recordStory(STORIES[0], { ...COARSE, dated: true }));
  assert(new Set(timeline.columns.at).size > timeline.length / 2, "the steps of a record have the same time");
  let last = 1e12;
  for (const number of numbers(timeline)) {
    const { at, node, run, step } = timeline.step(number);
    assertExists(at);
    assertGreaterOrEqual(at, last);
    assertEquals(timeline.find(node, run, step), number);
    last = at;
  }
  assertEquals(timeline.find(99, 1, 1), null);
  assertEquals(timeline.find(timeline.nodes[0], 1, 1_000_000), null);
  for (const number of [0, -1, 0.5, timeline.length + 1]) {
    assertThrows(() => timeline.step(number), RangeError, `There is no step ${number}`);
    assertThrows(() => timeline.after(number), RangeError);
  }
  assertThrows(() => timeline.state(timeline.length + 1), RangeError);
});

function assertStep(timeline: Timeline, number: number, { after, before, id, message, outbox }: StoryStep): void {
  const step = timeline.step(number);
  assertEquals([step.number, step.node], [number, id]);
  assertEquals(canonical(step.message), canonical(message));
  assertEquals(canonical(step.outbox), canonical(outbox));
  assertEquals(observable(timeline.before(number)), observable(before));
  assertEquals(observable(timeline.after(number)), observable(after));
  const { commit, role, term } = timeline.columns;
  const roles = ["follower", "preCandidate", "candidate", "leader"];
  assertEquals([roles[role[number - 1]], term[number - 1], commit[number - 1]], [after.role, after.term, after.commit]);
}

function numbers({ length }: Timeline): readonly number[] {
  return Array.from({ length }, (_, i) => i + 1);
}

function indexOf(story: Story): ReadonlyMap<string, StoryStep & { readonly number: number }> {
  const counts = new Map<string, number>();
  const starts = new Map<NodeId, number[]>();
  return new Map(story.steps.map((step, i) => {
    const known = starts.get(step.id) ?? [];
    if (!known.includes(step.start)) known.push(step.start);
    starts.set(step.id, known);
    const nodeRun = `${step.id} ${known.indexOf(step.start)}`;
    const count = (counts.get(nodeRun) ?? 0) + 1;
    counts.set(nodeRun, count);
    return [`${nodeRun} ${count}`, { ...step, number: i + 1 }];
  }));
}

/** The position of a run among the node's non-empty runs. */
function ordinal(timeline: Timeline, id: NodeId, run: number): number {
  return timeline.runs.filter(({ node, first }) => node === id && first > 0).findIndex((one) => one.run === run);
}

function isRepeated({ steps }: Story, message: Message): boolean {
  const text = canonical(message);
  return steps.flatMap(({ outbox }) =>
    outbox.flatMap((effect) => effect.type === "Send" ? [effect.message] : effect.type === "Persist" ? effect.then : [])
  )
    .filter((sent) => canonical(sent) === text).length > 1;
}

/** Snapshot data is ignored when comparing messages. */
function withoutData(message: Message): string {
  return message.type === "InstallSnapshot"
    ? canonical({ ...message, snapshot: { ...message.snapshot, data: null } })
    : canonical(message);
}
