// Checks the invariants after every step of random schedules, on one to seven nodes, with network faults, slow disks,
// crashes, snapshots, leadership transfers, reads and configuration changes.
//
// A failing run is shrunk and printed step by step. `RAFTFOLD_RUNS` sets the runs per profile and `RAFTFOLD_SEED` the
// seed.
import { assertEverythingHappened, countEvents, type EventCounts } from "./event_counts.ts";
import { assertHolds, budget } from "./run.ts";
import { PROFILES, schedules } from "./schedule.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

Deno.test("The properties of Figure 3 hold in two schedules of each profile", () => {
  for (const profile of PROFILES) assertHolds(schedules(profile, 120), { seed: 1, runs: 2 }, []);
});

describe("The properties of Figure 3 and all other invariants hold after every step", LANDING, () => {
  const counts: EventCounts = new Map();
  for (const profile of PROFILES) {
    it(`in schedules of ${profile.name}`, () => {
      assertHolds(schedules(profile, 120), budget(1000, 50), [countEvents(counts)]);
    });
  }

  it(
    "in schedules that together exercise every counted event",
    () => {
      assertEverythingHappened(counts);
    },
  );
});
