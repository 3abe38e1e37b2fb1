/** Each hint appears for its pattern, and not for the similar log of a healthy run. */
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { checkLog, recordLog } from "../../../effects/logs/public.ts";
import { HostCluster } from "../../host/host_cluster.ts";
import { right } from "../../support/either.ts";
import { etcdElection, etcdStart, hashicorpElection, hashicorpStart } from "../foreign/samples.ts";

type Lines = readonly string[];

function hintsIn(lines: Lines): Lines {
  return right(checkLog(lines)).hints.map(({ kind }) => kind);
}

function repeat(count: number, lines: (i: number) => Lines): Lines {
  return Array.from({ length: count }, (_, i) => lines(i + 1)).flat();
}

function inTest(outcome: "PASS" | "FAIL", lines: Lines): Lines {
  return ["=== RUN   TestRaft", ...lines, `--- ${outcome}: TestRaft (0.00s)`];
}

function message(type: string, from: number, to: number, term: number, rest = ""): string {
  return `msg_type:Msg${type} to:${to} from:${from} term:${term} ${rest}`;
}

function exchange(type: string, from: number, to: number, term: number, request = "", response = ""): Lines {
  return [message(type, from, to, term, request), message(`${type}Response`, to, from, term, response)];
}

function elect(leader: number, term: number, last = ""): Lines {
  return [1, 2, 3].filter((id) => id !== leader).flatMap((id) => exchange("RequestVote", leader, id, term, last));
}

/** Leader 1 of term 1 sends entry `index`. */
function replicate(to: number, index: number, commit = index - 1): Lines {
  const append = `log_term:${Math.min(1, index - 1)} index:${
    index - 1
  } entries:<term:1 index:${index} > commit:${commit}`;
  return exchange("Append", 1, to, 1, append, `index:${index}`);
}

function heartbeats(count: number, to: number, commit = 0, leader = 1, term = 1): Lines {
  return repeat(count, () => exchange("Heartbeat", leader, to, term, `commit:${commit}`));
}

const HEALTHY: Lines = [...elect(1, 1), ...replicate(2, 1), ...replicate(3, 1), ...heartbeats(1, 2, 1)];

describe("hints about elections", () => {
  it("name split votes, unless a leader follows", () => {
    const split = repeat(
      6,
      (term) => [[1, 2], [2, 1]].flatMap(([a, b]) => exchange("RequestVote", a, b, term, "", "reject:true")),
    );
    assertEquals(hintsIn(split), ["split-votes"]);
    assertEquals(hintsIn([...split, ...elect(1, 7), ...heartbeats(1, 2, 0, 1, 7)]), []);
  });

  it("name campaigns despite heartbeats, but not those after the leader is cut off", () => {
    const terms = (isReachable: boolean, count = 8, beats = (_term: number): number => 4): Lines =>
      repeat(count, (term) => {
        const [leader, previous, other] = [0, 2, 1].map((offset) => 1 + (term + offset) % 3);
        const voters = isReachable ? [other, previous] : [other];
        return [
          ...voters.flatMap((id) => exchange("RequestVote", leader, id, term)),
          ...repeat(beats(term), () => [other, previous].flatMap((id) => heartbeats(1, id, 0, leader, term))),
        ];
      });
    assertEquals(hintsIn(terms(true)), ["campaigns-despite-heartbeats"]);
    assertEquals(hintsIn(terms(false)), []);
    const someShort = (term: number): number => term % 3 === 0 ? 1 : 4;
    assertEquals([10, 40].map((count) => hintsIn(terms(true, count, someShort))), [[], [
      "campaigns-despite-heartbeats",
    ]]);
  });

  it("name leaders that send no heartbeats", () => {
    const lines = repeat(7, (term) => [...elect(1 + term % 2, term), ...exchange("Append", 1 + term % 2, 3, term)]);
    assertEquals(hintsIn(lines), ["no-heartbeats"]);
  });

  it("name vote requests that arrive and get no answer", () => {
    const asks = (term: number): Lines => ["to:1 from:1", ...[2, 3].map((id) => message("RequestVote", 1, id, term))];
    assertEquals(hintsIn(repeat(6, asks)), ["unanswered-requests"]);
    assertEquals(hintsIn(asks(1)), []);
    assertEquals(hintsIn(inTest("FAIL", asks(1))), ["unanswered-requests"]);
  });

  it("name a majority that makes no leader", () => {
    assertEquals(hintsIn(repeat(3, (term) => elect(1, term))), ["votes-without-leader"]);
    assertEquals(hintsIn(elect(1, 1)), []);
  });

  it("name a refusal that nothing explains", () => {
    const refused = [1, 3].flatMap((id) => exchange("RequestVote", 2, id, 2, "log_term:1 index:1", "reject:true"));
    const [{ kind, message }] = right(checkLog(inTest("FAIL", [...HEALTHY, ...refused]))).hints;
    assertEquals(kind, "votes-refused");
    assertMatch(message, /node 3 refuses, although/);
  });

  it("name a leader that ignores a higher term", () => {
    const told = [...HEALTHY, message("HeartbeatResponse", 2, 1, 2)];
    assertEquals(hintsIn([...told, ...heartbeats(20, 3, 1)]), ["stale-leader"]);
    assertEquals(hintsIn([...told, ...heartbeats(3, 3, 1)]), []);
  });
});

describe("hints about replication", () => {
  it("do not miss answers that the log cannot show", () => {
    const beats = repeat(20, () => [message("Heartbeat", 1, 3, 1)]);
    assertEquals(hintsIn(beats), []);
    assertEquals(
      hintsIn([...HEALTHY, ...beats.flatMap((beat) => [beat, "{MsgType:MsgHeartbeatResponse To:1 Fr"])]),
      [],
    );
  });

  it("name a lagging follower that gets no append, and quote its lines", () => {
    const lagging = [...HEALTHY, ...replicate(2, 2), ...heartbeats(1, 2, 2), ...heartbeats(1, 3, 1)];
    const [{ evidence, kind }] = right(checkLog(inTest("FAIL", lagging))).hints;
    assertEquals([kind, evidence.map(({ text }) => text)], [
      "lagging-follower",
      [7, 10, 15].map((i) => lagging[i].trim()),
    ]);
    for (const lines of [lagging, inTest("PASS", lagging), inTest("FAIL", [...lagging, ...replicate(3, 2, 2)])]) {
      assertEquals(hintsIn(lines), []);
    }
  });

  it("do not deny an append that was sent and lost, or that may be on an unreadable line", () => {
    const lagging = [...HEALTHY, ...replicate(2, 2), ...heartbeats(1, 2, 2), ...heartbeats(1, 3, 1)];
    const [append] = replicate(3, 2, 2);
    for (const line of [`raft-sent id=1 ${append}`, append.slice(0, 12)]) {
      assertEquals(hintsIn(inTest("FAIL", [...lagging, line])), [], line);
    }
  });

  it("name a leader without an entry of its term", () => {
    const second = [
      ...elect(1, 1),
      ...replicate(2, 1),
      ...elect(2, 2, "log_term:1 index:1").slice(2),
      ...exchange("Append", 2, 3, 2, "entries:<term:1 index:1 >", "index:1"),
    ];
    assertEquals(hintsIn([...second, ...heartbeats(12, 3, 0, 2, 2)]), ["no-entry-of-term"]);
    assertEquals(hintsIn(second), []);
  });

  it("name a commit index that stays behind the majority", () => {
    const acked = [...HEALTHY, ...replicate(2, 2), ...replicate(3, 2)];
    assertEquals(hintsIn([...acked, ...heartbeats(12, 2, 1)]), ["commit-stalled"]);
    assertEquals(hintsIn([...acked, ...heartbeats(12, 2, 2)]), []);
  });

  it("name a leader that hears from a minority", () => {
    const five = [...HEALTHY, ...[4, 5].flatMap((id) => exchange("RequestVote", 1, id, 1)), ...replicate(2, 2)];
    assertEquals(hintsIn([...five, ...heartbeats(20, 2, 1)]), ["no-quorum"]);
  });

  it("tell endless rejections from lost data, and from a leader that backs up", () => {
    const rejected = (
      index: (i: number) => number,
    ): Lines => [
      ...HEALTHY,
      ...repeat(10, (i) => exchange("Append", 1, 3, 1, `log_term:1 index:${index(i)} commit:1`, "reject:true")),
    ];
    assertEquals([() => 5, () => 1, (i: number) => 20 - i].map((index) => hintsIn(rejected(index))), [
      ["appends-rejected"],
      ["lost-data"],
      [],
    ]);
  });

  it("blame a lost entry only on what has reached the follower since", () => {
    const causeAfter = (...between: Lines): string => {
      const rejections = repeat(5, () => exchange("Append", 1, 3, 1, "log_term:1 index:2 commit:1", "reject:true"));
      const lines = [...HEALTHY, ...replicate(3, 2), ...between, ...rejections];
      return right(checkLog(inTest("FAIL", lines))).hints.find(({ kind }) => kind === "lost-data")?.cause ?? "";
    };
    const snapshot = message("Snapshot", 1, 3, 1, "snapshot:<metadata:<index:1 term:1 > >");
    assertMatch(causeAfter(snapshot), /^Possibly this: A snapshot removes acknowledged entries/);
    assertMatch(causeAfter(...replicate(3, 1)), /^Possibly this: A follower deletes entries that do not conflict/);
    const rejected = exchange("Append", 1, 3, 1, "log_term:1 index:1 commit:1", "reject:true");
    for (const between of [[], rejected]) {
      assertMatch(
        causeAfter(...between),
        /^Possibly one of these: \(1\) The log is not persisted.* \(2\) The follower's check/,
      );
    }
  });

  it("name repeated snapshots, unanswered appends and a dropped proposal", () => {
    const snapshot = message("Snapshot", 1, 3, 1, "snapshot:<metadata:<index:1 term:1 > >");
    assertEquals(hintsIn([...HEALTHY, ...repeat(9, () => [snapshot])]), ["snapshot-repeated"]);
    assertEquals(hintsIn([...HEALTHY, ...repeat(12, () => [message("Heartbeat", 1, 3, 1)])]), ["unanswered-requests"]);
    const ignored = [...HEALTHY, replicate(3, 2)[0], ...heartbeats(12, 3, 1)];
    assertEquals(hintsIn(ignored), ["unanswered-requests"]);
    assertEquals(hintsIn([...HEALTHY, ...repeat(20, (i) => replicate(3, i + 1, 1).slice(0, 1))]), []);
    const proposal = message("Propose", 1, 1, 0, 'entries:<data:"a" >');
    assertEquals(hintsIn(inTest("FAIL", [...HEALTHY, proposal, ...heartbeats(1, 2, 1)])), ["proposal-not-sent"]);
    assertEquals(hintsIn(inTest("FAIL", HEALTHY)), []);
  });
});

describe("hints from default logs", () => {
  const starts = ["a", "b", "c"].map((id) => etcdStart(id));
  const cluster = [...starts, ...etcdElection("a", "b", 2)];
  const preVotes = repeat(3, () => [
    "a became pre-candidate at term 2",
    ...["b", "c"].map((id) => `a [logterm: 2, index: 9] sent MsgPreVote request to ${id} at term 2`),
  ]);

  it("name a missing quorum, also after the outage has ended", () => {
    const outage = [...cluster, "a stepped down to follower since quorum is not active", ...preVotes];
    const [{ evidence, message }] = right(checkLog(outage)).hints;
    assertMatch(message, /^node a steps down .* 3 times without winning: nodes b and c do not answer$/);
    assertEquals(evidence[0].line, 10);
    assertEquals(hintsIn([...outage, ...etcdElection("a", "b", 3)]), ["no-quorum"]);
  });

  it("say nothing about a first member that waits for the others", () => {
    assertEquals(hintsIn([starts[0], ...preVotes, starts[1], ...etcdElection("a", "b", 3)]), []);
  });

  it("say nothing about a leader that steps down after its successor is elected", () => {
    assertEquals(
      hintsIn([...cluster, ...etcdElection("c", "b", 3), "a stepped down to follower since quorum is not active"]),
      [],
    );
  });

  it("report no outage while the leader was up", () => {
    const cutOff = preVotes.map((line) => line.replace(/^a/, "c").replace("to c", "to a"));
    assertEquals(hintsIn([...cluster, ...cutOff, "a became follower at term 3", ...etcdElection("b", "a", 3)]), []);
  });

  it("name a peer of another cluster, unless a leader follows", () => {
    const mismatch = [...starts, "rafthttp: request received was ignored (cluster ID mismatch got c1 want c2)"];
    assertEquals([mismatch, [...mismatch, ...etcdElection("a", "b", 2)]].map(hintsIn), [["peer-refused"], []]);
  });

  it("name a node that reaches no peer, also before a line names it", () => {
    const { hints, notes } = right(checkLog(
      repeat(3, () => [
        ...["b", "c"].map((peer) => `[ERR] raft: Failed to make RequestVote RPC to ${peer}:1: i/o timeout`),
        ...["Candidate", "Follower"].map((role) => `[INFO] raft: Node at a:1 [${role}] entering ${role} state`),
      ]).slice(0, -1),
    ));
    assertMatch(hints[0].message, /^node a:1 campaigns 3 times without winning: nodes b:1 and c:1 do not answer/);
    assertEquals(notes, []);
  });

  it("give the voter's reason", () => {
    const ignored =
      "b [logterm: 2, index: 9, vote: a] ignored MsgVote from c [logterm: 2, index: 9] at term 2: lease is not expired";
    assertMatch(right(checkLog([ignored, ignored])).hints[0].message, /node b refuses because it still has a leader/);
  });

  it("name a member that rejoins empty, but not a new cluster", () => {
    assertEquals(hintsIn([...cluster, starts[1], "raft.node: b elected leader a at term 2"]), ["lost-data"]);
    assertEquals(hintsIn([...cluster, ...cluster]), []);
  });

  it("name frequent elections, unless restarts explain them", () => {
    assertEquals(hintsIn(repeat(5, (i) => etcdElection("a", "b", i + 1))), ["frequent-elections"]);
    assertEquals(hintsIn(repeat(5, (i) => [etcdStart("a", i + 1, 3), ...etcdElection("a", "b", i + 2)])), []);
  });

  it("name a follower that the leader cannot reach", () => {
    const failures = repeat(
      5,
      () => ['[ERROR] a.raft: failed to heartbeat to: peer=c backoff time=10ms error="refused"'],
    );
    const lines = [...hashicorpStart("a"), ...hashicorpElection("a", "b", 2), ...failures];
    assertEquals(hintsIn(lines), ["unreachable-follower"]);
    assertEquals(hintsIn([...lines, '[INFO]  a.raft: pipelining replication: peer="{Voter id-c c}"']), []);
  });
});

describe("a recorded log in which no message arrives", () => {
  it("gets no-quorum, also if it has only one node", async () => {
    for (const ids of [[1, 2, 3], [2]]) {
      const { lines, step } = recordLog();
      await using cluster = new HostCluster([1, 2, 3], () => ({ step, send: () => {} }));
      for (const id of ids) await cluster.start(id);
      await cluster.clock.advance(3_000);
      assertEquals(hintsIn(lines), []);
      await cluster.clock.advance(12_000);
      assertEquals(hintsIn(lines), ["no-quorum"]);
    }
  });

  it("gets no hint if the node is the last voter, however often it restarts", async () => {
    const { lines, step } = recordLog();
    await using cluster = await HostCluster.ledBy1([1, 2], { step });
    right(await cluster.until(cluster.host(1).changeMembers({ remove: [2] })));
    cluster.crash(2);
    for (let i = 0; i < 8; i++) {
      cluster.crash(1);
      right(await cluster.until((await cluster.start(1)).waitForLeader()));
      await cluster.clock.advance(10);
    }
    assertEquals(hintsIn(lines), []);
  });
});

describe("hints from a leader of hashicorp/raft", () => {
  const PEER = 'peer="{Voter c c:7000}"';
  const logged = (text: string): string => `2026-01-01T10:00:00.000Z [WARN]  raft: ${text}`;
  const leads = logged('entering leader state: leader="Node at a:7000 [Leader]"');
  const failures = [
    ["appends-rejected", 100, `appendEntries rejected, sending older logs: ${PEER} next=9`],
    ["appends-rejected", 100, "AppendEntries to {Voter c c:7000} rejected, sending older logs (next: 9)"],
    ["snapshot-repeated", 5, `failed to send snapshot to: ${PEER} error=EOF`],
  ] as const;

  it("name a follower that it cannot repair, unless replication resumes", () => {
    for (const [kind, count, text] of failures) {
      const lines = [leads, ...repeat(count, () => [logged(text)])];
      assertEquals(hintsIn(lines), [kind]);
      assertMatch(right(checkLog(lines)).hints[0].message, /node c:7000/);
      assertEquals(hintsIn(lines.slice(0, -1)), []);
      assertEquals(hintsIn([...lines, logged(`pipelining replication: ${PEER}`)]), []);
    }
  });
});

describe("a message that a test of TinyKV makes up", () => {
  const madeUp = (to: number, from: number, term = "2"): string =>
    `{MsgType:MsgAppend To:${to} From:${from} Term:${term} LogTerm:0 Index:0 Entries:[] Commit:0 Reject:false}`;

  it("is not missing if it has no receiver", () => {
    const lines = inTest("PASS", [madeUp(0, 2), madeUp(0, 0), "msg_type:MsgRequestVote from:2 term:2"]);
    assertEquals(right(checkLog(lines)).causes.filter((cause) => cause !== "limited-format"), []);
  });

  it("does not make whole lines of the same length look cut", () => {
    const report = right(checkLog([madeUp(1, 2, "x"), madeUp(1, 2, "y"), madeUp(1, 2)]));
    assertEquals([report.messages, /cut or wrapped/.test(JSON.stringify(report))], [1, false]);
  });
});
