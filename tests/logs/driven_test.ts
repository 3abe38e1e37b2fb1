/** A log of `fuzz` is checked with its order, crashes and snapshots. Any other log is not. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { checkLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";

const START = "# 0 ms: fuzz logs every delivery and every crash, in order";
const REPORTS = "# 0 ms: each node starts empty, and reports every snapshot that it restores";
const CRASH = "# 9 ms: node 2 crashes";
const LATE = "# 9 ms: node 2 sent the next message before it crashed";

const restore = (index: number): string => `# 9 ms: node 2 restores a snapshot at index ${index}`;
const applies = (node: number, ...indexes: number[]): string[] =>
  indexes.map((index) => `raftfold: applied ${node} ${index} "cmd${index}"`);
const message = (type: string, from: number, to: number, term: number, fields: object = {}): string =>
  JSON.stringify({ from, to, body: { msg_type: `Msg${type}`, from, to, term, ...fields } });
const snapshot = (index: number, term = 2): string =>
  message("Snapshot", 1, 2, 2, { snapshot: { metadata: { index, term } } });
const append = (to: number): string =>
  message("Append", 1, to, 2, { entries: [1, 2, 3].map((index) => ({ index, term: 2 })) });

const ACK = message("AppendResponse", 2, 1, 2, { index: 3 });
const FOLLOWS = [message("Append", 1, 2, 2), message("AppendResponse", 2, 1, 2)];
const VOTES_LATER = [
  message("RequestVote", 3, 2, 3, { index: 3, log_term: 2 }),
  message("RequestVoteResponse", 2, 3, 3),
];

/** Node 1 leads term 2, and has applied three commands. */
function findings(start: string, lines: readonly string[]): string {
  const election = [message("RequestVote", 1, 3, 2), message("RequestVoteResponse", 3, 1, 2)];
  const log = [
    "raftfold: test seed 1",
    "raftfold: voters 1 2 3",
    start,
    ...election,
    append(3),
    ...applies(1, 1, 2, 3),
    ...lines,
  ];
  return right(checkLog(log)).violations.map(({ cause, message }) => `${message}. ${cause}`).join("\n");
}

const refuses = (asked: number, term: number): string[] => [
  message("RequestVote", 3, 2, asked, { index: asked > 2 ? 3 : 0, log_term: asked > 2 ? 2 : 0 }),
  message("RequestVoteResponse", 2, 3, term, { reject: true }),
];

const LEGAL: Readonly<Record<string, readonly string[]>> = {
  "applying again after a crash": [...applies(2, 1, 2), CRASH, ...applies(2, 1, 2, 3)],
  "a state that survives a crash": [...applies(2, 1, 2), CRASH, ...applies(2, 3)],
  "omitting an empty entry": ["raftfold: applied 1 4 null", ...applies(2, 1, 2, 3, 5)],
  "a gap after a snapshot": [snapshot(2), ...applies(2, 3)],
  "a gap after an unknown message": ['{"from":1,"to":2,"body":"AAEC"}', ...applies(2, 3)],
  "restoring the current state": [REPORTS, restore(2), restore(2), ...applies(2, 3)],
  "a late request from before a crash": [...FOLLOWS, CRASH, LATE, message("RequestVote", 2, 3, 1)],
  "a refusal that may only repeat the request's term": [...refuses(3, 3), CRASH, append(2), ACK],
  "a refusal by a node that keeps following its leader": [
    ...refuses(1, 2),
    ...refuses(3, 3),
    append(2),
    ACK,
    CRASH,
    append(2),
    ACK,
  ],
  "a late acknowledgement": [append(2), ...VOTES_LATER, append(2), ACK],
};

for (const [name, lines] of Object.entries(LEGAL)) {
  Deno.test(`a log of fuzz allows ${name}`, () => assertEquals(findings(START, lines), ""));
}

const ILLEGAL: Readonly<Record<string, readonly [readonly string[], RegExp]>> = {
  "a skipped command": [applies(2, 1, 3), /has not applied the command at index 2.*apply loop/],
  "a repeated command": [applies(2, 1, 1), /already reached index 1/],
  "a gap beyond a snapshot": [[snapshot(1), ...applies(2, 3)], /command at index 2/],
  "a gap after a crash": [[...applies(2, 1), CRASH, ...applies(2, 3)], /After a restart/],
  "a stale snapshot": [[REPORTS, ...applies(2, 1, 2), restore(1)], /goes back from index 2/],
  "a snapshot with a wrong term": [["# 9 ms: node 1 compacts its log up to index 2", snapshot(2, 1)], /has term 2/],
  "a snapshot that erases later entries": [
    [REPORTS, append(2), ACK, snapshot(1), message("RequestVote", 2, 3, 3, { index: 1, log_term: 2 })],
    /keep the entries that follow/,
  ],
  "a term that falls in a crash": [[...FOLLOWS, CRASH, message("RequestVote", 2, 3, 1)], /not persisted/],
  "a term that a rejection has shown": [
    [...refuses(1, 4), CRASH, append(2), ACK],
    /reached term 4. .*currentTerm is not persisted/,
  ],
  "a term that was adopted for a refusal": [
    [...refuses(1, 2), ...refuses(3, 3), CRASH, append(2), ACK],
    /reached term 3/,
  ],
  "a term that arrives after the crash": [
    [refuses(1, 4)[0], CRASH, LATE, refuses(1, 4)[1], ...refuses(1, 2)],
    /not persisted/,
  ],
  "a stale grant": [
    [message("RequestVote", 3, 2, 1), message("RequestVoteResponse", 2, 3, 2)],
    /grants a vote request of term 1/,
  ],
  "an accepted stale append": [[...VOTES_LATER, append(2), ACK], /accepts an append of term 2/],
  "a last entry of the new term": [[message("RequestVote", 3, 2, 3, { index: 3, log_term: 3 })], /lastLogTerm/],
};

for (const [name, [lines, expected]] of Object.entries(ILLEGAL)) {
  Deno.test(`only a log of fuzz proves ${name}`, () => {
    assertMatch(findings(START, lines), expected);
    assertEquals(findings("# another program", lines), "");
  });
}

Deno.test("a node that contradicts its own applied command is pointed at its storage", () => {
  assertMatch(findings("", [append(2), ...applies(2, 1), "raftfold: applied 2 1 old"]), /log is not persisted/);
});

Deno.test("a vote that names its request does not count in a later term", () => {
  const rules = (request: number): readonly string[] => {
    const lines = [
      message("RequestVote", 1, 2, 1).replace('"body"', '"msgId":"m1","body"'),
      message("RequestVote", 1, 2, 2).replace('"body"', '"msgId":"m2","body"'),
      message("RequestVoteResponse", 2, 1, 1).replace('"body"', `"msgId":"m3","inReplyTo":"m${request}","body"`),
      message("Heartbeat", 1, 2, 2),
    ];
    return right(checkLog(["raftfold: voters 1 2 3", START, ...lines])).violations.map(({ rule }) => rule);
  };
  assertEquals([rules(1), rules(2)], [["leader-without-majority"], []]);
});

Deno.test("a conflict that a heartbeat commits is blamed on the leader's commit index", () => {
  const lines = [message("Heartbeat", 1, 2, 2, { commit: 1 }), "raftfold: applied 2 1 old"];
  assertMatch(findings(START, lines), /min\(Match, committed\)/);
  const rejected = [
    message("Append", 1, 2, 2, { index: 3, log_term: 2, commit: 1 }),
    message("AppendResponse", 2, 1, 2, { index: 3, reject: true }),
  ];
  assertMatch(findings(START, [...rejected, ...lines]), /min\(Match, committed\)/);
});

Deno.test("a follower is not blamed for rejecting an append that its snapshot covers", () => {
  const call = (fields: object, success?: boolean): string =>
    JSON.stringify({ to: 2, request: { term: 1, leaderId: 1, ...fields }, response: { term: 1, success } });
  const start = { prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 };
  const isBlamed = (...between: string[]): boolean =>
    right(checkLog([call(start, true), ...between, call(start, false), call(start, false)])).hints
      .some(({ kind }) => kind === "match-rejected");
  assertEquals([isBlamed(), isBlamed(call({ lastIncludedIndex: 5, lastIncludedTerm: 1 }))], [true, false]);
});

Deno.test("after a crash, a vote for a longer but older log is blamed on the comparison first", () => {
  const vote = (index: number): string =>
    findings(START, [append(2), ACK, CRASH, message("RequestVote", 3, 2, 3, { index, log_term: 1 }), VOTES_LATER[1]]);
  assertMatch(vote(5), /\(1\) .*for its length.*\(2\) The log is not persisted/);
  assertMatch(vote(1), /\(1\) The log is not persisted.*\(2\) The up-to-date check/);
});

Deno.test("in a log of fuzz, votes are counted although no message has a log position", () => {
  const lines = [
    { from: 1, to: 2, msgId: "m1", body: { rpc: "RequestVote", term: 1, candidateId: 1 } },
    { from: 2, to: 1, msgId: "m2", inReplyTo: "m1", body: { term: 1, voteGranted: false } },
    { from: 1, to: 3, msgId: "m3", body: { rpc: "AppendEntries", term: 1, leaderId: 1 } },
  ].map((line) => JSON.stringify(line));
  const { violations } = right(checkLog(["raftfold: test seed 1", "raftfold: voters 1 2 3", START, ...lines]));
  assertEquals(violations.map(({ rule }) => rule), ["leader-without-majority"]);
});

Deno.test("a leader is not blamed for votes whose form is unknown", () => {
  for (const vote of [true, [1, true], { t: 1, yes: true }, "AAEC"]) {
    const lines = [
      { from: 1, to: 2, body: { term: 1, candidateId: 1, lastLogIndex: 0, lastLogTerm: 0 } },
      { from: 2, to: 1, body: vote },
      { from: 1, to: 2, body: { term: 1, leaderId: 1, prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 } },
    ].map((line) => JSON.stringify(line));
    const { skippedRules, violations } = right(checkLog(["raftfold: voters 1 2 3", START, ...lines]));
    assertEquals([violations, skippedRules.map(({ rules }) => rules.at(-1))], [[], ["false-ack", "invariant"]]);
  }
});

Deno.test("a forwarded command in an unknown form disables no rule", () => {
  const forwarded = '{"from":2,"to":1,"body":{"forward":"cmd4"}}';
  assertMatch(findings(START, [forwarded, ...FOLLOWS, CRASH, message("RequestVote", 2, 3, 1)]), /not persisted/);
});

Deno.test("a snapshot covers its commands although the adapter counts one higher than the messages", () => {
  const entries = [1, 2, 3].map((index) => ({ term: 1, command: `cmd${index + 1}` }));
  const violationsAfter = (lastIncludedIndex: number): number => {
    const lines = [
      { from: 1, to: 3, body: { term: 1, leaderId: 1, prevLogIndex: 0, prevLogTerm: 0, entries, leaderCommit: 0 } },
      { from: 1, to: 2, body: { term: 1, leaderId: 1, lastIncludedIndex, lastIncludedTerm: 1 } },
    ].map((line) => JSON.stringify(line));
    const { violations } = right(checkLog([START, ...lines, ...applies(1, 2, 3, 4), ...applies(2, 4)]));
    return violations.filter(({ rule }) => rule === "invariant").length;
  };
  assertEquals([violationsAfter(2), violationsAfter(1)], [0, 1]);
});

Deno.test("a restart is not blamed if the node has had none, and the proof has the message that cleared a vote", () => {
  const grant = (to: number): string[] => [message("RequestVote", to, 2, 2), message("RequestVoteResponse", 2, to, 2)];
  const violationAfter = (...between: string[]) =>
    right(checkLog(["raftfold: voters 1 2 3", START, ...grant(1), ...between, ...grant(3)])).violations.find((
      { rule },
    ) => rule === "two-votes")!;
  const { cause, evidence } = violationAfter(message("Heartbeat", 1, 2, 2));
  assertEquals([/persist/.test(cause), evidence.map(({ line }) => line)], [false, [4, 5]]);
  assertMatch(violationAfter(CRASH).cause, /\(1\) The vote is not persisted/);
  const obeys = [message("Heartbeat", 3, 2, 1), message("HeartbeatResponse", 2, 3, 1)];
  assertMatch(
    violationAfter(...obeys).cause,
    /earlier violation.*Otherwise, possibly.*\(1\) A handler adopts a lower term/,
  );
});

Deno.test("a response that echoes its snapshot does not make the follower a leader", () => {
  const lines = [
    { from: 1, to: 2, term: 1, leaderId: 1, prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 },
    { from: 2, to: 1, term: 1, type: "InstallSnapshotResponse", snapshot: { index: 1, term: 1 } },
  ].map(({ from, to, ...body }) => JSON.stringify({ from, to, body }));
  assertEquals(right(checkLog(lines)).violations, []);
});

/** The violation of `rule` in a log whose first line after the start is line 3. */
function violationOf(rule: string, lines: readonly string[]) {
  const { cause, evidence } = right(checkLog(["raftfold: voters 1 2 3", START, ...lines])).violations
    .find((one) => one.rule === rule)!;
  return { cause, proof: evidence.map(({ line, note }) => `${line} ${note}`).join("\n") };
}

const withIds = (line: string, id: number, request?: number): string =>
  line.replace('"body"', `"msgId":"m${id}",${request === undefined ? "" : `"inReplyTo":"m${request}",`}"body"`);

Deno.test("a crash is blamed if it came between the sending of two votes, whenever they arrive", () => {
  const ask = (from: number): string => withIds(message("RequestVote", from, 2, 2), from);
  const grant = (to: number): string => withIds(message("RequestVoteResponse", 2, to, 2), 10 + to, to);
  const orders = [
    [ask(1), CRASH, ask(3), LATE, grant(1), grant(3)],
    [ask(1), CRASH, ask(3), grant(3), LATE, grant(1)],
    [message("RequestVote", 1, 2, 2), CRASH, LATE, message("RequestVoteResponse", 2, 1, 2), ask(3), grant(3)],
  ];
  for (const lines of orders) {
    const { cause, proof } = violationOf("two-votes", lines);
    assertMatch(cause, /\(1\) The vote is not persisted/);
    assertMatch(proof, /^4 node 2 crashes/);
  }
  const unrelated = [[CRASH, ask(1), grant(1), ask(3), grant(3)], [ask(1), ask(3), grant(1), CRASH, LATE, grant(3)]];
  for (const lines of unrelated) assertNotMatch(violationOf("two-votes", lines).cause, /crash|persist/);
});

Deno.test("a vote for a longer but older log says how to compare logs", () => {
  const vote = (index: number): string =>
    findings(START, [append(2), ACK, message("RequestVote", 3, 2, 3, { index, log_term: 1 }), VOTES_LATER[1]]);
  assertEquals([5, 1].map((index) => vote(index).includes("only if the last terms are equal")), [true, false]);
});

Deno.test("the proof has the append that a node accepted although it never got the previous entry", () => {
  const after = (index: number): string => message("Append", 1, 2, 2, { index, log_term: 2, commit: 1 });
  const rejected = [after(3), message("AppendResponse", 2, 1, 2, { index: 3, reject: true })];
  const lines = [append(3), ...applies(1, 1), ...rejected, after(2), "raftfold: applied 2 1 old"];
  const { cause, proof } = violationOf("invariant", lines);
  assertMatch(cause, /\(1\) The follower accepts an append without having its previous entry/);
  assertMatch(proof, /^7 the logs diverge/m);
  assertNotMatch(violationOf("invariant", [snapshot(2), ...lines]).proof, /diverge/);
});

Deno.test("a rejection after a snapshot is not blamed on the appends before it", () => {
  const call = (request: object, response?: object): string =>
    JSON.stringify({ from: 1, to: 2, request: { leaderId: 1, ...request }, response });
  const send = (term: number, prevLogIndex: number, count: number, success = true): string => {
    const entries = Array(count).fill({ term, command: "a" });
    return call({ term, prevLogIndex, prevLogTerm: prevLogIndex && term, entries, leaderCommit: 0 }, { term, success });
  };
  const install = call({ term: 2, lastIncludedIndex: 1, lastIncludedTerm: 2 }, { term: 2 });
  const rejections = [send(2, 3, 0, false), send(2, 3, 0, false)];
  const histories = {
    "conflict-kept": [send(1, 0, 3), send(2, 0, 3)],
    "entries-truncated": [send(2, 0, 3), send(2, 0, 2)],
  };
  const kinds = (lines: readonly string[]): string[] => right(checkLog(lines)).hints.map(({ kind }) => kind);
  for (const [kind, before] of Object.entries(histories)) {
    assertEquals([kinds([...before, ...rejections]), kinds([...before, install, ...rejections])], [[kind], []]);
  }
  assertEquals(kinds([send(1, 0, 3), install, send(2, 1, 2), ...rejections]), ["match-rejected"]);
  assertEquals(kinds([install, send(2, 1, 2), send(2, 1, 1), ...rejections]), ["entries-truncated"]);
});

Deno.test("a command that is repeated after an unrecognized message is listed as not checked", () => {
  const unknown = '{"from":1,"to":2,"body":{"term":2,"before":7}}';
  const log = ["raftfold: voters 1 2 3", START, ...FOLLOWS, ...applies(2, 1, 2), unknown, ...applies(2, 2)];
  const { skippedRules, violations } = right(checkLog(log));
  assertEquals(violations, []);
  assertMatch(skippedRules.find(({ rules }) => rules.includes("invariant"))?.reason ?? "", /line 7, .* repeated/);
});
