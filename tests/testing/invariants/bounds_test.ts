import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import { NO_BYTES } from "../../../core/entry.ts";
import { addInflight, NO_INFLIGHTS } from "../../../core/inflights.ts";
import {
  DEFAULT_OPTIONS,
  type Inflights,
  type Leader,
  type Leadership,
  type Options,
  type ReadRequest,
} from "../../../core/mod.ts";
import { ownProgress } from "../../../core/progress.ts";
import { judgeStatus } from "../../../effects/checks/invariants/bounds.ts";
import { queuesEnd } from "../../../effects/testing/invariants/mod.ts";
import type { Status } from "../../../effects/runtime/node/contract/raft_node.ts";
import { assertViolation, follower, History, leader, logOf } from "./history.ts";

const READ: ReadRequest = { type: "ReadIndex", ticket: 1, context: NO_BYTES };

describe("queuesEnd()", () => {
  it("reports a compaction that did not happen", () => {
    const log = logOf([1, 1, 1]);
    const history = new History(queuesEnd()).start(follower(1, { log, commit: 3, applied: 3 }));
    history.step(follower(1, { log: log.compact(2), commit: 3, applied: 3 }), { type: "Compact", index: 2 });
    assertViolation(
      () => history.step(follower(1, { log: log.compact(2), commit: 3, applied: 3 }), { type: "Compact", index: 3 }),
      "node 1 was asked to compact up to index 3, but its log still starts at 3",
    );
  });

  it("limits the log length and the unapplied and uncommitted entries", () => {
    const bounds = { logLength: 3, unapplied: 2, uncommitted: 1 };
    const history = new History(queuesEnd(bounds)).step(follower(1, { log: logOf([1, 1, 1]), commit: 2 }));
    const log = logOf([1, 1, 1, 1]);
    assertViolation(
      () => history.step(follower(1, { log, commit: 3, applied: 2 })),
      "node 1 holds 4 entries in its log; the limit is 3",
    );
    assertViolation(
      () => history.step(follower(2, { log: log.compact(1), commit: 4, applied: 1 })),
      "node 2 holds 3 committed entries to apply; the limit is 2",
    );
    assertViolation(
      () => history.start(follower(3, { log: log.compact(1), commit: 2, applied: 1 })),
      "node 3 holds 2 uncommitted entries; the limit is 1",
    );
  });

  it("does not count entries covered by a snapshot as unapplied", () => {
    const log = logOf([1, 1, 1, 1]).compact(3);
    new History(queuesEnd({ unapplied: 1 })).step(follower(1, { log, commit: 4, applied: 0 }));
    judgeStatus({ ...STATUS, applied: 0 }, { unapplied: 9 });
  });

  it("limits pending and deferred reads together", () => {
    const history = new History(queuesEnd({ reads: 2 })).step(follower(1, { heldReads: [READ, READ] }));
    const sentence = "node 1 holds 3 reads; the limit is 2";
    assertViolation(() => history.step(follower(1, { heldReads: [READ, READ, READ] })), sentence);
    const reads: Leadership["reads"] = { confirmed: 0, pending: [{ index: 0, request: READ }], acks: [] };
    assertViolation(() => history.step(leader(1, { heldReads: [READ, READ] }, { reads })), sentence);
  });

  it("limits in-flight windows by messages and bytes", () => {
    const options = { maxInflightMsgs: 2, maxInflightBytes: 10 };
    const two = addInflight(addInflight(NO_INFLIGHTS, 1, 9), 2, 90);
    const history = new History(queuesEnd()).step(sending(options, two));
    assertViolation(
      () => history.step(sending(options, addInflight(two, 3, 0))),
      "node 1 holds 3 messages in flight to a peer; the limit is 2",
    );
    assertViolation(
      () => history.step(sending(options, addInflight(addInflight(NO_INFLIGHTS, 1, 10), 2, 1))),
      "node 1 sent more to a peer that already had 10 bytes in flight",
    );
  });

  it("limits uncommitted bytes, except for a single large proposal", () => {
    const options = { ...DEFAULT_OPTIONS, maxUncommittedSize: 5 };
    const holding = (uncommittedSize: number): Leader => leader(1, { options }, { uncommittedSize });
    const history = new History(queuesEnd()).step(holding(0)).step(holding(90)).step(holding(80)).step(holding(4));
    history.step(holding(5));
    assertViolation(() => history.step(holding(6)), "node 1 holds 6 bytes of proposals; the limit is 5");
  });

  it("applies the same limits to a running node's status", () => {
    const bounds = { waiting: 2, logLength: 10, unapplied: 3 };
    judgeStatus(STATUS, bounds);
    judgeStatus({ ...STATUS, waiting: 1e9 }, {});
    assertViolation(
      () => judgeStatus({ ...STATUS, waiting: 3 }, bounds),
      "node 1 holds 3 pending requests; the limit is 2",
    );
    assertViolation(
      () => judgeStatus({ ...STATUS, last: 31 }, bounds),
      "node 1 holds 11 entries in its log; the limit is 10",
    );
    assertViolation(
      () => judgeStatus({ ...STATUS, commit: 30 }, bounds),
      "node 1 holds 4 committed entries to apply; the limit is 3",
    );
  });
});

const STATUS: Status = {
  cluster: "",
  id: 1,
  incarnation: "",
  address: "",
  role: "follower",
  term: 1,
  vote: O.none,
  lead: O.none,
  last: 30,
  first: 21,
  stable: 30,
  commit: 29,
  applied: 26,
  snapshot: 20,
  configuration: NO_MEMBERS,
  members: [],
  waiting: 2,
  counters: {},
};

function sending(options: Partial<Options>, inflights: Inflights): Leader {
  const progress = [1, 2, 3].map(() => ({ ...ownProgress(0), inflights }));
  return leader(1, { options: { ...DEFAULT_OPTIONS, ...options } }, { progress });
}
