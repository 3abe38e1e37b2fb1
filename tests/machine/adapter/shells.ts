// Three simulated nodes of either shell, behind one interface.
import { type HostMachine, memoryHostStorage, startHost } from "../../../effects/host/mod.ts";
import { recordLog } from "../../../effects/logs/public.ts";
import * as raft from "../../../mod.ts";
import { right } from "../../support/either.ts";

export const SHELLS = ["startHost", "startNode"] as const;
export const IDS = [1, 2, 3];

export interface Member<State, Command, Reply> {
  propose(command: Command): Promise<Reply>;
  read(): Promise<State>;
  snapshot(): Promise<unknown>;
  applied(): number;
  close(): Promise<void>;
}

export interface Shell<State, Command, Reply> {
  /** By id. */
  readonly members: readonly Member<State, Command, Reply>[];
  /** Starts or restarts a node on its storage. */
  start(id: number, machine: HostMachine<State, Command, Reply>): Promise<void>;
  /** The message log of `startHost`. */
  log(): string;
}

/** Simulated time passes while `test` runs. */
export async function inShell<State, Command, Reply, Result>(
  name: typeof SHELLS[number],
  first: HostMachine<State, Command, Reply>,
  test: (shell: Shell<State, Command, Reply>) => Promise<Result>,
): Promise<Result> {
  const [clock, random, { step, text }] = [new raft.SimulatedClock(), raft.seededRandom(1), recordLog()];
  const network = raft.memoryNetwork(clock, random);
  const storages = IDS.map(() => ({
    host: memoryHostStorage(),
    node: raft.fileStorage("data", { disk: raft.memoryDisk(), clock }),
  }));
  const members: Member<State, Command, Reply>[] = [];
  const receivers: ((message: unknown) => void)[] = [];
  const send = (to: number, message: unknown) => clock.after(1, () => receivers[to]?.(message));

  async function asHost(id: number, machine: typeof first): Promise<typeof members[number]> {
    const storage = storages[id - 1].host;
    const host = await startHost({ id, voters: IDS, storage, machine, send, clock, random, step, forward: true });
    receivers[id] = host.receive;
    return {
      propose: (command) => host.propose(command).then(right),
      read: () => host.read().then(right),
      snapshot: () => host.takeSnapshot().then(right),
      applied: () => host.node.applied,
      close: () => host.close(),
    };
  }

  async function asNode(id: number, machine: typeof first): Promise<typeof members[number]> {
    const node = await raft.startNode({
      id,
      cluster: { 1: "n:1", 2: "n:2", 3: "n:3" },
      storage: storages[id - 1].node,
      transport: network.transport(`n:${id}`),
      stateMachine: raft.stateMachineOf(machine),
      compaction: { keep: 1 },
      clock,
      random,
    });
    return {
      propose: (command) => node.propose(command).then(right),
      read: () => node.read(null).then(right),
      snapshot: () => node.compact(),
      applied: () => node.status().applied,
      close: () => node.close(),
    };
  }

  async function start(id: number, machine: typeof first): Promise<void> {
    await members[id]?.close();
    members[id] = await (name === "startHost" ? asHost : asNode)(id, machine);
  }

  try {
    await clock.waitFor(Promise.all(IDS.map((id) => start(id, first))));
    return await clock.waitFor(test({ members, start, log: text }), 600_000);
  } finally {
    await clock.waitFor(Promise.all(members.map((member) => member.close())));
  }
}
