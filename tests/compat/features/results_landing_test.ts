// A machine in SQLite works beside a member of the previous release, and confirms its results once that is upgraded.
import { assertEquals } from "@std/assert";
import * as t from "io-ts";
import { pathToFileURL } from "node:url";
import * as current from "../../../effects/machine/sqlite/mod.ts";
import type { RaftNode } from "../../../mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { RELEASES } from "../releases.ts";
import { MixedCluster, OLD, type StartMember } from "./mixed_cluster.ts";
import { CURRENT, loadRelease } from "./release.ts";

const { clusterVersion, commit } = RELEASES["0.17.0"];

Deno.test("a machine in SQLite is upgraded from 0.17.0 node by node", async () => {
  const directory = tempDirectory();
  const old = await loadRelease(commit, clusterVersion, directory);
  const oldSqlite: typeof current = await import(pathToFileURL(`${directory}/effects/machine/sqlite/mod.ts`).href);
  for (const leader of [1, OLD]) {
    await using cluster = new MixedCluster(old, leader);
    let editedId = 0;
    const start: StartMember<{ node: RaftNode<number, number, never, unknown>; close(): Promise<void> }> = async (
      release,
      options,
    ) => {
      const { defineSqliteMachine, sqliteMachineOf } = release === old ? oldSqlite : current;
      const definition = defineSqliteMachine({
        version: 1,
        migration: "create table sums (n integer); insert into sums values (0)",
        commandCodec: release.raft.valueCodec(t.number),
        apply: (sql, n) =>
          Number(sql.get("update sums set n = n + ? returning n", options.id === editedId ? -n : n)?.n),
        queries: {},
      });
      const node = await release.raft.startNode({ ...options, stateMachine: sqliteMachineOf(definition, ":memory:") });
      return { node, close: () => node.close({ transferLeadership: false }) };
    };
    const members = [...await cluster.start(start)];
    const addAtEach = async (): Promise<readonly number[]> => {
      const sums = [];
      for (const { node } of members) sums.push(right(await cluster.run(node.propose(1))));
      return sums;
    };
    assertEquals(await addAtEach(), [1, 2, 3]);
    await cluster.clock.advance(12_000);
    await cluster.assertHealthy();

    members[OLD - 1] = await cluster.restart(OLD, start, () => cluster.old = CURRENT);
    await cluster.clock.runUntil(() => members.every(({ node }) => node.status().clusterVersion === 11), 10_000);
    assertEquals(await addAtEach(), [4, 5, 6]);
    await cluster.assertHealthy();

    editedId = OLD;
    assertEquals(Object(await cluster.run(members[OLD - 1].node.propose(1))).left?.type, "Unknown");
  }
});
