// Marks in seeded simulations: healthy services never stop, and no planted mistake is served.
import { assertEquals, assertGreater, assertMatch, assertRejects } from "@std/assert";
import { type Random, stateMachineOf } from "../../../../../effects/mod.ts";
import type { MachineContext } from "../../../../../effects/testing/sim/app.ts";
import { simulate, SimulationFailure } from "../../../../../effects/testing/sim/simulate.ts";
import { loadRelease } from "../../../../compat/features/release.ts";
import { RELEASES } from "../../../../compat/releases.ts";
import { tempDirectory } from "../../../../support/directory.ts";
import { releaseTest } from "../../../../support/tiers.ts";
import { times } from "../../../../support/times.ts";
import { fee, IDS, Service, storing } from "./service.ts";
import { EVENT_NAMES, type Mistake, MISTAKES, simulateService, STYLES } from "./simulation.ts";

const BATCH = times(4, 1) * EVENT_NAMES.length;

// Each batch is a top-level test, so that it has its own timeout.
for (let first = 0; first < times(20, 1) * EVENT_NAMES.length; first += BATCH) {
  releaseTest(`everyday events stop no node, and a mistake after them is not served (from seed ${first})`, async () => {
    const caught = new Map(MISTAKES.map((mistake) => [mistake, 0]));
    for (let seed = first; seed < first + BATCH; seed++) {
      const mistake = MISTAKES[(seed + (seed >> 4)) % MISTAKES.length];
      const style = mistake === "faulty decode" ? STYLES[1 + seed % 2] : STYLES[seed % STYLES.length];
      const { commonMarks, events, isConsistent, isIntact, replayChecks, stops } = await simulateService(seed, {
        mistake,
        style,
      });
      assertGreater(Math.min(commonMarks, replayChecks), 0, `the marks that seed ${seed} has compared`);
      assertEquals({ isConsistent, isIntact }, { isConsistent: true, isIntact: true }, `seed ${seed} after ${events}`);
      caught.set(mistake, caught.get(mistake)! + Math.sign(stops));
    }
    for (const [mistake, count] of caught) assertGreater(count, 0, mistake);
  });
}

releaseTest("an upgrade from 0.17.0 stops no node", async () => {
  const { raft: previous } = await loadRelease(RELEASES["0.17.0"].commit, 10, tempDirectory());
  for (let seed = 0; seed < times(6 * EVENT_NAMES.length, 1); seed++) {
    assertEquals((await simulateService(seed, { previous, style: STYLES[seed % STYLES.length] })).stops, 0);
  }
});

Deno.test("a start checks the marks that 0.16.0 has stored", async () => {
  const { raft: library } = await loadRelease(RELEASES["0.16.0"].commit, 9, tempDirectory());
  for (const end of ["close", "kill"] as const) {
    await using service = await Service.started(fee(2), { library }, 1);
    await service.write(3);
    await service.settle();
    await service[end](1);
    await service.start(1, fee(3));
    await service.refusal(1);
    await service.start(1, fee(2));
    await service.write(1);
  }
});

/** `simulate` sees no reply or answer that shows these mistakes. */
function machineWith(
  mistake: Exclude<Mistake, "faulty decode"> | null,
): (context: MachineContext) => ReturnType<typeof stateMachineOf> {
  let starts = 0;
  return ({ clock, random }) => {
    const start = ++starts;
    const rows = {
      "random number": () => random.next(),
      "clock": () => clock.now(),
      "changed rule": (n: number) => start > IDS.length ? 3 * n : 2 * n, // every restart runs the new code
      "none": (n: number) => start % 2 === 0 ? { a: n, b: 0, c: undefined } : { b: -0, a: n },
    };
    return stateMachineOf(storing(rows[mistake ?? "none"])) as never;
  };
}

const command = (random: Random): number => Math.floor(1_000 * random.next());

Deno.test("simulate compares marks, and fails a machine only if its states differ", async () => {
  await simulate({ machine: machineWith(null), command }, { seeds: times(40, 2), seconds: 10, shrinkRuns: 0 });
  for (const mistake of MISTAKES.filter((mistake) => mistake !== "faulty decode")) {
    const options = { seeds: [1], nodes: 3, seconds: 10, shrinkRuns: 0, faults: "crash" } as const;
    const failure = await assertRejects(
      () => simulate({ machine: machineWith(mistake), command }, options),
      SimulationFailure,
    );
    assertMatch(
      failure.message,
      /another state than before|the state is (different|not the same)|the state differs/,
      mistake,
    );
  }
});
