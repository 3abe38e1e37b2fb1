/** A check is called partial only if it is, and following its advice gives a full one. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { REMEDIES } from "../../effects/logs/report/describe_gap.ts";
import { checkLog } from "../../effects/logs/public.ts";
import { createCluster } from "../../effects/testing/cluster/mod.ts";
import { right } from "../support/either.ts";
import { numbered } from "./numbered/numbered_runs.ts";
import { Processes } from "./processes.ts";
import { ask, asMessages, firstTerm, send } from "./rpc_lines.ts";
import { elect, goTest } from "./tinykv_lines.ts";
import { landingTest } from "../support/tiers.ts";

type Lines = readonly string[];

const RUN = [
  ...firstTerm(2, 3),
  ask(2, 1, 2, [1, 1]),
  ask(2, 3, 2, [1, 1]),
  ...[1, 3].map((to) => send(2, to, 2, [1, 1], ["b"], 1)),
  send(2, 1, 2, [2, 2], [], 2),
];
const MESSAGES = RUN.flatMap((line) => asMessages(line));
const STORE = [...elect(1, 6, [5, 5], [2, 3]), ...elect(2, 7, [6, 6], [1, 3])];
const VOTERS = "raftfold: voters 1 2 3";
const APPOINTED = [2, 3].map((to) => send(1, to, 1, [3, 1], ["a"], 3));
const RESTORED = elect(1, 4, [9, 3], [2, 3]);
const LAGGING = [
  "raftfold: test snapshots",
  ...firstTerm(2, 3),
  send(1, 2, 1, [1, 1], ["b"], 1),
  send(1, 3, 1, [2, 1], [], 2),
];
const SNAPSHOT =
  '{"to":3,"request":{"term":1,"leaderId":1,"lastIncludedIndex":2,"lastIncludedTerm":1},"response":{"term":1}}';
const CHANGED = STORE.map((line) => line.replace("term:7 index:7", "entry_type:EntryConfChange $&"));
const RECORDED = '{"nodes":[1,2,3],"disk":"logged"}';
const VOTER_LOGS = [2, 3].flatMap((to) => [RECORDED, `{"type":"RequestVote","from":1,"to":${to},"term":1}`]);

function edited(from: string | RegExp, to: string, lines: Lines = RUN): Lines {
  return lines.map((line) => line.replace(from, to));
}

/** Two appends are in flight on one link. */
function pipelined(hasMatchIndex: boolean): Lines {
  const [a, b] = [["a"], ["a", "b"]].map((entries) =>
    asMessages(send(1, 2, 1, [0, 0], entries), hasMatchIndex ? { matchIndex: entries.length } : {})
  );
  return [...MESSAGES.slice(0, 4), a[0], b[0], a[1], b[1]];
}

/** Words of the advice, a log that gets it, and the same run after following it. */
function cases(): readonly (readonly [advice: string, before: Lines, after: Lines])[] {
  const [header, ...steps] = createCluster(3).elect(1).propose("a").tick(1).messageLog().trim().split("\n");
  const timed = [header, ...edited("{", '{"at":0,', steps)];
  const proposal = timed.findIndex((line) => line.includes("Propose"));
  const termZero = edited(/"term":1/g, '"term":0', RUN.slice(0, 4));
  const campaign = '{"node":1,"type":"Campaign"}';
  return [
    ["A null response", edited("{", '{"ok":true,'), RUN],
    ["at the end of its handler", RUN.with(3, RUN[5]).with(5, RUN[3]), RUN],
    ["Log every AppendEntries", RUN.toSpliced(8, 2), RUN],
    ["logs of all nodes", RUN.filter((line) => line.includes('"to":3')), RUN],
    ["only two", firstTerm(2), ["raftfold: voters 1 2", ...firstTerm(2)]],
    ["and log responses", STORE.slice(0, 12).filter((line) => !line.includes("Response")), STORE],
    ["the same ids", edited('"to":', '"to":800'), RUN],
    ["when it arrives", edited(/^/, "Sent ", MESSAGES), edited(/^/, "Received ", MESSAGES)],
    ["also when it is empty", RUN.with(4, RUN[4].replace('"entries":[],', "")), RUN],
    ["in each entry", edited(/"term":\d,"command"/, '"command"'), RUN],
    ["leave the placeholder out", edited('"entries":[]', '"entries":[{"term":-1}]'), RUN],
    [
      "Keep all rotated files",
      [header, ...steps.slice(0, 3), steps[3].slice(0, -1), ...steps.slice(4)].map((line) => `a | ${line}`),
      timed,
    ],
    ["concatenate the files", STORE.toSpliced(7, 3, `\0${STORE[9]}`), STORE],
    ["number entries", edited('"command":"b"', '"index":9,$&'), edited('"command":"b"', '"index":2,$&')],
    ["skips the entries", RUN.with(8, send(2, 1, 2, [1, 1], [{ index: 2 }, { index: 2 }], 1)), RUN],
    ["in vote requests", edited(/,"lastLogIndex":\d,"lastLogTerm":\d/, ""), RUN],
    ["Log -1", termZero, edited('LogTerm":0', 'LogTerm":-1', termZero)],
    ["add matchIndex", pipelined(false), pipelined(true)],
    ["InstallSnapshot handler", LAGGING, LAGGING.toSpliced(-1, 0, SNAPSHOT)],
    ["one test at a time", ["running 2 tests", ...RUN, ...RUN, "test a ... ok", "test b ... ok"], [
      "running 2 tests",
      "test a ... ",
      ...RUN,
      "ok",
      "test b ... ",
      ...RUN,
      "ok",
    ]],
    ["whole and as JSON", RUN.with(3, RUN[3].slice(0, 70)), RUN],
    ["gracefully", timed.filter((line, i) => i < proposal || !line.includes('"node":1')), timed],
    [
      "not node by node",
      [1, 2, 3].flatMap((id) => STORE.filter((line) => line.includes(` To:${id} `)).slice(0, id === 2 ? 3 : 99)),
      STORE,
    ],
    ["not the current term", edited('"lastLogTerm":1', '"lastLogTerm":2'), RUN],
    ["Log responses", STORE.filter((line) => !line.includes("AppendResponse")), STORE],
    ["after each change", RESTORED, [VOTERS, ...RESTORED]],
    ["after each change", CHANGED, [VOTERS, ...CHANGED, "raftfold: voters 1 2"]],
    ["first leader needs none", APPOINTED, [VOTERS, ...APPOINTED]],
    ["from the first election on", STORE.slice(4, 12), STORE],
    ["before the first election", ['{"nodes":[{"id":1,"term":1},2]}', campaign], [
      '{"nodes":[1,2]}',
      campaign,
      campaign,
    ]],
    ["every message that any node receives", MESSAGES.toSpliced(2, 1), MESSAGES],
    ["Pass the logs of all nodes together.", VOTER_LOGS, [...VOTER_LOGS, RECORDED, campaign]],
    ["only within its own cluster", numberedRun(ALTERED_APPEND), numberedRun()],
    ["as it enters Step", ["raft: 1 became leader at term 6"], STORE],
  ];
}

const ALTERED_APPEND = '{"node":2,"message":{"type":"Append","from":1,"to":2,"term":1,"prev":{"index":7,"term":1},' +
  '"entries":[{"index":9,"term":1,"data":"b"}],"commit":0}}\n';

/** The numbered lines of a correct run, at whose end node 2 gets `more`. */
function numberedRun(more: string = ""): Lines {
  const { files } = new Processes().lead(1, "a");
  return numbered(files.set("n2", files.get("n2") + more)).flat();
}

landingTest("following any advice of a partial check gives a full check", () => {
  const given = cases().map(([advice, before, after]) => {
    const remedy = right(checkLog(before)).skippedRules.at(0)?.remedy ?? "none";
    assertStringIncludes(remedy, advice);
    const { skippedRules, violations } = right(checkLog(after));
    assertEquals([...skippedRules, ...violations], [], advice);
    return remedy;
  });
  assertEquals(REMEDIES.filter((remedy) => !given.includes(remedy)), []);
});

Deno.test("a test that only has snapshots in its name is checked in full", () => {
  assertEquals(right(checkLog(["raftfold: test snapshots", ...RUN])).skippedRules, []);
});

Deno.test("ordered calls that happen to be grouped by receiver are checked in full, despite a made-up leader", () => {
  const calls = [
    ask(1, 3, 1),
    ask(1, 2, 1),
    send(1, 2, 1, [0, 0], ["a"]),
    ...[2, 1].map((to) => ask(3, to, 2, [0, 0], false)),
    send(9, 1, 5),
  ];
  const { skippedRules, violations } = right(checkLog(goTest("TestStepDown", "PASS", ...calls)));
  assertEquals([skippedRules, violations], [[], []]);
});

Deno.test("a violated rule is not listed as skipped", () => {
  const { skippedRules, violations } = right(
    checkLog([
      "raft: b2 became follower at term 4",
      "raft: tocommit(25) is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?",
    ]),
  );
  assertEquals([violations[0].rule, skippedRules[0].rules.includes("acked-entry-lost")], ["acked-entry-lost", false]);
});

Deno.test("a transfer, a bare rejection and a term for index -1 leave the check full and clean", () => {
  const others = ["*core.TimeoutNowReq", "InvalidTerm"].map((type) =>
    JSON.stringify({ from: 2, to: 1, type, term: 1 })
  );
  const fromZero = [ask(1, 2, 1, [-1, 0]), send(1, 2, 1, [-1, 0], ["a"], -1), send(1, 3, 1, [-1, 1], ["a"], -1)];
  for (const lines of [MESSAGES.toSpliced(8, 0, ...others), fromZero]) {
    const { skippedRules, violations } = right(checkLog(lines));
    assertEquals([skippedRules, violations], [[], []]);
  }
});

Deno.test("a marked log whose fields have unknown names gets advice about the names", () => {
  const lines = [
    "raftfold: test a",
    '{"from":1,"to":2,"type":"RequestVote","term":1,"size":0}',
    "raftfold: applied 1 1 a",
  ];
  assertStringIncludes(right(checkLog(lines)).skippedRules[0].remedy ?? "", "field names");
});

Deno.test("a refusal in the voter's older term answers its request, so a later response does not", () => {
  const refused = (term: number, voterTerm: number): Lines =>
    asMessages(ask(3, 2, term, [0, 0], false), { term: voterTerm });
  const beat = asMessages(send(1, 2, 1, [1, 1], [], 1));
  assertEquals(
    right(checkLog([...MESSAGES.slice(0, 12), ...refused(2, 1), ...beat, ...beat, ...refused(3, 2)])).hints,
    [],
  );
});
