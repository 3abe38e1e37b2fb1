/** The lines `raftfold: voters` and `raftfold: applied`, and what is assumed without them. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { checkLog } from "../../effects/logs/public.ts";
import { replayLogs } from "../../effects/logs/read_log.ts";
import { describeReport } from "../../effects/logs/report/describe_report.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { randomFrom } from "./foreign/conventions/runs.ts";
import { ask, asMessages, firstTerm, send } from "./rpc_lines.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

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

describe("a statement", LANDING, () => {
  const twoVotes = [ask(1, 2, 1), ask(1, 3, 1, [0, 0], false), send(1, 2, 1)];
  const run = (second: string): readonly string[] => [
    voters("1 2 3"),
    ...firstTerm(2, 3),
    applied('1 1 set "a" x=1'),
    applied(`2 1 set "a" ${second}`),
  ];

  it("is read in the collections of several languages", () => {
    for (const list of [" Set(4) { 1, 2, 3, 4 }", " dict_keys([1, 2, 3, 4])", ": 1 2 3 4", " []int{1, 2, 3, 4}"]) {
      assertEquals(findings(`raftfold: voters${list}`, ...twoVotes), ["leader-without-majority"], list);
    }
  });

  it("is refused with a note, and no other effect, if a word may not be a voter", () => {
    for (const list of ["1 [2, 3]", "1 2 3 node=1", "are 1 2 3", "1 2 3 (new)", "[", "1 | 2 | 3", "{1: 7, 2: 8}"]) {
      const { notes, skippedRules, statements, violations } = right(checkLog([voters(list), ...twoVotes]));
      assertEquals([statements, skippedRules, violations], [undefined, [], []], list);
      assertMatch(notes.join(), /Ignored .* line 1\b.*`raftfold: voters NODE NODE…`/);
    }
  });

  it("is read through the logger that all lines pass through", () => {
    const loggers: readonly ((line: string, i: number) => string)[] = [
      (line, i) => JSON.stringify({ log: `${line} seq=${i}\n`, time: i }),
      (line, i) => JSON.stringify({ MESSAGE: JSON.stringify({ event: line, i }) }),
      (line) => `INFO cluster{name="east"}: ${line}`,
      (line) => line.replace("raftfold: ", "Raftfold:\u00a0"),
      (line, i) => `${line} seq=${i} thread="pool ${i}"`,
      (line, i) => `${line}\t{"seq": ${i}}`,
      (line, i) => `${line} (raft.py:${i})`,
    ];
    for (const logger of loggers) {
      assertEquals(right(checkLog(run("x=1").map(logger))).statements, { voters: 1, applied: 2 }, String(logger));
      assertEquals(findings(...run("x=1").map(logger)), [], String(logger));
      assertEquals(findings(...run("x=2").map(logger)), ["invariant"], String(logger));
    }
  });

  it("may give the nodes any names", () => {
    for (const list of ["n1 n2 n3 witness", "a b c dr1", "id=1 id=2 id=3 id=4", "Id(n-1) Id(n-2) tcp://[::1]:3 x"]) {
      const names = list.split(" ");
      const lines = twoVotes.map((line) => line.replace(/(?<="to":|Id":)\d/g, (id) => `"${names[Number(id) - 1]}"`));
      assertEquals(findings(voters(list), ...lines), ["leader-without-majority"], list);
    }
    assertEquals(findings(applied("server 1 a"), applied("backup 1 b")), ["invariant"]);
    assertEquals(findings(...twoVotes, applied("node 1 1 a"), applied("node 1 2 b")), []);
  });

  it("keeps the parts of a command that only resemble an address or a logger's field", () => {
    const messages = twoVotes.flatMap((line) => asMessages(line)).map((line) => `received ${line}`);
    for (const text of ["write at 0x0000100#", "pay Bob@100000#", "set x=#", '{"from":#}', "put (#)"]) {
      const lines = ["1", "2"].map((id) => applied(`${id} 1 ${text.replace("#", id)}`));
      assertEquals(findings(`proposed ${text.replace("#", "1")}`, ...lines), ["invariant"], text);
      assertEquals(findings(...messages, ...lines), ["invariant"], text);
    }
    assertEquals(findings("started node=1", applied("1 1 a node=1"), applied("2 1 a node=2")), []);
    assertEquals(findings(applied("1 1 kv.Put@1b6d3586"), applied("2 1 kv.Put@4554617c")), []);
  });

  it("is not read from a client's data or from source code", () => {
    const quoted = [send(1, 2, 1, [1, 1], [applied("3 1 b")], 1), `  print("${applied("3 1 b")}")`];
    const { notes, statements } = right(checkLog([...run("x=1"), ...quoted]));
    assertEquals([notes, statements?.applied], [[], 2]);
  });

  it("gets a note if only a part of its command can be compared", () => {
    for (const texts of [["{", "{"], ["<Put object at 0x7f0000000010>", "<Put object at 0x7f0000000020>"]]) {
      const lines = texts.map((text, i) => applied(`${i + 1} 1 ${text}`));
      const { notes, violations } = right(checkLog([...firstTerm(2, 3), ...lines]));
      assertEquals(violations, []);
      assertStringIncludes(notes[0], "only a part of 2 applied commands, first on line 7, then line 8");
    }
  });

  it("gets a note if its command may continue on the next line", () => {
    const notesOn = (text: string, start = firstTerm(2, 3)): string =>
      right(checkLog([...start, applied(`1 1 ${text}`), applied(`2 1 ${text}`)].join("\n"))).notes.join();
    for (const text of ["Put(key='a',\n    value=1)", "put:\n  key: a", "SET a\nSET b", '{:op :put\n :key "a"}']) {
      assertMatch(notesOn(text), /^Compared only .* of 2 applied commands, first on line 7, then line 9/, text);
    }
    const noisy = firstTerm(2, 3).map((line) => `${line}\ntimer reset`);
    assertMatch(notesOn("put:\n  key: a", noisy), /only one line/);
    assertEquals([notesOn("a\ntimer reset", noisy), notesOn('say "("\n'), notesOn("a\n# remark")], ["", "", ""]);
  });

  it("keeps a conflict that a swap would merely explain", () => {
    for (const log of ["1 1 a,2 1 b,3 1 c,4 1 d", "1 1 a,1 2 a,2 1 a,2 2 a,3 1 b,3 2 c", "1 7 a,1 8 a,2 7 b,2 8 b"]) {
      assertEquals(findings(...firstTerm(2, 3), ...log.split(",").map(applied))[0], "invariant", log);
    }
  });

  it("is counted or noted, whatever follows its keyword", () => {
    const random = randomFrom(1);
    const pieces = [...`123  ,:="'\\[](){}`, "Set(3)", "node", "\u00a0"];
    for (let i = 0; i < times(1_000, 30); i++) {
      const rest = Array.from({ length: random(12) }, () => pieces[random(pieces.length)]).join("");
      const { notes, statements } = right(checkLog([(i % 2 === 0 ? voters : applied)(rest), ...twoVotes]));
      assertEquals(statements === undefined, /ignored/i.test(notes.join()), rest);
    }
  });

  it("of a sole first voter holds despite a later empty refusal", () => {
    const refusal = ask(1, 3, 3, [1, 1], false).replace('"response":{"term":3', '"response":{"term":0');
    const grown = [voters("1"), ...firstTerm(2, 3).slice(2), voters("1 2 3")];
    assertEquals(findings(...grown, ask(2, 3, 2, [1, 1]), send(2, 1, 2, [1, 1]), refusal), []);
  });

  it("is compared across a duplicated vote request", () => {
    const lines = run("x=2").toSpliced(-1, 0, ask(1, 2, 1), send(1, 2, 1, [0, 0], ["a"], 1));
    assertEquals(findings(...lines), ["invariant"]);
  });

  it("points to the consistency check although the leader never sends the entry that it inherited", () => {
    const lines = [
      ask(1, 2, 1),
      ask(2, 3, 2),
      send(2, 3, 2, [0, 0], ["b"]),
      send(1, 3, 1, [0, 0], ["a"]).replace('"term":1,"success":true', '"term":2,"success":false'),
      send(2, 3, 2, [1, 2], [], 1),
      applied("2 1 b"),
      ask(3, 2, 3, [1, 2]),
      send(3, 1, 3, [1, 2], [], 1),
      applied("1 1 a"),
    ];
    const conflict = right(checkLog(lines)).violations.find(({ rule }) => rule === "invariant");
    assertMatch(conflict?.cause ?? "", /must reject an append/);
  });

  it("of a former leader points to an entry that it kept", () => {
    const replaced = [ask(2, 3, 2), send(2, 3, 2, [0, 0], ["b"]), applied("2 1 b"), send(2, 1, 2, [0, 0], ["b"], 1)];
    assertMatch(
      right(checkLog([...twoVotes, ...replaced, applied("1 1 a")])).violations[0].cause,
      /\(1\) The follower has kept a conflicting entry/,
    );
  });

  it("is reported although an earlier test has the same first violation", () => {
    const test = (name: string): readonly string[] => [`raftfold: test ${name}`, voters("1 2 3 4 5"), ...twoVotes];
    const report = right(checkLog([...test("a"), ...test("b"), applied("1 1 a"), applied("2 1 b")]));
    assertStringIncludes(describeReport(report).map(({ text }) => text).join(), "node 2 applies `b`");
  });
});
