/** Someone who knows only the Raft paper can write a log in its terms, and is answered in them. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { LogFold } from "../../effects/logs/fold/log_fold.ts";
import { LogSummary } from "../../effects/logs/report/log_summary.ts";
import { checkLog, foldLog, recordLog } from "../../effects/logs/public.ts";
import { LogReader } from "../../effects/logs/native/log_reader.ts";
import { tagShell } from "../../effects/json/shell_tags.ts";
import { left, right } from "../support/either.ts";
import { emptyNode } from "./processes.ts";

const HEADER = { nodes: [1, 2, 3] };
const ELECTION = [
  HEADER,
  { node: 1, type: "Campaign" },
  { type: "RequestVote", from: 1, to: 2, term: 1 },
  { type: "RequestVoteResponse", from: 2, to: 1, term: 1, granted: true },
];
const APPEND = { type: "AppendEntries", leaderId: 1, to: 2, term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0 };

const logOf = (...lines: readonly object[]): string => lines.map((line) => JSON.stringify(line)).join("\n");
const errorOf = (...lines: readonly object[]): string => left(checkLog(logOf(...lines))).message;
const headerWith = (state: object): object => ({ nodes: [{ id: 1, ...state }, 2, 3] });

describe("a state in the paper's terms", () => {
  it("has the fields of Figure 2, in the header and at a restart", () => {
    const state = { currentTerm: 2, votedFor: 3, log: [{ term: 1, command: "x" }], commitIndex: 1, lastApplied: 1 };
    for (const log of [logOf(headerWith(state)), logOf(HEADER, { node: 1, state })]) {
      const { applied, commit, term, vote } = right(foldLog(log)).get(1)!;
      assertEquals({ applied, commit, term, vote }, { applied: 1, commit: 1, term: 2, vote: O.some(3) });
    }
    for (const votedFor of [null, -1]) {
      assertEquals(right(foldLog(logOf(headerWith({ votedFor })))).get(1)?.vote, O.none);
    }
  });

  it("may be a leader, which replicates and commits without a violation", () => {
    for (const role of [{ role: "leader" }, { role: "Leader" }, { state: "LEADER" }]) {
      const log = logOf(
        headerWith({ term: 1, ...role }),
        { node: 1, type: "Propose", entries: ["x"] },
        { ...APPEND, entries: ["x"] },
        { type: "AppendEntriesResponse", from: 2, to: 1, term: 1, success: true },
      );
      assertEquals(right(checkLog(log)).violations, []);
      assertEquals(right(foldLog(log)).get(1)?.commit, 1);
    }
  });

  it("may be a candidate, which has its own vote", () => {
    const log = logOf(headerWith({ currentTerm: 1, role: "candidate" }), ELECTION[3]);
    assertEquals(right(checkLog(log)).violations, []);
    assertEquals(right(foldLog(log)).get(1)?.role, "leader");
  });

  it("is refused with a reason that needs no knowledge of the reducer", () => {
    const reasons: readonly (readonly [object, string])[] = [
      [{ role: "boss" }, 'expected "follower", "candidate" or "leader", got "boss"'],
      [{ role: "leader" }, "currentTerm must be at least 1"],
      [{ role: "leader", term: 1, votedFor: 2 }, "a leader has voted for itself, so votedFor must be 1"],
      [{ role: "leader", term: 1, nextIndex: [1, 1] }, "learns nextIndex and matchIndex from responses"],
      [{ votedFor: "b" }, 'votedFor must be a node id or null, got "b"'],
      [{ voted_for: 2 }, 'Did you mean "votedFor"?'],
      [{ term: 1, currentTerm: 2 }, 'it means the same as "term"'],
      [{ colour: "red" }, "The usual ones are id, role, currentTerm, votedFor"],
    ];
    for (const [state, reason] of reasons) assertStringIncludes(errorOf(headerWith(state)), reason);
    assertStringIncludes(errorOf({ nodes: [1, 2, { id: 2 }] }), '"nodes" lists node 2 twice');
  });

  it("does not make the log of another implementation a native one", () => {
    const request = { term: 1, candidateId: 1, lastLogIndex: 0, lastLogTerm: 0 };
    const rpc = { from: 1, to: 2, request, response: { term: 1, voteGranted: true } };
    const log = logOf({ node: 1, state: { role: "candidate", currentTerm: 1 } }, rpc);
    assertEquals(right(checkLog(log)).format, "figure-2");
  });
});

describe("the error for a message", () => {
  it("suggests the type that was meant", () => {
    const meant = {
      RequestVoet: "RequestVote",
      VoteRequest: "RequestVote",
      VoteResponse: "RequestVoteResponse",
      ApendEntries: "Append",
      AppendEntry: "Append",
      AppendEntriesResponce: "AppendResponse",
      ELECTION_TIMEOUT: "Campaign",
      ClientRequest: "Propose",
      Hearbeat: "Heartbeat",
    };
    for (const [type, suggestion] of Object.entries(meant)) {
      assertStringIncludes(errorOf(HEADER, { node: 1, type }), `type "${type}". Did you mean "${suggestion}"`);
    }
  });

  it("lists only the usual types if none is similar", () => {
    for (const type of ["Crash", "Ping", "", 7, "x".repeat(100_000)]) {
      const error = errorOf(HEADER, { node: 1, type });
      assertStringIncludes(error, "The usual types are Campaign (an election timeout)");
      assert(!error.includes("Persisted"), error);
    }
  });

  it("gives the paper's name of an invalid field", () => {
    assertStringIncludes(errorOf(HEADER, { ...APPEND, prevLogIndex: -1 }), "calls this field prevLogIndex");
    assertStringIncludes(errorOf(HEADER, { ...APPEND, leaderCommit: "x" }), "calls this field leaderCommit");
    assertStringIncludes(errorOf(HEADER, { ...ELECTION[3], granted: undefined }), "calls this field voteGranted");
  });
});

describe("the fold", () => {
  it("gives the reason for each refusal", () => {
    const header = { nodes: [1, { id: 2, term: 2, log: ["a"] }, 3], options: { preVote: true } };
    const request = { from: 1, to: 2, term: 3 };
    const reasons: readonly (readonly [object, string])[] = [
      [{ ...request, type: "RequestVote" }, "refused: node 1's log (0/0) is less up to date than its own (1/2)"],
      [{ ...request, type: "RequestPreVote" }, "refused: node 1's log (0/0) is less up to date than its own (1/2)"],
      [{ ...request, type: "RequestPreVote", term: 1 }, "refused: it is already in term 2"],
      [APPEND, ": it is already in term 2"],
      [{ ...APPEND, term: 3, prevLogIndex: 4, prevLogTerm: 3 }, ": prevLogIndex is 4, but its log ends at index 1"],
      [{ ...APPEND, term: 3, prevLogIndex: 1, prevLogTerm: 3 }, ": prevLogTerm is 3, but its entry 1 has term 2"],
    ];
    for (const [message, reason] of reasons) {
      const [reader, fold, summary] = [new LogReader("log"), new LogFold("instant"), new LogSummary()];
      const events = [header, message].flatMap((line) => reader.take(JSON.stringify(line)));
      for (const step of events.flatMap((event) => fold.take(event))) summary.take(step, true);
      assertStringIncludes(summary.fold[0].sent.join(), reason);
    }
  });
});

describe("the note on the first line that differs from the reducer", () => {
  const propose = { node: 1, type: "Propose", entries: ["x=1"] };
  const differences: Readonly<Record<string, readonly [readonly object[], string]>> = {
    "a forgotten no-op": [
      [propose, { ...APPEND, entries: ["x=1"] }],
      'entry 1 is "x=1" of term 1, but the reducer has the empty entry (no-op) there',
    ],
    "another command": [[propose, { ...APPEND, entries: ["", "y=22"] }], 'but the reducer has "x=1" of term 1 there'],
    "a command that nobody proposed": [[{ ...APPEND, entries: ["", "x=1"] }], 'each command needs a "Propose"'],
    "the paper's heartbeat": [[{ ...APPEND, entries: [] }], "without entries is the paper's heartbeat"],
    "a heartbeat without a tick": [[{ type: "Heartbeat", from: 1, to: 2, term: 1 }], 'an input of type "Beat"'],
    "a field of a request": [[{ ...APPEND, entries: [""], leaderCommit: 1 }], "leaderCommit 1 instead of 0"],
    "a field of a response": [
      [{ ...APPEND, entries: [""] }, { type: "AppendResponse", from: 2, to: 1, term: 1, matchIndex: 0 }],
      "matchIndex 0 instead of 1",
    ],
  };
  for (const [name, [lines, difference]] of Object.entries(differences)) {
    it(`explains ${name}`, () => {
      assertStringIncludes(right(checkLog(logOf(...ELECTION, ...lines))).notes.join("\n"), difference);
    });
  }
});

Deno.test("a harmless difference does not hide a later false acknowledgement", () => {
  const log = logOf(
    headerWith({ currentTerm: 2, role: "leader", log: [{ term: 1, command: "a" }, "b"] }),
    { ...APPEND, term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: ["b"] },
    { type: "AppendEntriesResponse", from: 2, to: 1, term: 2, success: true },
  );
  const notes = right(checkLog(log)).notes.join("\n");
  assertStringIncludes(notes, "Its entries match the leader's log");
  assertStringIncludes(notes, "Line 3 has the opposite of the reducer's answer");
  assertStringIncludes(notes, "success true instead of false");
});

Deno.test("terms and indexes may be quoted", () => {
  const quoted = logOf(...ELECTION, { ...APPEND, entries: ["1"] }).replaceAll(/:(\d+)/g, ':"$1"');
  assertEquals(foldLog(quoted), foldLog(logOf(...ELECTION, { ...APPEND, entries: ["1"] })));
  assertEquals(right(foldLog(quoted)).get(1)?.role, "leader");
});

Deno.test("a shell's numbered lines are complete as an indented array", () => {
  const log = recordLog({ numbered: true });
  const node = emptyNode(1);
  log.step({ ...node, options: tagShell({ ...node.options }, "startHost") }, { type: "Campaign" });
  const array = JSON.stringify(log.lines.map((line) => JSON.parse(line)), null, 2);
  assertStringIncludes(array, '"host": "startHost"');
  assertEquals(right(checkLog(array)).verdict, "passed");
});
