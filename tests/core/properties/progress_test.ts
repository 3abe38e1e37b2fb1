// Checks progress from every state of random schedules. The other property tests check it from their last state.
import { assertEquals, assertThrows } from "@std/assert";
import { NO_BYTES } from "../../../core/entry.ts";
import { withEtcdSilence, withEtcdStalls } from "../../../core/etcd_quirks.ts";
import { type Change, type ConfChange, NODE_OPTIONS } from "../../../core/mod.ts";
import type { Action } from "./action.ts";
import { Violation } from "./check.ts";
import { assertProgress, PROGRESS, progressFromEveryState } from "./progress.ts";
import { assertAlways, budget, run } from "./run.ts";
import { NODE_PROFILES, schedules } from "./schedule.ts";
import { maskOf, Scenario } from "./scenario.ts";
import { PLAIN, type Setup } from "./setup.ts";
import { nodeSetups } from "./setups.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

describe("With the rules of a running node, a healthy quorum serves after healing the network", () => {
  for (const profile of NODE_PROFILES) {
    it(`from every state in schedules of ${profile.name}`, LANDING, () => {
      assertAlways(
        schedules(profile, 60),
        budget(60, 3),
        (setup, actions) => void run(setup, actions, [progressFromEveryState()]),
        nodeSetups,
      );
    });
  }

  const round = { type: "settle", rounds: 1, slow: 0, idle: 0, shuffle: 0, ticking: false } as const;
  const changes = [{ type: "addNode", id: 2 }, { type: "removeNode", id: 1 }] as const;

  /** Node 1 is replaced by node 2 while clients write. After `rounds` rounds, its messages are lost. */
  function replace(isCurrent: boolean, rounds: number, then: readonly Action[]): void {
    const options = { ...NODE_OPTIONS, exchangeCommit: false };
    run({ ...PLAIN, voters: 1, spare: 1, options: isCurrent ? options : withEtcdSilence(options) }, [
      { type: "campaign", node: 1 },
      { ...round, rounds: 5 },
      { type: "proposeConfChange", node: 1, change: { transition: "auto", changes, context: NO_BYTES } },
      ...Array.from({ length: rounds }, (): Action[] => [{ type: "propose", node: 1, count: 1 }, round]).flat(),
      ...then,
    ], [progressFromEveryState()]);
  }

  it("wherever the leader crashes while it is being replaced", LANDING, () => {
    for (let rounds = 0; rounds < 12; rounds++) replace(true, rounds, [{ type: "crash", node: 1, restart: false }]);
  });

  it("when a learner has the longest log and does not know of its promotion", () => {
    const change = (type: Change["type"]): Action => {
      return {
        type: "proposeConfChange",
        node: 1,
        change: { transition: "auto", changes: [{ type, id: 2 }], context: NO_BYTES },
      };
    };
    run({ ...PLAIN, voters: 1, spare: 1, options: NODE_OPTIONS }, [
      { type: "campaign", node: 1 },
      { ...round, rounds: 5 },
      change("addLearnerNode"),
      { ...round, rounds: 9 },
      change("addNode"),
      { type: "propose", node: 1, count: 1 },
      { ...round, slow: 1 }, // node 2 stores both entries, and node 1 neither
      { type: "flush", node: 1, count: 1 },
      { type: "apply", node: 1, count: 1 },
      { type: "crash", node: 1, restart: true },
    ]);
  });

  it("when the leader dies after replacing a dead voter, and the longest log lacks that commit", () => {
    const changes = [{ type: "addNode", id: 4 }, { type: "removeNode", id: 3 }] as const;
    const scenario = new Scenario({ ...PLAIN, spare: 1, options: NODE_OPTIONS }).act({ type: "campaign", node: 1 });
    const { world } = scenario.settle(6).act(
      { type: "crash", node: 3, restart: false },
      { type: "proposeConfChange", node: 1, change: { transition: "auto", changes, context: NO_BYTES } },
    );
    const leaveJoint = 3;
    scenario.settle(8, { slow: maskOf(2) }).act({ type: "flush", node: 2, count: 9 });
    scenario.settle(8, { slow: maskOf(2) });
    // Node 2 acknowledges the end of the change only after it has received a further entry, which node 4 misses.
    scenario.act({ type: "propose", node: 1, count: 1 });
    world.network.takeAll({ to: 4 });
    scenario.settle(1).settle(1);
    world.network.takeAll();
    scenario.act({ type: "beat", node: 1 });
    world.network.takeAll({ to: 2 });
    scenario.act({ type: "crash", node: 1, restart: false }).settle(1);
    const positions = [2, 4].map((id) => [world.host(id).log().lastIndex, world.host(id).node?.commit]);
    assertEquals(positions, [[leaveJoint + 1, leaveJoint - 1], [leaveJoint, leaveJoint]]);
    assertProgress(world);
  });

  it("but not in a release up to 0.17.0 without the option exchangeCommit", () => {
    assertThrows(() => replace(false, 12, []), Violation, PROGRESS);
  });
});

describe("Unlike etcd-io/raft, the reducer", () => {
  /** Elects node 1, takes the actions and checks progress, which must fail with `failure` if the nodes act like etcd. */
  function assertNoStall(setup: Partial<Setup>, failure: string, actions: (scenario: Scenario) => void): void {
    const check = (options: Setup["options"]): void => {
      const scenario = new Scenario({ ...PLAIN, ...setup, options });
      const promiseEnds: Action = { type: "time", ms: NODE_OPTIONS.promiseMs, slow: 0 };
      scenario.act(promiseEnds, promiseEnds, { type: "campaign", node: 1 }).settle(6);
      actions(scenario);
      assertProgress(scenario.world);
    };
    assertThrows(() => check(withEtcdStalls(NODE_OPTIONS)), Violation, failure);
    check(NODE_OPTIONS);
  }

  function propose(transition: ConfChange["transition"], change: Change): Action {
    return { type: "proposeConfChange", node: 1, change: { transition, changes: [change], context: NO_BYTES } };
  }

  it("deposes a leader that hears nobody, although it starts one transfer after the other", () => {
    assertNoStall({}, "no healthy node is elected", () => {});
  });

  it("serves reads on a sole voter in a joint configuration", () => {
    assertNoStall({ voters: 1 }, "leaves a read unanswered", (scenario) => {
      scenario.act(propose("jointExplicit", { type: "addNode", id: 1 })).settle(3);
    });
  });

  it("replaces a first snapshot that does not list a new member", () => {
    assertNoStall({ voters: 1, spare: 1, genesis: 4 }, "node 2 does not apply", (scenario) => {
      scenario.act(propose("auto", { type: "addNode", id: 2 }));
    });
  });

  it("answers a pending read when its last peer is removed", () => {
    assertNoStall({ voters: 2 }, "leaves a read unanswered", (scenario) => {
      scenario.act(propose("auto", { type: "removeNode", id: 2 })).settle(3, { idle: maskOf(1) });
      scenario.act({ type: "read", node: 1 }, { type: "apply", node: 1, count: 1 });
    });
  });
});
