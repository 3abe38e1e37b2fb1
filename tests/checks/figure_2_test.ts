/** Traced steps: each wrong one next to the correct step from the same state. */
import { assertEquals, assertMatch } from "@std/assert";
import { checkLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";
import { goTest, kv, type State, traced } from "../logs/tinykv_lines.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

/** What a step changes, and what it sends. */
type Result = readonly [after: State, ...sent: string[]];

const vote = (term: number, reject = false): string => kv("RequestVoteResponse", "1>2", term, { reject });
const ack = (index: number): string => kv("AppendResponse", "1>2", 2, { index });
const NACK = kv("AppendResponse", "1>2", 2, { reject: true });
const APPENDS = [2, 3].map((id) => kv("Append", `1>${id}`, 2));
const LEADER: State = { role: "Leader", vote: 1, log: [1, 2], match: [2, 0, 0] };
const ACK = (index: number): string => kv("AppendResponse", "2>1", 2, { index });

const UNSAFE: readonly (readonly [text: string, before: State, input: string, wrong: Result, correct: Result])[] = [
  ["although it has voted for node 3", { vote: 3 }, kv("RequestVote", "2>1", 2), [{ vote: 2 }, vote(2)], [
    {},
    vote(2, true),
  ]],
  ["it is already in term 2", {}, kv("RequestVote", "2>1", 1), [{ vote: 2 }, vote(2)], [{}]],
  ["its own log ends at index 1 of term 2", { log: [2] }, kv("RequestVote", "2>1", 3, { prev: [5, 1] }), [{
    term: 3,
    vote: 2,
  }, vote(3)], [{ term: 3 }, vote(3, true)]],
  ["does not store the vote", {}, kv("RequestVote", "2>1", 2), [{}, vote(2)], [{ vote: 2 }, vote(2)]],
  ["its log has term 1 there", { log: [1] }, kv("Append", "2>1", 2, { prev: [1, 2] }), [{}, ack(1)], [{}, NACK]],
  ["deletes entries that do not conflict", { log: [1, 2] }, kv("Append", "2>1", 2, { entries: "term:1 index:1 " }), [{
    log: [1],
  }, ack(1)], [{}, ack(1)]],
  ["accepts an append, but", { log: [1] }, kv("Append", "2>1", 2, { entries: "term:2 index:1 " }), [{}, ack(1)], [{
    log: [2],
  }, ack(1)]],
  ["commits index 2", { log: [1, 1] }, kv("Append", "0>0", 2, { prev: [1, 1], commit: 2 }), [
    { commit: 2 },
    kv("AppendResponse", "1>0", 2, { index: 1 }),
  ], [{ commit: 1 }, kv("AppendResponse", "1>0", 2, { index: 1 })]],
  ["goes back from term 2", {}, kv("Heartbeat", "2>1", 1), [{ term: 1 }], [{}]],
  ["commits index 1, of term 1", LEADER, ACK(1), [{ match: [2, 1, 0], commit: 1 }, ...APPENDS], [{ match: [2, 1, 0] }]],
  ["a majority matches only up to index 1", LEADER, ACK(1), [{ match: [2, 1, 0], commit: 2 }, ...APPENDS], [{
    match: [2, 1, 0],
  }]],
];

const SUSPECT: readonly (readonly [kind: string, before: State, input: string, wrong: Result, correct: Result])[] = [
  ["vote-refused", {}, kv("RequestVote", "2>1", 2), [{}, vote(2, true)], [{ vote: 2 }, vote(2)]],
  ["match-rejected", { log: [1] }, kv("Append", "2>1", 2, { prev: [1, 1] }), [{}, NACK], [{}, ack(1)]],
  ["timer-not-reset", { elapsed: 4 }, kv("Heartbeat", "2>1", 2), [{}, kv("HeartbeatResponse", "1>2", 2)], [{
    elapsed: 0,
  }, kv("HeartbeatResponse", "1>2", 2)]],
  ["higher-term-ignored", LEADER, kv("HeartbeatResponse", "2>1", 3), [{}], [{ role: "Follower", term: 3, vote: 0 }]],
  ["commit-not-advanced", LEADER, ACK(2), [{ match: [2, 2, 0] }], [{ match: [2, 2, 0], commit: 2 }, ...APPENDS]],
  ["wrong-commit", { log: [1, 2] }, kv("Append", "2>1", 2, { prev: [1, 1], commit: 3 }), [{ commit: 2 }, ack(1)], [{
    commit: 1,
  }, ack(1)]],
  ["no-retry", LEADER, kv("AppendResponse", "2>1", 2, { reject: true }), [{}], [{}, APPENDS[0]]],
  ["leader-not-recorded", { lead: 0 }, kv("Append", "2>1", 2), [{}, ack(0)], [{ lead: 2 }, ack(0)]],
  ["old-message-obeyed", LEADER, kv("Heartbeat", "2>1", 1), [{ role: "Follower" }], [{}]],
  ["wrong-append", LEADER, kv("HeartbeatResponse", "2>1", 2), [
    {},
    kv("Append", "1>2", 2, { entries: "term:2 index:2 " }),
  ], [{}, APPENDS[0]]],
  ["follower-left-behind", LEADER, kv("HeartbeatResponse", "2>1", 2), [{}], [{}, APPENDS[0]]],
];

function ofNode2(line: string): string {
  return line.replace("id=1", "id=2");
}

function check(outcome: "PASS" | "FAIL", lines: readonly string[]): readonly string[] {
  const { hints, violations } = right(checkLog(goTest("TestStep", outcome, ...lines)));
  return [...violations.map(({ message }) => message), ...hints.map(({ kind }) => kind)];
}

describe("a traced step", LANDING, () => {
  for (const [text, before, input, wrong, correct] of UNSAFE) {
    it(`is a violation: ${text}`, () => {
      assertEquals(check("PASS", traced(before, input, ...wrong)).map((one) => one.includes(text)), [true]);
      assertEquals(check("FAIL", traced(before, input, ...correct)), ["last-step"]);
    });
  }

  for (const [kind, before, input, wrong, correct] of SUSPECT) {
    it(`is a hint only if the test fails: ${kind}`, () => {
      assertEquals(check("FAIL", traced(before, input, ...wrong)), [kind, "last-step"]);
      assertEquals(check("PASS", traced(before, input, ...wrong)), []);
      assertEquals(check("FAIL", traced(before, input, ...correct)), ["last-step"]);
    });
  }

  it("counts the votes that a candidate has received", () => {
    const candidate: State = { role: "Candidate", term: 3, vote: 1 };
    const campaign = traced({}, kv("Hup", "1>1", 0), candidate, ...[2, 3].map((id) => kv("RequestVote", `1>${id}`, 3)));
    const after = (reject: boolean, state: State): string =>
      check("FAIL", [...campaign, ...traced(candidate, kv("RequestVoteResponse", "2>1", 3, { reject }), state)])[0];
    assertEquals(
      after(true, { role: "Leader", log: [3] }),
      "node 1 becomes leader of term 3 with only the votes of node 1, but needs 2",
    );
    assertEquals([after(false, {}), after(false, { role: "Leader" })], ["majority-ignored", "no-entry-of-term"]);
    assertEquals(after(false, { role: "Leader", log: [3] }), "last-step");
  });

  it("does not count a vote of an older term, unless its voter has voted since", () => {
    const candidate: State = { role: "Candidate", term: 3, vote: 1 };
    const campaign = traced({}, kv("Hup", "1>1", 0), candidate, ...[2, 3].map((id) => kv("RequestVote", `1>${id}`, 3)));
    const win = traced(candidate, kv("RequestVoteResponse", "2>1", 2), { role: "Leader", log: [3] });
    assertMatch(check("PASS", [...campaign, ...win]).join(), /counts a vote of term 2/);
    const voter = traced({}, kv("RequestVote", "1>2", 3), { term: 3, vote: 1 }, kv("RequestVoteResponse", "2>1", 2));
    assertEquals(check("PASS", [...campaign, ...voter.map(ofNode2), ...win]), []);
  });

  it("finds a heartbeat that commits an entry which the leader does not have", () => {
    const beat = kv("Heartbeat", "2>1", 2, { commit: 2 });
    const leader = traced({ role: "Leader", log: [1, 2], commit: 2 }, kv("Beat", "2>2", 0), {}, beat).map(ofNode2);
    const commit = (log: number[]): readonly string[] =>
      check("PASS", [...leader, ...traced({ log }, beat, { commit: 2 })]);
    assertMatch(commit([1, 1]).join(), /node 1 commits its index 2 of term 1 on a heartbeat of leader 2/);
    assertEquals(commit([1, 2]), []);
  });

  it("blames the sender of a malformed append, not its receiver", () => {
    const append = kv("Append", "2>1", 2, { entries: "term:2 index:2  term:2 index:2 " });
    const leader = traced({ role: "Leader", log: [2, 2] }, kv("HeartbeatResponse", "1>2", 2), {}, append).map(ofNode2);
    assertEquals(check("FAIL", [...leader, ...traced({}, append, { log: [2, 2, 2] }, ack(3))]), [
      "leader 2 sends entries with indexes 2, 2 in an append after index 0",
      "wrong-append",
      "last-step",
    ]);
  });

  it("is a hint in a probe, which always passes", () => {
    const step = traced({ lead: 0 }, kv("Append", "2>1", 2), {}, ack(0));
    const { hints } = right(checkLog(goTest("TestProbe/follower", "PASS", ...step)));
    assertEquals(hints.map(({ kind }) => kind), ["leader-not-recorded"]);
  });

  it("shows the reducer's reply, and includes the steps that it calls", () => {
    const [before, ...rest] = traced({ vote: 3 }, kv("RequestVote", "2>1", 2), { vote: 2 }, vote(2));
    const { messages, violations } = right(checkLog([before, before, ...rest, ...rest]));
    assertEquals([messages, violations.map(({ line, reducer }) => [line, reducer])], [1, [
      [5, "from this state, node 1 sends RequestVoteResponse to 2, term 2, refused"],
    ]]);
  });
});
