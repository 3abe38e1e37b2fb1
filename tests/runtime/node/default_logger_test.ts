// The default logger prints warnings, so a healthy cluster must log none.
import { assertEquals, assertStringIncludes } from "@std/assert";
import { stub } from "@std/testing/mock";
import * as raft from "../../../mod.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { pipeWorld } from "../transport/pipes.ts";

const IDS = [1, 2, 3];
const addressOf = (id: number): string => `node-${id}:1`;
const cluster = IDS.map(addressOf);
const add = (sum: number, by: number): number => sum + by;
const stateMachine = () => raft.stateMachineOf({ initial: 0, apply: (sum: number, by: number) => [sum + by, null] });

interface Process {
  write(): Promise<unknown>;
  close(): Promise<void>;
}

type Parts = Required<Pick<raft.MemberOptions, "address" | "clock" | "random" | "storage" | "transport">>;

function ofNode(node: raft.RaftNode<number, null, never, unknown>): Process {
  return { write: () => node.propose(1).then(right), close: () => node.close() };
}

function ofStore(store: raft.ReplicatedStore<number, number>): Process {
  return { write: () => store.dispatch(1), close: () => store.close() };
}

const ENTRANCES: Record<string, (parts: Parts, id: number) => Promise<Process>> = {
  startNode: async (parts, id) =>
    ofNode(
      await raft.startNode({
        ...{ ...parts, id, stateMachine: stateMachine() },
        cluster: Object.fromEntries(IDS.map((id) => [id, addressOf(id)])),
      }),
    ),
  discoverCluster: async (parts) => {
    const discovered = await raft.discoverCluster({ ...parts, peers: cluster });
    return ofNode(await raft.startNode({ ...parts, ...discovered, stateMachine: stateMachine() }));
  },
  "replicate with a job": async (parts, id) =>
    ofStore(await raft.replicate({ ...parts, id, cluster }, add, 0, () => {})),
  "replicate without ids": async (parts) => ofStore(await raft.replicate({ ...parts, cluster }, add, 0)),
  "ephemeral members": async (parts) =>
    ofStore(await raft.replicate({ ...parts, cluster, ephemeralMember: true }, add, 0, () => {})),
};

/** Processes on the TCP transport with the default logger, whose lines are in `printed`. */
function deployment(start: typeof ENTRANCES[string]) {
  const { clock, transport } = pipeWorld();
  const printed: string[] = [];
  const printing = stub(console, "error", (line: string) => void printed.push(line));
  const disks = new Map<number, raft.MemoryDisk>();
  const processes = new Map<number, Process>();
  let starts = 0;
  return {
    ...{ clock, disks, printed, processes, [Symbol.dispose]: () => printing.restore() },
    async start(id: number, delayMs = 0): Promise<void> {
      await new Promise<void>((resolve) => clock.after(delayMs, resolve));
      const disk = disks.get(id) ?? raft.memoryDisk();
      disks.set(id, disk);
      const storage = raft.fileStorage("data", { disk, clock });
      const parts = { address: addressOf(id), clock, random: raft.seededRandom(++starts), storage };
      processes.set(id, await start({ ...parts, transport: transport(id) }, id));
    },
  };
}

for (const [name, start] of Object.entries(ENTRANCES)) {
  const test = name === "startNode" ? landingTest : releaseTest;
  test(`${name} prints nothing through a start, a rolling restart and a shutdown`, async () => {
    for (const gapMs of [0, 1_500]) {
      using d = deployment(start);
      await d.clock.waitFor(Promise.all(IDS.map((id) => d.start(id, id * gapMs))));
      await d.clock.advance(35_000);
      for (const id of IDS) {
        await d.clock.waitFor(d.processes.get(id)!.close());
        await d.clock.waitFor(d.processes.get(id % 3 + 1)!.write());
        await d.clock.waitFor(d.start(id, 10 * gapMs));
        await d.clock.waitFor(d.processes.get(id)!.write());
        await d.clock.advance(35_000);
      }
      for (const id of IDS) {
        await d.clock.waitFor(d.processes.get(id)!.close());
        await d.clock.advance(gapMs);
      }
      assertEquals(d.printed, [], `${gapMs} ms apart`);
    }
  });
}

landingTest("a peer that stays down is printed once", async () => {
  using d = deployment(ENTRANCES.startNode);
  await d.clock.waitFor(Promise.all(IDS.map((id) => d.start(id))));
  await d.clock.waitFor(d.processes.get(1)!.write());
  await d.clock.waitFor(d.processes.get(3)!.close());
  await d.clock.advance(120_000);
  assertEquals(d.printed.length, 2);
  for (const line of d.printed) assertStringIncludes(line, "Cannot connect to a peer. peer=3");
  for (const id of [1, 2]) await d.clock.waitFor(d.processes.get(id)!.close());
});
