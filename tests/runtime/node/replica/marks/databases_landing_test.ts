// A machine that keeps its own state and hashes its changes, and whose digest is slow.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { ABILITIES } from "../../../../../effects/base/abilities.ts";
import { PLAIN_MACHINE } from "../../../../../effects/machine/abilities.ts";
import type { ManagedMachine } from "../../../../../effects/machine/managed.ts";
import * as raft from "../../../../../effects/mod.ts";
import { fee, IDS, Service } from "./service.ts";

/** Each node's digest takes another time, as on servers of different speed. */
const DIGEST_MS = [0, 10_000, 20_000, 40_000];

interface Database {
  sum: number;
  index: number;
  records: Map<string, raft.SystemRecord>;
}

class Bank extends Service {
  readonly #databases = new Map(IDS.map((id): [number, Database] => [id, { sum: 0, index: 0, records: new Map() }]));

  /** `extra` is added to each amount, and `words` to each reply. */
  async deploy(id: number, extra = 0, words = ""): Promise<void> {
    await this.close(id);
    const database = this.#databases.get(id)!;
    const json = raft.jsonCodec(t.unknown);
    let effects: number[] = [];
    const store = (records: readonly raft.SystemRecord[], index: number) => {
      for (const record of records) database.records.set(`${record.key}`, record);
      database.index = index;
    };
    const managed: ManagedMachine = {
      adopt() {},
      maxBatchCommands: Infinity,
      whyUnusable: () => null,
      begin() {},
      attach() {},
      tick() {},
      copy: (value) => value,
      rows: { takeHashes: () => effects, abandon() {} },
      marking: null,
      versions: null,
    };
    const stateMachine: raft.StateMachine<unknown, unknown> = {
      [ABILITIES]: { ...PLAIN_MACHINE, managed, hasOwnDigest: true },
      codec: { command: json, reply: json },
      apply(batch) {
        effects = batch.commands.map((amount) => Number(amount) + extra);
        const replies = effects.map((amount) => `${database.sum += amount}${words}`);
        store(batch.records(replies), batch.index);
        return replies;
      },
      query: () => database.sum,
      digest: () => {
        const digest = `${database.sum}`;
        return new Promise((resolve) => this.clock.after(DIGEST_MS[id], () => resolve(digest)));
      },
      async *snapshot() {
        yield json.encode(database.sum);
      },
      async restore(chunks, { index, records }) {
        for await (const chunk of chunks) database.sum = Number(new TextDecoder().decode(chunk));
        store(records, index);
      },
      durability: {
        index: database.index,
        records: [...database.records.values()].filter(({ value }) => value !== null),
        durable: () => database.index,
        sync: () => Promise.resolve(database.index),
      },
    };
    await this.start(id, fee(0), { stateMachine: stateMachine as never, integrityCheckMs: 3_600_000 });
  }

  /** Adds 1 each second at node `at`. Returns the number of replies, and of those that differ from `rightAt`'s sum. */
  async charge(seconds: number, at: number, rightAt: number): Promise<{ replies: number; wrong: number }> {
    const counts = { replies: 0, wrong: 0 };
    for (let i = 0; i < seconds; i++) {
      const result = this.node(at).propose(1, { timeoutMs: 900 });
      await this.clock.advance(1_000);
      const reply = await this.wait(result);
      if (E.isLeft(reply)) continue;
      counts.replies++;
      if (parseInt(`${reply.right}`) !== this.#databases.get(rightAt)?.sum) counts.wrong++;
    }
    return counts;
  }
}

async function bank(): Promise<Bank> {
  const started = new Bank();
  for (const id of IDS) await started.deploy(id);
  await started.write(1);
  await started.wait(started.node(1).transferLeadership(3));
  return started;
}

Deno.test("a node with other writes gives no wrong reply, and halts a deploy long before a digest could decide", async () => {
  await using service = await bank();
  await service.deploy(1, 1, " reworded");
  assertEquals(await service.charge(5, 1, 3), { replies: 0, wrong: 0 });
  assertEquals(IDS.map((id) => service.node(id).status().integrity?.haltsDeploy), [true, undefined, undefined]);
  assertEquals(await service.charge(3, 3, 2), { replies: 3, wrong: 0 });
});

Deno.test("a rollback of a faulty release does not end a node's repair", async () => {
  await using service = await bank();
  await service.deploy(1, 1);
  void service.node(3).propose(1);
  assert(await service.clock.runUntil(() => service.node(1).status().integrity !== undefined, 1_000), "it is outvoted");
  await service.deploy(1);
  assertEquals((await service.charge(5, 1, 3)).wrong, 0);
  assertEquals([await service.charge(3, 1, 3), service.alarmed], [{ replies: 3, wrong: 0 }, []]);
});

Deno.test("a reworded reply is never held back", async () => {
  await using service = await bank();
  await service.deploy(1, 0, " reworded");
  await service.wait(service.node(1).barrier());
  assertEquals([await service.charge(50, 1, 3), service.errors], [{ replies: 50, wrong: 0 }, []]);
});
