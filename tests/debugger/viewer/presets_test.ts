import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { checkLog } from "../../../effects/logs/public.ts";
import { framesOf, PRESETS } from "../../../effects/debugger/viewer/playground/presets.ts";
import { nextFrame, toDenoTest } from "../../../effects/debugger/viewer/playground/run.ts";
import { createCluster, type TestCluster } from "../../../effects/testing/cluster/mod.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

/** The cluster at the end of each chapter, and all explanations. */
function play(id: string): { ends: TestCluster[]; text: string } {
  const frames = framesOf(PRESETS.find((preset) => preset.id === id)!);
  return {
    ends: frames.filter(({ chapter }, i) => chapter !== frames[i + 1]?.chapter).map(({ cluster }) => cluster),
    text: frames.flatMap(({ notes }) => notes.map(({ text }) => text)).join("\n"),
  };
}

const logs = (cluster: TestCluster) => cluster.ids.map((id) => cluster.logTerms(id).join(""));

describe("playground presets do what their captions say", () => {
  it("split vote", () => {
    const { ends: [, split, resolved], text } = play("split-vote");
    for (const node of [split.node(2), split.node(5)]) {
      assertEquals(node.role === "candidate" && node.own.filter(({ granted }) => granted).length, 2);
    }
    assertEquals(resolved.node(resolved.leader()).term, 3);
    assertEquals(resolved.leader(), split.tickUntil((c) => c.inFlight().length > 0).inFlight()[0].message.from);
    assertStringIncludes(
      text,
      "Node 4 refuses to vote for node 2 in term 2, because it has voted for node 5 in term 2.",
    );
  });

  it("stale leader", () => {
    const { ends: [partitioned, elected, healed], text } = play("stale-leader");
    assertEquals([logs(partitioned), partitioned.applied(1)], [["11", "11", "1", "1", "1"], []]);
    assertEquals([elected.leaders(), elected.applied(4)], [[4, 1], ["x=2"]]);
    assertEquals([healed.leaders(), healed.applied(1)], [[4], ["x=2"]]);
    assertStringIncludes(text, "Node 1 deletes its conflicting entry 2 and stores entries 2–3 from leader 4.");
  });

  it("log repair", () => {
    const { ends: [, , repaired], text } = play("log-repair");
    assertEquals(logs(repaired), new Array(5).fill("111445567"));
    assertEquals(text.match(/Node \d (refuses|rejects)/g), [
      "Node 2 refuses",
      "Node 3 rejects",
      "Node 4 rejects",
      "Node 5 rejects",
    ]);
  });

  it("Figure 8, with both endings", () => {
    const { ends, text } = play("figure-8");
    assertEquals(ends.map((cluster) => logs(cluster).join(" ")), [
      "122 122 1 1 1",
      "122 122 1 1 133",
      "1224 1224 122 1 133",
      "1224 1335 1335 1335 1335",
    ]);
    assertEquals([ends[2].node(1).commit, ends[3].applied(3)], [1, ["x=2"]]);
    assertMatch(text, /node 3 matches up to index 3, but may not commit/);
    const other = play("figure-8e");
    assertEquals(other.ends.slice(0, 3).map(logs), ends.slice(0, 3).map(logs));
    assertEquals([other.ends[3].applied(1), other.ends[4].leaders(), other.ends[4].node(5).term], [["x=1"], [], 5]);
    assertStringIncludes(other.text, "because node 5's log (3/3) is less up to date than its own (4/4).");
  });
});

describe("a saved playground run", LANDING, () => {
  for (const preset of PRESETS) {
    it(`passes as a test and replays without a violation: ${preset.title}`, () => {
      const frames = framesOf(preset);
      for (let i = 0; i < 90; i++) {
        frames.push(nextFrame(frames.at(-1)!, i === 70 ? ["propose", '"); `${é}\\\n', 3] : ["tick"]));
      }
      let assertions = 0;
      new Function("Deno", "createCluster", "assertEquals", toDenoTest(preset, frames).replace(/^import .*/gm, ""))(
        { test: (_: string, body: () => void) => body() },
        createCluster,
        (actual: unknown, expected: unknown) => assertEquals(actual, expected, `assertion ${++assertions}`),
      );
      assertEquals(assertions, 2 + 2 * preset.size);
      const report = checkLog(frames.at(-1)!.cluster.messageLog());
      assert(E.isRight(report), JSON.stringify(report));
      assertEquals(report.right.violations, []);
    });
  }
});
