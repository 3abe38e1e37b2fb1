// Shows why the host contract has its rules. These scenarios fail if the host breaks a rule, even though the reducer
// behaves like etcd-io/raft.
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { NO_BYTES } from "../../../core/entry.ts";
import type { ConfChange } from "../../../core/mod.ts";
import { readsAreLinearizable } from "../../../effects/testing/invariants/mod.ts";
import { maskOf, Scenario, violationOf } from "./scenario.ts";
import { PLAIN, type Setup } from "./setup.ts";

describe("Vote requests wait until the candidate's term and log are durable", () => {
  // Otherwise a voter could vote for a log that exists only in memory. The candidate could lose that log in a crash,
  // reach the same term again and win with the delayed vote (thesis §3.8).

  it("sends none if the candidate crashes first", () => {
    const scenario = new Scenario(PLAIN).act({ type: "campaign", node: 1 });
    assertEquals(scenario.isInFlight("RequestVote", 1, 2), false);
    scenario.act({ type: "crash", node: 1, restart: true });
    assertEquals(scenario.isInFlight("RequestVote", 1, 2), false);
  });

  it("sends them after the flush", () => {
    const scenario = new Scenario(PLAIN).act({ type: "campaign", node: 1 });
    scenario.act({ type: "flush", node: 1, count: 1 });
    for (const to of [2, 3]) assert(scenario.isInFlight("RequestVote", 1, to), `nothing for node ${to}`);
  });
});

describe("A read in a single-voter configuration waits", () => {
  // A leader must commit an entry in its term and confirm a quorum before a read (thesis §6.4). With a single voter,
  // etcd skips both, and these reads are stale.

  it("until the leader commits an entry in its term", () => {
    const scenario = new Scenario({ ...PLAIN, voters: 1, durableApplies: false }, [readsAreLinearizable()]);
    scenario.act({ type: "campaign", node: 1 }, { type: "flush", node: 1, count: 2 });
    scenario.act({ type: "crash", node: 1, restart: true }, { type: "campaign", node: 1 });
    scenario.act({ type: "flush", node: 1, count: 1 }, { type: "read", node: 1 });
    assertEquals(scenario.world.host(1).node?.heldReads.length, 1);
    assertEquals(scenario.settle(2).world.host(1).node?.heldReads, []);
  });

  it("on a removed leader that has not stepped down", () => {
    const remove: ConfChange = { transition: "auto", changes: [{ type: "removeNode", id: 1 }], context: NO_BYTES };
    const scenario = new Scenario({ ...PLAIN, voters: 2 }, [readsAreLinearizable()]);
    scenario.act({ type: "campaign", node: 1 }).settle(6);
    scenario.act({ type: "proposeConfChange", node: 1, change: remove }).settle(6);
    // Node 2, the only remaining voter, elects itself while node 1 is partitioned.
    scenario.isolate(1).act({ type: "campaign", node: 2 }).settle(2);
    const removed = scenario.act({ type: "read", node: 1 }).world.host(1).node;
    assertEquals(removed?.role === "leader" && removed.own.reads.pending.length, 1);
  });
});

describe("A host that receives a snapshot while entries are unapplied", () => {
  // The node adopts the snapshot's later configuration immediately (§7).

  it("applies a configuration change twice if it keeps those entries", () => {
    const violation = violationOf(() => supersede({ ...PLAIN, voters: 4, forgetsSuperseded: false }));
    assertEquals(violation.check, "The reducer refuses nothing from correct nodes");
    assertStringIncludes(violation.sentence, "ConfChangeNotApplicable");
  });

  it("breaks no invariant if it discards them", () => {
    supersede({ ...PLAIN, voters: 4 });
  });

  function supersede(setup: Setup): void {
    const enter: ConfChange = {
      transition: "jointExplicit",
      changes: [{ type: "addLearnerNode", id: 2 }],
      context: NO_BYTES,
    };
    const leave: ConfChange = { transition: "auto", changes: [], context: NO_BYTES };
    const scenario = new Scenario(setup);
    scenario.act({ type: "campaign", node: 1 }).settle(6);
    scenario.act({ type: "proposeConfChange", node: 1, change: enter }).settle(6);
    // Node 3 commits the entry that leaves joint consensus, but does not apply it yet.
    const idle = maskOf(3);
    scenario.act({ type: "proposeConfChange", node: 1, change: leave }).settle(6, { idle });
    scenario.isolate(3).act({ type: "propose", node: 1, count: 3 }).settle(6, { idle });
    scenario.act({ type: "snapshot", node: 1, keep: 0 }, { type: "heal" }, { type: "beat", node: 1 });
    scenario.settle(4, { idle }).settle(2, { idle, slow: maskOf(3) });
    scenario.act({ type: "apply", node: 3, count: 1 }).settle(4);
  }
});
