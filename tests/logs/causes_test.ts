/** A cause is printed only if the run supports it, judged by the order of sending. */
import { assertEquals, assertMatch } from "@std/assert";
import { causeIds, describeDiagnosis, diagnose, type Support } from "../../effects/checks/diagnosis.ts";
import { withCauses } from "../../effects/logs/report/causes.ts";
import { checkMessage, initialEvidence } from "../../effects/logs/public.ts";
import { findingsIn } from "../../effects/logs/read_log.ts";
import { describeFindings } from "../../effects/logs/report/describe_report.ts";
import { right } from "../support/either.ts";
import { ask, asMessages, send } from "./rpc_lines.ts";

const START = "# 0 ms: fuzz logs every delivery and every crash, in order";
const REFUSED = { reject: true };

/** A message, which names the line of the delivery in whose step it was sent. The first message is on line 3. */
type Step = readonly [type: string, from: number, to: number, term: number, inReplyTo?: number, fields?: object];

function logOf(voters: number, steps: readonly (Step | string)[]): readonly string[] {
  const lines = steps.map((step, i) => {
    if (typeof step === "string") return step;
    const [type, from, to, term, request, fields] = step;
    const body = { msg_type: `Msg${type}`, from, to, term, ...fields };
    return JSON.stringify({ from, to, msgId: `m${i + 3}`, inReplyTo: request ? `m${request}` : undefined, body });
  });
  return [`raftfold: voters ${Array.from({ length: voters }, (_, i) => i + 1).join(" ")}`, START, ...lines];
}

/** The ids of the causes of each violation. A proven one ends with "!". */
function causesIn(voters: number, ...steps: readonly (Step | string)[]): readonly string[] {
  return withCauses(right(findingsIn(logOf(voters, steps)))).violations.map(({ diagnosis }) =>
    causeIds(diagnosis).join(" ") + (diagnosis.isProven ? "!" : "")
  );
}

Deno.test("a proven cause is printed alone, possible ones as such, and refuted ones never", () => {
  const textOf = (...supports: Support[]): string =>
    describeDiagnosis(diagnose(supports.map((one, i) => ({ id: `${i}`, when: () => one, text: `Bug ${i}.` })), null));
  assertEquals(textOf("possible", "proven", "refuted"), "Bug 1.");
  assertEquals(textOf("refuted", "possible"), "Possibly this: Bug 1.");
  assertEquals(textOf("possible", "refuted", "possible"), "Possibly one of these: (1) Bug 0. (2) Bug 2.");
  assertEquals(textOf("refuted"), "The log does not show one.");
});

Deno.test("an old vote that makes a leader is proven, although the new request arrives after it", () => {
  const causes = causesIn(
    3,
    ["RequestVote", 1, 2, 1],
    ["RequestVoteResponse", 2, 1, 1, 3],
    ["RequestVote", 1, 3, 2],
    ["Heartbeat", 1, 2, 2, 4],
  );
  assertEquals(causes, ["old-vote-counted!"]);
});

Deno.test("a refusal is blamed only if it arrived before the node began to lead", () => {
  const asked: Step[] = [["RequestVote", 1, 2, 1], ["RequestVote", 1, 3, 1]];
  const [grant, refusal]: Step[] = [["RequestVoteResponse", 2, 1, 1, 3], ["RequestVoteResponse", 3, 1, 1, 4, REFUSED]];
  assertEquals(causesIn(4, ...asked, grant, refusal, ["Heartbeat", 1, 2, 1, 5]), ["vote-quorum-too-small"]);
  assertEquals(causesIn(4, ...asked, refusal, grant, ["Heartbeat", 1, 2, 1, 6]), [
    "refusal-counted vote-quorum-too-small",
  ]);
});

Deno.test("a mistake in counting must explain every election that was won too early", () => {
  const causes = causesIn(
    4,
    ["RequestVote", 1, 2, 1],
    ["RequestVote", 1, 3, 1],
    ["RequestVoteResponse", 2, 1, 1, 3],
    ["RequestVoteResponse", 3, 1, 1, 4],
    ["Heartbeat", 1, 2, 1, 5],
    ["RequestVote", 2, 3, 2],
    ["RequestVote", 2, 4, 2],
    ["RequestVoteResponse", 4, 2, 2, 9, REFUSED],
    ["RequestVoteResponse", 3, 2, 2, 8],
    ["Heartbeat", 2, 3, 2, 11],
  );
  assertEquals(causes, ["vote-quorum-too-small"]);
});

Deno.test("a correct refusal of a second vote refutes that votes are never checked", () => {
  const refusesSecond: Step[] = [
    ["RequestVote", 1, 2, 1],
    ["RequestVoteResponse", 2, 1, 1, 3],
    ["RequestVote", 3, 2, 1],
    ["RequestVoteResponse", 2, 3, 1, 5, REFUSED],
  ];
  const votesTwice: Step[] = [["RequestVote", 1, 2, 2], ["RequestVote", 3, 1, 2], ["RequestVoteResponse", 1, 3, 2]];
  assertEquals(causesIn(3, ...votesTwice), ["vote-not-checked vote-cleared-in-term"]);
  assertEquals(causesIn(3, ...refusesSecond, ...votesTwice), ["own-vote-not-recorded"]);
});

Deno.test("a lost entry is blamed on the event that cuts the log to its length", () => {
  const entries = [1, 2, 3].map((index) => ({ index, term: 1 }));
  const lostAfter = (...between: (Step | string)[]): readonly string[] =>
    causesIn(
      3,
      "# 0 ms: each node starts empty, and reports every snapshot that it restores",
      ["RequestVote", 1, 2, 1],
      ["RequestVoteResponse", 2, 1, 1, 4],
      ["Append", 1, 2, 1, 5, { entries }],
      ["AppendResponse", 2, 1, 1, 6, { index: 3 }],
      ...between,
      ["RequestVote", 2, 3, 2, 0, { index: 1, log_term: 1 }],
    );
  const snapshot = { snapshot: { metadata: { index: 1, term: 1 } } };
  assertEquals(lostAfter(["Snapshot", 1, 2, 1, 0, snapshot]), ["snapshot-drops-entries"]);
  assertEquals(lostAfter(["Append", 1, 2, 1, 0, { entries: entries.slice(0, 1) }]), ["truncation-without-conflict"]);
  assertEquals(lostAfter("# 9 ms: node 2 crashes"), ["log-not-persisted"]);
  assertEquals(lostAfter("# 9 ms: node 2 compacts its log up to index 1"), ["compaction-drops-entries"]);
  assertEquals(lostAfter(["Append", 1, 2, 1, 0, { entries: entries.slice(0, 2) }]), ["wrong-last-entry"]);
});

Deno.test("a node that has applied an empty entry in place of a command is not said to skip it", () => {
  const entries = [{ index: 1, term: 1 }, { index: 2, term: 1, data: "cmd2" }];
  const lines = logOf(3, [
    ["Append", 1, 2, 1, 0, { entries, commit: 2 }],
    ["Append", 3, 1, 2, 0, { entries: [{ index: 1, term: 2, data: "cmd1" }], commit: 1 }],
    'raftfold: applied 3 1 "cmd1"',
    'raftfold: applied 2 2 "cmd2"',
  ]);
  assertEquals(right(findingsIn(lines)).violations.at(-1)?.facts.kind, "commits-differ");
});

/** Node 1 applies an entry of its own term 1 at the index of the entry that leader 2 has committed. */
function appliesOwnEntry(before: readonly Step[], after: readonly Step[]): readonly string[] {
  return logOf(3, [
    ["RequestVote", 2, 3, 2],
    ["RequestVoteResponse", 3, 2, 2, 3],
    ["Append", 2, 3, 2, 4, { entries: [{ index: 1, term: 2, data: "cmd2" }] }],
    ["AppendResponse", 3, 2, 2, 5, { index: 1 }],
    'raftfold: applied 2 1 "cmd2"',
    ...before,
    'raftfold: applied 1 1 "cmd1"',
    ...after,
  ]);
}

Deno.test("an entry that survives a snapshot is blamed on the snapshot, and on no later message", () => {
  const snapshot: Step = ["Snapshot", 2, 1, 2, 0, { snapshot: { metadata: { index: 1, term: 2 } } }];
  const committed: Step[] = [["AppendResponse", 1, 2, 2, 8, { index: 1 }], ["Heartbeat", 2, 1, 2, 0, { commit: 1 }]];
  for (const lines of [appliesOwnEntry([snapshot], committed), appliesOwnEntry([snapshot, ...committed], [])]) {
    const [{ diagnosis, evidence, line }] = withCauses(right(findingsIn(lines))).violations;
    assertEquals(causeIds(diagnosis), ["snapshot-keeps-conflict"]);
    assertEquals(evidence.filter((one) => one.line > line), []);
  }
});

Deno.test("a second vote after a message of a higher term shows that the term has fallen", () => {
  const [causes] = causesIn(
    3,
    ["RequestVote", 1, 2, 2],
    ["RequestVote", 1, 2, 3],
    ["RequestVote", 3, 1, 2],
    ["RequestVoteResponse", 1, 3, 2, 5],
  );
  assertMatch(causes, /^lower-term-adopted/);
});

Deno.test("checkMessage judges the causes by its latest messages", () => {
  let evidence = initialEvidence({ complete: true, exactTerms: true, voters: [1, 2, 3] });
  const header = { from: 1, to: 2, term: 1 };
  [evidence] = checkMessage(evidence, { type: "RequestVoteResponse", from: 2, to: 1, term: 1, granted: false });
  const [, [found]] = checkMessage(evidence, {
    type: "Append",
    ...header,
    prev: { index: 0, term: 0 },
    entries: [],
    commit: 0,
  });
  assertMatch(found.cause, /^Possibly one of these: \(1\) Refusals are counted/);
  assertEquals(Object.keys(found), ["line", "rule", "section", "message", "evidence", "cause"]);
});

Deno.test("the findings of fuzz say that their indexes are one higher than the quoted ones", () => {
  const beat = (leaderId: number): string => {
    const request = { term: 1, leaderId, prevLogIndex: -1, prevLogTerm: 0, entries: [], leaderCommit: -1 };
    return JSON.stringify({ from: leaderId, to: 3, request, response: { term: 1, success: true } });
  };
  const lines = [beat(1), beat(2)];
  assertMatch(describeFindings(right(findingsIn(lines)), lines).at(-1)?.text ?? "", /its indexes are one higher/);
});

Deno.test("a follower that reports its own last index is named if a leader commits on that answer", () => {
  const elections = [ask(1, 2, 1), send(1, 2, 1), ask(2, 3, 2)];
  const [empty, commit] = [send(2, 1, 2), send(2, 3, 2, [0, 0], ["x"], 1)];
  const answer = (matchIndex: number): string => empty.replace('"success":true', `$&,"matchIndex":${matchIndex}`);
  const causesOf = (...lines: readonly string[]): readonly string[] =>
    causeIds(withCauses(right(findingsIn(["raftfold: voters 1 2 3", ...elections, ...lines]))).violations[0].diagnosis);
  assertEquals(causesOf(answer(1), commit), ["ack-of-own-length"]);
  assertEquals(causesOf(answer(0), commit).includes("ack-of-own-length"), false);
  // In a second form, the answer is skipped as debug output. The former leader may still have a longer log.
  assertEquals(causesOf(...asMessages(empty, { matchIndex: 1 }), commit).at(-1), "ack-of-own-length");
  assertEquals(causesOf(commit).includes("ack-of-own-length"), false);
});

Deno.test("a leader that restarts without its term is not told that it never got its own entry", () => {
  const hintsOf = (...lines: readonly string[]): readonly string[] =>
    right(findingsIn(["raftfold: voters 1 2 3", ...lines])).hints.flatMap(({ diagnosis, kind }) =>
      diagnosis === undefined ? [] : `${kind}: ${causeIds(diagnosis)[0]}`
    );
  for (const term of [1, 2]) {
    for (const sent of [[], ["a"]]) {
      const reign = [ask(1, 2, term), send(1, 2, term, [0, 0], sent)];
      assertEquals(hintsOf(...reign, ask(1, 3, 1, [1, term])), ["term-decreases: term-not-persisted"]);
    }
  }
  // This candidate gives its current term as that of its last entry, and one of its requests is late.
  const first = [ask(1, 2, 1), send(1, 2, 1, [0, 0], ["a"])];
  const second = [ask(2, 3, 2, [1, 2]), send(2, 3, 2), ask(2, 1, 2, [1, 2])];
  assertEquals(hintsOf(...first, ...second), ["wrong-last-entry: wrong-last-entry"]);
});
