// A program may wrap `apply` of a machine in SQLite, as it could before results were confirmed.
import { assertEquals } from "@std/assert";
import * as raft from "../../../effects/mod.ts";
import { sqliteMachineOf, type SqlValue } from "../../../effects/machine/sqlite/mod.ts";
import { right } from "../../support/either.ts";
import { scripted, type Statement } from "./scripted.ts";

type Reply = SqlValue[][];
type Batch = raft.Batch<readonly Statement[], Reply>;
type Apply = (batch: Batch) => readonly Reply[] | Promise<readonly Reply[]>;

/** The commands of `batch` at these positions. A database in memory stores no records. */
function partOf({ commands, index, indexes = [], time }: Batch, positions: readonly number[]): Batch {
  return {
    commands: positions.map((at) => commands[at]),
    indexes: positions.map((at) => indexes[at]),
    index,
    time,
    records: () => [],
  };
}

const WRAPPERS: Record<string, (apply: Apply, batch: Batch) => Promise<readonly Reply[]>> = {
  async "applies each command by itself"(apply, batch) {
    const replies: Reply[] = [];
    for (const at of batch.commands.keys()) replies.push(...await apply(partOf(batch, [at])));
    return replies;
  },
  async "answers some commands itself"(apply, batch) {
    const passed = [...batch.commands.keys()].filter((at) => Number(batch.commands[at][0][1]) % 3 !== 0);
    const replies = passed.length === 0 ? [] : await apply(partOf(batch, passed));
    return batch.commands.map((_, at) => replies[passed.indexOf(at)] ?? []);
  },
  async "omits the indexes"(apply, { commands, index, records, time }) {
    return await apply({ commands, index, records, time });
  },
};

for (const [name, wrapper] of Object.entries(WRAPPERS)) {
  Deno.test(`a replay in other batches has the same results under a wrapper that ${name}`, async () => {
    const clock = new raft.SimulatedClock();
    const storage = raft.memoryStorage();
    const start = () => {
      const machine = sqliteMachineOf(scripted(), ":memory:");
      return clock.waitFor(raft.startNode({
        ...{ id: 1, cluster: { 1: "one" }, clock, storage, random: raft.seededRandom(1), logger: raft.silentLogger },
        transport: raft.memoryNetwork(clock, raft.seededRandom(1)).transport("one"),
        stateMachine: { ...machine, apply: (batch: Batch) => wrapper(machine.apply, batch) },
      }));
    };
    const query = { name: "rows", argument: "select * from accounts order by id" } as const;

    const first = await start();
    for (let id = 1; id <= 10; id++) {
      right(await clock.waitFor(first.propose([["insert into accounts values (?, 1)", id]])));
    }
    const rows = right(await clock.waitFor(first.read(query)));
    await clock.waitFor(first.close());

    const second = await start();
    assertEquals(right(await clock.waitFor(second.read(query))), rows);
    await clock.waitFor(second.close());
  });
}
