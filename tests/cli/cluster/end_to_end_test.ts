/** Backup, restore, recovery and restarts of real nodes. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { backupCommand, recoverCommand, restoreCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { freeAddresses } from "../../support/ports.ts";
import type { RaftKvNode } from "../../../effects/kv/serve/raftkv_node.ts";
import { CapturedOutput } from "../captured_output.ts";
import { right, some } from "../../support/either.ts";
import { alarmsOf } from "../../runtime/node/cluster.ts";
import { CALM, httpOf, inWorld, leaderOf, read, values, type World, write } from "./world.ts";
import { releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";

const IDS = ["1", "2", "3"];

async function startAll(world: World, cluster: string, name = ""): Promise<readonly RaftKvNode[]> {
  return await Promise.all(IDS.map((id) => world.start({ id, cluster, ...CALM, data: world.path(`${name}${id}`) })));
}

releaseTest(
  "a cluster restored from a backup has every acknowledged write",
  inWorld(async (world) => {
    const old = await startAll(world, world.cluster(3));
    const leader = await leaderOf(old);
    await write(leader, 0, 100);
    const output = new CapturedOutput();
    const follower = old.find((server) => server !== leader) ?? leader;
    assertEquals(
      await backupCommand.run({ file: world.path("backup"), http: httpOf(follower) }, output),
      0,
      output.errors.join(),
    );
    await write(leader, 100, 110);
    for (const server of old) {
      await world.stop(server);
    }
    const cluster = world.cluster(3);
    const startedAt = Date.now() - 1_000;
    for (const id of IDS) {
      const flags = { file: world.path("backup"), newCluster: true, id, cluster, data: world.path(`new-${id}`) };
      assertEquals(await restoreCommand.run(flags, output), 0, output.errors.join());
    }
    const restored = await startAll(world, cluster, "new-");
    const first = await leaderOf(restored);
    for (const server of restored) assertEquals(await read(server, 101), [...values(100), "nothing"]);
    // Only the date keeps a second restore of this backup from giving out the same indexes.
    assertGreater(first.node.status().applied, 1_000 * (startedAt - Date.UTC(2020, 0)));
    await write(first, 100, 110);
    for (const server of restored) assertEquals(await read(server, 110), values(110));
  }),
);

releaseTest(
  "one survivor of three recovers with its data, and new members join",
  inWorld(
    async (world) => {
      const cluster = world.cluster(3);
      const servers = await startAll(world, cluster);
      const leader = await leaderOf(servers);
      await write(leader, 0, 50);
      const { id } = leader.node;
      for (const server of servers) await world.stop(server);
      const output = new CapturedOutput();
      const flags = { forceNewCluster: true, id: `${id}`, data: world.path(`${id}`), yes: true };
      assertEquals(await recoverCommand.run(flags, output), 0, output.errors.join());
      const survivor = await world.start({ id: `${id}`, cluster, ...CALM });
      await leaderOf([survivor]);
      assertEquals(await read(survivor, 50), values(50));
      await write(survivor, 50, 60);
      assertEquals(survivor.node.status().configuration.voters, [id]);
      const joined = await world.start({ id: "4", cluster, ...CALM, join: true, listen: freeAddresses(1)[0] });
      right(await survivor.node.changeMembers({ add: new Map([[4, joined.node.status().address]]) }));
      assertEquals(await read(joined, 60), values(60));
      some(joined.node.status().lead);

      // The lost nodes return. The recovered cluster must not be affected, and both must raise the alarm.
      const lost = await Promise.all(
        IDS.filter((lost) => lost !== `${id}`).map((id) => world.start({ id, cluster })),
      );
      await waitFor(
        "the alarms",
        () => [survivor, ...lost].every(({ node }) => alarmsOf(node).includes("OtherCluster")),
      );
      assertEquals(await read(survivor, 60), values(60));
      const names = [survivor, joined, ...lost].map(({ node }) => node.status().cluster);
      assertEquals([names[0] === names[1], names[2] === names[3], names[0] === names[2]], [true, true, false]);
      assertEquals(survivor.node.status().configuration.voters, [id, 4]);
      await world.stop(joined);
      const again = await world.start({ id: "4", cluster, ...CALM, join: true, listen: joined.node.status().address });
      await write(await leaderOf([survivor, again]), 60, 62);
      assertEquals(again.node.status().cluster, names[0]);
    },
  ),
);

releaseTest(
  "no write fails during a rolling restart",
  inWorld(async (world) => {
    const cluster = world.cluster(3);
    const servers = await startAll(world, cluster);
    await leaderOf(servers);
    const writer = new Writer();
    for (const server of servers) await writer.use(server);
    const writing = writer.run();
    const restarted: RaftKvNode[] = [];
    for (const [i, id] of IDS.entries()) {
      const before = writer.written;
      await writer.leave(Number(id));
      await world.stop(servers[i]);
      restarted.push(await world.start({ id, cluster, ...CALM }));
      await leaderOf([...restarted, ...servers.slice(i + 1)]);
      await writer.use(restarted[i]);
      assertEquals(writer.failures, []);
      assert(writer.written > before, "writes continue during the restart");
    }
    writer.stop();
    await writing;
    assertEquals(writer.failures, []);
    assertEquals(await read(restarted[2], writer.written), values(writer.written));
  }),
);

/** A client that writes to the nodes in turn and never retries. */
class Writer {
  readonly failures: string[] = [];
  written = 0;
  readonly #clients = new Map<number, RespClient>();
  #current: Promise<unknown> = Promise.resolve();
  #isOver = false;

  async use({ node, resp }: RaftKvNode): Promise<void> {
    this.#clients.set(node.id, right(await RespClient.connect(some(resp), systemClock)));
  }

  /** Stops using a node and waits for its pending requests. */
  async leave(id: number): Promise<void> {
    const client = this.#clients.get(id);
    this.#clients.delete(id);
    await this.#current;
    await client?.close();
  }

  /** Writes until it is stopped, or a write fails. */
  async run(): Promise<void> {
    while (!this.#isOver && this.failures.length === 0) {
      const clients = [...this.#clients.values()];
      const asked = clients[this.written % clients.length].ask(
        ["SET", `key-${this.written}`, `value-${this.written}`],
        5_000,
      );
      this.#current = asked;
      const outcome = await asked;
      if (outcome.type !== "Reply" || outcome.reply !== "OK") this.failures.push(JSON.stringify(outcome));
      this.written++;
    }
    for (const client of this.#clients.values()) await client.close();
  }

  stop(): void {
    this.#isOver = true;
  }
}
