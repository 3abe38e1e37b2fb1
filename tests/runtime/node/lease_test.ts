import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { ORIGIN } from "../../../core/entry.ts";
import type { Heartbeat, PeerMessage } from "../../../core/message.ts";
import { Lease, VoteGuard } from "../../../effects/runtime/node/lease.ts";
import { leader } from "../../testing/invariants/history.ts";

function heartbeat(to: number, position: number): Heartbeat {
  return { type: "Heartbeat", from: 1, to, term: 3, commit: 0, read: O.some(position) };
}

/** Leader 1 of three in term 3. Node 2 promises 1,000 ms, and node 3 `promiseOf3`. */
function setUp(promiseOf3 = 100) {
  const time = { now: 0, suspendedMs: 0 };
  const engine = { node: leader(1, { term: 3 }) };
  const clock = { now: () => time.now, date: () => time.now + time.suspendedMs };
  const lease = new Lease({ engine, clock, probes: { promiseMs: (id) => id === 2 ? 1_000 : promiseOf3 } });
  const acknowledge = (from: number, position: number): void =>
    lease.acknowledged({ type: "HeartbeatResponse", from, to: 1, term: 3, read: O.some(position) });
  lease.sent(heartbeat(2, 1));
  return { acknowledge, engine, lease, time };
}

describe("Lease", () => {
  it("counts from the round's first heartbeat, less the drift allowance", () => {
    const { acknowledge, lease, time } = setUp();
    time.now = 400;
    lease.sent(heartbeat(2, 1));
    assertEquals(lease.remainingMs(), 0);
    acknowledge(2, 1);
    assertEquals(lease.remainingMs(), 500);
  });

  it("uses the promises of the best quorum that responded", () => {
    const { acknowledge, lease } = setUp();
    acknowledge(3, 1);
    assertEquals(lease.remainingMs(), 90);
    acknowledge(2, 1);
    assertEquals(lease.remainingMs(), 900);
  });

  it("ignores a follower whose promise is unknown", () => {
    const { acknowledge, lease } = setUp(0);
    acknowledge(3, 1);
    assertEquals(lease.remainingMs(), 0);
  });

  it("is not shortened by a late response", () => {
    const { acknowledge, lease, time } = setUp();
    time.now = 100;
    lease.sent(heartbeat(2, 2));
    for (const position of [2, 1]) acknowledge(2, position);
    assertEquals(lease.remainingMs(), 900);
  });

  it("cannot be renewed after TimeoutNow was sent in the term", () => {
    const { acknowledge, lease } = setUp();
    lease.sent({ type: "TimeoutNow", from: 1, to: 3, term: 3 });
    lease.sent(heartbeat(2, 2));
    acknowledge(2, 2);
    assertEquals(lease.remainingMs(), 0);
  });

  it("does not carry over to the next term", () => {
    const { acknowledge, engine, lease } = setUp();
    acknowledge(2, 1);
    engine.node = leader(1, { term: 4 });
    assertEquals(lease.remainingMs(), 0);
  });

  it("expires while the machine is suspended", () => {
    const { acknowledge, lease, time } = setUp();
    acknowledge(2, 1);
    time.suspendedMs = 3_600_000;
    assertEquals(lease.remainingMs(), 0);
  });
});

describe("VoteGuard", () => {
  const vote: PeerMessage = { type: "RequestVote", from: 3, to: 2, term: 4, last: ORIGIN, transfer: false };
  const preVote: PeerMessage = { type: "RequestPreVoteResponse", from: 3, to: 2, term: 4, granted: true };
  const guardOf = (inheritedPromiseMs: number, mayLead = true): VoteGuard =>
    new VoteGuard({
      engine: { node: leader(2, { term: 3 }) },
      clock: { now: () => 0 },
      settings: { electionMs: 1_000, electionTick: 10, tickMs: 100 },
      local: { metadata: { electionMs: inheritedPromiseMs } as never, save: () => {} },
      integrity: { mayLead },
    });

  it("blocks voting and campaigning after a heartbeat, except for a transfer", () => {
    const guard = guardOf(0);
    guard.accepts(heartbeat(2, 1), 100);
    const acceptedAt = (now: number) =>
      [vote, preVote, { ...vote, transfer: true }].map((message) => guard.accepts(message, now));
    assertEquals([acceptedAt(999), acceptedAt(1_000)], [[false, false, true], [true, true, true]]);
  });

  it("honors a longer promise from before a restart", () => {
    const guard = guardOf(5_000);
    guard.accepts(heartbeat(2, 1), 100);
    assertEquals([guard.accepts(vote, 4_999), guard.accepts(vote, 5_000)], [false, true]);
  });

  it("lets a node that may not lead vote, but not campaign", () => {
    const messages: PeerMessage[] = [vote, preVote, { type: "TimeoutNow", from: 1, to: 2, term: 3 }];
    assertEquals(messages.map((message) => guardOf(0, false).accepts(message, 0)), [true, false, false]);
  });
});
