// After its first change, a fork delivers only messages that its own steps have sent.
import { assertEquals, assertGreater } from "@std/assert";
import { fileURLToPath } from "node:url";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { type ForkedTimeline, forkTimeline } from "../../../effects/debugger/edit/fork_timeline.ts";
import { messageKey } from "../../../effects/debugger/edit/forked_network.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { landingTest } from "../../support/tiers.ts";
import { chaos, timelineOf } from "../stories/chaos.ts";
import { firstStep, timelineAt } from "../viewer/timelines.ts";

const test = testsThatNeed("read");

function example(name: string): Promise<Timeline> {
  return timelineAt(fileURLToPath(new URL(`../../../docs/examples/${name}`, import.meta.url)));
}

/** The messages that the fork delivers although no earlier step has sent them. */
function inventedIn(timeline: Timeline, fork: ForkedTimeline): readonly string[] {
  const sent = new Set<string>();
  for (let number = 1; number <= fork.at; number++) {
    forEachSent(timeline.step(number).outbox, (message) => sent.add(messageKey(message)));
  }
  const invented: string[] = [];
  for (const { message, outbox } of fork.steps) {
    if (message !== null && isFromPeer(message) && !sent.has(messageKey(message))) {
      invented.push(`${message.type} from ${message.from} to ${message.to}`);
    }
    forEachSent(outbox, (message) => sent.add(messageKey(message)));
  }
  return invented;
}

function assertNothingInvented(timeline: Timeline, stride: number): void {
  assertGreater(timeline.length, stride);
  for (let at = 0; at < timeline.length; at += stride) {
    assertEquals(inventedIn(timeline, forkTimeline(timeline, { at, drop: [at + 1] })), [], `without step ${at + 1}`);
  }
}

function leadersOf({ nodes }: ForkedTimeline): readonly number[] {
  return [...nodes.values()].filter(({ role }) => role === "leader").map(({ id }) => id);
}

test("a faulty node's second vote does not arrive once its request is dropped", async () => {
  const timeline = await example("two_votes.txt");
  for (const [dropped, winner] of [[2, 1], [1, 2]]) {
    const request = firstStep(timeline, (number) => {
      const { message } = timeline.step(number);
      return message.type === "RequestVote" && message.from === dropped;
    });
    assertEquals(leadersOf(forkTimeline(timeline, { at: request - 1, drop: [request] })), [winner]);
  }
  assertNothingInvented(timeline, 1);
});

test("a fork delivers the reducer's refusal in place of a vote that the reducer would not grant", async () => {
  const timeline = await example("two_votes.txt");
  const fork = forkTimeline(timeline, { at: 0, insert: [{ node: 3, message: { type: "Tick", random: 0 } }] });
  const answers = fork.steps.flatMap(({ message }) =>
    message?.type === "RequestVoteResponse" && message.from === 3 ? [[message.to, message.granted]] : []
  );
  assertEquals(answers, [[1, true], [2, false]]);
  assertEquals(leadersOf(fork), [1]);
});

landingTest("a node without a recording is silent in a fork, and as recorded if nothing has changed", async () => {
  const timeline = await timelineOf(new Map([...chaos(5, 3)].filter(([id]) => id !== 3)));
  assertNothingInvented(timeline, Math.ceil(timeline.length / 8));
  assertEquals(forkTimeline(timeline, { at: 0 }).vanished, []);
});
