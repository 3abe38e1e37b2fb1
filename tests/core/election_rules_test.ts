// The optional election rules, on a cluster with the options of a running node. A tick is 100 ms.
import { assert, assertEquals, assertStrictEquals, assertThrows } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { NO_BYTES } from "../../core/entry.ts";
import {
  type EntryId,
  leaseMs,
  type Message,
  type Node,
  NODE_OPTIONS,
  type Options,
  type OwnStatus,
  proposal,
  type RequestVote,
  step,
  whyNoVote,
} from "../../core/mod.ts";
import { ClusterViolation, createCluster, type TestCluster } from "../../effects/testing/cluster/mod.ts";
import { LANDING } from "../support/tiers.ts";
import { partialLeaseMs } from "../../core/lease.ts";
import { describe, it } from "../support/bdd.ts";

/** Node 1 leads term 1, and its followers have entry 1 and have just received a heartbeat. */
function led(raft: Partial<Options> = {}, size = 3): TestCluster {
  return createCluster(size, { raft: { ...NODE_OPTIONS, ...raft } }).elect(1).tick();
}

const READ: Message = { type: "ReadIndex", ticket: 1, context: NO_BYTES };

function elapsed(ms: number, suspendedMs = 0): Message {
  return { type: "TimeElapsed", ms, suspendedMs };
}

function status(changes: Partial<OwnStatus>): OwnStatus {
  return { type: "OwnStatus", corrupt: false, stalled: false, priority: 0, needsLease: false, ...changes };
}

function request(last: EntryId = { index: 1, term: 1 }, transfer = false): RequestVote {
  return { type: "RequestVote", from: 3, to: 2, term: 2, last, transfer };
}

function after(node: Node, ...messages: readonly Message[]): Node {
  return messages.reduce((node, message) => step(node, message)[0], node);
}

function ticks(count: number): readonly Message[] {
  return Array.from({ length: count }, () => ({ type: "Tick", random: 0 }));
}

/** Why the request gets no vote. Also checks that the reducer acts accordingly. */
function answer(voter: Node, asked: RequestVote = request()): string {
  const why = O.toNullable(whyNoVote(voter, asked))?.type ?? "granted";
  const responses = step(voter, asked)[1].flatMap((effect) => effect.type === "Persist" ? effect.then : []);
  assertEquals(responses.some((message) => "granted" in message && message.granted), why === "granted");
  return why;
}

/** Follower 2, once its leader has been silent for an election timeout. */
function free(): Node {
  return after(led().node(2), elapsed(0), elapsed(900), ...ticks(10));
}

describe("A promise", () => {
  it("outlasts a burst of ticks, and counts from the report after the heartbeat", () => {
    const follower = led().node(2);
    assertEquals(answer(follower), "LeaderActive");
    const rushed = after(follower, ...ticks(30), elapsed(5_000), elapsed(899));
    assertEquals([answer(rushed), rushed.role], ["Promised", "follower"]);
    assertStrictEquals(after(rushed, request(), { type: "Campaign" }), rushed);
    assertEquals(answer(after(rushed, elapsed(1))), "granted");
    assertEquals(after(rushed, elapsed(1), ...ticks(1)).role, "preCandidate");
  });

  it("is not shortened by a suspension, and does not hold against a transfer", () => {
    const follower = after(led().node(2), ...ticks(10), elapsed(0), elapsed(0, 60_000));
    assertEquals([answer(follower), answer(follower, request(undefined, true))], ["Promised", "granted"]);
  });

  it("holds after a restart, for the longer of the old and the new length", () => {
    const restarted = after(led().restart(2).node(2), elapsed(0));
    assertEquals([899, 900].map((ms) => answer(after(restarted, elapsed(ms)))), ["Promised", "granted"]);
    const heir = after(restarted, { type: "PromiseInherited", ms: 5_000 });
    assertEquals([4_999, 5_000].map((ms) => answer(after(heir, elapsed(ms)))), ["Promised", "granted"]);
  });
});

describe("A lease", () => {
  it("counts from the report before its round, less the drift allowance", () => {
    const asked = led().step(1, READ).step(1, elapsed(400));
    assertEquals(leaseMs(asked.node(1)), 0);
    const leader = asked.settle().node(1);
    assertEquals([leaseMs(leader), leaseMs(after(leader, elapsed(10, 100))), partialLeaseMs(leader, 0.5)], [
      410,
      300,
      5,
    ]);
  });

  it("uses the best quorum's promises, none that is unknown, and at most the leader's own length", () => {
    const promising = (...lengths: readonly number[]): number => {
      const told = lengths.reduce(
        (cluster, promiseMs, i) =>
          cluster.step(1, { type: "PeerStatus", peer: i + 2, healthy: true, priority: 0, promiseMs }),
        led(),
      );
      return leaseMs(told.step(1, READ).settle().node(1));
    };
    assertEquals([promising(100, 500), promising(100, 0), promising(0, 0), promising(9_000, 0)], [450, 90, 0, 810]);
  });

  it("is not shortened by a late response", () => {
    const late = led().step(1, READ).deliver().step(1, elapsed(100));
    const [old] = late.inFlight({ from: 2 });
    const renewed = late.drop().step(1, READ).settle({ to: 2 }).settle({ from: 2 }).step(1, old.message);
    assertEquals(leaseMs(renewed.node(1)), 810);
  });

  it("cannot be renewed after a TimeoutNow, until a leader that needs one has left the term", () => {
    const failed = led().step(1, { type: "TransferLeader", ticket: 1, transferee: 3 }).drop().tick(12);
    assertEquals([failed.leader(), leaseMs(failed.step(1, READ).settle().node(1))], [1, 0]);
    const next = failed.step(1, status({ needsLease: true })).tick(2);
    assertEquals(leaseMs(next.step(next.leader(), READ).settle().node(next.leader())), 810);
  });

  it("serves reads while it runs", () => {
    const leader = led().step(1, READ).settle().node(1);
    const read = (elapsedMs: number) => step(leader, { type: "LeaseRead", ticket: 7, elapsedMs })[1];
    assertEquals([read(809), read(810)], [[{ type: "ReadReady", ticket: 7, index: 1 }], []]);
  });

  it("is checked by the test cluster, which notices clocks that drift too far", () => {
    const leased = led().step(1, READ).settle().partition(1);
    const rush = (cluster: TestCluster, id: number) =>
      [elapsed(0), elapsed(900), { type: "ForgetLeader" } as const].reduce((it, fact) => it.step(id, fact), cluster);
    assertThrows(() => [2, 3].reduce(rush, leased).elect(2), ClusterViolation, "still holds a lease");
  });
});

describe("A follower's read request", () => {
  it("confirms the leader only if the two are a quorum in the same term", () => {
    const isConfirmed = (node: Node, witness: number, term: number): boolean =>
      step(node, { type: "WitnessedRead", ticket: 1, witness, term })[1].length > 0;
    const leader = led().node(1);
    assertEquals([[2, 1], [2, 2], [4, 1]].map(([id, term]) => isConfirmed(leader, id, term)), [true, false, false]);
    assertEquals([isConfirmed(led({}, 5).node(1), 2, 1), isConfirmed(led().node(2), 3, 1)], [false, false]);
  });
});

describe("A corrupt node", () => {
  it("votes, but neither campaigns nor takes over", () => {
    const corrupt = after(free(), status({ corrupt: true }));
    const urged = after(corrupt, { type: "TimeoutNow", from: 1, to: 2, term: 1 }, { type: "Campaign" }, ...ticks(10));
    assertEquals([urged.role, urged.lead, answer(urged)], ["follower", O.none, "granted"]);
  });

  it("withdraws a campaign, even as the only voter", () => {
    const alone = after(createCluster(1, { raft: NODE_OPTIONS }).node(1), { type: "Campaign" });
    assertEquals(step(alone, status({ corrupt: true }))[1], [
      { type: "RoleChanged", from: "preCandidate", to: "follower", term: 0, lead: O.none, reason: { type: "Barred" } },
    ]);
  });
});

describe("A node that lost entries", () => {
  const lost = { index: 2, term: 1 };
  const repaired = (): Node => after(free(), { type: "EntriesLost", last: lost });

  it("votes only for a candidate that has them, and does not campaign", () => {
    assertEquals([answer(repaired()), answer(repaired(), request(lost))], ["LacksLostEntries", "granted"]);
    assertEquals(after(repaired(), ...ticks(30)).role, "follower");
  });

  it("keeps the highest end of the log if it loses entries again", () => {
    const again = after(repaired(), { type: "EntriesLost", last: { index: 1, term: 1 } });
    assertEquals(answer(again), "LacksLostEntries");
  });

  it("ignores recovered entries that follow an entry of another term", () => {
    const [node, entries] = [repaired(), [{ ...proposal(NO_BYTES), ...lost }]];
    assertEquals(step(node, { type: "EntriesRecovered", previous: { index: 1, term: 0 }, entries, commit: 0 }), [
      node,
      [],
    ]);
  });

  it("is fit again once the recovered entries are durable", () => {
    const entries = [{ ...proposal(NO_BYTES), ...lost }];
    const [recovered, [write]] = step(repaired(), {
      type: "EntriesRecovered",
      previous: { index: 1, term: 1 },
      entries,
      commit: 9,
    });
    assertEquals(recovered.commit, recovered.log.last.index);
    assert(write.type === "Persist" && write.sync, JSON.stringify(write));
    assertEquals([recovered.election.lost, after(recovered, ...write.then).election.lost], [O.some(lost), O.none]);
    const stale = step(recovered, { type: "EntriesRecovered", previous: { index: 1, term: 1 }, entries, commit: 9 });
    assertEquals(stale, [recovered, []]);
  });
});

describe("A campaign is ignored", () => {
  it("with an empty log, once the cluster is known to exist", () => {
    const empty = after(createCluster(3, { raft: NODE_OPTIONS }).node(2), { type: "ClusterFound" });
    assertEquals([answer(empty, request({ index: 0, term: 0 })), answer(empty)], ["EmptyLog", "granted"]);
    assertEquals(after(empty, { type: "Campaign" }).role, "follower");
  });

  it("up to the term of a restored peer, for a limited time", () => {
    const waiting = after(free(), { type: "TermAnnounced", term: 2, ms: 2_000 }, elapsed(1_999));
    assertEquals(
      [answer(waiting), answer(waiting, { ...request(), term: 3 }), answer(after(waiting, elapsed(1)))],
      ["HigherTermAnnounced", "granted", "granted"],
    );
  });
});

describe("A split vote", () => {
  /** After how many ticks a candidate campaigns again. */
  function retry(id: number, { campaigns = 1, isDenied = true, retrySplitVote = true } = {}): number {
    const follower = createCluster(3, { raft: { retrySplitVote } }).elect(3).node(id);
    let node = after(follower, ...Array.from({ length: campaigns }, (): Message => ({ type: "Campaign" })));
    const { term } = node;
    if (isDenied) node = after(node, { type: "RequestVoteResponse", from: 3, to: id, term, granted: false });
    return Array.from({ length: 20 }, (_, count) => after(node, ...ticks(count))).findIndex((it) => it.term > term);
  }

  it("is retried early, at different ticks", () => assertEquals([retry(1), retry(2)], [2, 3]));

  it("takes the full timeout without a denial, after the first election, or without the option", () => {
    const others = [{ isDenied: false }, { campaigns: 2 }, { retrySplitVote: false }];
    assertEquals(others.map((changes) => retry(1, changes)), [10, 10, 10]);
  });
});

describe("A TimeoutNow behind an unapplied configuration change", () => {
  function transferred(retryTimeoutNow: boolean) {
    const entries = [{ ...proposal(NO_BYTES, "confChangeV2"), index: 2, term: 1 }];
    const waiting = after(
      led({ retryTimeoutNow }).node(2),
      { type: "Append", from: 1, to: 2, term: 1, prev: { index: 1, term: 1 }, entries, commit: 2 },
      { type: "Persisted", term: 1, last: { index: 2, term: 1 }, snapshot: O.none },
      { type: "TimeoutNow", from: 1, to: 2, term: 1 },
    );
    assertEquals(waiting.role, "follower");
    return waiting;
  }
  const reasons = (node: Node) =>
    step(node, { type: "Applied", index: 2 })[1].flatMap((it) => it.type === "RoleChanged" ? [it.reason] : []);

  it("is obeyed once the change is applied", () => {
    assertEquals(reasons(transferred(true)), [{ type: "TransferRequested", by: 1 }]);
  });

  it("is dropped in a later term, or without the option", () => {
    const later = after(transferred(true), request({ index: 2, term: 1 }, true));
    assertEquals([reasons(later), reasons(transferred(false))], [[], []]);
  });
});

describe("A leader transfers leadership", () => {
  it("to a higher priority that has been healthy for five timeouts", () => {
    const preferred = led().step(3, status({ priority: 1 }));
    assertEquals([preferred.tick(45).leader(), preferred.tick(55).leader()], [1, 3]);
    assertEquals(preferred.step(1, status({ priority: 1 })).tick(80).leader(), 1);
    assertEquals(preferred.tick(40).crash(3).tick().restart(3).step(3, status({ priority: 1 })).tick(40).leader(), 1);
  });

  it("when it is impaired, but only to a healthy voter", () => {
    const stalled = (cluster: TestCluster, id: number) => cluster.step(id, status({ stalled: true }));
    assertEquals([1, 2].reduce(stalled, led()).tick(2).leader(), 3);
    assertEquals([1, 2, 3].reduce(stalled, led()).tick(50).leader(), 1);
  });

  it("to a node that has stalled only a minute later, and away from it until then", LANDING, () => {
    const recovered = (id: number) =>
      led().step(2, status({ priority: 1 })).step(id, status({ priority: 2, stalled: true }))
        .step(id, status({ priority: 2 })).tick(100);
    assertEquals([recovered(1).leader(), recovered(3).leader()], [2, 2]);
    assertEquals([recovered(1).tick(560).leader(), recovered(3).tick(560).leader()], [1, 3]);
  });

  it("to the best other voter when it resigns", () => {
    const resign: Message = { type: "Resign", ticket: 7 };
    assertEquals(led().step(3, status({ priority: 1 })).tick().step(1, resign).settle().leader(), 3);
    const next = (cluster: TestCluster) => cluster.step(cluster.leader(), resign).tick(2);
    assertEquals([next(led()), next(next(led())), next(next(next(led())))].map((it) => it.leader()), [2, 3, 1]);
    const rejected = [{ type: "Rejected", ticket: O.some(7), reason: "TransfereeUnknown" }];
    assertEquals<unknown>([step(led().node(2), resign)[1], step(led({}, 1).node(1), resign)[1]], [rejected, rejected]);
  });

  it("to another voter after a failed attempt and a pause", () => {
    const failed = led().disconnect(1, 2, { oneWay: true }).step(1, status({ corrupt: true })).tick().heal();
    assertEquals([failed.tick(18).leader(), failed.tick(22).leader()], [1, 3]);
  });
});

describe("With wholeTicks", () => {
  it("the election timer needs one more tick", () => {
    const fresh = createCluster(3, { raft: NODE_OPTIONS }).node(1);
    assertEquals([10, 11].map((count) => after(fresh, ...ticks(count)).role), ["follower", "preCandidate"]);
  });
});

describe("A CommitNotice", () => {
  // Node 2 has entries 1 and 2, and knows that entry 1 is committed.
  const behind = (): Node => {
    const entries = [{ ...proposal(NO_BYTES), index: 2, term: 1 }];
    return after(free(), { type: "Append", from: 1, to: 2, term: 1, prev: { index: 1, term: 1 }, entries, commit: 1 });
  };
  const notice = (index: number, term: number): Message => {
    return { type: "CommitNotice", from: 3, to: 2, term: 1, committed: { index, term } };
  };

  it("commits only an entry that is in the log", () => {
    assertEquals([notice(2, 1), notice(2, 2), notice(3, 1)].map((it) => after(behind(), it).commit), [2, 1, 1]);
  });

  it("is answered only by a node that has committed more", () => {
    const reply = { type: "CommitNotice", from: 2, to: 3, term: 1, committed: { index: 1, term: 1 } } as const;
    assertEquals([step(behind(), notice(0, 0))[1], step(behind(), notice(1, 1))[1]], [[{
      type: "Send",
      message: reply,
    }], []]);
  });

  it("ends a campaign, even if it is from an older term", () => {
    const candidate = after(behind(), { type: "TimeoutNow", from: 1, to: 2, term: 1 });
    assertEquals([candidate.role, after(candidate, notice(2, 1)).role], ["candidate", "follower"]);
  });

  it("is not sent by a voter without a membership change", () => {
    assertEquals(step(behind(), request(undefined, true))[1].map(({ type }) => type), ["Persist", "RoleChanged"]);
  });
});

describe("Invalid input is refused", () => {
  it("if its type is unknown, whatever its term and the node's role", () => {
    const unknown = [
      null,
      {},
      { type: "Gossip" },
      ...[0.5, 1, 2].map((term) => ({ type: "Gossip", from: 3, to: 1, term })),
    ];
    for (const node of [led().node(1), led().node(2), after(free(), { type: "Campaign" })]) {
      for (const message of unknown) {
        assertEquals(step(node, message as Message), [node, [{ type: "Refused", reason: { type: "UnknownMessage" } }]]);
      }
    }
  });

  it("with its own reason", () => {
    const reason = (message: Message) => step(led().node(1), message)[1].map((it) => "reason" in it && it.reason);
    assertEquals([reason(elapsed(-1)), reason(elapsed(0, NaN))].flat(), [{ type: "NotADuration" }, {
      type: "NotADuration",
    }]);
    const entries = [{ ...proposal(NO_BYTES), data: JSON.parse("{}") }];
    assertEquals(reason({ type: "Propose", ticket: 1, entries }), [{ type: "PayloadNotBytes" }]);
  });
});
