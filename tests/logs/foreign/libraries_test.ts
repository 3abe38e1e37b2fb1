/** Reading raft-rs, etcd's transcripts, and the default logs of etcd and hashicorp/raft. */
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { timeOf } from "../../../effects/logs/foreign/formats/timestamp.ts";
import { checkLog } from "../../../effects/logs/public.ts";
import { right } from "../../support/either.ts";
import {
  etcdElection,
  etcdStart,
  eventsIn,
  hashicorpElection,
  hashicorpStart,
  RAFT_RS,
  TRANSCRIPT,
  violationsIn,
} from "./samples.ts";

const [A, B, C] = ["a1b2c3d4e5f60718", "b1b2c3d4e5f60718", "c1b2c3d4e5f60718"];

describe("raft-rs", () => {
  it("has entries without a colon, or as Rust structs", () => {
    const append = (data: string): string =>
      `msg_type: MsgAppend to: 2 from: 1 term: 1 entries {term: 1 index: 1 data: "${data}"}`;
    const derived =
      "Message { msg_type: MsgAppend, to: 3, from: 1, term: 1, entries: [Entry { term: 1, index: 1, data: [97] }], snapshot: None }";
    assertEquals(violationsIn([append("a"), derived]), []);
    assertEquals(violationsIn([append("b"), derived]), ["2 log-matching"]);
  });

  it("logs sends, which get their sender and term from the lines around them", () => {
    assertEquals(eventsIn(RAFT_RS), [
      "4 candidate 7",
      "4 sends RequestVote to 5 term 7",
      "4 gets RequestVoteResponse from 5 term 7",
      "4 leader 7",
      "4 sends Append to 5 term 7 after 52 to 53",
    ]);
    assertEquals(right(checkLog(RAFT_RS)).format, "raft-rs");
  });
});

describe("a message that is understood only in part", () => {
  it("is reported and not used", () => {
    const heartbeat = "msg_type:MsgHeartbeat to:2 from:1 term:1";
    for (
      const line of [
        "msg_type:MsgAppend to:2 from:1 term:1 (2 new) entries:<term:1 index:1 >",
        "msg_type:MsgAppendEntries to:2 from:1 term:1",
        `${heartbeat} ${heartbeat}`,
        "1->2 MsgApp Term:1 Log:1/10 Entries:[1/11 Entry",
      ]
    ) assertMatch(right(checkLog([heartbeat, line])).notes.join(), /1 message .* \(line 2\)/, line);
  });
});

describe("etcd transcripts", () => {
  it("tell sends from deliveries, and join the lines of one message", () => {
    assertEquals(eventsIn(TRANSCRIPT), [
      "1 sends Append to 2 term 2 after 10 to 11",
      "2 gets Append from 1 term 2 after 10 to 12",
      "2 gets InstallSnapshot from 1 term 2",
      "2 sends AppendResponse to 1 term 2 index 10",
    ]);
    assertEquals(violationsIn(TRANSCRIPT), []);
  });
});

describe("etcd's default log", () => {
  const starts = [A, B, C].map((id) => etcdStart(id));
  const cluster = [...starts, ...etcdElection(A, B, 2)];

  it("is read as text or JSON, with decimal or hexadecimal voters", () => {
    const voters = (format: (id: string) => string): string =>
      `${A} switched to configuration voters=(${[A, B].map(format).join(" ")})`;
    assertEquals(
      eventsIn([
        `2026-01-31 12:00:00.000000 I | raft: ${A} became pre-candidate at term 2`,
        JSON.stringify({ level: "info", caller: "raft/raft.go:1", msg: voters((id) => id) }),
        voters((id) => `${BigInt(`0x${id}`)}`),
      ]),
      [`${A} preCandidate 2`, `${A} ${A},${B}`, `${A} ${A},${B}`],
    );
  });

  it("shows a vote for an outdated log, but a pre-vote is no vote", () => {
    const cast = (type: string, index: number): string =>
      `${B} [logterm: 1, index: ${index}, vote: 0] cast ${type} for ${C} [logterm: 1, index: 3] at term 3`;
    assertEquals(violationsIn([...cluster, cast("MsgVote", 4)]), ["10 vote-for-stale-log"]);
    assertEquals(violationsIn([...cluster, ...etcdElection(A, B, 3), cast("MsgPreVote", 4)]), []);
  });

  it("shows a member that lost acknowledged entries", () => {
    const panic = "panic: tocommit(11) is out of range [lastIndex(0)]. Was the raft log corrupted, truncated, or lost?";
    const { violations } = right(checkLog([etcdStart(B), `${A} became follower at term 2`, panic, panic]));
    assertEquals(violations.map(({ message }) => message), [
      `node ${B} acknowledged index 11, but its log now ends at index 0`,
    ]);
  });

  it("may hold a cluster that is created twice, or several groups with the same ids", () => {
    assertEquals(violationsIn([...cluster, ...starts, ...etcdElection(C, B, 2)]), []);
    const inRange = (range: number, lines: readonly string[]): string[] =>
      lines.map((line) => `[n1,s1,r${range}/1] ${line}`);
    assertEquals(
      violationsIn([...inRange(1, etcdElection("1", "2", 6)), ...inRange(2, etcdElection("3", "2", 6))]),
      [],
    );
  });
});

describe("hashicorp/raft's default log", () => {
  const starts = ["a", "b", "c"].flatMap((node) => hashicorpStart(node));

  it("shows a second vote by a server that restarts empty", () => {
    const lines = [
      ...starts,
      ...hashicorpElection("a", "b", 2),
      ...hashicorpStart("b"),
      ...hashicorpElection("c", "b", 2),
    ];
    assertEquals(violationsIn(lines), ["16 two-votes", "17 two-leaders"]);
    assertEquals(violationsIn(lines.slice(0, 15)), []);
  });

  it("may hold a cluster that is created twice", () => {
    assertEquals(
      violationsIn([...starts, ...hashicorpElection("a", "b", 2), ...starts, ...hashicorpElection("c", "b", 2)]),
      [],
    );
  });

  it("may hold a single-server cluster beside another one", () => {
    const single = hashicorpElection("x", "x", 2).filter((line) => !line.includes("granted"));
    assertEquals(violationsIn([...single, ...starts, ...hashicorpElection("a", "b", 2)]), []);
  });

  it("does not guess which of two unnamed candidates got a vote", () => {
    const [first, second] = ["a", "c"].map((node) => hashicorpElection(node, "b", 2, "raft"));
    assertEquals(eventsIn([first[0], second[0], ...first.slice(1)]), ["a candidate", "c candidate", "a leader 2"]);
  });

  it("is read in its JSON and its older form", () => {
    assertEquals(
      eventsIn([
        '{"@level":"info","@message":"entering candidate state","@module":"raft","node":"Node at a:1 [Candidate]","term":5}',
        '{"@level":"error","@message":"failed to make requestVote RPC","@module":"raft","target":{"Suffrage":0,"ID":"x","Address":"b:1"}}',
        "2016/05/02 01:00:14 [INFO] raft: Node at c:1 [Candidate] entering Candidate state in term 5",
        "2016/05/02 01:00:15 [ERR] raft: Failed to make RequestVote RPC to b:1: dial tcp b:1: i/o timeout",
        "2016/05/02 01:00:15 [WARN] raft: Rejecting vote request from b:1 since we have a leader: d:1",
        "2016/05/02 01:00:16 [INFO] raft: Node at c:1 [Leader] entering Leader state",
      ]),
      ["a:1 candidate", "a:1 unreachable", "c:1 candidate", "c:1 unreachable", "c:1 refusedVote", "c:1 leader 5"],
    );
  });
});

describe("timeOf", () => {
  it("reads the times of common loggers", () => {
    for (
      const line of [
        "2026/01/31 12:00:00.250 step",
        "[2026/01/31 20:00:00.250 +08:00] [INFO]",
        "Jan 31 12:00:01 host consul[7]: 2026-01-31T08:30:00.250-0330 [INFO]",
        '{"level":"info","ts":"2026-01-31T12:00:00.250Z","msg":"at 13:00:00.000001"}',
        `{"ts":${Date.UTC(2026, 0, 31, 12) / 1_000}.25}`,
      ]
    ) assertEquals(timeOf(line), Date.UTC(2026, 0, 31, 12, 0, 0, 250), line);
    assertEquals(
      ["Feb  3 01:02:03 host", "I0203 01:02:03.000000 1"].map(timeOf),
      Array(2).fill(Date.UTC(1972, 1, 3, 1, 2, 3)),
    );
    assertEquals(timeOf('step {"AppendedAt":"2026-01-31T12:00:00Z"}'), null);
  });
});
