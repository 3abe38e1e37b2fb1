/** The first finding on a home-made Raft with one ordinary bug names that bug. */
import { assertEquals, assertMatch } from "@std/assert";
import { checkLog } from "../../../../effects/logs/public.ts";
import { describeReport } from "../../../../effects/logs/report/describe_report.ts";
import { right } from "../../../support/either.ts";
import { LANDING, RELEASE } from "../../../support/tiers.ts";
import { times } from "../../../support/times.ts";
import { firstTerm, send } from "../../rpc_lines.ts";
import { homemadeRun } from "./homemade_raft.ts";
import { describe, it } from "../../../support/bdd.ts";

/** The first hint or violation with its cause, or an empty string. */
function firstFinding(bug: string, seed: number): string {
  const sentences = describeReport(right(checkLog(homemadeRun(bug, seed))));
  const start = sentences.findIndex(({ text }) => /^Hint |violation of Raft/.test(text));
  const end = sentences.findIndex(({ depth }, i) => i > start && depth === 0);
  return start < 0 ? "" : sentences.slice(start, end < 0 ? undefined : end).map(({ text }) => text).join(" ");
}

const FINDINGS: Readonly<Record<string, RegExp>> = {
  "fixed timeout": /split-votes/,
  "keeps its timer": /campaigns-despite-heartbeats/,
  "sends nothing": /votes-without-leader/,
  "keeps leading": /two-leaders.*without becoming a follower/,
  "keeps its vote": /vote-not-cleared/,
  "keeps its term": /two-votes.*increment its term/,
  "votes twice": /two-votes.*not checked/,
  "ignores the leader's term": /term-not-adopted/,
  "obeys old terms": /term-decreases/,
  "compares only lengths": /vote-for-stale-log.*up-to-date check/,
  "skips the up-to-date check": /vote-for-stale-log.*up-to-date check/,
  "refuses equal logs": /vote-refused/,
  "reports its current term": /wrong-last-entry/,
  "counts refusals": /leader-without-majority.*Refusals/,
  "needs too few votes": /leader-without-majority.*quorum size/,
  "checks the wrong index": /match-rejected/,
  "skips the term check": /false-ack.*previous entry/,
  "always truncates": /entries-truncated/,
  "never truncates": /conflict-kept|kept a conflicting entry/,
  "appends blindly": /conflict-kept|entries-duplicated/,
  "slices one too far": /log-matching.*from the wrong place in its log/,
  "sends its current term": /wrong-prev-term/,
  "never goes back": /appends-rejected/,
  "matches its own length": /commit-without-majority.*own last index/,
  "commits with a minority": /commit-without-majority.*quorum size/,
  "sends nextIndex": /appends-rejected.*nextIndex - 1/,
  "never commits": /commit-stalled/,
};

const QUICK = ["fixed timeout", "counts refusals"];

describe("a home-made Raft", LANDING, () => {
  it("gets no finding without a bug", LANDING, () => {
    for (let seed = 0; seed < times(30, 2); seed++) assertEquals(firstFinding("", seed), "", `seed ${seed}`);
  });

  it("gets a hint if it ignores leaderCommit, but only if its test fails", RELEASE, () => {
    const hintsOf = (bug: string, outcome: string): string[] =>
      right(checkLog(["a.py::test_a ", ...homemadeRun(bug, 0), outcome])).hints.map(({ kind }) => kind);
    assertEquals(hintsOf("ignores leaderCommit", "FAILED"), ["commit-not-adopted"]);
    assertEquals(hintsOf("ignores leaderCommit", "PASSED"), []);
    assertEquals(hintsOf("", "FAILED"), []);
  });

  it("gets a hint about the conflict if it sends a received entry after one that it should have deleted", () => {
    const append = (leaderId: number, to: number, term: number, terms: readonly number[]): string => {
      const entries = terms.map((term) => ({ term }));
      const request = { term, leaderId, prevLogIndex: 0, prevLogTerm: 0, entries, leaderCommit: 0 };
      return JSON.stringify({ to, request, response: { term, success: true } });
    };
    const { violations } = right(
      checkLog([append(1, 2, 1, [1]), append(2, 1, 2, [1, 2, 2]), append(1, 3, 3, [1, 1, 2])]),
    );
    assertMatch(violations[0].cause, /\(1\) The follower has kept a conflicting entry/);
  });

  it("gets a hint about duplicates if an append repeats an index, unless the index is a constant", () => {
    const hintsOf = (...indexes: number[]): string[] =>
      right(checkLog([...firstTerm(2, 3), send(1, 2, 1, [1, 1], indexes.map((index) => ({ index })), 1)])).hints.map((
        { kind },
      ) => kind);
    assertEquals([hintsOf(2, 3, 2, 3), hintsOf(1, 1), hintsOf(2, 3)], [["entries-duplicated"], [], []]);
  });

  it("may have kept its votes if it leads again without asking for any", () => {
    const { violations } = right(checkLog([...firstTerm(2, 3), send(1, 2, 2, [1, 1], [], 1)]));
    assertMatch(violations[0].cause, /keeps the votes of its earlier election/);
  });

  for (const [bug, finding] of Object.entries(FINDINGS)) {
    it(
      `gets a hint if it ${bug === "fixed timeout" ? "has a fixed timeout" : bug}`,
      QUICK.includes(bug) ? {} : LANDING,
      () => {
        assertMatch(firstFinding(bug, 0), finding);
      },
    );
  }
});
