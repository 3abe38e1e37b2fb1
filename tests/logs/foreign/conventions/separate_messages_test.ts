/** Logs of Rafts whose responses are messages of their own, in the shapes that their authors give them. */
import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { checkLog, foldLog } from "../../../../effects/logs/public.ts";
import { replayLogs } from "../../../../effects/logs/read_log.ts";
import type { LogReport } from "../../../../effects/logs/report/report.ts";
import { describeReport } from "../../../../effects/logs/report/describe_report.ts";
import { right } from "../../../support/either.ts";

type Position = { readonly index: number; readonly term: number };

/** Prints each kind of message. A position is undefined for an empty log, and a match is null for a rejection. */
interface Shape {
  readonly ask: (from: number, to: number, term: number, last?: Position) => string;
  readonly grant: (from: number, to: number, term: number) => string;
  readonly append: (from: number, to: number, term: number, entries: readonly object[], prev?: Position) => string;
  readonly ack: (from: number, to: number, term: number, match: number | null) => string;
}

const json = JSON.stringify;
const EMPTY = { index: 0, term: 0 };

const PLAIN: Shape = {
  ask: (from, to, term, last = EMPTY) => json({ from, to, term, lastLogIndex: last.index, lastLogTerm: last.term }),
  grant: (from, to, term) => json({ from, to, term, voteGranted: true }),
  append: (from, to, term, entries, prev = EMPTY) =>
    json({ from, to, term, prevLogIndex: prev.index, prevLogTerm: prev.term, entries, leaderCommit: 0 }),
  ack: (from, to, term, match) => json({ from, to, term, success: match !== null, matchIndex: match ?? 0 }),
};

function invoke(from: number, to: number, term: number, methodName: string, args: object): string {
  return json({ from, to, term, methodName, args });
}

/** Rust's `{:?}` of a message whose numbers are newtypes. */
function debugged(from: number, to: number, term: number, body: string): string {
  return `${from} -> ${to} Message { term: Term { id: ${term} }, rpc: Some(Kind(Body { ${body} })) }`;
}

function positionOf(side: string, { index, term }: Position): string {
  return `${side}_log_idx: Index { id: ${index} }, ${side}_log_term: Term { id: ${term} }`;
}

/** Counts terms and indexes from 0, so that an empty log is -1 in both. */
function fromZero(line: string): string {
  return json(JSON.parse(line), (key, value) => /term|index|commit/i.test(key) ? value - 1 : value);
}

const SHAPES: Readonly<Record<string, Shape>> = {
  "no type and no candidateId": PLAIN,
  "a first leader in term 0": {
    ask: (...args) => fromZero(PLAIN.ask(...args)),
    grant: (...args) => fromZero(PLAIN.grant(...args)),
    append: (...args) => fromZero(PLAIN.append(...args)),
    ack: (...args) => fromZero(PLAIN.ack(...args)),
  },
  "newtypes, and the term outside of the RPC": {
    ask: (from, to, term, last = EMPTY) => debugged(from, to, term, positionOf("last", last)),
    grant: (from, to, term) => debugged(from, to, term, "vote_granted: true"),
    append: (from, to, term, entries, prev = EMPTY) => {
      const list = entries.map(() => `Entry { term: Term { id: ${term} }, data: b"" }`);
      return debugged(from, to, term, `${positionOf("prev", prev)}, commit: Index { id: 0 }, entries: [${list}]`);
    },
    ack: (from, to, term, match) =>
      debugged(from, to, term, `success: ${match !== null}, match_idx: Index { id: ${match ?? 0} }`),
  },
  "positions that JSON omits while the log is empty": {
    ...PLAIN,
    ask: (from, to, term, lastLog) => json({ from, to, type: "requestVote", term, lastLog }),
    append: (from, to, term, entries, prevEntryId) =>
      json({ from, to, type: "appendEntries", term, prevEntryId, entries, leaderCommit: 0 }),
  },
  "the term outside of the arguments, and a null match for a rejection": {
    ask: (from, to, term, last = EMPTY) =>
      invoke(from, to, term, "onVoteRequest", { lastIndex: last.index, lastTerm: last.term }),
    grant: (from, to, term) => invoke(from, to, term, "onVoteReply", { vote: true }),
    append: (from, to, term, entries, prev = EMPTY) =>
      invoke(from, to, term, "onAppend", { prevIndex: prev.index, prevTerm: prev.term, entries, commit: 0 }),
    ack: (from, to, term, match) => invoke(from, to, term, "onAppendReply", { match }),
  },
  "an arrow, a broadcast that reaches its sender, and the leader's last entry for the previous one": {
    ask: (from, to, term, last = EMPTY) =>
      [to, from].map((one) =>
        `${from} -> ${one} Ask { term: ${term}, candidate: ${from}, last_index: ${last.index}, last_term: ${last.term} }`
      ).join("\n"),
    grant: (from, to, term) => `${from} -> ${to} Vote { term: ${term}, granted: true }`,
    append: (from, to, term, entries, prev = EMPTY) =>
      `${from} -> ${to} Replicate { term: ${term}, leader: ${from}, leader_last_index: ${prev.index}, ` +
      `leader_last_term: ${prev.term}, commit: 0, entries: [${entries.map(() => `Entry { term: ${term} }`)}] }`,
    ack: (from, to, term, match) =>
      `${from} -> ${to} Ack { term: ${term}, ok: ${match !== null}, ack_idx: ${match ?? 0} }`,
  },
};

/** Node 1 leads and replicates one entry to node 2 only. Then `candidate` gets the vote of the other follower. */
function run({ ack, append, ask, grant }: Shape, candidate: 2 | 3): readonly string[] {
  const [entry, voter] = [{ index: 1, term: 1 }, 5 - candidate];
  return [
    ...[2, 3].flatMap((id) => [ask(1, id, 1), grant(id, 1, 1)]),
    append(1, 2, 1, [{ term: 1 }]),
    ack(2, 1, 1, 1),
    append(1, 3, 1, [], entry),
    ack(3, 1, 1, null),
    ask(candidate, voter, 2, candidate === 2 ? entry : undefined),
    grant(voter, candidate, 2),
  ].join("\n").split("\n");
}

function verdictOf(lines: readonly string[]): { violations: string[]; skipped: string[] } {
  const { skippedRules, violations } = right(checkLog(lines));
  return { violations: violations.map(({ rule }) => rule), skipped: skippedRules.map(({ reason }) => reason) };
}

/** Checks the lines as one file for each receiver. */
async function checkPerNode(lines: readonly string[]): Promise<LogReport> {
  const files = [...Map.groupBy(lines, (line) => `${JSON.parse(line).to}.log`)];
  const [{ report }] = await replayLogs(files.map(([name, own]) => ({ name, open: () => [own] })));
  return report;
}

function textOf(lines: readonly string[]): string {
  return describeReport(right(checkLog(lines))).map(({ text }) => text).join("\n");
}

describe("separate messages", () => {
  for (const [name, shape] of Object.entries(SHAPES)) {
    it(`get every rule with ${name}`, () => {
      assertEquals(verdictOf(run(shape, 2)), { violations: [], skipped: [] });
      assertEquals(verdictOf(run(shape, 3)), { violations: ["vote-for-stale-log"], skipped: [] });
    });
  }

  it("are not blamed for positions that the log never shows", () => {
    const { ack, append, ask, grant } = SHAPES["positions that JSON omits while the log is empty"];
    const start = [ask(1, 2, 1), grant(2, 1, 1), append(1, 2, 1, [{ term: 1, command: "a" }]), ack(2, 1, 1, 1)];
    const rest = [append(1, 2, 1, [{ term: 1, command: "b" }]), ack(2, 1, 1, 2)];
    const unshown = verdictOf([...start, ...rest]);
    assertEquals([unshown.violations, unshown.skipped.length > 0], [[], true]);
    const shown = [append(1, 2, 1, [], { index: 1, term: 1 }), ack(2, 1, 1, 1), ask(2, 1, 2), grant(1, 2, 2)];
    assertMatch(textOf([...start, ...shown]), /^Rules skipped.*do not show the candidate's last entry/);
    assertEquals(verdictOf([...start, ...shown]).violations, []);
  });

  it("show that a candidate kept its term if it campaigns with an entry of that term", () => {
    const { violations } = right(checkLog([...run(PLAIN, 2).slice(0, 6), PLAIN.ask(2, 3, 1, { index: 1, term: 1 })]));
    assertMatch(violations[0].cause, /\(1\) The candidate does not increment its term/);
  });

  it("may reject an old term with a message that has no other content", () => {
    const shape = SHAPES["the term outside of the arguments, and a null match for a rejection"];
    const lines = [...run(shape, 2), shape.append(1, 3, 1, []), invoke(3, 1, 2, "onReject", {})];
    assertEquals(verdictOf(lines), { violations: [], skipped: [] });
  });

  it("count terms from 0 in every node's file if one file shows it, and the report says so", async () => {
    const { ack, append, ask, grant } = SHAPES["a first leader in term 0"];
    const first = [ask(1, 2, 1), grant(2, 1, 1), append(1, 2, 1, [{ term: 1 }]), ack(2, 1, 1, 1)];
    const report = await checkPerNode([...first, ask(2, 3, 2, { index: 1, term: 1 }), grant(3, 2, 2)]);
    assertEquals([report.violations, report.skippedRules], [[], []]);
    assertMatch(report.notes.join(), /counts terms from 0/);
  });

  it("get the true reason if one file per node does not show which append a response answers", async () => {
    const { ack, append, ask, grant } = PLAIN;
    const lines = [1, 2].flatMap((term) => {
      const [leader, follower, prev] = [term, 3 - term, { index: 2 * term - 2, term: term - 1 }];
      const peers = [follower, 3];
      return [
        ...peers.flatMap((id) => [ask(leader, id, term, prev), grant(id, leader, term)]),
        ...[prev, { index: prev.index + 1, term }].flatMap((prev) =>
          peers.flatMap((id) => [
            append(leader, id, term, [{ term }], prev).replace('"leaderCommit":0', `"leaderCommit":${prev.index}`),
            ack(id, leader, term, prev.index + 1),
          ])
        ),
      ];
    });
    assertEquals((await checkPerNode(lines)).skippedRules, []);
    const bare = await checkPerNode(lines.map((line) => line.replace(/,"matchIndex":\d+/, "")));
    assertEquals(bare.violations, []);
    for (const { reason, remedy } of bare.skippedRules) {
      assertMatch(`${reason}. ${remedy}`, /no matchIndex.*add matchIndex/);
    }
    assertNotEquals(bare.skippedRules, []);
  });

  it("are not said to be missing if they are logged under unknown names", () => {
    const renamed = (name: string): readonly string[] => run(PLAIN, 2).map((line) => line.replace(name, "other"));
    const typed = renamed("prevLogIndex").map((line) => line.replace('"other"', '"type":"AppendEntries","other"'));
    assertMatch(textOf(typed), /^Rules skipped.*line 5 is unreadable.*field names/);
    assertMatch(textOf(renamed("lastLogIndex")), /^Rules skipped.*missing or not recognized.*field names/);
  });

  it("get the true reason for a partial check if term 0 is both a leader's and that of an empty log", () => {
    const { ack, append, ask, grant } = PLAIN;
    const lines = [ask(1, 2, 0), grant(2, 1, 0), append(1, 2, 0, [{ term: 0 }]), ack(2, 1, 0, 1)];
    assertMatch(textOf(lines), /^Rules skipped.*a node leads term 0.*Log -1 as the lastLogTerm/);
  });

  it("are folded by the reducer if every line is valid in the native format, as in 0.4.0", () => {
    const request = { type: "RequestVote", from: 2, to: 1, term: 1, candidateId: 2, lastLogIndex: 0, lastLogTerm: 0 };
    const lines = [json(request), json({ type: "Campaign", node: 1 })];
    assertEquals(right(checkLog(lines)).format, "raftfold");
    assertEquals(right(foldLog(lines.join("\n"))).get(1)?.term, 2);
    assertEquals(right(checkLog([json(request), "node 1 votes"])).format, "figure-2");
  });
});

describe("a response that says only success", () => {
  const { append, ask, grant } = PLAIN;
  const answer = (from: number, to: number, term: number, success = true): string => json({ from, to, term, success });
  const withFields = (line: string, fields: object): string => json({ ...JSON.parse(line), ...fields });
  const entry = [{ term: 1 }];
  const start = [ask(1, 2, 1), grant(2, 1, 1), ask(1, 3, 1), grant(3, 1, 1), append(1, 2, 1, entry), answer(2, 1, 1)];
  const second = append(1, 2, 1, entry, { index: 1, term: 1 });
  const third = append(1, 2, 1, entry, { index: 2, term: 1 });

  it("is no vote if it may answer an unrecognized request", () => {
    const unknown = append(1, 3, 1, []).replaceAll("prevLog", "anchor");
    for (const vote of [grant, answer]) {
      for (const hasIds of [false, true]) {
        const call = (id: number, request: string, ...responses: string[]): string[] =>
          hasIds
            ? [withFields(request, { msgId: id }), ...responses.map((line) => withFields(line, { inReplyTo: id }))]
            : [request, ...responses];
        const split = [...call(1, ask(1, 2, 1), vote(2, 1, 1)), ...call(2, ask(3, 2, 1))];
        for (const refusals of [[], [vote(3, 1, 1).replace("true", "false")]]) {
          const lines = [...split, ...call(3, ask(1, 3, 1), ...refusals), ...call(4, unknown, answer(3, 1, 1))];
          assertEquals(verdictOf(lines).violations, [], lines.join("\n"));
        }
        assertEquals(verdictOf([...split, ...call(3, ask(1, 3, 1), vote(3, 1, 1))]).violations, ["two-votes"]);
      }
    }
  });

  it("blames no follower if it may be a duplicate in place of a late or lost rejection", () => {
    const copy = answer(2, 1, 1);
    const last = { index: 1, term: 1 };
    const ends = [
      [third, copy, answer(2, 1, 1, false)],
      [third, copy],
      [second, copy, ask(2, 3, 2, last)],
      [append(1, 3, 1, entry), ask(3, 2, 2, last), second, copy, grant(2, 3, 2)],
    ];
    for (const end of ends) {
      assertEquals(verdictOf([...start, ...end]).violations, [], end.join("\n"));
      assertMatch(textOf([...start, ...end]), /add matchIndex/);
    }
  });

  it("still proves what one duplicate does not explain", () => {
    const ack = answer(2, 1, 1);
    assertEquals(verdictOf([...start, second, ack, third, ack]), { violations: [], skipped: [] });
    assertEquals(verdictOf([...start, third, ack, third, ack]).violations, ["false-ack"]);
    assertEquals(verdictOf([...start, second, ack, ask(2, 3, 2)]).violations, ["acked-entry-lost"]);
    assertEquals(verdictOf([...start, second, ack, ask(3, 2, 2), grant(2, 3, 2)]).violations, ["vote-for-stale-log"]);
  });
});

describe("a failed test", () => {
  it("is the marked one whose full name ends with the title that the runner prints", () => {
    const lines = ["raftfold: test cluster elects a leader", ...run(PLAIN, 2), "    ✕ elects a leader (5 ms)"];
    assertMatch(textOf(lines), /1 test: 1 failed/);
  });

  it("is checked once, although pytest prints its captured log records again", () => {
    const live = ["a.py::test_a ", ...run(PLAIN, 2), "FAILED"];
    const report = ["____ test_a ____", "------ Captured log call ------"];
    const captured = run(PLAIN, 3).map((line) => `WARNING  raft:raft.py:9 ${line}`);
    assertEquals(verdictOf([...live, ...report, ...captured]), { violations: [], skipped: [] });
    assertEquals(verdictOf(["a.py::test_a FAILED", ...report, ...captured]).violations, ["vote-for-stale-log"]);
  });

  it("gets a hint about the election timer, although some terms end before their first heartbeat", () => {
    const { ack, append, ask, grant } = PLAIN;
    const hintsAfter = (terms: number): string[] => {
      const lines = Array.from({ length: terms }, (_, i) => {
        const [term, leader] = [i + 1, i % 3 + 1];
        const peers = [1, 2, 3].filter((id) => id !== leader);
        const round = peers.flatMap((id) => [append(leader, id, term, []), ack(id, leader, term, 0)]);
        const election = peers.flatMap((id) => [ask(leader, id, term), grant(id, leader, term)]);
        return [...election, ...Array.from({ length: i % 3 === 1 ? 1 : 6 }, () => round).flat()];
      });
      return right(checkLog(["a.py::test_a ", ...lines.flat(), "FAILED"])).hints.map(({ kind }) => kind);
    };
    assertEquals(hintsAfter(10), ["campaigns-despite-heartbeats"]);
    assertEquals(hintsAfter(7), []);
  });

  it("does not blame a candidate for votes that arrive after a later term has reached it", () => {
    const { ask, grant } = PLAIN;
    const hintsOf = (...lines: string[]): string[] =>
      right(checkLog(["a.py::test_a ", ask(1, 2, 1), ...lines, "FAILED", "E   AssertionError: no leader"])).hints.map((
        { kind },
      ) => kind);
    assertEquals(hintsOf(grant(2, 1, 1), ask(3, 1, 2)), ["votes-without-leader"]);
    assertEquals(hintsOf(ask(3, 1, 2), grant(2, 1, 1)).includes("votes-without-leader"), false);
  });

  it("gets a hint about the election timer if voters refuse an outdated candidate for long, and never campaign", () => {
    const { ask } = PLAIN;
    const refuse = (from: number, to: number, term: number): string => json({ from, to, term, voteGranted: false });
    const stale = [3, 4, 5, 6, 7, 8].flatMap((term) => [1, 2].flatMap((id) => [ask(3, id, term), refuse(id, 3, term)]));
    const start = [...run(PLAIN, 2).slice(0, 8), ask(2, 1, 2, { index: 1, term: 1 }), refuse(1, 2, 2)];
    const { hints } = right(checkLog(["a.py::test_a ", ...start, ...stale, "FAILED"]));
    assertEquals(hints.map(({ kind }) => kind), ["votes-refused"]);
    assertMatch(hints[0].cause, /refused vote request must not reset the election timer/);
  });

  it("has its error quoted however deeply pytest indents it", () => {
    const report = ["FAILED", "____ test_a ____", `E${" ".repeat(15)}KeyError: 4`, "raft.py:7: KeyError"];
    assertMatch(textOf(["a.py::test_a ", ...run(PLAIN, 2), ...report]), /raft\.py:7: KeyError: 4/);
  });
});
