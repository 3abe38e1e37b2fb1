import { describe, it } from "@std/testing/bdd";
import { withEtcdReads } from "../../../core/etcd_quirks.ts";
import { DEFAULT_OPTIONS, type Message, ofVoters, type Outbox } from "../../../core/mod.ts";
import { readsAreLinearizable } from "../../../effects/testing/invariants/mod.ts";
import { assertViolation, follower, History, leader, logOf } from "./history.ts";

const READ: Message = { type: "ReadIndex", ticket: 7, context: Uint8Array.of(1, 7) };
const LOG = logOf([1, 1, 1]);

/** Node 1 leads and has committed two entries; then it is asked for a read, and commits a third one. */
function asked(parts: Parameters<typeof leader>[1] = {}): History {
  const history = new History(readsAreLinearizable());
  const before = leader(1, { term: 1, log: LOG, commit: 2, ...parts });
  return history.step(before).step(before, READ).step({ ...before, commit: 3 });
}

function ready(index: number, ticket = 7): Outbox {
  return [{ type: "ReadReady", ticket, index }];
}

describe("Reads are linearizable", () => {
  const now = leader(1, { term: 1, log: LOG, commit: 3 });

  it("accepts the commit index at the time of the request, or a later one", () => {
    asked().step(now, undefined, ready(2)).step(now, undefined, ready(3));
  });

  it("reports a stale read", () => {
    assertViolation(
      () => asked().step(now, undefined, ready(1)),
      "node 1 served a read at index 1, but index 2 was committed before the request",
    );
  });

  it(
    "reports an uncommitted read index and an unrequested read",
    () => {
      assertViolation(() => asked().step(now, undefined, ready(4)), "node 1 served a read at uncommitted index 4");
      assertViolation(
        () => asked().step(now, undefined, ready(3, 8)),
        "node 1 served a read that was never requested: ticket 8 of node 1 (start 1)",
      );
    },
  );

  it("checks forwarded reads on both the leader and the follower", () => {
    const context = Uint8Array.of(2, 1);
    const answer = (index: number): Message => ({ type: "ReadIndexResponse", from: 1, to: 2, term: 1, context, index });
    const send = (index: number): Outbox => [
      { type: "Send", message: { type: "ReadIndexResponse", from: 1, to: 2, term: 1, context, index } },
    ];
    const receive = (index: number): Outbox => [{ type: "ForwardedReadReady", context, index }];
    const history = asked().step(follower(2), { type: "ReadIndex", ticket: 1, context });
    history.step(now, undefined, send(3)).step(follower(2), answer(3), receive(3));
    const sentence = (id: number): string =>
      `node ${id} served a read at index 2, but index 3 was committed before the request`;
    assertViolation(() => history.step(now, undefined, send(2)), sentence(1));
    assertViolation(() => history.step(follower(2), answer(2), receive(2)), sentence(2));
  });

  it("checks lease reads only against the leader's own commit index", () => {
    const options = { ...DEFAULT_OPTIONS, checkQuorum: true, readOnlyOption: "leaseBased" } as const;
    const stale = leader(3, { term: 0, options, log: LOG, commit: 1 });
    const history = asked().step(stale).step(stale, READ).step(stale, undefined, ready(1));
    assertViolation(
      () => history.step(stale, undefined, ready(0)),
      "node 3 served a read at index 0, but index 1 was committed before the request",
    );
  });

  it("checks a single voter of an earlier release only on request", () => {
    const configuration = ofVoters(1);
    const lone = leader(1, { term: 1, log: LOG, configuration, options: withEtcdReads(DEFAULT_OPTIONS) });
    const history = (loneVoters: boolean): History =>
      new History(readsAreLinearizable({ loneVoters })).start(follower(2, { log: LOG, commit: 2 })).step(lone);
    history(false).step(lone, READ, ready(0));
    assertViolation(
      () => history(true).step(lone, READ, ready(0)),
      "node 1 served a read at index 0, but index 2 was committed before the request",
    );
  });
});
