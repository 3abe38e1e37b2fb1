import { assert, assertEquals, assertGreater, assertLess, assertNotEquals, assertThrows } from "@std/assert";
import { forkTimeline } from "../../../effects/debugger/edit/fork_timeline.ts";
import { STEP_FLAGS } from "../../../effects/debugger/timeline/timeline.ts";
import { ForkedView } from "../../../effects/debugger/viewer/forked_view.ts";
import { stepDetails } from "../../../effects/debugger/viewer/step_details.ts";
import { MESSAGE_TYPES } from "../../../effects/wire/message_table.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { demoTimeline, firstStep, secondLeader } from "./timelines.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

/** The deciding vote of the election after the first leader's crash. */
async function onlyVote(): Promise<number> {
  return secondLeader(await demoTimeline());
}

landingTest("a fork without edits equals the original run", async () => {
  const base = await demoTimeline();
  const view = new ForkedView(base, forkTimeline(base, { at: 100 }));
  assertEquals(view.length, base.length);
  for (const name of ["node", "message", "role", "term", "commit", "cause"] as const) {
    assertEquals(view.columns[name], base.columns[name], name);
  }
  for (const number of [50, 100, 101, base.length]) {
    const [there, here] = [stepDetails(base, number, 1_000), stepDetails(view, number, 1_000)];
    assertEquals([here.nodes, here.changes, here.input], [there.nodes, there.changes, there.input]);
    const { node, run, step } = view.step(number);
    assertEquals(view.find(node, run, step), number);
  }
});

test("dropping the deciding vote prevents the election", async () => {
  const base = await demoTimeline();
  const vote = await onlyVote();
  const { node } = base.step(vote);
  const view = new ForkedView(base, forkTimeline(base, { at: vote - 1, drop: [vote] }));
  assertEquals(base.after(vote).role, "leader");
  assertEquals(
    stepDetails(view, vote - 1, 1_000).nodes,
    stepDetails(base, vote - 1, 1_000).nodes,
    "the past is the same",
  );
  assertNotEquals(view.state(vote).get(node)?.role, "leader");
  assertGreater(view.length, vote);
  const { deliveries } = view.step(base.step(vote).cause ?? 0);
  assertEquals(deliveries.find(({ to }) => to === node)?.fate, "lost", "what was sent before the fork is lost now");
  for (let number = vote; number <= view.length; number++) {
    const loses = view.step(number).deliveries.some(({ fate }) => fate === "lost");
    assertEquals((view.columns.flags[number - 1] & STEP_FLAGS.lost) !== 0, loses, `step ${number}`);
  }
});

test("an inserted Campaign sends vote requests, and every message links to its sending step", async () => {
  const base = await demoTimeline();
  const at = firstStep(base, (number) => base.columns.commit[number - 1] >= 1);
  const node = base.nodes.find((id) => base.state(at).get(id)?.role === "follower") ?? 0;
  const view = new ForkedView(base, forkTimeline(base, { at, insert: [{ node, message: { type: "Campaign" } }] }));
  const campaign = firstStep(view, (number) => view.step(number).message.type === "Campaign", at + 1);
  assertEquals(view.step(campaign).node, node);
  const asked = firstStep(view, (number) => {
    const type = MESSAGE_TYPES.name(view.columns.message[number - 1]);
    return type === "RequestPreVote" || type === "RequestVote";
  }, campaign + 1);
  assertEquals(view.step(asked).cause, campaign);
  for (let number = at + 1; number <= view.length; number++) {
    const { cause, message, node } = view.step(number);
    assertEquals(cause ?? 0, view.columns.cause[number - 1]);
    if (cause === null || message.type === "Persisted") continue;
    assertLess(cause, number);
    assert(view.step(cause).deliveries.some(({ received, to }) => received === number && to === node), message.type);
  }
});

test("a fork can be forked, and every step of it can be shown", async () => {
  const base = await demoTimeline();
  const vote = await onlyVote();
  const first = new ForkedView(base, forkTimeline(base, { at: vote - 1, drop: [vote] }));
  const second = new ForkedView(
    first,
    forkTimeline(first, { at: vote + 20, insert: [{ node: base.step(vote).node, message: { type: "Campaign" } }] }),
  );
  firstStep(second, (number) => second.step(number).message.type === "Campaign", vote + 21);
  assertEquals(stepDetails(second, vote + 20, 1_000).nodes, stepDetails(first, vote + 20, 1_000).nodes);
  for (let number = 0; number <= second.length; number += 5) {
    assertGreater(stepDetails(second, number, 28).input.length, 0);
  }
});

test("a step number past the end is rejected", async () => {
  const base = await demoTimeline();
  const view = new ForkedView(base, forkTimeline(base, { at: 10 }));
  assertThrows(() => view.step(view.length + 1), RangeError, `There is no step ${view.length + 1}`);
});
