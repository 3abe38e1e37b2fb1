// A step that outlasts its lease, at the default election timeout.
import { assert, assertEquals } from "@std/assert";
import { wait } from "../../../../effects/base/clock/clock.ts";
import type { StoreError } from "../../../../effects/embedded/mod.ts";
import { BusyFleet, type BusyJob } from "./busy_fleet.ts";
import { LANDING } from "../../../support/tiers.ts";
import { describe, it } from "../../../support/bdd.ts";

const DEFAULTS = { size: 3, electionMs: 1_000, heartbeatMs: 100, leaseEndsOnDisconnect: false, ephemeralMember: false };

type FirstRun = (fleet: BusyFleet, ...run: Parameters<BusyJob>) => Promise<unknown>;

/** Runs `first` as the first run. The next run only notes the state, which must not change afterwards. */
async function observe(first: FirstRun, readsLast = true) {
  const fleet = new BusyFleet(1, { ...DEFAULTS, readsLast });
  const { clock } = fleet.world;
  const seen = { found: -1, gapMs: 0, error: "", reason: "" };
  fleet.job = async (signal, store, process) => {
    let abortedAt = 0;
    signal.addEventListener("abort", () => abortedAt = clock.now());
    fleet.job = (_, { state }) => Object.assign(seen, { found: state, gapMs: clock.now() - abortedAt });
    await wait(1_000, clock);
    await first(fleet, signal, store, process).catch((error: StoreError) => seen.error = error.reason);
  };
  const failure = await fleet.run(async () => {
    await fleet.until("The job runs again", 10_000, () => seen.found >= 0);
    await fleet.world.sleep(4_000);
    assertEquals(Object(fleet.runner.program).state, seen.found, "a step was saved after the next run had started");
    seen.reason = fleet.runner.node?.status().job?.lastAbort?.reason ?? "";
  });
  assertEquals(failure?.sentence, undefined);
  return seen;
}

/** A step that blocks, then waits, and then saves twice. */
function step(blockMs: number, waitMs = 0): FirstRun {
  return async (fleet, _, store, { pod }) => {
    await fleet.block(pod, blockMs);
    if (waitMs > 0) await fleet.world.sleep(waitMs);
    await store.dispatch(1);
    await store.dispatch(2);
  };
}

describe("a step that outlasts its lease", LANDING, () => {
  it("is saved while its node leads, and the abort names the block", async () => {
    for (const waitMs of [0, 2_000]) {
      const { error, found, reason } = await observe(step(650, waitMs));
      assertEquals([error, found], ["", 2]);
      assert(reason.includes("blocked"), reason);
    }
  });

  it("is saved although the run does not await that", async () => {
    const { found } = await observe(async (fleet, _, store, { pod }) => {
      await fleet.block(pod, 700);
      store.dispatch(1).catch(() => {});
    });
    assertEquals(found, 1);
  });

  it("is not saved once another node leads", async () => {
    for (const [waitMs, readsLast] of [[0, true], [0, false], [500, true]] as const) {
      const { error, found } = await observe(step(3_000, waitMs), readsLast);
      assertEquals([found, error !== ""], [0, true]);
    }
  });

  it("is not saved long after the abort", async () => {
    const { error, found } = await observe(step(700, 3_500));
    assertEquals([error, found], ["Aborted", 0]);
  });

  it("soon ends a loop that ignores its signal", async () => {
    const { error, gapMs } = await observe(async (fleet, _, store, { pod }) => {
      await fleet.block(pod, 700);
      for (;;) await store.dispatch(store.state + 1);
    });
    assertEquals(error, "Aborted");
    assert(gapMs < 300, `${gapMs} ms`);
  });
});
