/** Every header that the manual allows makes a log a native one. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import { checkLog } from "../../effects/logs/public.ts";
import { replayLogs } from "../../effects/logs/read_log.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

const campaign = (node: number): string => JSON.stringify({ node, message: { type: "Campaign" } });
const REQUEST = '{"type":"RequestVote","to":2,"term":1,"candidateId":1,"lastLogIndex":0,"lastLogTerm":0}';
const VOTE = '{"type":"RequestVoteResponse","from":2,"to":1,"term":1,"voteGranted":true}';

/** Node 2 has voted for itself, which only the reducer knows. */
const TWO_CAMPAIGNS = [campaign(1), campaign(2), REQUEST.replace("candidateId", "from"), VOTE];

const anyHeader: fc.Arbitrary<string> = fc.record({
  nodes: fc.constantFrom<unknown>([1, 2, 3], ["1", "2", "3"], [{ id: 1 }, { id: "2" }, 3]),
  others: fc.shuffledSubarray<readonly [string, unknown]>([
    ["version", "1.7"],
    ["disk", "instant"],
    ["options", { preVote: false }],
    ["remark", "second try"],
    ["seed", 7],
  ]),
  position: fc.nat(5),
  indent: fc.constantFrom(0, 2),
  before: fc.constantFrom("", "# a comment\n", "```json\n", "/* a\ncomment */ ", "\n  ", "[\n"),
}).map(({ before, indent, nodes, others, position }) =>
  before + JSON.stringify(Object.fromEntries(others.toSpliced(position, 0, ["nodes", nodes])), null, indent)
);

describe("a header", () => {
  it("may have remarks and quoted ids, in any order and layout", LANDING, () => {
    const property = fc.property(anyHeader, (header) => {
      const { format, violations } = right(checkLog([header, ...TWO_CAMPAIGNS].join("\n")));
      assertEquals([format, violations.map(({ rule }) => rule)], ["raftfold", ["contradicts-reducer"]]);
      // Before nothing but RPCs, such a line may also be another implementation's list of its nodes.
      const ofRpcs = right(checkLog([header, REQUEST, VOTE].join("\n")));
      if (header.includes('"disk"')) assertEquals(ofRpcs.format, "raftfold");
      else assertEquals(ofRpcs.notes.join().includes('add "disk":"instant"'), ofRpcs.format !== "raftfold");
    });
    fc.assert(property, { seed: 3, numRuns: times(1_000, 25) });
  });

  it("with a remark is a native one if it gives a node a state", () => {
    const header = '{"remark":"second try","nodes":[1,{"id":2,"term":1,"vote":2},3]}';
    assertEquals(right(checkLog([header, REQUEST, VOTE])).format, "raftfold");
  });

  it("of recordLog is refused if it is invalid, and not read as another format", () => {
    for (const edit of ['"version":"2.0"', '"lastEdited":"today"', '"options":{"electionTick":0}', "'a':1"]) {
      const result = checkLog([`{${edit},"nodes":[1,2,3],"disk":"logged"}`, ...TWO_CAMPAIGNS]);
      assertStringIncludes(E.isLeft(result) ? result.left.message : "accepted", "log:1: ", edit);
    }
  });

  it("of recordLog gets a note if other text makes the log a foreign one", () => {
    const lines = ['{"version":"1.7","nodes":[1,2,3],"disk":"logged"}', ...TWO_CAMPAIGNS];
    for (const edited of [["raftfold: test elects", ...lines], lines.map((line) => `node-1 | ${line}`)]) {
      assertStringIncludes(right(checkLog(edited)).notes.join(), "has the header of recordLog, but other text");
    }
  });

  it("that leaves no doubt does not cause the files beside it to be parsed again", async () => {
    const recorded = ['{"version":"1.7","nodes":[1,2,3],"disk":"logged"}', campaign(1)];
    const passesBeside = async (...others: readonly (readonly string[])[]): Promise<number> => {
      let passes = 0;
      const open = (): readonly string[][] => {
        passes++;
        return [recorded];
      };
      await replayLogs([
        { name: "recorded", open },
        ...others.map((lines) => ({ name: "other", open: () => [lines] })),
      ]);
      return passes;
    };
    assertEquals(await passesBeside(['{"nodes":[1,2,3]}', campaign(1)]), await passesBeside());
  });

  it("is not a line in which another implementation lists its nodes", () => {
    const lines = ['{"event":"start","nodes":[1,2,3]}', REQUEST, "node 2 grants its vote", VOTE];
    assertEquals(right(checkLog(lines)).format, "figure-2");
  });
});
