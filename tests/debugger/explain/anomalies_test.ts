/** Anomalies other than elections: overwritten entries and lost messages. */
import { assert, assertEquals, assertNotMatch, assertStringIncludes } from "@std/assert";
import type { Entry } from "../../../core/mod.ts";
import { indexHistory } from "../../../effects/debugger/timeline/index/entry_history.ts";
import { explainLeadership, linesOfSentences } from "../../../effects/debugger/public.ts";
import { explainOddities } from "../../../effects/debugger/explain/anomalies.ts";
import { position } from "../../../effects/describe/describe.ts";
import { findOverwrittenEntries } from "../../../effects/debugger/timeline/index/commits.ts";
import type { Timeline } from "../../../effects/debugger/timeline/timeline.ts";
import { chaos, timelineOf } from "../stories/chaos.ts";
import { LEADER_ELECTED, LEADER_PARTITIONED, settle, timelineIn } from "../stories/stories.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

Deno.test("reports an entry that was overwritten on a partitioned leader", async () => {
  const odd = explainOddities(await timelineIn(LEADER_PARTITIONED));
  const explanation = odd.find(({ text }) => text.includes("discarded"));
  assertEquals(
    explanation?.text,
    "1 proposed entry was discarded, because a different entry was committed at its index: 4/1 (detected in step 88). " +
      "Use --index for details.",
  );
  assertEquals(explanation?.steps, [88]);
});

Deno.test("a long list of overwritten entries is truncated and counted", async () => {
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    { type: "partition", mask: 1, lossy: true },
    { type: "propose", node: 1, count: 9 },
    settle(2),
    { type: "campaign", node: 2 },
    settle(6),
    { type: "propose", node: 2, count: 9 },
    settle(6),
  ]);
  const [explanation] = explainOddities(timeline).filter(({ text }) => text.includes("discarded"));
  assertEquals(
    explanation.text,
    "9 proposed entries were discarded, because different entries were committed at their indexes: 2/1 (detected in step 31), " +
      "3/1 (detected in step 41), 4/1 (detected in step 41), 5/1 (detected in step 41), 6/1 (detected in step 41) and 4 more. " +
      "Use --index for details.",
  );
  assertEquals(explanation.steps.length, 5);
});

Deno.test("a delayed entry is not reported as overwritten", async () => {
  const timeline = await timelineIn([
    ...LEADER_ELECTED,
    { type: "propose", node: 1, count: 2 },
    { type: "campaign", node: 2 },
    settle(9),
  ]);
  assertEquals(findOverwrittenEntries(timeline), []);
  assertNotMatch(linesOfSentences(explainOddities(timeline)).join("\n"), /discarded/);
});

releaseTest(
  "in random runs, the overwritten entries agree with the history of each index",
  async () => {
    let count = 0;
    for (const seed of [3, 7, 28]) {
      const timeline = await timelineOf(chaos(seed, 6));
      const replaced = findOverwrittenEntries(timeline).map(({ entry }) => position(entry));
      assertEquals(replaced, overwrittenEntries(timeline), `seed ${seed}`);
      count += replaced.length;
    }
    assert(count > 3, `${count}`);
  },
);

Deno.test("a stopped node is distinguished from a network partition", async () => {
  const cut = await timelineIn([
    ...LEADER_ELECTED,
    { type: "partition", mask: 2, lossy: true },
    { type: "propose", node: 1, count: 1 },
    settle(3, true),
  ]);
  const lost = linesOfSentences(explainOddities(cut)).join("\n");
  assertStringIncludes(lost, "from node 1 to node 2 never arrived");
  assert(!lost.includes("while node 2"), lost);
  const dead = await timelineIn([
    ...LEADER_ELECTED,
    { type: "crash", node: 2, restart: false },
    { type: "partition", mask: 2, lossy: true },
    { type: "propose", node: 1, count: 1 },
    settle(3),
    { type: "heal" },
    { type: "restart", node: 2 },
    settle(6, true),
  ]);
  const down = linesOfSentences(explainOddities(dead)).join("\n");
  assertStringIncludes(down, "2 messages could not arrive while node 2 was down (steps 20 and 26).");
});

landingTest(
  "links with few losses are summarized, and vote requests to stopped nodes are counted separately",
  async () => {
    const timeline = await timelineOf(chaos(28));
    const odd = linesOfSentences(explainOddities(timeline)).join("\n");
    assertEquals([...odd.matchAll(/from node \d to node \d never arrived/g)].length, 8);
    assert(/^\d+ messages on \d+ other links never arrived either\.$/m.test(odd), odd);
    const leadership = linesOfSentences(explainLeadership(timeline)).join("\n");
    assert(
      /Of \d+ vote requests, \d+ never arrived, [1-9]\d* could not arrive while the voter was absent, \d+ were refused, and/
        .test(
          leadership,
        ),
      leadership,
    );
    assert(!leadership.includes(" 0 could not arrive while"), leadership);
  },
);

/** Finds the overwritten entries independently, from the history of every index. */
function overwrittenEntries(timeline: Timeline): readonly string[] {
  const ends = [...timeline.state(timeline.length).values()].map(({ log }) => log.last.index);
  const found: string[] = [];
  for (let index = 1; index <= Math.max(...ends); index++) {
    const { entries } = indexHistory(timeline, index);
    const committed = entries.filter(({ copies }) => copies.some(({ committed }) => committed !== null));
    if (committed.length === 0) continue;
    const vain = entries.filter((one) => !committed.includes(one) && isProposed(one.entry));
    found.push(...vain.map(({ entry }) => position(entry)).sort());
  }
  return found;
}

function isProposed({ data, type }: Entry): boolean {
  return type === "confChange" || type === "confChangeV2" || (type === "normal" && data.length > 0);
}
