import { assertEquals, assertGreater, assertLess, assertMatch, assertRejects, assertStrictEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import { stub } from "@std/testing/mock";
import { Turns } from "../../../effects/embedded/replicate/turns.ts";
import { type JobRelease, simulateReleases, type StoreRelease } from "../../../effects/testing/sim/mod.ts";
import { simulateCluster } from "../../../effects/testing/sim/simulate_releases.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";

let calls = 0;

/** Its reducer is impure, so replaying an action would give another state. */
const first: StoreRelease<{ dollars: number; stamp: number }, number> = {
  initialState: { dollars: 0, stamp: 0 },
  action: (random) => Math.floor(random() * 20) - 9,
  reducer(state, by) {
    if (state.dollars + by < 0) throw new Error("overdrawn");
    return { ...state, dollars: state.dollars + by, stamp: ++calls };
  },
  invariant: ({ dollars }) => dollars >= 0,
};

/** Changes what the action does, without declaring a version. */
const second: typeof first = { ...first, reducer: (state, by) => first.reducer(state, 2 * by) };

/** Changes the shape. Migrating twice would give NaN. */
const third: StoreRelease<{ cents: number; log: number[] }, { cents: number }> = {
  appVersion: 3,
  migrate: ({ dollars }) => ({ cents: 100 * dollars, log: [] }),
  initialState: { cents: 0, log: [] },
  action: () => ({ cents: 1 }),
  reducer: (state, { cents }) => ({ cents: state.cents + cents, log: [...state.log.slice(-3), cents] }),
  invariant: ({ cents }) => cents >= 0,
};

const worker: JobRelease = {
  async job(signal, _, sleep) {
    while (!signal.aborted) await sleep(1_000);
  },
};

/** Adds a job that dispatches without pause, so that faults find its changes in flight. */
function withJob<State, Action>(release: StoreRelease<State, Action>, action: Action): StoreRelease<State, Action> {
  return {
    ...release,
    async storeJob(signal, _, store, sleep) {
      for (; !signal.aborted; await sleep(100)) await store.dispatch(action);
    },
  };
}

for (const kind of ["three processes", "two and a tie-breaker"] as const) {
  releaseTest(`a store gains a job and is migrated under faults, on ${kind}`, async () => {
    const releases = [first, withJob(second, 1), withJob(third, { cents: 1 })];
    assertGreater((await simulateCluster(releases, { seeds: times(10), faults: 4 }, kind)).jobStarts, 2);
  });
}

releaseTest("a job is deployed under faults, on two and a tie-breaker", async () => {
  assertGreater((await simulateCluster([worker, worker], { seeds: times(10) }, "two and a tie-breaker")).jobStarts, 2);
});

releaseTest("changed reducers and a migration are deployed under faults", async () => {
  const { acknowledged, crashes, refused } = await simulateReleases([first, second, third], { seeds: 4 });
  for (const count of [acknowledged - 1_000, crashes, refused]) assertGreater(count, 0);
});

releaseTest("a job is deployed under faults", async () => {
  assertGreater((await simulateReleases([worker, worker], { seeds: 3 })).jobStarts, 6);
});

describe("simulateReleases", () => {
  const quick = { seeds: [1], faults: 0 };
  const fails = (releases: Parameters<typeof simulateReleases>[0], message: string) =>
    assertRejects(() => simulateReleases(releases, quick), Error, message);

  it("passes a correct release", async () => {
    assertGreater((await simulateReleases([first], { seeds: [2], faults: 1 })).acknowledged, 10);
  });

  it("reports a broken invariant with its seed", async () => {
    await fails([{ ...first, invariant: ({ dollars }) => dollars < 5 }], "pass { seeds: [1] }");
  });

  it("reports a missing or broken migration", async () => {
    await fails([first, { ...third, migrate: undefined, invariant: undefined }], "release 2: the action");
    await fails([first, { ...third, migrate: (state) => state.missing.field }], "migrate failed");
  });

  it("reports a reducer that refuses every action, since nothing was tested", async () => {
    await fails([{ ...first, action: () => -1 }], "refused every action, most recently with: overdrawn");
  });

  it("names the path of an invalid value in the program's own state", async () => {
    await fails([{ ...first, reducer: (state) => ({ ...state, user: NaN }) }], "invalid: state.user must be");
    await fails([first, { ...third, migrate: () => ({ cents: NaN }) }], "unchanged: state.cents must be");
  });

  it("shows where the results of an impure migration differ", async () => {
    const migrate = () => ({ padding: "x".repeat(400), cents: ++calls, log: [] });
    const { message } = await fails([first, { ...third, migrate }], "migrate must be pure");
    assertMatch(message, /"cents":\d+.* and .*"cents":\d+/);
  });

  it("gives a store's job the program's own states, and reports its errors", async () => {
    const storeJob: typeof first.storeJob = async (_signal, _fence, store) => {
      const options = {
        idempotencyKey: "once",
        result: (state: { dollars: number }, old: { dollars: number }) => state.dollars - old.dollars,
      };
      const added = [await store.dispatch(500, options), await store.dispatch(500, options)];
      throw new Error(`added ${added}, leading ${store.isLeader}, rich ${(await store.read()).dollars >= 400}`);
    };
    await fails([{ ...first, storeJob }], "the job threw: added 500,500, leading true, rich true");
  });

  it("reports a job that throws or ignores its signal", async () => {
    await fails([{ job: () => Promise.reject(new Error("no credentials")) }], "the job threw: no credentials");
    const stubborn: JobRelease = { job: (_, __, sleep) => sleep(1e6).then(() => sleep(1e6)) };
    await fails([stubborn, worker], "still runs");
  });
});

landingTest("simulateReleases notices if the processes do not take turns", async () => {
  using _ = stub(Turns.prototype, "delayMs", () => 0);
  await assertRejects(() => simulateReleases([first], { seeds: 1, faults: 0 }), Error, "it starves");
});

describe("simulatedStartTime", () => {
  const options = { seeds: [1], faults: 0 };

  /** Returns every time that a reducer and a job have read. */
  async function timesSeen(simulatedStartTime?: Date | number): Promise<number[]> {
    const seen: number[] = [];
    await simulateReleases([{
      initialState: 0,
      action: () => null,
      reducer: () => seen.push(Date.now()),
      async storeJob(signal, _fence, _store, sleep) {
        for (; !signal.aborted; await sleep(1_000)) seen.push(new Date().getTime());
      },
    }], { ...options, simulatedStartTime });
    return seen;
  }

  it("concurrent runs each see their own clock, which is real without the option", async () => {
    const descriptor = Object.getOwnPropertyDescriptor(globalThis, "Date");
    const before = Date.now();
    const [early, late, real] = await Promise.all([timesSeen(0), timesSeen(new Date(1e9)), timesSeen()]);
    assertEquals(late.map((at) => at - 1e9), early);
    assertGreater(Math.max(...early), 5_000);
    assertLess(Math.max(...early), 60_000);
    assertEquals(real.filter((at) => at < before), []);
    assertEquals(Object.getOwnPropertyDescriptor(globalThis, "Date"), descriptor);
  });

  it("leaves other code the Date that it installs, also after a failed run", async () => {
    const original = Date;
    class OtherDate extends Date {}
    const job = () => {
      throw new Error(`${new Date().getUTCFullYear()} ${Date().slice(11, 15)} ${+new Date(7)} ${Date.UTC(1970)}`);
    };
    try {
      const run = simulateReleases([{ job }], { ...options, simulatedStartTime: Date.UTC(1999, 5) });
      assertStrictEquals(Date, original);
      Reflect.set(globalThis, "Date", OtherDate);
      await assertRejects(() => run, Error, "1999 1999 7 0");
      assertStrictEquals<unknown>(Date, OtherDate);
    } finally {
      globalThis.Date = original;
    }
  });

  it("rejects an invalid date", async () => {
    await assertRejects(() => timesSeen(new Date("soon")), RangeError, "`simulatedStartTime` must be");
  });
});
