// Checks the invariants in random schedules of clusters that run with the options of `startNode`.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { assertFreshRead } from "../../../effects/checks/invariants/reads.ts";
import type { Check } from "./check.ts";
import { assertAlways, budget, run } from "./run.ts";
import { NODE_PROFILES, schedules } from "./schedule.ts";
import { nodeSetups } from "./setups.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

/** Checks that reads without a round see every commit, and notes which rules were used. */
function observer(seen: Set<string>): Check {
  let committed = 0;
  return {
    name: "quick reads",
    stepped({ before, message, after, outbox: [effect] }) {
      committed = Math.max(committed, after.commit);
      if ((message.type === "LeaseRead" || message.type === "WitnessedRead") && effect?.type === "ReadReady") {
        assertFreshRead(after.id, effect.index, committed);
        seen.add(message.type);
      }
      if (after.role === "leader" && O.isSome(after.own.succession.attempt)) seen.add("automatic transfer");
      if (message.type === "OwnStatus" && before.role !== after.role && after.role === "follower") {
        seen.add("withdrawn campaign");
      }
      if (before.election.early !== undefined && after.role === "candidate") seen.add("early election");
    },
  };
}

describe("With the rules of a running node, all invariants hold after every step", LANDING, () => {
  const seen = new Set<string>();
  for (const profile of NODE_PROFILES) {
    it(`in schedules of ${profile.name}`, () => {
      assertAlways(
        schedules(profile, 120),
        budget(1000, 60),
        (setup, actions) => void run(setup, actions, [observer(seen)]),
        nodeSetups,
      );
    });
  }

  it("in schedules that together use the rules", () => {
    assertEquals([...seen].sort(), [
      "LeaseRead",
      "WitnessedRead",
      "automatic transfer",
      "early election",
      "withdrawn campaign",
    ]);
  });
});
