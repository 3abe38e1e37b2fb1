// Where leadership goes when processes leave, are removed or are upgraded. Time and the network are simulated.
import { assertEquals, assertLess, assertNotEquals } from "@std/assert";
import * as raft from "../../../../mod.ts";
import { startTieBreaker } from "../../../../effects/embedded/replicate/tie_breaker.ts";
import { right } from "../../../support/either.ts";
import { landingTest, releaseTest } from "../../../support/tiers.ts";

type Options = raft.DiscoveringMemberOptions;
type Start = (options: Options, n: number) => Promise<raft.ClusterMember>;

const addressOf = (n: number): string => `10.0.0.${n}:7001`;
const store = (options: Options): Promise<raft.ClusterMember> => raft.replicate(options, (sum: number) => sum + 1, 0);
const job = (options: Options): Promise<raft.ClusterMember> => raft.runOnLeader(options, () => {});

/** Ephemeral processes, which are all voters. They hold only simulated resources, so they need not be closed. */
class Processes {
  readonly clock = new raft.SimulatedClock();
  readonly network = raft.memoryNetwork(this.clock, raft.seededRandom(1));
  /** By id, starting at 1. */
  all: readonly raft.ClusterMember[] = [];

  async start(count: number, start: Start): Promise<this> {
    const { clock, network } = this;
    network.set({ minDelayMs: 1, maxDelayMs: 2 });
    const started = Array.from({ length: count }, (_, i) => i + 1).map((n) =>
      start({
        cluster: [1, 2, 3].map(addressOf),
        address: addressOf(n),
        ephemeralMember: true,
        clock,
        logger: raft.silentLogger,
        random: raft.seededRandom(n),
        storage: raft.memoryStorage(),
        transport: network.transport(addressOf(n)),
      }, n)
    );
    this.all = (await clock.waitFor(Promise.all(started))).toSorted((a, b) => a.node.id - b.node.id);
    while (this.status(1).configuration.voters.length < count) {
      assertLess(clock.now(), 200_000, "all processes become voters");
      await clock.advance(500);
    }
    await clock.advance(1_500);
    right(await clock.waitFor(this.all[0].node.transferLeadership(1)));
    await clock.advance(500);
    return this;
  }

  status(id: number): raft.Status {
    return this.all[id - 1].node.status();
  }

  /** Closes processes 5 ms apart, and returns what node `observer` has seen. */
  async close(
    ids: readonly number[],
    observer: number,
  ): Promise<{ elections: number; leader?: number; voters: string }> {
    const before = this.status(observer).term;
    const closing = ids.map(async (id, i) => {
      await new Promise<void>((resolve) => this.clock.after(5 * i, resolve));
      await this.all[id - 1].close();
    });
    await this.clock.waitFor(Promise.all(closing));
    const { configuration, leader, term } = this.status(observer);
    return { elections: term - before, leader: leader?.id, voters: configuration.voters.join() };
  }
}

Deno.test("the last server leaves its state to the tie-breaker in one election", async () => {
  const processes = await new Processes().start(
    3,
    (options, n) => n === 3 ? startTieBreaker({ ...options, ephemeralMember: false }) : store(options),
  );
  assertEquals(await processes.close([2, 1], 3), { elections: 1, leader: 3, voters: "3" });
});

landingTest("a leaving leader skips a voter that has just stopped hearing it", async () => {
  const processes = await new Processes().start(4, store);
  for (const id of [1, 2, 3]) processes.network.cut(id, 4);
  const began = processes.clock.now();
  assertEquals(await processes.close([1], 2), { elections: 1, leader: 3, voters: "2,3,4" });
  assertLess(processes.clock.now() - began, 5_000);
});

landingTest("a process that is still finishing its job is not chosen", async () => {
  const stuck = (options: Options): Promise<raft.ClusterMember> =>
    raft.runOnLeader(options, () => new Promise(() => {}));
  const processes = await new Processes().start(3, (options, n) => n === 3 ? stuck(options) : job(options));
  for (const id of [3, 1]) {
    right(await processes.clock.waitFor(processes.all[0].node.transferLeadership(id)));
    await processes.clock.advance(500);
  }
  assertEquals(await processes.close([3, 1], 2), { elections: 1, leader: 2, voters: "2" });
});

Deno.test("a rollout moves leadership to the older release of a store, but not of a job", async () => {
  for (const [start, leader] of [[store, 2], [job, 1]] as const) {
    const processes = await new Processes().start(
      3,
      (options, n) => start({ ...options, appVersion: n === 2 ? 1 : 2 }),
    );
    assertEquals(processes.status(1).leader?.id, leader);
  }
});

landingTest("a store's job is not sent back to an older release where it fails", async () => {
  const processes = await new Processes().start(
    3,
    (options, n) =>
      raft.replicate({ ...options, appVersion: n === 2 ? 1 : 2 }, (sum: number) => sum, 0, () => assertNotEquals(n, 2)),
  );
  await processes.clock.advance(5_000);
  const { term } = processes.status(1);
  await processes.clock.advance(20_000);
  assertEquals([processes.status(1).term, processes.all[1].isLeader], [term, false]);
});

releaseTest("when 17 of 20 processes leave, leadership moves once, to a process that stays", async () => {
  const processes = await new Processes().start(20, job);
  const others = Array.from({ length: 15 }, (_, i) => i + 6);
  assertEquals(await processes.close([5, 1, ...others], 2), { elections: 1, leader: 4, voters: "2,3,4" });
});

landingTest("a leader that is removed with other voters transfers to the best one that remains", async () => {
  for (const asked of [1, 3]) {
    const processes = await new Processes().start(4, (options) => store({ ...options, ephemeralMember: false }));
    processes.all[1].node.setLeaderPriority(2);
    processes.all[3].node.setLeaderPriority(1);
    await processes.clock.advance(1_200);
    const { term } = processes.status(3);
    right(await processes.clock.waitFor(processes.all[asked - 1].node.changeMembers({ remove: [1, 2] })));
    assertEquals([processes.status(3).leader?.id, processes.status(3).term], [4, term + 1]);
  }
});
