// The verdicts and exit codes that replay.md and message-logs.md of 0.5.0 promise for the log of any Raft.
import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { checkLog } from "../../../../effects/replay/message_log/mod.ts";
import { type Machine, program } from "./machine.ts";
import { range, right } from "./world.ts";

type Fields = Record<string, unknown>;
type Rpc = { from?: string; to: string; request: Fields; response: Fields | null };
type Log = readonly (object | string)[];

function vote(from: string, to: string, term: number, [lastLogIndex, lastLogTerm] = [0, 0], voteGranted = true): Rpc {
  return { from, to, request: { term, candidateId: from, lastLogIndex, lastLogTerm }, response: { term, voteGranted } };
}

/** `terms` has the term of each entry. */
function append(
  from: string,
  to: string,
  term: number,
  [prevLogIndex, prevLogTerm] = [0, 0],
  terms: number[] = [],
  leaderCommit = 0,
): Rpc {
  const entries = terms.map((term, i) => ({ term, command: `x${prevLogIndex + i + 1}` }));
  const request = { term, leaderId: from, prevLogIndex, prevLogTerm, entries, leaderCommit };
  return { from, to, request, response: { term, success: true } };
}

const asking = (rpc: Rpc, fields: Fields): Rpc => ({ ...rpc, request: { ...rpc.request, ...fields } });
const answering = (rpc: Rpc, fields: Fields): Rpc => ({ ...rpc, response: { ...rpc.response, ...fields } });
const rejected = (rpc: Rpc): Rpc => answering(rpc, { success: false });
const twice = (rpc: Rpc): Rpc[] => [rpc, rpc];

const ELECTED = [vote("a", "b", 1), vote("a", "c", 1), append("a", "b", 1), append("a", "c", 1)];
const STORED = [...ELECTED, append("a", "b", 1, [0, 0], [1])];
const COMMITTED = [...STORED, append("a", "b", 1, [1, 1], [], 1)];
const CORRECT = [
  ...COMMITTED,
  vote("c", "b", 2, [0, 0], false),
  vote("b", "c", 3, [1, 1]),
  rejected(append("b", "c", 3, [1, 1], [3], 1)),
  append("b", "c", 3, [0, 0], [1, 3], 1),
  append("b", "a", 3, [1, 1], [3], 2),
];

/** For each rule, a log whose last line breaks it. */
const BROKEN: Record<string, readonly [section: string, log: readonly Rpc[]]> = {
  "two-votes": ["5.2", [vote("a", "c", 1), vote("b", "c", 1)]],
  "two-leaders": ["5.2", [...ELECTED, append("b", "c", 1)]],
  "log-matching": ["5.3", [...STORED, asking(append("a", "c", 1), { entries: [{ term: 1, command: "other" }] })]],
  "leader-without-majority": ["5.2", [
    ...STORED,
    append("a", "c", 1),
    vote("c", "a", 2, [0, 0], false),
    vote("c", "b", 2, [0, 0], false),
    append("c", "b", 2),
  ]],
  "vote-for-stale-log": ["5.4.1", [...COMMITTED, vote("c", "b", 2)]],
  "acked-entry-lost": ["5.3", [...COMMITTED, vote("b", "c", 2)]],
  "false-ack": ["5.3", [...STORED, append("a", "c", 1, [1, 1], [1])]],
  "commit-without-majority": ["5.3", [...COMMITTED, append("a", "b", 1, [1, 1], [1], 2)]],
  "commit-of-older-term": ["5.4.2", [
    ...ELECTED,
    vote("a", "b", 2, [1, 1]),
    append("a", "b", 2, [0, 0], [1]),
    append("a", "b", 2, [1, 1], [], 1),
  ]],
  "figure-2": ["Figure 2", [...ELECTED, vote("b", "c", 2), answering(append("a", "c", 1), { term: 2 })]],
};
const [, TWO_VOTES] = BROKEN["two-votes"];
const [, STALE_VOTE] = BROKEN["vote-for-stale-log"];
const [, EARLY_COMMIT] = BROKEN["commit-without-majority"];

const linesOf = (log: Log): string[] => log.map((line) => typeof line === "string" ? line : JSON.stringify(line));
const textOf = (log: Log): string => `${linesOf(log).join("\n")}\n`;

function verdictOf(log: Log) {
  const { hints, skippedRules, violations } = right(checkLog(textOf(log)));
  return {
    violations: violations.map(({ rule }): string => rule),
    skipped: skippedRules.flatMap(({ rules }): readonly string[] => rules).sort(),
    hints: hints.map(({ kind }): string => kind),
  };
}
const CLEAN = { violations: [], skipped: [], hints: [] };

/** Replays a log as text and as JSON. Both must exit with `code`. */
async function replay(m: Machine, code: number, log: Log) {
  const file = m.file("run.log", textOf(log));
  return {
    file,
    text: await m.exits(code, "replay", file),
    json: JSON.parse(await m.exits(code, "replay", file, "--json")),
  };
}

program("a correct run gets a full check, and exits with 0", async (m) => {
  const { json, text } = await replay(m, 0, CORRECT);
  assert.deepEqual([json.violations, json.hints, json.recordings[0].skippedRules, json.recordings[0].format], [
    [],
    [],
    [],
    "figure-2",
  ]);
  assert.doesNotMatch(text, /Partial check/);
  assert.deepEqual(right(checkLog(linesOf(CORRECT))).skippedRules, []);
});

for (const [rule, [section, log]] of Object.entries(BROKEN)) {
  program(`${rule} exits with 1, and names its line`, async (m) => {
    const { file, json, text } = await replay(m, 1, log);
    const found = json.violations.find((one: Fields) => one.rule === rule);
    assert.deepEqual([found?.file, found?.line], [file, log.length], text);
    assert.match(found.section, new RegExp(`^§?${section}$`));
    for (const field of ["message", "cause", "text"]) assert.match(found[field], /\w/);
    for (const { line, note, text } of found.evidence) {
      assert.deepEqual([typeof line, typeof note, typeof text], ["number", "string", "string"]);
    }
    assert.match(text, new RegExp(`run\\.log:${log.length}: violation .*\\(${rule}\\)`));
    assert.deepEqual(verdictOf(log.slice(0, -1)).violations, []);
  });
}

program("one bad log among several exits with 1, and unreadable input with 2", async (m) => {
  const [good, bad] = [m.file("good.log", textOf(CORRECT)), m.file("bad.log", textOf(TWO_VOTES))];
  assert.match(await m.exits(1, "replay", bad, good), /node c votes for both node a and node b in term 1/);
  await m.exits(1, "replay", good, bad);
  assert.equal(JSON.parse(await m.exits(0, "explain", bad, "--json")).violations[0].rule, "two-votes");
  Deno.writeFileSync(m.path("bad.log.gz"), gzipSync(textOf(TWO_VOTES)));
  await m.exits(1, "replay", m.path("bad.log.gz"));
  const invalid = m.file("native.jsonl", '{"nodes":[1]}\n{"type":"NoSuchMessage"}\n');
  for (
    const argument of [m.path("missing"), m.file("empty", ""), m.file("prose", "no messages\n"), invalid, "--unknown"]
  ) {
    await m.exits(2, "replay", argument);
  }
  assert.equal(checkLog("no messages")._tag, "Left");
});

const INCOMPLETE: Record<string, Log> = {
  "starts after the election": [append("a", "b", 4, [7, 4], [4], 7), append("a", "c", 4, [7, 4], [4], 8)],
  "has a line that is cut short": [...ELECTED, linesOf(STORED)[4].slice(0, 90), COMMITTED[5]],
  "has a mark for missing lines": [...ELECTED, "[...]", COMMITTED[5]],
  "was written by the senders": [...ELECTED, { ...STORED[4], response: null }, COMMITTED[5]],
};

for (const [name, log] of Object.entries(INCOMPLETE)) {
  program(`a log that ${name} gets a partial check, and exits with 0 without a violation`, async (m) => {
    const { json, text } = await replay(m, 0, log);
    assert.match(text, /^Partial check/);
    const [{ reason, remedy, rules }] = json.recordings[0].skippedRules;
    assert.match(rules.join(), /commit-without-majority/);
    for (const sentence of [reason, remedy]) assert.match(sentence, /\w/);
    await replay(m, 1, [...log, vote("a", "c", 9, [9, 4]), vote("b", "c", 9, [9, 4])]);
  });
}

const rewritten = (rewrite: (line: string) => string) => (log: readonly Rpc[]) => linesOf(log).map(rewrite);
const renamed = (names: Record<string, string>) =>
  rewritten((line) => line.replace(/\w+(?=":)/g, (key) => names[key] ?? key));
const lowered = (fields: string) =>
  rewritten((line) => line.replace(new RegExp(`(?<="(?:${fields})":)\\d+`, "g"), (n) => `${Number(n) - 1}`));
const snakeCase = (text: string): string => text.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
const typeOf = ({ request }: Rpc): string => "candidateId" in request ? "RequestVote" : "AppendEntries";
const goStruct = (value: unknown) =>
  JSON.stringify(value).replace(/"(\w)(\w*)":/g, (_, a, b) => `${a.toUpperCase()}${b}:`).replaceAll('"', "").replaceAll(
    ",",
    " ",
  );
const rustStruct = (value: unknown) =>
  snakeCase(JSON.stringify(value)).replace(/"(\w+)":/g, " $1: ").replace(/(?<=[[,])\{/g, "Entry {");

const CONVENTIONS: Record<string, (log: readonly Rpc[]) => Log> = {
  "no `from`": (log) => log.map((rpc) => ({ ...rpc, from: undefined })),
  "nodes numbered from 0": rewritten((line) => line.replace(/"([abc])"/g, (_, name) => `${"abc".indexOf(name)}`)),
  "snake case": rewritten(snakeCase),
  "short names": renamed({
    prevLogIndex: "prevIdx",
    leaderCommit: "commitIndex",
    voteGranted: "granted",
    success: "ok",
  }),
  "lengths": renamed({
    prevLogIndex: "prefixLen",
    prevLogTerm: "prefixTerm",
    lastLogIndex: "logLength",
    leaderCommit: "commitLength",
  }),
  "a nested position": rewritten((line) =>
    line.replace(/"prevLogIndex":(\d),"prevLogTerm":(\d)/, '"prevLog":{"index":$1,"term":$2}')
  ),
  "indexes from 0": lowered("prevLogIndex|lastLogIndex|leaderCommit"),
  "null for an empty log": (log) =>
    lowered("prevLogIndex|lastLogIndex|leaderCommit")(log).map((line) => line.replaceAll("-1", "null")),
  "terms from 0": lowered("term|prevLogTerm|lastLogTerm"),
  "a stated commit count": (
    log,
  ) => ["raftfold: first-index=0", "raftfold: commit=count", ...lowered("prevLogIndex|lastLogIndex")(log)],
  "prefixes, other output and CRLF": rewritten((line) => `12:00:00 INFO rpc ${line}\r\nelection timer reset\r`),
  "one JSON array": (log) => [JSON.stringify(log, null, 2)],
  "console.log": (log) => log.map((rpc) => Deno.inspect(rpc, { depth: 9 })),
  "Python's repr with tuples": rewritten((line) =>
    line.replace(/\{"term":(\d),"command":("\w+")\}/g, "($1, $2)").replaceAll('"', "'").replace("true", "True").replace(
      "false",
      "False",
    )
  ),
  "Ruby's inspect": rewritten((line) => snakeCase(line).replace(/"(\w+)":/g, ":$1=>")),
  "EDN": rewritten((line) => snakeCase(line).replaceAll("_", "-").replace(/"([\w-]+)":/g, " :$1 ")),
  "Go's structs": (log) =>
    log.map((rpc) => `${rpc.from} -> ${rpc.to} ${typeOf(rpc)} &${goStruct(rpc.request)} &${goStruct(rpc.response)}`),
  "Rust's structs": (log) =>
    log.map((rpc) =>
      `${rpc.from} -> ${rpc.to} ${typeOf(rpc)} ${rustStruct(rpc.request)} Reply ${rustStruct(rpc.response)}`
    ),
  "separate responses, and lines for sends": (log) =>
    log.flatMap((rpc) => {
      const request = { from: rpc.from, to: rpc.to, type: typeOf(rpc), ...rpc.request };
      return [`Sent ${JSON.stringify(request)}`, request, {
        from: rpc.to,
        to: rpc.from,
        type: `${typeOf(rpc)}Response`,
        ...rpc.response,
      }];
    }),
  "Maelstrom's messages": (log) =>
    log.flatMap((rpc, id) => {
      const type = snakeCase(typeOf(rpc)).slice(1);
      return [
        { src: "c1", dest: rpc.to, body: { type: "read", key: 1, msg_id: id } },
        { src: rpc.from, dest: rpc.to, body: { type, msg_id: id, ...rpc.request } },
        { src: rpc.to, dest: rpc.from, body: { type: `${type}_res`, in_reply_to: id, ...rpc.response } },
      ];
    }),
  "a second group": (log) =>
    CORRECT.flatMap((rpc, i) => [{ ...rpc, group: 1 }, ...i < log.length ? [{ ...log[i], group: 2 }] : []]),
};

for (const [name, print] of Object.entries(CONVENTIONS)) {
  Deno.test(`0.5.0: the verdicts are the same with ${name}`, () => {
    assert.deepEqual(verdictOf(print(CORRECT)), CLEAN);
    assert.deepEqual(verdictOf(print(STALE_VOTE)).violations, ["vote-for-stale-log"]);
    const { violations } = right(checkLog(textOf(print(EARLY_COMMIT))));
    assert.deepEqual(violations.map(({ rule }) => rule), ["commit-without-majority"]);
    assert.match(violations[0].message, /index 2/);
  });
}

Deno.test("0.5.0: a commit index that may be a count gets the lower reading, unless the log says otherwise", () => {
  const log = lowered("prevLogIndex|lastLogIndex")(CORRECT);
  assert.deepEqual(verdictOf(log).violations, []);
  assert.match(verdictOf(["raftfold: commit=index", ...log]).violations.join(), /commit-without-majority/);
});

program("one file per node is merged, also from a directory", async (m) => {
  for (const [code, log] of [[0, CORRECT], [1, [...STALE_VOTE, append("c", "a", 2)]]] as const) {
    const files = ["c", "b", "a"].map((node) => m.file(`${node}.log`, textOf(log.filter(({ to }) => to === node))));
    assert.doesNotMatch(await m.exits(code, "replay", ...files), /Partial check/);
    await m.exits(code, "replay", m.directory);
  }
});

const RUNNERS: Record<string, (name: string, log: Log) => Log> = {
  "the marker": (name, log) => [`raftfold: test ${name}`, ...log],
  "Go": (name, log) => [`=== RUN   ${name}`, ...log, `--- PASS: ${name} (0.01s)`],
  "Deno": (
    name,
    log,
  ) => [`${name} ...`, "------- output -------", ...log, "----- output end -----", `${name} ... ok (1ms)`],
  "Vitest": (name, log) => [`stdout | raft.test.ts > ${name}`, ...log, ""],
  "pytest": (name, log) => [`test_raft.py::${name} `, ...log, "PASSED"],
  "unittest": (name, log) => [`test_${name} (test_raft.RaftTest.test_${name}) ... `, ...log, "ok"],
  "cargo": (name, log) => [`test tests::${name} ... `, ...log, "ok"],
  "Gradle": (name, log) => [`RaftTest > ${name}() STANDARD_OUT`, ...log, `RaftTest > ${name}() PASSED`],
};

for (const [runner, print] of Object.entries(RUNNERS)) {
  program(`${runner} separates tests, and a violation names its test`, async (m) => {
    const log = [...print("TestOne", [TWO_VOTES[0]]), ...print("TestTwo", [TWO_VOTES[1]])];
    const { tests } = (await replay(m, 0, log)).json.recordings[0];
    assert.deepEqual([tests.length, typeof tests[0].line, tests[0].isMarked ?? false], [
      2,
      "number",
      runner === "the marker",
    ]);
    const { violations } = (await replay(m, 1, [...log, ...print("TestThree", TWO_VOTES)])).json;
    assert.equal(violations.length, 1);
    assert.match(violations[0].test, /TestThree/);
  });
}

const failedTest = (
  log: Log,
): Log => ["=== RUN   TestRaft", ...log, "    raft_test.go:9: no agreement", "--- FAIL: TestRaft (1.00s)"];
const refusals = (terms: number[]): Rpc[] =>
  terms.flatMap((term) => ["b", "c"].map((to) => vote("a", to, term, [0, 0], false)));

program("a failed test without a violation exits with 0, and its assertion is quoted", async (m) => {
  const { json, text } = await replay(m, 0, failedTest(CORRECT));
  assert.deepEqual([json.recordings[0].tests[0].name, json.recordings[0].tests[0].outcome], ["TestRaft", "failed"]);
  assert.match(text, /no agreement/);
});

const HINTED: Record<string, Log> = {
  "term-decreases": [...ELECTED, vote("b", "c", 2), append("a", "c", 1)],
  "misplaced-entries": [
    ...ELECTED,
    ...["b", "c"].map((to) => asking(append("a", to, 1), { entries: [{ index: 3, term: 1, command: "x" }] })),
  ],
  "wrong-last-entry": [...STORED, vote("b", "c", 2, [2, 1])],
  "wrong-prev-term": [...STORED, vote("b", "c", 2, [1, 1]), rejected(append("b", "c", 2, [1, 2]))],
  "match-rejected": [...STORED, ...twice(rejected(append("a", "b", 1, [1, 1])))],
  "entries-truncated": [...STORED, append("a", "b", 1), rejected(append("a", "b", 1, [1, 1]))],
  "entries-duplicated": [...STORED, STORED[4], ...twice(rejected(append("a", "b", 1, [1, 1])))],
  "conflict-kept": [
    ...["d", "e"].map((to) => vote("a", to, 1)),
    ...STORED,
    ...["d", "e"].map((to) => vote("c", to, 2)),
    append("c", "b", 2, [0, 0], [2]),
    ...twice(rejected(append("c", "b", 2, [1, 2]))),
  ],
  "wrong-ack": [
    ...ELECTED,
    answering(append("a", "b", 1, [0, 0], [1, 1]), { matchIndex: 2 }),
    vote("a", "b", 2, [2, 1]),
    answering(append("a", "b", 2, [0, 0], [1]), { matchIndex: 2 }),
  ],
  "term-not-adopted": [
    ...ELECTED,
    vote("a", "b", 2),
    ...range(3).map(() => answering(append("a", "c", 2), { term: 1 })),
  ],
  "vote-not-cleared": [...ELECTED, ...refusals(range(5, 2))],
  "vote-refused": refusals(range(5)),
  "term-not-raised": refusals([1, 1, 1, 1, 1]),
  "program-error": [
    ...CORRECT,
    "Traceback (most recent call last):",
    '  File "raft.py", line 9, in step',
    "    log[9]",
    "IndexError: list index out of range",
  ],
};

for (const [kind, log] of Object.entries(HINTED)) {
  program(`the hint ${kind} quotes its lines, and does not change the exit code`, async (m) => {
    const { json, text } = await replay(m, 0, log);
    const hint = json.hints.find((one: Fields) => one.kind === kind);
    assert(hint?.evidence.length > 0 && hint.message.length > 0 && hint.cause.length > 0, text);
  });
}

Deno.test("0.5.0: a pattern must repeat to be a hint, and less often in a failed test", () => {
  assert.deepEqual(verdictOf([...STORED, rejected(append("a", "b", 1, [1, 1]))]), CLEAN);
  assert.doesNotMatch(verdictOf(refusals(range(4))).hints.join(), /vote-refused/);
  assert.match(verdictOf(failedTest(refusals(range(3)))).hints.join(), /vote-refused/);
});

Deno.test("0.5.0: resent entries, a snapshot and a new cluster without a title are no violations", () => {
  assert.deepEqual(verdictOf(CORRECT.flatMap(twice)), CLEAN);
  assert.deepEqual(verdictOf([...CORRECT, ...CORRECT]), CLEAN);
  const snapshot = {
    to: "c",
    request: { term: 1, leaderId: "a", lastIncludedIndex: 1, lastIncludedTerm: 1 },
    response: { term: 1 },
  };
  assert.deepEqual(verdictOf([...COMMITTED, snapshot, append("a", "c", 1, [1, 1], [1], 1)]), CLEAN);
});
