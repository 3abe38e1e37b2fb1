// Commands that end their node, in one process. An overflow of the stack stands for a crash. `runaways_release_test.ts` has
// real processes.
import { assertEquals } from "@std/assert";
import fs from "node:fs";
import { replayArchive } from "../../../effects/archive/mod.ts";
import { silentLogger } from "../../../effects/mod.ts";
import { defineSqliteMachine, type Sql, sqliteMachineOf } from "../../../effects/machine/sqlite/mod.ts";
import { RunningNote } from "../../../effects/machine/sqlite/file/running_note.ts";
import { tempDirectory } from "../../support/directory.ts";
import { left, right } from "../../support/either.ts";
import { releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";
import { Cluster, IDS } from "./cluster.ts";
import { ACCOUNTS, scripted, type Statement } from "./scripted.ts";

const FAST = { electionMs: 300 };
const POISON: readonly Statement[] = [["insert into accounts values (1, 1)"], ["select 'poison'"]];
const KEY = { idempotencyKey: "poison", timeoutMs: 60_000 };
const HEALTHY = scripted();

/** Counts how often it has begun the poisonous command. */
function crashing(): { readonly definition: typeof HEALTHY; runs: number } {
  const overflow = (): number => overflow() + 1;
  const machine = {
    runs: 0,
    definition: defineSqliteMachine({
      version: 1,
      migration: ACCOUNTS,
      commandCodec: HEALTHY.codec.command,
      queries: HEALTHY.queries,
      apply(sql: Sql, command: readonly Statement[], context) {
        const rows = HEALTHY.apply(sql, command, context);
        if (rows[0]?.[0] !== "poison") return rows;
        machine.runs++;
        return [[overflow()]];
      },
    }),
  };
  return machine;
}

/** Restarts the nodes that stop, as a supervisor would, while `work` runs. */
async function supervised<A>(cluster: Cluster, definition: typeof HEALTHY, work: Promise<A>): Promise<A> {
  const watched = new Set<object>();
  const stopped: number[] = [];
  let isDone = false;
  void work.finally(() => isDone = true).catch(() => {});
  await waitFor("the work", async () => {
    for (const [id, { node }] of cluster.members) {
      if (!watched.has(node)) void node.stopped.then(() => stopped.push(id));
      watched.add(node);
    }
    await cluster.deploy(definition, stopped.splice(0));
    return isDone;
  }, { details: () => cluster.lines.join("\n") });
  return await work;
}

/** The code with which the command has failed. */
function codeOfPoison(cluster: Cluster, at = 1): Promise<string | undefined> {
  return waitFor("an outcome", async () => {
    const result = await cluster.members.get(at)?.node.propose(POISON, { ...KEY, timeoutMs: 2_000 });
    return result?._tag === "Left" && result.left.type === "Rejected" && result.left.code;
  });
}

releaseTest(
  "a command that crashes the nodes fails alone, and no late member, rebuilt database or archive runs it",
  async () => {
    const machine = crashing();
    const { definition } = machine;
    const directory = tempDirectory();
    await using cluster = await Cluster.running(definition, { ...FAST, archive: { directory } });
    await cluster.close(3);
    assertEquals(await supervised(cluster, definition, codeOfPoison(cluster)), "TIMED_OUT");
    assertEquals(machine.runs, 4, "two crashes of two nodes");
    await cluster.send([["insert into accounts values (2, 2)"]]);

    await cluster.deploy(definition, [3, 4]);
    right(await cluster.node(1).changeMembers({ add: new Map([[4, "n4"]]) }, { timeoutMs: 60_000 }));
    for (const id of [...IDS, 4]) await cluster.close(id);
    fs.rmSync(cluster.directory(1), { recursive: true });
    await cluster.deploy(definition, [...IDS, 4]);
    for (const id of [...IDS, 4]) assertEquals(await cluster.rows(id, "select id from accounts"), [[2]]);
    assertEquals([await codeOfPoison(cluster, 4), machine.runs, (await cluster.digests()).length], ["TIMED_OUT", 4, 1]);
    assertEquals(cluster.lines.filter((line) => line.includes("other rows")), []);

    const codes: unknown[] = [];
    const { index, verifiedIndex } = await replayArchive(sqliteMachineOf(definition, tempDirectory()), directory, {
      logger: silentLogger,
      onCommand: ({ failure }) => codes.push(failure?.code),
    });
    assertEquals([codes, machine.runs, verifiedIndex], [[undefined, "TIMED_OUT", undefined], 4, index]);
  },
);

releaseTest("a node that alone crashes never gives up on a command that a peer has finished", async () => {
  const machine = crashing();
  await using cluster = await Cluster.running(HEALTHY, FAST);
  await cluster.deploy(machine.definition, [3]);
  await cluster.send(POISON);
  await supervised(cluster, machine.definition, waitFor("a third crash", () => machine.runs >= 3));
  await cluster.logged(/3 warn .*runs again, because it has finished on node/);
  await cluster.deploy(HEALTHY, [3]);
  assertEquals(await cluster.rows(3, "select id from accounts"), [[1]]);
  assertEquals(cluster.lines.filter((line) => /TIMED_OUT|other rows/.test(line)), []);
});

Deno.test("a single node runs a command again after one crash, and gives up after two", async () => {
  for (const crashes of [1, 2]) {
    const { definition } = crashing();
    await using cluster = await Cluster.running(definition, FAST, [1]);
    left(await cluster.node(1).propose(POISON, KEY));
    for (let crash = 1; crash < crashes; crash++) {
      await cluster.deploy(definition);
      await cluster.node(1).stopped;
    }
    await cluster.deploy(HEALTHY);
    assertEquals(await cluster.rows(1, "select id from accounts"), crashes === 1 ? [[1]] : []);
  }
});

Deno.test("a node never gives up on a command that has its own vote", async () => {
  await using cluster = await Cluster.running(HEALTHY, FAST, [1]);
  await cluster.close(1);
  const before = `${tempDirectory()}/sqlite`;
  fs.cpSync(cluster.directory(1), before, { recursive: true, preserveTimestamps: true });
  await cluster.deploy(HEALTHY);
  await cluster.send(POISON);
  const { applied } = cluster.node(1).status();
  await cluster.close(1);
  // As after a crash, the database lacks the command.
  fs.rmSync(cluster.directory(1), { recursive: true });
  fs.renameSync(before, cluster.directory(1));
  for (let crash = 0; crash < 2; crash++) {
    const note = new RunningNote(`${cluster.directory(1)}/running`);
    note.beginBatch(applied, applied);
    note.close();
  }
  await cluster.deploy(HEALTHY);
  assertEquals(await cluster.rows(1, "select id from accounts"), [[1]]);
  await cluster.logged(/runs again, because it has finished on this node/);
});

Deno.test("a damaged note names no command", () => {
  const path = `${tempDirectory()}/running`;
  for (const bytes of [new Uint8Array(), new Uint8Array(56).fill(0xff), new Uint8Array(56), new Uint8Array(57)]) {
    fs.writeFileSync(path, bytes);
    const note = new RunningNote(path);
    note.close();
    assertEquals(note.stuckAt, 0);
  }
});
