import { describe, it } from "@std/testing/bdd";
import { ofVoters } from "../../../core/mod.ts";
import { ownProgress, unknownProgress } from "../../../core/progress.ts";
import {
  commitsHaveMajorities,
  leaderAppendOnly,
  leaderCompleteness,
  leadersCountTheirOwnTerm,
  logMatching,
  oneChangeAtATime,
} from "../../../effects/testing/invariants/mod.ts";
import { ack, assertViolation, change, entry, follower, History, leader, logOf } from "./history.ts";

describe("Leader Append-Only", () => {
  const before = leader(1, { term: 2, log: logOf([1, 1, 2]) });

  it("accepts appends and compaction", () => {
    const log = before.log.append([entry(4, 2)]);
    const history = new History(leaderAppendOnly()).step(before).step(leader(1, { term: 2, log }));
    history.step(leader(1, { term: 2, log: log.compact(3) }));
  });

  it("accepts a follower that replaces entries", () => {
    const history = new History(leaderAppendOnly()).step(follower(1, { log: logOf([1, 1, 1]) }));
    history.step(follower(1, { log: logOf([1]) }));
  });

  it("reports a leader that replaces an entry", () => {
    const log = before.log.append([entry(3, 2, 9), entry(4, 2)]);
    const history = new History(leaderAppendOnly()).step(before);
    assertViolation(() => history.step(leader(1, { term: 2, log })), "leader 1 has replaced its entry 3/2 normal [50]");
  });

  it("reports a leader that deletes the end of its log", () => {
    const history = new History(leaderAppendOnly()).step(before);
    const after = leader(1, { term: 2, log: logOf([1, 1]) });
    assertViolation(() => history.step(after), "leader 1 truncated its log after 2/1");
  });
});

describe("Log Matching", () => {
  it("accepts logs that diverge and converge again", () => {
    const history = new History(logMatching()).step(follower(1, { log: logOf([1, 1, 2]) }));
    history.step(follower(2, { log: logOf([1, 1, 1]) })).step(follower(2, { log: logOf([1, 1, 2, 2]) }));
    history.step(follower(2, { log: logOf([1, 1, 2, 2]).compact(3) })).start(
      follower(3, { log: logOf([2], { index: 3, term: 2 }) }),
    );
  });

  it("reports two entries with the same index and term", () => {
    const history = new History(logMatching()).step(follower(1, { log: logOf([1, 1]) }));
    const log = logOf([1]).append([entry(2, 1, 9)]);
    assertViolation(
      () => history.step(follower(2, { log })),
      "node 1 has entry 2/1 normal [33] after term 1, but node 2 has 2/1 normal [9] after term 1",
    );
  });

  it("reports an entry with two different predecessors", () => {
    const history = new History(logMatching()).step(follower(1, { log: logOf([1, 2, 3]) }));
    assertViolation(
      () => history.step(follower(2, { log: logOf([1]).append([entry(2, 1), entry(3, 3)]) })),
      "node 1 has entry 3/3 normal [51] after term 2, but node 2 has 3/3 normal [51] after term 1",
    );
  });

  it("reports a conflicting entry recovered from disk", () => {
    const history = new History(logMatching()).step(follower(1, { log: logOf([1, 1]) }));
    assertViolation(
      () => history.start(follower(2, { log: logOf([1]).append([entry(2, 1, 9)]) })),
      "node 1 has entry 2/1 normal [33] after term 1, but node 2 has 2/1 normal [9] after term 1",
    );
  });
});

describe("Leader Completeness", () => {
  const committed = leader(1, { term: 1, log: logOf([1, 1]), commit: 2 });

  it("accepts a leader that has all committed entries in its log or snapshot", () => {
    const history = new History(leaderCompleteness()).step(committed).step(
      leader(2, { term: 2, log: logOf([1, 1, 2]) }),
    );
    history.step(leader(3, { term: 3, log: logOf([], { index: 2, term: 1 }) }));
  });

  it("reports an election without a committed entry", () => {
    const history = new History(leaderCompleteness()).step(committed);
    const sentence = "the leader of term 2 does not have the entry 2/1 normal [33], committed in term 1";
    assertViolation(() => history.step(leader(2, { term: 2, log: logOf([1]) })), sentence);
    assertViolation(() => history.step(leader(3, { term: 2, log: logOf([1, 2]) })), sentence);
  });

  it("reports a commit that the leader of a later term does not have", () => {
    const history = new History(leaderCompleteness()).step(leader(2, { term: 2, log: logOf([1]) }));
    const sentence = "the leader of term 2 does not have the entry 2/1 normal [33], committed in term 1";
    assertViolation(() => history.step(committed), sentence);
  });

  it("reports a leader that lacks an entry known to be committed at startup", () => {
    const history = new History(leaderCompleteness()).start(follower(3, { term: 1, log: logOf([1, 1]), commit: 2 }));
    const sentence = "the leader of term 2 does not have the entry 2/1 normal [33], committed in term 1";
    assertViolation(() => history.step(leader(2, { term: 2, log: logOf([1]) })), sentence);
  });
});

describe("A leader counts only entries of its own term", () => {
  it("reports a commit of an entry from an earlier term", () => {
    const history = new History(leadersCountTheirOwnTerm());
    history.step(leader(1, { term: 2, log: logOf([1, 2]) })).step(
      leader(1, { term: 2, log: logOf([1, 2]), commit: 2 }),
    );
    history.step(follower(2, { term: 2, log: logOf([1, 2]), commit: 1 }));
    const after = leader(3, { term: 3, log: logOf([1, 2, 3]), commit: 2 });
    assertViolation(
      () => history.step(after),
      "node 3, the leader of term 3, committed entry 2/2 by counting replicas",
    );
  });
});

describe("One configuration change at a time", () => {
  it("accepts a change after the previous one is applied", () => {
    const one = logOf([1]).append([change(2, 1)]);
    const two = one.append([change(3, 1)]);
    const history = new History(oneChangeAtATime()).step(leader(1, { term: 1, log: one, commit: 2 }));
    history.step(leader(1, { term: 1, log: two, commit: 2, applied: 2 })).step(follower(2, { log: two }));
  });

  it("reports a change before the previous one is applied", () => {
    const one = logOf([1]).append([change(2, 1)]);
    const history = new History(oneChangeAtATime()).step(leader(1, { term: 1, log: one, commit: 2, applied: 1 }));
    assertViolation(
      () => history.step(leader(1, { term: 1, log: one.append([change(3, 1)]), commit: 2, applied: 1 })),
      "leader 1 has several unapplied changes: 2/1 confChangeV2 [2] and 3/1 confChangeV2 [3]",
    );
  });

  it("reports a new leader with two unapplied changes", () => {
    const log = logOf([1]).append([change(2, 1), change(3, 1)]);
    const history = new History(oneChangeAtATime()).step(follower(1, { term: 2, log }));
    assertViolation(
      () => history.step(leader(1, { term: 2, log: log.append([entry(4, 2)]) })),
      "leader 1 has several unapplied changes: 2/1 confChangeV2 [2] and 3/1 confChangeV2 [3]",
    );
  });
});

describe("A commit has a majority of acknowledgements", () => {
  const log = logOf([1, 1, 1]);

  it("accepts two acknowledgements out of three, and followers that commit afterwards", () => {
    const history = new History(commitsHaveMajorities()).step(leader(1, { term: 1, log }), ack(1, 1, 1, 3));
    history.release(ack(2, 1, 1, 2)).step(leader(1, { term: 1, log, commit: 2 }));
    history.step(follower(3, { term: 1, log, commit: 2 }));
  });

  it("reports a commit that only the leader acknowledged", () => {
    const history = new History(commitsHaveMajorities()).step(leader(1, { term: 1, log }), ack(1, 1, 1, 3));
    history.release(ack(2, 1, 1, 2), { ...ack(3, 1, 1, 3), type: "HeartbeatResponse", read: { _tag: "None" } });
    assertViolation(
      () => history.step(leader(1, { term: 1, log, commit: 3 })),
      "leader 1 committed index 3 in term 1 without a majority of nodes 1, 2, 3 (only [1])",
    );
  });

  it("does not count rejections or acknowledgements to another leader", () => {
    const history = new History(commitsHaveMajorities()).step(leader(1, { term: 2, log }), ack(1, 1, 2, 3));
    const refusal = { _tag: "Some", value: { index: 1, term: 1 } } as const;
    history.release(ack(2, 1, 1, 3), { type: "AppendResponse", from: 3, to: 1, term: 2, index: 3, hint: refusal });
    assertViolation(
      () => history.step(leader(1, { term: 2, log, commit: 3 })),
      "leader 1 committed index 3 in term 2 without a majority of nodes 1, 2, 3 (only [1])",
    );
  });

  it("requires both majorities of a joint configuration", () => {
    const configuration = { ...ofVoters(1, 2, 3), votersOutgoing: [1, 4, 5], members: [1, 2, 3, 4, 5] };
    const history = new History(commitsHaveMajorities()).step(
      leader(1, { term: 1, log, configuration }),
      ack(1, 1, 1, 3),
    );
    history.release(ack(2, 1, 1, 3), ack(3, 1, 1, 3));
    assertViolation(
      () => history.step(leader(1, { term: 1, log, configuration, commit: 3 })),
      "leader 1 committed index 3 in term 1 without a majority of nodes 1, 4, 5 (only [1])",
    );
  });

  it("reports a follower that commits before any leader", () => {
    const history = new History(commitsHaveMajorities()).start(follower(2, { log, commit: 1 }));
    history.step(follower(3, { log, commit: 1 }));
    assertViolation(
      () => history.step(follower(3, { log, commit: 2 })),
      "node 3 committed index 2 before any leader did",
    );
  });

  it("reports a match index taken from another term's acknowledgement", () => {
    const counting = (match: number) =>
      leader(1, { term: 2, log }, { progress: [ownProgress(3), { ...unknownProgress(4), match }, unknownProgress(4)] });
    const history = new History(commitsHaveMajorities()).start(counting(0));
    history.release(ack(2, 1, 1, 3), ack(2, 1, 2, 1)).step(counting(1), ack(2, 1, 2, 1));
    assertViolation(
      () => history.step(counting(3), ack(2, 1, 1, 3)),
      "leader 1 has match index 3 for node 2, which acknowledged only 1 in term 2",
    );
  });
});
