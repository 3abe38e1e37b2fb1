// The job of `replicate`. What it shares with `runOnLeader` is tested in run_on_leader_test.ts.
import { assertEquals, assertGreater, assertRejects } from "@std/assert";
import { memoryStorage, StartFailure } from "../../../effects/mod.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import {
  type MemberOptions,
  replicate,
  type ReplicatedStore,
  type StoreError,
  type StoreJob,
} from "../../../effects/embedded/mod.ts";
import { right } from "../../support/either.ts";
import { simulatedWorld } from "./world.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

type Store = ReplicatedStore<readonly string[], string>;
type Job = StoreJob<readonly string[], string>;

const append = (list: readonly string[], item: string): readonly string[] => [...list, item];

const reasonOf = (request: Promise<unknown>): Promise<string> =>
  request.then(() => "applied", (error: StoreError) => error.reason);

function jobWorld(size = 3) {
  const world = simulatedWorld(size);
  const runs: { id: number; signal: AbortSignal; fence: number; store: Store; first: readonly string[] }[] = [];
  const start = (id: number, job: Job | undefined, options: Partial<MemberOptions> = {}): Promise<Store> => {
    const recorded: Job = (signal, fence, store) => {
      runs.push({ id, signal, fence, store, first: store.state });
      return job?.(signal, fence, store);
    };
    return replicate({ ...world.options(id), ...options }, append, [], job && recorded);
  };
  const startAll = async (job: Job = () => {}): Promise<Store[]> => {
    const stores = await world.run(Promise.all(world.ids.map((id) => start(id, job))));
    await world.clock.advance(5_000);
    return stores;
  };
  return { ...world, runs, start, startAll };
}

describe("the job of a store", LANDING, () => {
  it("resumes from its checkpoint in another process, with a higher fence", LANDING, async () => {
    const { clock, errors, isolate, runs, startAll } = jobWorld();
    await startAll((_signal, _fence, store) => store.dispatch(`step ${store.state.length}`));
    isolate(runs[0].id);
    await clock.advance(5_000);
    assertEquals(runs.map(({ first, signal }) => [first, signal.aborted]), [[[], true], [["step 0"], false]]);
    assertGreater(runs[1].fence, runs[0].fence);
    assertEquals([runs[1].store.state, errors], [["step 0", "step 1"], []]);
  });

  it("never commits through a later leader, unlike the program's own dispatches beside it", LANDING, async () => {
    const { clock, isolate, network, run, runs, startAll } = jobWorld();
    const stores = await startAll();
    const [{ id, store }] = runs;
    const own = stores[id - 1];
    isolate(id);
    const requests = [own.dispatch("a"), store.dispatch("queued"), own.dispatch("b")].map(reasonOf);
    await clock.advance(4_000);
    network.healAll();
    assertEquals(await run(Promise.all(requests)), ["applied", "Aborted", "applied"]);
    assertEquals(await reasonOf(store.dispatch("late")), "Aborted");
    assertEquals(await run(own.read()), ["a", "b"]);
  });

  it("does not send a change again after the next leader has overwritten it", LANDING, async () => {
    const { clock, isolate, network, run, runs, startAll } = jobWorld();
    const stores = await startAll();
    const [{ id, store }] = runs;
    await run(store.dispatch("first"));
    isolate(id);
    const sent = reasonOf(store.dispatch("stale"));
    await clock.advance(3_000);
    network.healAll();
    await clock.advance(5_000);
    assertEquals([runs.length, await sent, await run(stores[id - 1].read())], [2, "OutcomeUnknown", ["first"]]);
  });

  it("starts a run with the changes that an earlier run of the same term left in flight", async () => {
    const { clock, options, run, runs, start } = jobWorld(1);
    const { storage } = options(1);
    let syncMs = 0;
    const slow: typeof storage = {
      async open(request) {
        const opened = await storage.open(request);
        const sync = right(opened).sync.bind(right(opened));
        right(opened).sync = () => wait(syncMs, clock).then(sync);
        return opened;
      },
    };
    await run(start(1, async (_signal, _fence, store) => {
      if (runs.length > 1) return;
      await store.dispatch("first");
      syncMs = 2_000;
      void reasonOf(store.dispatch("slow"));
      await wait(10, clock);
      throw new Error("failed");
    }, { storage: slow }));
    await clock.advance(10_000);
    assertEquals(runs.map(({ first }) => first), [[], ["first", "slow"]]);
  });

  it("can save its progress while its process closes", async () => {
    const { clock, errors, run, runs, startAll } = jobWorld();
    const stores = await startAll(async (signal, _fence, store) => {
      await wait(1e6, clock, signal);
      await wait(2_000, clock);
      await store.dispatch("saved");
    });
    await run(stores[runs[0].id - 1].close());
    await clock.advance(1_000);
    assertEquals([runs.map(({ first }) => first), errors], [[[], ["saved"]], []]);
  });

  it("ends a run's subscriptions and reads with the run", async () => {
    const { clock, isolate, network, run, runs, startAll } = jobWorld();
    const stores = await startAll();
    const [{ id, store }] = runs;
    const seen: (readonly string[])[] = [];
    store.subscribe((state) => seen.push(state));
    await run(stores[0].dispatch("during").then(() => store.read()));
    isolate(id);
    await clock.waitFor(assertRejects(() => store.read()), 1_000);
    await clock.advance(2_000);
    network.healAll();
    await run(stores[id - 1].dispatch("after"));
    assertEquals(seen, [["during"]]);
  });

  it("is gained in a rolling deploy under load, by the process with the lowest priority", LANDING, async () => {
    const { clock, errors, ids, run, runs, start } = jobWorld();
    const stores = await run(Promise.all(ids.map((id) => start(id, undefined, { leaderPriority: 10 * (id - 1) }))));
    await run(stores[0].dispatch("old").then(stores[0].close));
    await clock.advance(2_000);
    await run(start(1, () => {}));
    await clock.advance(4_000);
    const writers = [stores[1], stores[2]].map(async (store) => {
      while (runs.length === 0) await store.dispatch("load");
    });
    await run(Promise.all(writers));
    await clock.advance(20_000);
    assertEquals([runs.map(({ first, id, signal }) => [id, first[0], signal.aborted]), errors], [
      [[1, "old", false]],
      [],
    ]);
  });

  it("starts for the first time while every process writes without pause", LANDING, async () => {
    const { clock, ids, run, runs, start } = jobWorld();
    const stores = await run(
      Promise.all(ids.map((id) => start(id, id === 1 ? () => {} : undefined, { electionMs: id === 1 ? 3_000 : 300 }))),
    );
    await run(stores[1].dispatch("first"));
    let isWriting = true;
    const writers = stores.map(async (store) => {
      while (isWriting) await store.dispatch("load", { result: () => null });
    });
    await clock.runUntil(() => stores[0].isLeader, 10_000);
    await clock.runUntil(() => runs.length > 0, 500);
    isWriting = false;
    assertEquals(runs.map(({ id }) => id), [1]);
    await run(Promise.all(writers));
  });

  it("restarts in the same process after a failure if no other process has it", async () => {
    const { clock, ids, run, runs, start } = jobWorld();
    const failOnce: Job = () => runs.length === 1 && Promise.reject(new Error("failed"));
    const stores = await run(Promise.all(ids.map((id) => start(id, id === 2 ? failOnce : undefined))));
    await clock.runUntil(() => runs.length > 0, 20_000);
    const { term } = stores[1].node.status();
    await clock.advance(1_500);
    assertEquals([runs.map(({ id }) => id), stores[1].node.status().term], [[2, 2], term]);
  });

  it("keeps its fence base in snapshots, and has a higher fence in a recreated cluster", async () => {
    const { clock, options, run, runs, start } = jobWorld(1);
    const recreated = memoryStorage();
    for (const storage of [options(1).storage, options(1).storage, recreated]) {
      const store = await run(start(1, () => {}, { storage }));
      await clock.advance(3_000);
      await run(store.node.compact().then(store.close));
    }
    assertGreater(runs[1].fence, runs[0].fence);
    assertGreater(runs[2].fence, runs[1].fence);
  });

  it("must be a function", async () => {
    const job = "job" as unknown as Job;
    await assertRejects(() => replicate({ id: 1, cluster: ["n1:1"] }, append, [], job), StartFailure, "job must be");
  });
});
