/** The lines `raftfold: voters` and `raftfold: applied`, and what is assumed without them. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { checkLog } from "../../../effects/replay/message_log/mod.ts";
import { replayLogs } from "../../../effects/replay/message_log/read_log.ts";
import { right } from "../../either.ts";
import { ask, asMessages, firstTerm, send } from "./rpc_lines.ts";

const voters = (list: string): string => `raftfold: voters ${list}`;
const applied = (rest: string): string => `raftfold: applied ${rest}`;

function findings(...lines: readonly string[]): readonly string[] {
  const { hints, skippedRules, violations } = right(checkLog(lines));
  return [
    ...violations.map(({ rule }) => rule),
    ...hints.map(({ kind }) => kind),
    ...skippedRules.map(() => "partial"),
  ];
}

describe("stated voters", () => {
  const twoVotes = [ask(1, 2, 1), ask(1, 3, 1, [0, 0], false), send(1, 2, 1)];

  it("count although no message reaches them, in any list syntax", () => {
    assertEquals(findings(...twoVotes), []);
    for (const list of ["1 2 3 4 5", "[1 2 3 4 5]", "['1', '2', '3', '4', '5']"]) {
      assertEquals(findings(`12:00:00 ${voters(list)}`, ...twoVotes), ["leader-without-majority"]);
    }
  });

  it("exclude a learner's acknowledgement", () => {
    const run = [...firstTerm(2, 3), send(1, 4, 1, [0, 0], ["a", "b"], 1), send(1, 4, 1, [2, 1], [], 2)];
    assertEquals(findings(voters("1 2 3"), ...run), ["commit-without-majority"]);
  });

  it("replace the earlier ones once the change is committed", () => {
    const grown = [
      voters("1 2 3"),
      ...firstTerm(2, 3, 4),
      voters("1 2 3 4"),
      ...[2, 3].map((to) => send(1, to, 1, [1, 1], ["b"], 1)),
    ];
    const [second, third] = [2, 3].map((to) => send(1, to, 1, [2, 1], ["c"], 2));
    assertEquals(findings(...grown, second, third, send(1, 2, 1, [3, 1], [], 3)), []);
    assertEquals(findings(...grown, second, send(1, 2, 1, [3, 1], [], 3)), ["commit-without-majority"]);
  });

  it("do not excuse an election long before their line", () => {
    assertEquals(findings(voters("1 2 3 4 5"), ...twoVotes, voters("1 2 3")), ["leader-without-majority"]);
  });

  it("belong to the cluster that follows them", () => {
    assertEquals(findings(voters("1 2 3"), ...firstTerm(2, 3), voters("1 2 3 4 5"), ...twoVotes), [
      "leader-without-majority",
    ]);
  });

  it("exclude a leader that has removed itself", () => {
    const { violations } = right(checkLog([voters("2 3"), ...firstTerm(2, 3).toSpliced(3, 1)]));
    assertStringIncludes(violations[0].message, "the leader is not a voter");
  });

  it("join the two sides of a partition", () => {
    assertEquals(
      findings(voters("1 2 3 4"), ask(1, 2, 1), send(1, 2, 1), ask(3, 4, 1), send(3, 4, 1))[1],
      "two-leaders",
    );
  });

  it("are ignored with a note if the messages use other names", () => {
    const { notes, violations } = right(checkLog([voters("a b c"), ...firstTerm(2, 3)]));
    assertEquals(violations, []);
    assertStringIncludes(notes.join(), "with the names that the messages use");
  });
});

describe("assumed voters", () => {
  const run = (entry: object, isGranted = true): readonly string[] => [
    ...firstTerm(2, 3),
    ask(2, 1, 2, [1, 1], isGranted),
    send(2, 1, 2, [1, 1], [entry], 1),
    ...[2, 3, 4, 5].map((to) => ask(1, to, 3, [2, 2])),
  ];

  it("are named in a violation, with the line that states them", () => {
    assertMatch(
      right(checkLog(run({ command: "b" }))).violations[0].cause,
      /nodes 1, 2, 3, 4 and 5\..*`raftfold: voters 1 2 3 4 5`/,
    );
  });

  it("may have become learners, unless a later election asks them", () => {
    const alone = [
      ...firstTerm(2, 3),
      ...[2, 3].map((to) => send(1, to, 1, [1, 1], [{ type: "CONFIG" }], 1)),
      ...[2, 3].flatMap((prev) => [2, 3].map((to) => send(1, to, 1, [prev, 1], ["b"], prev + 1))),
    ];
    assertEquals(findings(...alone), ["assumed-voters"]);
    assertEquals(findings(...alone, ask(2, 3, 2, [4, 1]))[0], "commit-without-majority");
  });

  it("give only a hint if an entry may change them", () => {
    for (const entry of [{ type: "CONFIG" }, { entryType: 2, data: "AAEC" }, { command: "addServer 4" }]) {
      assertEquals(findings(...run(entry)), ["assumed-voters"]);
      assertEquals(findings(...run(entry, false)), ["leader-without-majority"]);
    }
  });
});

describe("an unflagged response to a pre-vote", () => {
  const preVote = (from: number): readonly string[] =>
    asMessages(ask(from, 3, 1).replace('"term"', '"preVote":true,"term"'));
  const first = [...preVote(1), ...asMessages(ask(1, 3, 1))];

  it("is not a vote, even if it is late or duplicated", () => {
    const [[request, grant], [real, refusal]] = [preVote(2), asMessages(ask(2, 3, 1, [0, 0], false))];
    assertEquals(findings(...first, request, real, refusal, grant), []);
    assertEquals(findings(...first, request, grant, real, grant, refusal), []);
    assertEquals(findings(...first, request, real, grant, grant), ["two-votes"]);
  });
});

describe("applied commands", () => {
  it("are compared alone, in a partial log and in a native one", () => {
    for (const log of [[], firstTerm(2, 3).slice(4), ['{"nodes":[1,2]}', '{"node":1,"type":"Campaign"}']]) {
      const rest = findings(...log, applied("1 1 set a"), applied("2 1 set a"), applied("1 1 set a"));
      assertEquals(rest, log.length === 0 ? [] : findings(...log));
      assertEquals(findings(...log, applied("1 1 set a"), applied("2 1 set b")), ["invariant", ...rest]);
    }
  });

  it("are compared across the files of the nodes", async () => {
    const logs = await replayLogs(["a", "b"].map((name) => ({ name, open: () => [[applied(`${name} 1 ${name}`)]] })));
    assertEquals(logs[0].report.violations[0].message, "node b applies `b` at index 1, where node a applied `a`");
  });

  it("are not compared across tests, or with a logger's own fields", () => {
    assertEquals(findings(`test a ... ${applied("1 1 a")}`, "ok", `test b ... ${applied("1 1 b")}`, "ok"), []);
    const record = (rest: string, time: number): string => JSON.stringify({ msg: applied(rest), time });
    assertEquals(findings(record("1 1 a", 1), record("2 1 a", 2)), []);
    assertEquals(findings(record("1 1 a", 1), record("2 1 b", 2)), ["invariant"]);
  });

  it("get a note if they are malformed", () => {
    assertMatch(right(checkLog([...firstTerm(2, 3), applied("1 x")])).notes[0], /malformed statement, first on line 7/);
  });

  it("lead back to the step at which the logs diverge", () => {
    const start = [
      ...firstTerm(2, 3, 4, 5),
      send(1, 2, 1, [1, 1], ["old"], 1),
      ...[4, 5].map((to) => ask(3, to, 2, [1, 1])),
      ...[4, 5].map((to) => send(3, to, 2, [1, 1], ["new"], 1)),
      applied("3 2 new"),
    ];
    for (const [entries, cause] of [[[], /min\(leaderCommit/], [["new"], /must delete an entry/]] as const) {
      const step = send(3, 2, 2, [1, 1], entries, 2);
      for (const end of [[step, applied("2 2 old")], [applied("2 2 old"), step]]) {
        const [found] = right(checkLog([...start, ...end])).violations;
        assertMatch(found.cause, cause);
        assertEquals(found.evidence.find(({ note }) => note.includes("diverge"))?.text, step);
      }
    }
  });
});
