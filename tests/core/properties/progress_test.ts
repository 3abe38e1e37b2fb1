// Checks progress from every state of random schedules. The other property tests check it from their last state.
import { assertThrows } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { type Change, NO_BYTES, NODE_OPTIONS } from "../../../core/mod.ts";
import type { Action } from "./action.ts";
import { Violation } from "./check.ts";
import { PROGRESS, progressFromEveryState } from "./progress.ts";
import { assertAlways, budget, run } from "./run.ts";
import { NODE_PROFILES, schedules } from "./schedule.ts";
import { PLAIN } from "./setup.ts";
import { nodeSetups } from "./setups.ts";

describe("With the rules of a running node, healing the network leads to a leader and a commit", () => {
  for (const profile of NODE_PROFILES) {
    it(`from every state in schedules of ${profile.name}`, () => {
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
  function replace(exchangeCommit: boolean, rounds: number, then: readonly Action[]): void {
    run({ ...PLAIN, voters: 1, spare: 1, options: { ...NODE_OPTIONS, exchangeCommit } }, [
      { type: "campaign", node: 1 },
      { ...round, rounds: 5 },
      { type: "proposeConfChange", node: 1, change: { transition: "auto", changes, context: NO_BYTES } },
      ...Array.from({ length: rounds }, (): Action[] => [{ type: "propose", node: 1, count: 1 }, round]).flat(),
      ...then,
    ], [progressFromEveryState()]);
  }

  it("wherever the leader crashes while it is being replaced", () => {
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

  it("but not without the option exchangeCommit", () => {
    assertThrows(() => replace(false, 12, []), Violation, PROGRESS);
  });
});
