// A cluster whose nodes all run the same rules never raises an alarm about its results, and answers whenever a majority runs.
import { assertEquals, assertGreater } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { knownConfiguration, planRecovery, runRecovery } from "../../../../../effects/kv/operations/recover.ts";
import * as raft from "../../../../../effects/mod.ts";
import { right } from "../../../../support/either.ts";
import { times } from "../../../../support/times.ts";
import { FOLDER } from "../marks/service.ts";
import { type Ledger, nextVersion, RIGHT, Shop } from "./ledger.ts";

const EVENTS_PER_RUN = 12;
const PATIENT = { timeoutMs: 60_000 };

class Operator {
  readonly shop: Shop;
  #definition: Ledger = RIGHT;
  #version = 1;
  #lastId: number;

  constructor(shop: Shop) {
    this.shop = shop;
    this.#lastId = shop.cluster.size;
  }

  readonly events: Readonly<Record<string, () => Promise<unknown>>> = {
    kill: () => this.#outage((ids) => this.shop.killProcess(...ids)),
    "power failure": () => this.#outage((ids) => this.shop.kill(...ids)),
    "loss of a minority": async () => {
      const lost = this.#some(this.#voters, (this.#voters.length - 1) >> 1);
      await this.shop.kill(...lost);
      await this.shop.assertServes(...this.shop.nodes.keys());
      await this.#load(1_500); // enough for a compaction
      for (const id of lost) await this.shop.deploy(id, this.#definition);
      // The nodes that were lost now need snapshots, and must complete the majority.
      const others = this.#some(this.#voters.filter((id) => !lost.includes(id)), lost.length);
      await this.shop.kill(...others);
      await this.shop.assertServes(...this.shop.nodes.keys());
      for (const id of others) await this.shop.deploy(id, this.#definition);
    },
    partition: async () => {
      const side = this.#some(this.#ids, 1 + this.#below(2));
      this.shop.network.partition([side, this.#ids.filter((id) => !side.includes(id))]);
      await this.#load(this.#below(3_000));
      this.shop.network.healAll();
    },
    "lost messages": async () => {
      this.shop.network.setFilter(() => this.shop.random.next() > 0.2);
      await this.#load(1_000);
      this.shop.network.setFilter(() => true);
    },
    snapshot: () => this.shop.wait(this.shop.node(this.#anyId).compact()),
    transfer: () => this.shop.lead(this.#some(this.#voters, 1)[0]),
    "new learner": async () => this.#change({ learners: await this.#newNodes(1) }),
    "new voter": async () => this.#change({ add: await this.#newNodes(1) }),
    "joint change": async () => this.#change({ add: await this.#newNodes(2), remove: this.#some(this.#voters, 2) }),
    removal: () => this.#change({ remove: this.#voters.length > 1 ? this.#some(this.#ids, 1) : [] }),
    rollout: async () => {
      this.#definition = nextVersion(this.#definition, ++this.#version);
      for (const id of this.#ids) {
        await this.shop.deploy(id, this.#definition);
        await this.#load(300);
      }
      const isSwitched = () => this.#ids.every((id) => this.shop.node(id).status().machine?.version === this.#version);
      assertEquals(await this.shop.clock.runUntil(isSwitched, 60_000), true);
    },
    "skipped entry": async () => {
      await this.shop.clock.advance(4_000);
      const skipped = Math.max(...this.#ids.map((id) => this.shop.node(id).status().commit)) + 30;
      this.shop.options = { ...this.shop.options, skipEntries: [...this.shop.options.skipEntries ?? [], skipped] };
      for (const id of this.#ids) await this.shop.close(id).then(() => this.shop.deploy(id, this.#definition));
      while (this.shop.node(this.#anyId).status().commit < skipped) await this.#load(500);
    },
    restore: async () => {
      await this.shop.clock.advance(4_000);
      await this.shop.restoreFromBackup();
      this.shop.options = { ...this.shop.options, skipEntries: undefined };
      this.#lastId += 100;
      for (const id of this.shop.cluster.keys()) await this.shop.deploy(id, this.#definition);
    },
    recover: async () => {
      const { shop } = this;
      const [id] = this.#some(this.#voters, 1);
      await shop.clock.advance(4_000);
      await shop.assertServes(id);
      await shop.killProcess(...this.#ids);
      const storage = right(
        await shop.wait(raft.fileStorage(FOLDER, { disk: shop.disk(id), clock: shop.clock }).open()),
      );
      const plan = right(planRecovery(storage, knownConfiguration(storage.found, O.none)));
      await shop.wait(runRecovery(storage, plan, shop.random, shop.clock).then(() => storage.close()));
      await shop.deploy(id, this.#definition);
    },
  };

  /** Requests are in flight during the event. */
  async run(name: string): Promise<void> {
    await this.#load(100);
    await this.events[name]();
    await this.shop.assertServes(...this.#ids);
  }

  canRun(name: string): boolean {
    // The harness backs node 1 up, and restores the founders.
    if (name === "restore") return this.#ids.includes(1);
    return this.#ids.length < 6 || !/new|joint/.test(name);
  }

  get #ids(): readonly number[] {
    return [...this.shop.nodes.keys()];
  }

  get #anyId(): number {
    return this.#some(this.#ids, 1)[0];
  }

  get #voters(): readonly number[] {
    const statuses = this.#ids.map((id) => this.shop.node(id).status());
    return statuses.toSorted((a, b) => b.applied - a.applied)[0].configuration.voters;
  }

  #below(limit: number): number {
    return Math.floor(this.shop.random.next() * limit);
  }

  #some(ids: readonly number[], count: number): readonly number[] {
    const left = [...ids];
    return Array.from({ length: Math.min(count, ids.length) }, () => left.splice(this.#below(left.length), 1)[0]);
  }

  /** The last requests are still in flight when it returns. */
  async #load(ms: number): Promise<void> {
    for (let elapsed = 0; elapsed <= ms; elapsed += 40) {
      await this.shop.clock.advance(40);
      for (let i = 0; i < 2; i++) void this.shop.order(this.#anyId);
      if (this.#below(8) === 0) void this.shop.read(this.#anyId);
    }
    await this.shop.clock.advance(this.#below(12));
  }

  async #outage(stop: (ids: readonly number[]) => Promise<void>): Promise<void> {
    const ids = this.#some(this.#ids, 1 + this.#below(this.#ids.length));
    await stop(ids);
    for (const id of ids) {
      await this.shop.deploy(id, this.#definition);
      await this.#load(this.#below(500));
    }
  }

  async #newNodes(count: number): Promise<ReadonlyMap<number, string>> {
    const ids = Array.from({ length: count }, () => ++this.#lastId);
    for (const id of ids) await this.shop.deploy(id, this.#definition);
    return new Map(ids.map((id) => [id, `n${id}`]));
  }

  async #change(changes: raft.MemberChanges): Promise<void> {
    if (changes.remove?.length === 0) return;
    const staying = this.#voters.filter((id) => !changes.remove?.includes(id));
    const change = this.shop.node(staying[0] ?? this.#voters[0]).changeMembers(changes, PATIENT);
    await this.#load(500);
    assertEquals(await this.shop.outcome(change), "ok");
    for (const id of changes.remove ?? []) await this.shop.close(id);
  }
}

const FIRST_SEED = Number(Deno.env.get("RAFTFOLD_SEED") ?? 1);

Deno.test("a healthy cluster survives faults, changes of members, restores and rollouts", async () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + times(60, 2); seed++) {
    await using shop = await Shop.open(
      [3, 5, 2, 3, 1, 4][seed % 6],
      { compaction: { entries: 40, keep: 4 } },
      RIGHT,
      seed,
    );
    const operator = new Operator(shop);
    const history: string[] = [];
    try {
      while (history.length < EVENTS_PER_RUN) {
        const names = Object.keys(operator.events).filter((name) => operator.canRun(name));
        history.push(names[Math.floor(shop.random.next() * names.length)]);
        await operator.run(history.at(-1)!);
      }
      assertEquals([shop.alarms, shop.stopped, shop.halting], [[], [], []]);
      assertGreater(shop.seen.size, 50);
    } catch (cause) {
      throw new Error(`Seed ${seed} fails after: ${history.join(", ")}`, { cause });
    }
  }
});
