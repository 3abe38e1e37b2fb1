import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { type Message, NODE_OPTIONS, step } from "../../../../core/mod.ts";
import { LeaseClock } from "../../../../effects/runtime/node/requests/lease.ts";
import { leader } from "../../../testing/invariants/history.ts";

/** Leader 1 of three, with a fresh promise of 1,000 ms from node 2. */
function setUp(inheritedMs = 1_000) {
  const time = { now: 0, suspendedMs: 0 };
  const lease = { isRevoked: false, rounds: [], grants: [{ from: 2, ageMs: 0, promiseMs: 1_000 }] };
  const engine = {
    node: leader(1, { term: 3, options: { ...NODE_OPTIONS, promiseMs: 1_000 } }, { lease }),
    step(message: Message) {
      const [after, outbox] = step(engine.node, message);
      if (after.role === "leader") engine.node = after;
      return outbox;
    },
  };
  const local = {
    metadata: { electionMs: inheritedMs },
    save: (metadata: { electionMs: number }) => void (local.metadata = metadata),
  };
  const clock = { now: () => time.now, date: () => time.now + time.suspendedMs, after: () => () => {} };
  const leaseClock = new LeaseClock({ engine, clock, local: local as never, settings: { electionMs: 1_000 } });
  return { engine, leaseClock, local, time };
}

describe("LeaseClock", () => {
  it("counts the time before and after a report once", () => {
    const { leaseClock, time } = setUp();
    time.now = 300;
    assertEquals(leaseClock.remainingMs(1), 600);
    leaseClock.report();
    time.now = 400;
    assertEquals(leaseClock.remainingMs(1), 500);
  });

  it("ends the lease while the machine is suspended", () => {
    const { leaseClock, time } = setUp();
    time.suspendedMs = 3_600_000;
    assertEquals(leaseClock.remainingMs(1), 0);
    leaseClock.report();
    assertEquals(leaseClock.remainingMs(1), 0);
  });

  it("remembers a longer promise from before the restart until it has run out", () => {
    const { engine, leaseClock, local, time } = setUp(5_000);
    leaseClock.reportInheritedPromise();
    const at = (now: number) => {
      time.now = now;
      leaseClock.report();
      return [engine.node.election.promisedMs, local.metadata.electionMs];
    };
    assertEquals([at(4_999), at(5_000)], [[1, 5_000], [0, 1_000]]);
  });
});
