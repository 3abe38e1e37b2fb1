import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { PeerMessage } from "../../../core/mod.ts";
import { promisesAreKept } from "../../../effects/testing/invariants/mod.ts";
import { ack, assertViolation, entry, follower, History, leader, logOf, vote } from "./history.ts";

const LOG = logOf([1, 1, 2]);

/** Node 2 has voted for node 1 in term 2, and has acknowledged its log of three entries. */
function promised(): History {
  const history = new History(promisesAreKept()).release(vote(2, 1, 2)).step(leader(1, { term: 2, log: LOG }));
  return history.release(ack(2, 1, 2, 1), ack(2, 1, 2, 3));
}

/** The state that node 2 must recover. */
const KEPT = follower(2, { term: 2, vote: O.some(1), log: LOG });

describe("promisesAreKept() after a restart", () => {
  it("accepts an intact term, vote and log", () => {
    promised().audit(KEPT).lose(2, "power").start(KEPT);
  });

  it("reports an earlier term", () => {
    const history = promised().lose(2, "power");
    assertViolation(
      () => history.start({ ...KEPT, term: 1 }),
      "node 2 acknowledged entries in term 2, but recovered with term 1",
    );
    const other = new History(promisesAreKept()).release(vote(3, 1, 5)).lose(3, "power");
    assertViolation(() => other.start(follower(3, { term: 4 })), "node 3 voted in term 5, but recovered with term 4");
  });

  it("reports a lost or changed vote", () => {
    const history = promised().lose(2, "power");
    const sentence = (now: string): string => `node 2 voted for node 1 in term 2, but recovered with ${now}`;
    assertViolation(() => history.start({ ...KEPT, vote: O.none }), sentence("no vote"));
    assertViolation(() => history.start({ ...KEPT, vote: O.some(3) }), sentence("a vote for node 3"));
  });

  it("reports a lost or changed acknowledged entry", () => {
    const history = promised().lose(2, "power");
    const sentence = "node 2 acknowledged entry 3/2 normal [50] in term 2, but after recovery";
    assertViolation(() => history.start({ ...KEPT, log: logOf([1, 1]) }), `${sentence} its log ends at 2/1`);
    assertViolation(
      () => history.start({ ...KEPT, log: logOf([1, 1]).append([entry(3, 2, 9)]) }),
      `${sentence} it has 3/2 normal [9]`,
    );
  });

  it("reports a changed entry before the acknowledged index", () => {
    const history = promised().lose(2, "power");
    assertViolation(
      () => history.start({ ...KEPT, log: logOf([1, 2, 2]) }),
      "node 2 acknowledged entry 2/1 normal [33] in term 2, but after recovery it has 2/2 normal [34]",
    );
  });

  it("accepts compacted entries", () => {
    promised().lose(2, "power").start({ ...KEPT, log: LOG.compact(3) });
  });

  it("accepts uncommitted entries overwritten in a later term", () => {
    promised().lose(2, "power").start({ ...KEPT, term: 3, vote: O.none, log: logOf([1, 3]) });
  });

  it("reports committed entries overwritten in a later term", () => {
    const history = promised().step(leader(1, { term: 2, log: LOG, commit: 2 })).lose(2, "power");
    assertViolation(
      () => history.start({ ...KEPT, term: 3, vote: O.none, log: logOf([1, 3]) }),
      "node 2 acknowledged entry 2/1 normal [33] in term 2, but after recovery it has 2/3 normal [35]",
    );
  });

  it("does not require entries committed in a later term", () => {
    const history = promised().step(leader(3, { term: 3, log: logOf([1, 3]), commit: 2 })).lose(2, "power");
    history.start({ ...KEPT, term: 3, vote: O.none });
  });
});

describe("A promise", () => {
  it("includes the implied self-vote of a candidate or leader", () => {
    const header = { from: 3, to: 1, term: 4 };
    const messages: readonly PeerMessage[] = [
      { type: "RequestVote", ...header, last: LOG.last, transfer: false },
      { type: "Append", ...header, prev: LOG.last, entries: [], commit: 0 },
      { type: "Heartbeat", ...header, commit: 0, read: O.none },
    ];
    for (const message of messages) {
      const history = new History(promisesAreKept()).release(message).lose(3, "power");
      history.start(follower(3, { term: 4, vote: O.some(3) })).start(follower(3, { term: 5 }));
      const forgotten = follower(3, { term: 4 });
      assertViolation(() => history.start(forgotten), "node 3 voted for node 3 in term 4, but recovered with no vote");
    }
  });

  it("includes self-addressed acknowledgements", () => {
    const history = new History(promisesAreKept()).step(leader(1, { term: 2, log: LOG }), ack(1, 1, 2, 3));
    assertViolation(
      () => history.start(follower(1, { term: 2, vote: O.some(1), log: logOf([1, 1]) })),
      "node 1 acknowledged entry 3/2 normal [50] in term 2, but after recovery its log ends at 2/1",
    );
  });

  it("excludes pre-votes, rejections and heartbeat responses", () => {
    const header = { from: 2, to: 1, term: 7 };
    const history = new History(promisesAreKept()).release(
      { type: "RequestPreVote", ...header, last: LOG.last, transfer: false },
      { type: "RequestPreVoteResponse", ...header, granted: true },
      { type: "RequestVoteResponse", ...header, granted: false },
      { type: "HeartbeatResponse", ...header, read: O.none },
      { type: "AppendResponse", ...header, index: 3, hint: O.some({ index: 1, term: 1 }) },
    );
    history.lose(2, "power").start(follower(2));
  });

  it("ends when the disk is wiped", () => {
    promised().lose(2, "disk").start(follower(2));
  });
});

describe("A disk audit", () => {
  it("accepts a disk that holds all promises so far", () => {
    const history = new History(promisesAreKept()).audit(follower(2)).release(vote(2, 1, 2)).audit({
      ...KEPT,
      log: logOf([]),
    });
    history.step(leader(1, { term: 2, log: LOG })).release(ack(2, 1, 2, 2)).audit({ ...KEPT, log: logOf([1, 1]) });
  });

  it("reports a broken promise without a crash", () => {
    assertViolation(
      () => promised().audit({ ...KEPT, vote: O.none }),
      "node 2 voted for node 1 in term 2, but recovered with no vote",
    );
    assertViolation(
      () => promised().audit({ ...KEPT, log: logOf([1]) }),
      "node 2 acknowledged entry 2/1 normal [33] in term 2, but after recovery its log ends at 1/1",
    );
  });

  it("reports an empty disk", () => {
    const history = promised();
    const [, host] = history.hosts;
    assertViolation(
      () => history.check.audited?.({ hardState: O.none, log: logOf([]) }, host, history),
      "node 2 acknowledged entries in term 2, but recovered with term 0",
    );
  });
});
