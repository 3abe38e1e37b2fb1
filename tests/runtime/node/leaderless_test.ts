// When a node's servers treat it as cut off, and when it warns of an address that peers cannot dial.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { hasLostMajority } from "../../../effects/runtime/node/contract/leaderless.ts";
import * as raft from "../../../mod.ts";

function start(clock: raft.SimulatedClock, network: raft.MemoryNetwork, settings: object) {
  return clock.waitFor(raft.startNode({
    ...{ id: 1, cluster: { 1: "n1", 2: "n2" }, clock, random: raft.seededRandom(1), logger: raft.silentLogger },
    storage: raft.memoryStorage(),
    transport: network.transport("n1"),
    stateMachine: raft.stateMachineOf({ initial: 0, apply: (state) => [state, null] }),
    ...settings,
  }));
}

Deno.test("a node has lost its majority after three election timeouts without a leader, until it has one", async () => {
  const clock = new raft.SimulatedClock();
  const network = raft.memoryNetwork(clock, raft.seededRandom(1));
  const node = await start(clock, network, {});
  const other = await start(clock, network, {
    id: 2,
    random: raft.seededRandom(2),
    transport: network.transport("n2"),
  });
  await clock.advance(10_000);
  const seen = [hasLostMajority(node.status())];
  network.partition([[1], [2]]);
  await clock.runUntil(() => O.isNone(node.status().lead), 10_000);
  for (const ms of [2_800, 300]) await clock.advance(ms).then(() => seen.push(hasLostMajority(node.status())));
  network.healAll();
  await clock.runUntil(() => O.isSome(node.status().lead), 10_000);
  assertEquals([...seen, hasLostMajority(node.status())], [false, false, true, false]);
  await clock.waitFor(Promise.all([node.close(), other.close()]));
});

Deno.test("a wildcard address gets a warning that names its option and listen", async () => {
  const cases = [
    [{ cluster: { 1: "10.0.0.1:7001" }, address: "0.0.0.0:7001" }, ["address"]],
    [{ cluster: { 1: "[::]:7001" } }, ["cluster"]],
    [{ cluster: { 1: "10.0.0.1:7001" } }, []],
  ] as const;
  for (const [settings, expected] of cases) {
    const clock = new raft.SimulatedClock();
    const options: string[] = [];
    const log = (level: string, message: string) =>
      level === "warn" && options.push(...message.match(/`(\w+)` has the wildcard .* `listen`/)?.slice(1) ?? []);
    const node = await start(clock, raft.memoryNetwork(clock, raft.seededRandom(1)), { ...settings, logger: { log } });
    assertEquals(options, [...expected]);
    await clock.waitFor(node.close());
  }
});
