// `PUBSUB` counts the subscribers of all nodes, and waits for none of them without a limit.
import { assertEquals, assertMatch } from "@std/assert";
import { kvStateMachine, memoryStore } from "../../../effects/kv/mod.ts";
import * as raft from "../../../effects/mod.ts";
import { Questions } from "../../../effects/runtime/node/peers/questions.ts";
import { landingTest } from "../../support/tiers.ts";
import { ask, settle, Setup, take } from "./setup.ts";

landingTest("PUBSUB counts all nodes, leaves out a silent minority with a warning, and fails in one", async () => {
  const [clock, random] = [new raft.SimulatedClock(), raft.seededRandom(1)];
  const network = raft.memoryNetwork(clock, random);
  const nodes = await clock.waitFor(Promise.all([1, 2, 3].map((id) =>
    raft.startNode({
      id,
      clock,
      random,
      cluster: { 1: "n1", 2: "n2", 3: "n3" },
      logger: raft.silentLogger,
      storage: raft.memoryStorage(),
      transport: network.transport(`n${id}`),
      stateMachine: kvStateMachine(memoryStore()),
    })
  )));
  await clock.advance(3_000);
  const warnings: string[] = [];
  const logger: raft.Logger = { log: (_, text, fields) => /PUBSUB/.test(text) && warnings.push(`${fields?.silent}`) };
  const setups = nodes.map((node) => new Setup({ clock, logger, node }));
  for (const [i, setup] of setups.entries()) await ask(await setup.connect(), `SUBSCRIBE all own${i}\nPSUBSCRIBE p*\n`);
  const run = async (id: number, input: string): Promise<string> => {
    const client = await setups[id - 1].connect();
    const early = await ask(client, input);
    await clock.advance(1_500);
    await settle();
    return `${early} ${take(client)}`.trim();
  };

  assertEquals(await run(1, "PUBSUB NUMSUB all own2 all none\n"), "*8 $3 all :3 $4 own2 :1 $3 all :3 $4 none :0");
  assertEquals(await run(1, "PUBSUB CHANNELS *2\nPUBSUB NUMPAT\n"), "*1 $4 own2 :1");
  assertEquals(await run(2, "MULTI\nPUBSUB NUMSUB all\nEXEC\n"), "+OK +QUEUED *1 *2 $3 all :3");
  const leader = nodes.findIndex((node) => node.status().role === "leader") + 1;
  for (const id of [1, 2, 3]) {
    assertEquals(await run(id, "READONLY\nPUBSUB NUMSUB all\n"), `+OK *2 $3 all :${id === leader ? 3 : 0}`);
  }
  assertEquals(warnings, []);

  network.partition([[1, 2], [3]]);
  assertEquals([await run(1, "PUBSUB NUMSUB all\n"), warnings], ["*2 $3 all :2", ["3"]]);
  assertMatch(await run(3, "PUBSUB NUMSUB all\n"), /^-CLUSTERDOWN /);
  await clock.waitFor(Promise.all(setups.map(({ server }) => server.close())));
  await clock.waitFor(Promise.all(nodes.map((node) => node.close())));
});

Deno.test("a peer of 0.17.0 gets no question, and does not count as silent", async () => {
  const parts = {
    cluster: { versionsOf: () => ({ version: 10, appVersion: 0 }) },
    engine: { node: { id: 1, configuration: { members: [1, 2], voters: [1, 2] } } },
    network: { isConnected: () => true },
  };
  const { outdated, reachesMajority, silent } = await new Questions(parts as never).askAll(new Uint8Array());
  assertEquals([outdated, silent, reachesMajority], [[2], [], true]);
});
