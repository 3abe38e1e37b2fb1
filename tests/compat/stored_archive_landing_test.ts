/** The archives of a release replay whole, and still give the results that their clusters had. */
import { assertEquals } from "@std/assert";
import { replayArchive } from "../../effects/archive/mod.ts";
import { sqliteMachineOf } from "../../effects/machine/sqlite/mod.ts";
import { type StateMachine, stateMachineOf } from "../../mod.ts";
import { withStored } from "./archive.ts";
import { secondTable, words } from "./archived_machines.ts";

interface StoredArchive {
  /** Each command with its reply, or with the code of its failure. */
  readonly commands: readonly (readonly [string, number | string])[];
  readonly index: number;
  readonly state: readonly string[];
}

function test<Query>(name: string, newMachine: () => StateMachine<string, number, Query, unknown>, query: Query): void {
  Deno.test(`the archive of 0.18.0 has every command of a machine in ${name}`, async () => {
    await withStored<Record<string, StoredArchive>>("0.18.0/archives.tar.br", async (folder, stored) => {
      const { commands, index, state } = stored[name];
      const levels = new Set<string>();
      const logger = { log: (level: string) => void levels.add(level) };
      const found: unknown[] = [];
      const whole = await replayArchive(newMachine(), `${folder}/${name}`, {
        logger,
        onCommand: ({ command, failure, reply }) => found.push([command, failure?.code ?? reply]),
      });
      assertEquals([found, whole.index, whole.verifiedIndex], [commands, index, index]);
      const machine = newMachine();
      await replayArchive(machine, `${folder}/${name}`, { logger });
      assertEquals([await machine.query(query), [...levels]], [state, ["info"]]);
    });
  });
}

test("memory", () => stateMachineOf(words), null);
test("SQLite", () => sqliteMachineOf(secondTable, ":memory:"), { name: "all" });
