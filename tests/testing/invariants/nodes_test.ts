import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import { NO_BYTES } from "../../../core/entry.ts";
import type { Append, Effect, Outbox } from "../../../core/mod.ts";
import {
  acknowledgementsAreVerified,
  committedStays,
  everyRoleChangeIsExplained,
  nobodyObjects,
  nothingGoesBack,
  onlyDurableIsApplied,
  stateMachineSafety,
} from "../../../effects/testing/invariants/mod.ts";
import { ack, assertViolation, entry, follower, History, leader, logOf } from "./history.ts";

describe("Term, commit and applied never go back", () => {
  const before = follower(1, { term: 3, commit: 2, applied: 1, log: logOf([1, 1]) });

  it("accepts lower indexes after a restart", () => {
    const history = new History(nothingGoesBack()).step(before).step({ ...before, term: 4, applied: 2 });
    history.lose(1, "power").start({ ...before, commit: 1, applied: 0 });
  });

  it("reports a decrease while the node runs", () => {
    const history = new History(nothingGoesBack());
    assertViolation(
      () => history.start(before).step({ ...before, term: 2 }),
      "the term of node 1 decreased from 3 to 2",
    );
    assertViolation(
      () => history.start(before).step({ ...before, commit: 1 }),
      "the commit index of node 1 decreased from 2 to 1",
    );
    assertViolation(
      () => history.start(before).step({ ...before, applied: 0 }),
      "the applied index of node 1 decreased from 1 to 0",
    );
  });
});

describe("Only what is durable is applied", () => {
  const before = follower(1, { commit: 2, applied: 1, stable: 2, log: logOf([1, 1]) });

  it("reports an applied entry that is uncommitted or not durable", () => {
    const history = new History(onlyDurableIsApplied()).start(before).step({ ...before, applied: 2 });
    assertViolation(
      () => history.step({ ...before, applied: 2, stable: 1 }),
      "node 1 applied index 2, but its commit index is 2 and its last durable index is 1",
    );
    assertViolation(
      () => history.step({ ...before, applied: 2, commit: 1 }),
      "node 1 applied index 2, but its commit index is 1 and its last durable index is 2",
    );
  });
});

describe("What is committed stays", () => {
  const log = logOf([1, 1, 1]);
  const withCommit = (): History => new History(committedStays()).step(leader(1, { term: 1, log, commit: 2 }));

  it("accepts truncation after the commit index, and snapshots", () => {
    const history = withCommit().step(follower(2, { log: logOf([1, 1, 2]) }));
    history.step(follower(2, { log: logOf([1, 1, 2]), commit: 2 })).step(
      follower(2, { log: logOf([1, 1]), commit: 2 }),
    );
    history.step(follower(3, { log: logOf([], { index: 2, term: 1 }), commit: 2 }));
  });

  it("reports a node that commits a different entry", () => {
    const sentence = "node 2 has 2/2 normal [34] at index 2, but the committed entry is 2/1 normal [33]";
    assertViolation(() => withCommit().step(follower(2, { log: logOf([1, 2]), commit: 2 })), sentence);
    assertViolation(() => withCommit().start(follower(2, { log: logOf([1, 2]), commit: 2 })), sentence);
  });

  it("reports an overwritten committed entry", () => {
    assertViolation(
      () => withCommit().step(leader(1, { term: 1, log: logOf([1]).append([entry(2, 2)]), commit: 2 })),
      "node 1 has 2/2 normal [34] at index 2, but the committed entry is 2/1 normal [33]",
    );
  });

  it("reports a commit index beyond the log", () => {
    assertViolation(
      () => withCommit().step(follower(2, { log: logOf([1]) })).step(follower(2, { log: logOf([1]), commit: 2 })),
      "node 2 has nothing at index 2, but the committed entry is 2/1 normal [33]",
    );
  });

  it("reports a truncated committed entry", () => {
    assertViolation(
      () => withCommit().step(leader(1, { term: 1, log: logOf([1]), commit: 2 })),
      "node 1 has nothing at index 2, but the committed entry is 2/1 normal [33]",
    );
  });

  it("reports a snapshot of another history", () => {
    assertViolation(
      () => withCommit().step(follower(2, { log: logOf([], { index: 2, term: 3 }), commit: 2 })),
      "node 2 has a snapshot of 2/3 at index 2, but the committed entry is 2/1 normal [33]",
    );
  });
});

describe("State Machine Safety", () => {
  const apply = (...entries: Parameters<typeof entry>[]): Outbox => [
    { type: "Apply", entries: entries.map((at) => entry(...at)) },
  ];
  const restore = (index: number, term: number): Outbox => [
    { type: "RestoreSnapshot", snapshot: { index, term, configuration: NO_MEMBERS, data: NO_BYTES } },
  ];
  const node = (id: number) => follower(id, { commit: 9 });

  it("accepts the same entries in order, also after restarts and snapshots", () => {
    const history = new History(stateMachineSafety());
    history.step(node(1), undefined, apply([1, 1], [2, 1])).step(node(1), undefined, apply([3, 2]));
    history.start(follower(2, { applied: 1 }), apply([2, 1])).step(node(3), undefined, restore(3, 2));
    history.step(node(3), undefined, apply([4, 2])).start(follower(1, { applied: 1 }), apply([2, 1]));
  });

  it("reports different entries", () => {
    const history = new History(stateMachineSafety()).step(node(1), undefined, apply([1, 1]));
    assertViolation(
      () => history.step(node(2), undefined, apply([1, 2])),
      "node 2 applied 1/2 normal [18], but another node applied 1/1 normal [17]",
    );
  });

  it("reports a gap, a repeated entry and an empty Apply", () => {
    const history = new History(stateMachineSafety()).step(node(1), undefined, apply([1, 1]));
    assertViolation(() => history.step(node(1), undefined, apply([3, 1])), "node 1 applied index 3, expected 2");
    assertViolation(() => history.step(node(1), undefined, apply([1, 1])), "node 1 applied index 1, expected 2");
    assertViolation(() => history.step(node(1), undefined, apply()), "node 1 emitted an Apply without entries");
  });

  it("reports an outdated or conflicting snapshot", () => {
    const history = new History(stateMachineSafety()).step(node(1), undefined, apply([1, 1], [2, 1]));
    assertViolation(
      () => history.step(node(1), undefined, restore(2, 1)),
      "node 1 restored a snapshot at index 2 after applying index 2",
    );
    assertViolation(
      () => history.step(node(2), undefined, restore(2, 3)),
      "node 2 restored a snapshot at 2/3, but another node applied 2/1 normal [33]",
    );
  });
});

describe("Every role change is explained", () => {
  const changed = (term: number): Effect => ({
    type: "RoleChanged",
    from: "follower",
    to: "follower",
    term,
    lead: O.none,
    reason: { type: "LeaderForgotten" },
  });

  it("accepts one RoleChanged per change", () => {
    const history = new History(everyRoleChangeIsExplained()).step(follower(1), undefined, []);
    history.step(follower(1, { term: 1 }), undefined, [changed(1)]);
    history.step(follower(1, { term: 1, lead: O.some(2) }), undefined, [changed(1)]);
    history.step(follower(1, { term: 1, lead: O.some(2) }));
  });

  it("reports a missing, repeated or spurious RoleChanged", () => {
    const sentence = (from: number, to: number, times: number): string =>
      `node 1 went from follower of term ${from} to follower of term ${to} and emitted RoleChanged ${times} times`;
    const history = new History(everyRoleChangeIsExplained());
    assertViolation(() => history.start(follower(1)).step(follower(1, { term: 1 })), sentence(0, 1, 0));
    assertViolation(() => history.start(follower(1)).step(follower(1, { lead: O.some(2) })), sentence(0, 0, 0));
    const twice = [changed(1), changed(1)];
    assertViolation(
      () => history.start(follower(1)).step(follower(1, { term: 1 }), undefined, twice),
      sentence(0, 1, 2),
    );
    assertViolation(() => history.start(follower(1)).step(follower(1), undefined, [changed(0)]), sentence(0, 0, 1));
  });
});

describe("An acknowledgement covers what the message has verified", () => {
  const append: Append = {
    type: "Append",
    from: 2,
    to: 1,
    term: 1,
    prev: { index: 1, term: 1 },
    entries: [entry(2, 1)],
    commit: 0,
  };
  const answer = (index: number): Outbox => {
    const then = [ack(1, 2, 1, index)].filter((message) => message.type === "AppendResponse");
    return [{ type: "Persist", hardState: O.none, entries: [], snapshot: O.none, sync: false, then }];
  };

  it("accepts the last appended index or the commit index", () => {
    const history = new History(acknowledgementsAreVerified()).step(follower(1), append, answer(2));
    history.step(follower(1, { commit: 3 })).step(follower(1, { commit: 3 }), append, answer(3));
  });

  it("reports an acknowledgement beyond both", () => {
    const history = new History(acknowledgementsAreVerified());
    assertViolation(
      () => history.step(follower(1), append, answer(3)),
      "node 1 acknowledged index 3, but the Append verified its log only up to 2",
    );
  });
});

describe("The reducer refuses nothing from correct nodes", () => {
  it("reports Refused and Fault", () => {
    const history = new History(nobodyObjects()).step(follower(1), undefined, [{ type: "SnapshotWanted", to: 2 }]);
    assertViolation(
      () => history.step(follower(1), undefined, [{ type: "Refused", reason: { type: "EmptyProposal" } }]),
      'node 1 returned Refused {"type":"EmptyProposal"}',
    );
    assertViolation(
      () =>
        history.step(follower(1), undefined, [{ type: "Fault", reason: { type: "CompactBeyondSnapshot", index: 3 } }]),
      'node 1 returned Fault {"type":"CompactBeyondSnapshot","index":3}',
    );
  });
});
