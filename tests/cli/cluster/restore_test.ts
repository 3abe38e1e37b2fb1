/** The output and errors of `restore`. */
import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { backupCommand, restoreCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { CapturedOutput } from "../captured_output.ts";
import { SNAPSHOT, soundBackup } from "../../kv/operations/sound_backup.ts";
import { errorIn, httpOf, inWorld, leaderOf, read, values, type World, write } from "./world.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

const CLUSTER = "1=127.0.0.1:7001,2=127.0.0.1:7002";

type RestoreGiven = Parameters<typeof restoreCommand.parse>[0];

async function run(
  world: World,
  flags: RestoreGiven = {},
): Promise<readonly [code: number, out: string, err: string]> {
  const output = new CapturedOutput();
  const usual = { file: world.path("backup"), newCluster: true, id: "1", cluster: CLUSTER, data: world.path("data") };
  const code = await restoreCommand.run({ ...usual, ...flags }, output);
  return [code, output.lines.join("\n"), code === 0 ? output.errors.join("\n") : errorIn(output)];
}

async function withBackup(world: World, change: (bytes: Uint8Array) => Uint8Array = (bytes) => bytes): Promise<void> {
  // No system records and an empty state machine.
  await Deno.writeFile(world.path("backup"), change(await soundBackup([new Uint8Array([0])])));
}

releaseTest(
  "restore creates a working node and prints the next steps",
  inWorld(async (world) => {
    const old = await world.start({ id: "1", cluster: world.cluster(1), store: "memory" });
    await leaderOf([old]);
    await write(old, 0, 20);
    const { applied, term } = old.node.status();
    assertEquals(await backupCommand.run({ file: world.path("backup"), http: httpOf(old) }, new CapturedOutput()), 0);
    await world.stop(old);
    const [cluster, data] = [world.cluster(1), world.path("data")];
    const [code, out, err] = await run(world, { cluster });
    assertEquals([code, err], [0, ""]);
    assertEquals(out.split("\n"), [
      `Node 1 has the state of ${world.path("backup")}: everything up to index ${applied}, term ${term}.`,
      "Then start it:",
      `  deno run -A effects/cli.ts serve --id 1 --cluster ${cluster} --data ${data} --resp HOST:PORT --http HOST:PORT`,
      "Stop the old cluster's members first, so that clients cannot reach them.",
    ]);
    const server = await world.start({ id: "1", cluster, data });
    await leaderOf([server]);
    assertEquals(await read(server, 21), [...values(20), "nothing"]);
    assertGreater(server.node.status().term, term);
  }),
);

landingTest(
  "restore lists the other members, and supports --json",
  inWorld(async (world) => {
    await withBackup(world);
    const [code, out] = await run(world);
    assertEquals(code, 0);
    assertStringIncludes(
      out,
      `  deno run -A effects/cli.ts restore ${
        world.path("backup")
      } --new-cluster --id 2 --cluster ${CLUSTER} --data DIR`,
    );
    const [, json, err] = await run(world, { data: world.path("other"), id: "2", json: true });
    const { index, term } = SNAPSHOT;
    assertEquals([JSON.parse(json), err], [
      {
        file: world.path("backup"),
        id: 2,
        data: world.path("other"),
        index,
        term,
        cluster: { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002" },
      },
      "",
    ]);
  }),
);

landingTest(
  "a non-empty directory is rejected, but lost+found is allowed",
  inWorld(async (world) => {
    await withBackup(world);
    await Deno.mkdir(world.path("data"));
    await Deno.writeTextFile(world.path("data/file"), "precious");
    const [code, , err] = await run(world);
    assertEquals([code, err], [
      2,
      `Cannot restore into ${world.path("data")}: it is not empty. ` +
      "Choose another directory, or empty it if an earlier restore was interrupted.",
    ]);
    await Deno.remove(world.path("data/file"));
    await Deno.mkdir(world.path("data/lost+found"));
    assertEquals((await run(world))[0], 0, "a new volume is accepted");
    assertEquals((await run(world))[0], 2, "what was restored is not overwritten");
    const [inFile, , why] = await run(world, { data: world.path("backup") });
    assertEquals([inFile, why.startsWith("Cannot restore into ")], [2, true], why);
  }),
);

landingTest(
  "invalid options are rejected with advice",
  inWorld(async (world) => {
    await withBackup(world);
    const wrong: readonly (readonly [RestoreGiven, string])[] = [
      [{ newCluster: undefined }, "Cannot restore without --new-cluster"],
      [{ id: "x" }, 'Cannot use --id: "x" is not an integer above 0.'],
      [{ cluster: "1=a" }, 'Cannot use --cluster: "a" is not host:port.'],
      [{ id: "3" }, "Cannot restore node 3: it is not in --cluster."],
    ];
    for (const [flags, why] of wrong) {
      const [code, , err] = await run(world, flags);
      assertEquals([code, err.startsWith(why)], [2, true], err);
    }
    assertEquals((await Array.fromAsync(Deno.readDir(world.folder))).map(({ name }) => name), ["backup"]);
  }),
);

landingTest(
  "a missing, truncated or corrupt backup is rejected before anything is written",
  inWorld(async (world) => {
    const [missing, , why] = await run(world);
    assertEquals([missing, why.startsWith(`Cannot open ${world.path("backup")}`)], [2, true], why);
    const changes: readonly ((bytes: Uint8Array) => Uint8Array)[] = [
      () => new Uint8Array(0),
      (bytes) => bytes.slice(0, -1),
      (bytes) => bytes.with(2, bytes[2] ^ 1),
      (bytes) => bytes.with(bytes.length - 40, bytes[bytes.length - 40] ^ 1),
      (bytes) => bytes.with(bytes.length - 2, bytes[bytes.length - 2] ^ 1),
    ];
    for (const change of changes) {
      await withBackup(world, change);
      const [code, , err] = await run(world);
      assertEquals([code, err.startsWith(`Cannot open ${world.path("backup")}`)], [2, true], err);
      assertEquals((await Array.fromAsync(Deno.readDir(world.folder))).map(({ name }) => name), ["backup"]);
    }
  }),
);

landingTest(
  "a snapshot file without valid system records is rejected",
  inWorld(async (world) => {
    await Deno.writeFile(world.path("backup"), await soundBackup([new Uint8Array([1]), new Uint8Array([200])]));
    const [code, , err] = await run(world);
    assertEquals(code, 1);
    assertStringIncludes(err, "Cannot restore: the backup is malformed");
    assertStringIncludes(err, `Remove ${world.path("data")} before you try again.`);
    assertEquals((await run(world))[0], 2);
  }),
);

landingTest(
  "a restored node requires the new cluster's initial members",
  inWorld(async (world) => {
    await withBackup(world);
    const data = world.path("data");
    assertEquals((await run(world))[0], 0);
    const other = await world.tryToStart({ id: "1", cluster: world.cluster(2), data });
    assert(
      E.isLeft(other) && other.left.message.includes(`the cluster that began with ${CLUSTER}`),
      JSON.stringify(other),
    );
  }),
);
