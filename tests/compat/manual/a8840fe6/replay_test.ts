// The names of fields that `replay` of 0.9.0 added. Each log has a violation that shows only if its name is read.
import assert from "node:assert/strict";
import { checkLog } from "../../../../effects/replay/message_log/mod.ts";
import { right } from "./world.ts";

function rulesIn(lines: readonly object[]): string[] {
  return right(checkLog(lines.map((line) => JSON.stringify(line)))).violations.map(({ rule }) => rule);
}

function vote(from: number, term: number, response: object = { term, voteGranted: true }): object {
  return { from, to: 3, request: { term, candidateId: from, lastLogIndex: 0, lastLogTerm: 0 }, response };
}

Deno.test("0.9.0: replay reads further names of a response's term and verdict", () => {
  const terms = ["replyTerm", "responseTerm", "respTerm", "myTerm"].map((name) => ({ [name]: 1, voteGranted: true }));
  const verdicts = ["isOk", "isVote", "isVoted", "isAccepted", "voteFor"].map((name) => ({ term: 1, [name]: true }));
  for (const response of [...terms, ...verdicts]) {
    assert.deepEqual(rulesIn([vote(1, 1, response), vote(2, 1, response)]), ["two-votes"], JSON.stringify(response));
  }
});

Deno.test("0.9.0: replay reads further names of an entry's term", () => {
  for (const name of ["entryTerm", "commandTerm", "cmdTerm"]) {
    const append = (to: number, command: string): object => ({
      from: 1,
      to,
      request: { term: 1, prevLogIndex: 0, prevLogTerm: 0, entries: [{ [name]: 1, command }], leaderCommit: 0 },
      response: { term: 1, success: true },
    });
    assert.deepEqual(rulesIn([vote(1, 1), append(2, "milk"), append(3, "milk")]), [], name);
    assert.notDeepEqual(rulesIn([vote(1, 1), append(2, "milk"), append(3, "tea")]), [], name);
  }
});

Deno.test("0.9.0: replay reads a snapshot whose index and term are nested", () => {
  for (const snapshot of [{ index: 1, term: 1 }, { metadata: { index: 1, term: 1 } }]) {
    const lines = [1, 2].map((from) => ({ from, to: 3, type: "InstallSnapshot", term: 1, snapshot }));
    assert.deepEqual(rulesIn(lines), ["two-leaders"]);
  }
});
