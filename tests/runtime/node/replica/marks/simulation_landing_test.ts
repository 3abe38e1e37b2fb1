// Marks in seeded simulations: healthy services raise no alarm, and each planted mistake raises one.
import { assertEquals, assertGreater, assertLess, assertMatch, assertRejects } from "@std/assert";
import { type Random, stateMachineOf } from "../../../../../effects/mod.ts";
import { SUPPORTED_VERSION } from "../../../../../effects/runtime/node/state/cluster_record.ts";
import type { MachineContext } from "../../../../../effects/testing/sim/app.ts";
import { simulate, SimulationFailure } from "../../../../../effects/testing/sim/simulate.ts";
import { loadRelease } from "../../../../compat/features/release.ts";
import { tempDirectory } from "../../../../support/directory.ts";
import { times } from "../../../../support/times.ts";
import { fee, IDS, type Machine, Service, storing } from "./service.ts";
import { EVENT_NAMES, type Mistake, MISTAKES, simulateService } from "./simulation.ts";

/** The last release without marks. */
const RELEASE_0_14 = "396d303d";

Deno.test("everyday events raise no alarm, and a mistake after them does", async () => {
  const seeds = times(10 * EVENT_NAMES.length, EVENT_NAMES.length);
  let harmless = 0;
  for (let seed = 0; seed < seeds; seed++) {
    const { alarms, commonSamples, events, isHarmless, replayChecks } = await simulateService(seed, {
      mistake: MISTAKES[seed % 3],
    });
    assertGreater(Math.min(commonSamples, replayChecks), 0, `the marks that seed ${seed} has compared`);
    if (isHarmless) harmless++;
    else assertGreater(alarms.length, 0, `the alarms of seed ${seed} after ${events}`);
  }
  assertLess(harmless, seeds / 10);
});

Deno.test("beside 0.14.0", async (t) => {
  const { raft: previous } = await loadRelease(RELEASE_0_14, Math.min(SUPPORTED_VERSION, 8), tempDirectory());

  await t.step("an upgrade raises no alarm", async () => {
    for (let seed = 0; seed < times(3 * EVENT_NAMES.length, 2); seed++) {
      assertEquals((await simulateService(seed, { previous })).alarms, []);
    }
  });

  await t.step("an old node still compares its replies with those of nodes that have marks", async () => {
    await using service = new Service();
    const replying = (id: number): Machine => ({ ...fee(2), apply: (state) => [state, (id === 3) as never] });
    for (const id of IDS) await service.start(id, replying(id), id === 3 ? { library: previous } : {});
    await service.write(3);
    await service.settle();
    assertEquals(service.alarmed, IDS);
  });
});

/** `simulate` sees no reply or answer that shows these mistakes. */
function machineWith(mistake: Mistake | null): (context: MachineContext) => ReturnType<typeof stateMachineOf> {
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
  for (const mistake of MISTAKES) {
    const options = { seeds: [1], nodes: 3, seconds: 10, shrinkRuns: 0, faults: "crash" } as const;
    const failure = await assertRejects(
      () => simulate({ machine: machineWith(mistake), command }, options),
      SimulationFailure,
    );
    assertMatch(failure.message, /another state than before|the state is (different|not the same)/, mistake);
  }
});
