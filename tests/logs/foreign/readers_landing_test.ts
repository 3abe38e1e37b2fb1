/** Reading the logs of TinyKV and etcd. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import fc from "fast-check";
import * as E from "fp-ts/lib/Either.js";
import { ForeignReader } from "../../../effects/logs/foreign/formats/foreign_reader.ts";
import { checkLog, Message } from "../../../effects/logs/public.ts";
import { translateLogs } from "../../../effects/debugger/open/translate_log.ts";
import { buildTimeline } from "../../../effects/debugger/public.ts";
import { stepAtLine } from "../../../effects/debugger/timeline/step_at_line.ts";
import type { LogEvent } from "../../../effects/logs/events/log_event.ts";
import { LineRestorer } from "../../../effects/logs/lines/restore_lines.ts";
import { right } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { etcdElection, etcdStart, hashicorpElection, hashicorpStart, RAFT_RS, TRANSCRIPT } from "./samples.ts";
import { RELEASE } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

/** One append in every format. Its second entry holds the bytes `>}"` and 0xff. */
const APPENDS = [
  '{"msg_type":3,"to":2,"from":1,"term":4,"log_term":3,"index":7,"entries":[{"term":4,"index":8},{"term":4,"index":9,"data":"Pn0i/w=="}],"commit":6,"own":[1]}',
  '{"type":3,"to":2,"from":1,"term":4,"logTerm":3,"index":7,"entries":[{"Term":4,"Index":8,"Type":0},{"Term":4,"Index":9,"Data":"Pn0i/w=="}],"commit":6,"responses":null}',
  'msg_type:MsgAppend to:2 from:1 term:4 log_term:3 index:7 entries:<term:4 index:8 > entries:<term:4 index:9 data:">}\\"\\377" > commit:6 ',
  'type:MsgApp  to:2  from:1  term:4  logTerm:3  index:7  entries:{Term:4  Index:8}  entries:{Term:4  Index:9  Data:">}\\"\\xff"}  commit:6',
  '{MsgType:MsgAppend To:2 From:1 Term:4 LogTerm:3 Index:7 Entries:[term:4 index:8  term:4 index:9 data:">}\\"\\377" ] Commit:6 Snapshot:<nil> Reject:false XXX_NoUnkeyedLiteral:{} XXX_unrecognized:[] XXX_sizecache:0}',
  "{Type:MsgApp To:2 From:1 Term:4 LogTerm:3 Index:7 Entries:[{Term:4 Index:8 Type:EntryNormal Data:[]} {Term:4 Index:9 Type:EntryNormal Data:[62 125 34 255]}] Commit:6 Vote:0 Snapshot:<nil> Reject:false Context:[]}",
];

const SNAPSHOTS = [
  '{"msg_type":7,"to":2,"from":1,"term":4,"snapshot":{"metadata":{"conf_state":{"nodes":[1,2]},"index":9,"term":3}}}',
  "type:MsgSnap to:2 from:1 term:4 snapshot:<metadata:<conf_state:<voters:1 voters:2 > index:9 term:3 > > ",
  '{MsgType:MsgSnapshot To:2 From:1 Term:4 Index:0 Snapshot:data:"x" metadata:<conf_state:<nodes:1 > index:9 term:3 >  Reject:false}',
];

const ELECTION = [
  "msg_type:MsgRequestVote to:2 from:1 term:1 ",
  "msg_type:MsgRequestVoteResponse to:1 from:2 term:1 ",
  "msg_type:MsgAppend to:2 from:1 term:1 entries:<term:1 index:1 > ",
  "msg_type:MsgAppendResponse to:1 from:2 term:1 index:1 ",
  "msg_type:MsgRequestVote to:3 from:1 term:4 log_term:1 index:1 ",
  "msg_type:MsgRequestVoteResponse to:1 from:3 ",
];

function trace(name: string, nid: string, msg?: object): string {
  return JSON.stringify({ msg: "trace", event: { name, nid, state: { term: 2, vote: "0", commit: 0 }, msg } });
}

const TRACE = [
  trace("InitState", "1"),
  trace("ReceiveAppendEntriesRequest", "2", {
    type: "MsgApp",
    term: 2,
    from: "1",
    to: "2",
    entries: 2,
    logTerm: 1,
    index: 3,
  }),
  trace("Ready", "2"),
  trace("BecomeLeader", "3"),
];

function read(line: string): Message | null {
  const events: LogEvent[] = [];
  const restorer = new LineRestorer((saved) => events.push(...new ForeignReader().take(saved.text, saved)), Infinity);
  restorer.push(line);
  restorer.finish();
  const [event] = events;
  return event?.happened.kind === "message" ? event.happened.message : null;
}

describe("foreign log reader", () => {
  it("reads the same message from every format, after prefixes and inside structured logs", () => {
    const expected = right(
      Message.decode({
        type: "Append",
        from: 1,
        to: 2,
        term: 4,
        prev: { index: 7, term: 3 },
        commit: 6,
        entries: ["", { data: { base64: "Pn0i/w==" } }],
      }),
    );
    for (const text of APPENDS) {
      for (
        const line of [
          text,
          `2026/01/31 12:00:00.123456 raft.go:109: [info] {"id":2} term:9 step ${text}`,
          `\x1b[0;37m[info] ${text}\x1b[0m`,
          JSON.stringify({ level: "info", msg: text }),
          text.replaceAll(" ", "\u00a0"),
        ]
      ) assertEquals(read(line), expected, line);
    }
    assertEquals(read(`level=INFO m=${JSON.stringify(APPENDS[2])}`), expected);
  });

  it("reads snapshots, omitted zero values and dialect-specific type numbers", () => {
    for (const message of SNAPSHOTS.map(read)) {
      assertEquals(message?.type === "InstallSnapshot" && [message.snapshot.index, message.snapshot.term], [9, 3]);
    }
    assertEquals(['{"to":4,"from":4}', "12:00:00 to:2 from:2 "].map((line) => read(line)?.type), [
      "Campaign",
      "Campaign",
    ]);
    assertEquals(["msg_type", "type"].map((name) => read(`{"${name}":12,"to":1,"from":2}`)?.type), [
      "TimeoutNow",
      undefined,
    ]);
  });

  it("skips and counts unrelated lines, whatever their bytes", () => {
    const text = ['{"type":"info","from":1,"to":2}', "copy to:1 from:2", "", ...ELECTION, "PASS"].join("\r\n");
    const { format, messages, skippedLines, skippedRules } = right(
      checkLog(Uint8Array.of(0x41, 0xff, 10, ...new TextEncoder().encode(text))),
    );
    assertEquals([format, messages, skippedLines, skippedRules], ["tinykv", 6, 4, []]);
  });

  it("names the supported formats if there is no message", () => {
    const result = checkLog("hello\nworld");
    assertMatch(E.isLeft(result) ? result.left.message : "", /no Raft messages found.*TinyKV.*etcd/);
  });

  it("distinguishes 64-bit node ids", () => {
    const lines = ["0", "1"].map((last) => `{"type":8,"to":1,"from":1027665774393297543${last},"term":2}`);
    assertEquals(
      right(checkLog(lines)).violations[0].message,
      "nodes 8e9e05c521646946 and 8e9e05c521646947 both lead term 2",
    );
  });

  it("checks each test of go test -v separately", () => {
    const other = "msg_type:MsgHeartbeat to:1 from:3 term:1";
    assertEquals(right(checkLog(["=== RUN   A", ...ELECTION, "=== RUN   B", "=== RUN   C", other])).violations, []);
    assertEquals(right(checkLog([...ELECTION, other])).violations[0].rule, "two-leaders");
  });

  it("checks an etcd trace", () => {
    const { format, violations: [{ line, rule }] } = right(checkLog(TRACE));
    assertEquals([format, line, rule], ["etcd-trace", 4, "two-leaders"]);
  });

  it("removes terminal escapes from excerpts", () => {
    const [{ text }] = right(checkLog([...ELECTION, "\x1b[2J type:MsgHeartbeat to:1 from:3 term:1"])).violations;
    assertEquals(text, " [2J type:MsgHeartbeat to:1 from:3 term:1");
  });

  it("infers timeouts for the timeline without inventing restarts", async () => {
    const timeline = right(await buildTimeline(await translateLogs([{ name: "log", open: () => [ELECTION] }])));
    const { commit, role, term } = timeline.state(timeline.length).get(1)!;
    assertEquals([role, term, commit, timeline.runs.length], ["leader", 4, 1, 3]);
    const { cause, message } = timeline.step(stepAtLine(timeline, 5));
    assertEquals([message.type, timeline.step(cause!).message.type], ["RequestVote", "Campaign"]);
  });
});

describe("malformed logs", () => {
  const NATIVE = [
    '[{"nodes":[1,2,3]}, // header',
    '{"node":1,"type":"Tick","count":12},',
    '{"type":"RequestVoteReply","from":2,"to":1,"term":1,"voteGranted":true}',
    '{"type":"AppendEntries","from":1,"to":2,"term":1,"prevLogIndex":0,"entries":[{"a":1}]}]',
  ];

  const RPCS = [
    "S1 RequestVote &{Term:1 CandidateId:0 LastLogIndex:0 LastLogTerm:-1} &{Term:1 VoteGranted:true}",
    "S0 -> S1 ok=true &{Term:1 PrevLogIndex:0 PrevLogTerm:0 Entries:[{Term:1 Cmd:map[a:(b)]}] LeaderCommit:0} &{Term:1 Success:true}",
    '{"src":"a","dest":"b","body":{"term":2,"prev_log_index":1,"prev_log_term":1,"entries":[{"term":2}],"msg_id":1}}',
    '{"src":"b","dest":"a","body":{"term":2,"success":true,"in_reply_to":1}}',
  ];
  const SAMPLES = [
    APPENDS,
    [...ELECTION, ...SNAPSHOTS],
    TRACE,
    NATIVE,
    RPCS,
    TRANSCRIPT,
    RAFT_RS,
    [etcdStart("a1"), "a1 switched to configuration voters=(1234567 2)", ...etcdElection("a1", "b2", 2)],
    [...hashicorpStart("a"), ...hashicorpElection("a", "b", 2)],
  ];

  /** Any other exception escapes from `checkLog`. */
  function assertHandled(text: string): void {
    const result = checkLog(text);
    assert(E.isRight(result) || result.left.message.startsWith("log:"), text.slice(0, 200));
  }

  it("yield a report or an error after random edits", RELEASE, () => {
    const token = fc.constantFrom(...'{}<>[]()"\\:,=/ \n-0129', "", "null", "999999999999", "18446744073709551615");
    const edits = fc.array(fc.tuple(fc.nat(), fc.nat(3), token), { maxLength: 6 });
    fc.assert(
      fc.property(fc.constantFrom(...SAMPLES), edits, (lines, edits) => {
        assertHandled(
          edits.reduce(
            (text, [at, length, token]) =>
              text.slice(0, at % text.length) + token + text.slice(at % text.length + length),
            lines.join("\n"),
          ),
        );
      }),
      { seed: 1, numRuns: times(6_000, 300) },
    );
  });

  it("yield a timeline for well-formed messages with arbitrary values", async () => {
    const [id, number] = [
      fc.integer({ min: 1, max: 3 }),
      fc.oneof({ arbitrary: fc.nat(3), weight: 12 }, fc.constant(1e14)),
    ];
    const position = fc.record({ index: number, term: number });
    const message = fc.record({
      type: fc.nat(9),
      to: id,
      from: id,
      term: number,
      logTerm: number,
      index: number,
      commit: number,
      reject: fc.boolean(),
      entries: fc.array(position, { maxLength: 2 }),
      snapshot: fc.record({ metadata: position }),
    });
    await fc.assert(
      fc.asyncProperty(fc.array(message), fc.nat(6), async (messages, at) => {
        const lines = ELECTION.toSpliced(at, 0, ...messages.map((one) => JSON.stringify(one)));
        right(await buildTimeline(await translateLogs([{ name: "log", open: () => [lines] }])));
      }),
      { seed: 1, numRuns: times(500, 30) },
    );
  });

  it("do not overflow the stack or backtrack on long, deeply nested lines", RELEASE, () => {
    const n = 20_000;
    for (
      const piece of [
        "a:<",
        "a:[",
        "[",
        '{"a":',
        '"\\',
        " ",
        "type:3 ",
        "to:1 ",
        "{a:",
        "A(",
        "1",
        "a",
        '1/1 EntryNormal "',
      ]
    ) {
      for (
        const start of [
          "",
          "type:MsgApp to:1 from:2 x:",
          "S1 {Term:1 Success:",
          `${TRANSCRIPT[7]} `,
          "[INFO] vote granted ",
        ]
      ) assertHandled(start + piece.repeat(n));
    }
    const deep = `${"[".repeat(n)}${"]".repeat(n)}`;
    for (const field of ["entries", "ticket", "at"]) {
      for (const type of ['2,"to":1', '"Propose"']) assertHandled(`{"type":${type},"${field}":${deep}}`);
    }
  });
});
