/** Explanations claim nothing that only a missing recording could show. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { explainIndex, explainLeadership, explainTerm, linesOfSentences } from "../../../effects/debugger/public.ts";
import type { Sentence, Timeline } from "../../../effects/debugger/public.ts";
import type { Action } from "../../core/properties/action.ts";
import { timelineOf } from "../stories/chaos.ts";
import { LEADER_ELECTED, LEADER_PARTITIONED, runsIn, settle } from "../stories/stories.ts";

function recordedOn(nodes: readonly number[], story: readonly Action[]): Promise<Timeline> {
  return timelineOf(new Map([...runsIn(story)].filter(([id]) => nodes.includes(id))));
}

function text(sentences: readonly Sentence[]): string {
  return linesOfSentences(sentences).join("\n");
}

describe("explain without the leader's recording", () => {
  it("does not report acknowledgements as lost", async () => {
    const output = text(explainIndex(await recordedOn([3], LEADER_PARTITIONED), 2));
    assertMatch(output, /acknowledged it in .*delivery unknown: the recording of node 1 is missing/);
  });

  it("names the leader that the followers heard from", async () => {
    const timeline = await recordedOn([2, 3], LEADER_ELECTED);
    assertStringIncludes(text(explainTerm(timeline, 1)), "Node 1 led term 1");
    assertStringIncludes(text(explainLeadership(timeline)), "The last known leader is node 1, in term 1.");
    assertStringIncludes(
      text(explainLeadership(await recordedOn([2, 3], LEADER_PARTITIONED))),
      "2 leaders were elected",
    );
  });

  it("leaves open whether the latest entry was committed", async () => {
    const timeline = await recordedOn([3], [...LEADER_ELECTED, { type: "propose", node: 1, count: 1 }, settle(1)]);
    assertEquals(timeline.after(timeline.length).commit, 1);
    const output = text(explainIndex(timeline, 2));
    assertStringIncludes(output, "The entry may still have been committed: there is no recording of nodes 1 and 2.");
    assert(!output.includes("no leader to commit"), output);
  });
});
