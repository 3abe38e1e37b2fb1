// Three nodes of either shell, behind one interface, on the simulated links and disks of a scenario.
import type { Either } from "fp-ts/lib/Either.js";
import * as raft from "../../mod.ts";
import { ELECTION_TICKS, type Scenario } from "./scenario.ts";

export const IDS = [1, 2, 3];

type Result = Promise<Either<{ readonly type: string; readonly reason?: string }, unknown>>;

export interface Member {
  role(): string;
  propose(command: string, options: raft.HostRequestOptions): Result;
  read(options: raft.HostRequestOptions): Result;
  compact(): Promise<unknown>;
  close(): Promise<unknown>;
}

export interface Shell {
  /** Starts a node, on the disk that it had before. */
  start(id: number): Promise<Member>;
  /** Sets the speed of all links from and to a node. At 0, they lose everything. */
  setLinks(id: number, bytesPerMs: number): void;
}

export interface Surroundings {
  readonly scenario: Scenario;
  readonly clock: raft.SimulatedClock;
  /** Resolves when the node's disk has stored a write. */
  sync(id: number): Promise<void>;
  warn(message: string): void;
}

export type ShellOf = (surroundings: Surroundings) => Shell;

function machineOf({ trouble }: Scenario): raft.HostMachine<{ count: number; ballast: string }, string, number> {
  const ballast = trouble.kind === "snapshot" ? "x".repeat(trouble.bytes) : "";
  return { initial: { count: 0, ballast }, apply: (state) => [state, ++state.count] };
}

export const hostShell: ShellOf = ({ clock, scenario, sync, warn }) => {
  const { bytesPerMs, maxMessageBytes, roundTripMs, seed, tickMs } = scenario;
  const hosts = new Map<number, Pick<raft.RunningHost, "receive">>();
  const storages = new Map(IDS.map((id) => [id, raft.memoryHostStorage()]));
  const speeds = new Map(IDS.map((id) => [id, bytesPerMs]));

  // A link carries one message at a time. It sends in slices, so that a change of speed also affects its backlog.
  function link(from: number, to: number): (message: unknown) => void {
    const queue: { message: unknown; bytesLeft: number }[] = [];
    function carry(): void {
      const speed = Math.min(speeds.get(from)!, speeds.get(to)!);
      if (speed === 0) queue.length = 0;
      if (queue.length === 0) return;
      const [first] = queue;
      const bytes = Math.min(first.bytesLeft, speed * tickMs);
      clock.after(bytes / speed, () => {
        first.bytesLeft -= bytes;
        if (first.bytesLeft <= 0) {
          queue.shift();
          clock.after(roundTripMs / 2, () => hosts.get(to)?.receive(first.message));
        }
        carry();
      });
    }
    return (message) => queue.push({ message, bytesLeft: JSON.stringify(message).length }) === 1 && carry();
  }
  const links = IDS.map((from) => IDS.map((to) => link(from, to)));

  return {
    setLinks: (id, speed) => speeds.set(id, speed),
    async start(id) {
      const { read, write } = storages.get(id)!;
      const host = await raft.startHost({
        ...{ id, voters: IDS, clock, tickMs, maxMessageBytes, forward: true, onWarning: warn },
        random: raft.seededRandom(10 * seed + id),
        machine: machineOf(scenario),
        storage: { read, write: (one) => sync(id).then(() => write(one)) },
        send: (to, message) => links[id - 1][to - 1](message),
      });
      hosts.set(id, host);
      const { close, propose, takeSnapshot } = host;
      return { role: () => host.node.role, propose, read: host.read, compact: takeSnapshot, close };
    },
  };
};

export const nodeShell: ShellOf = ({ clock, scenario, sync, warn }) => {
  const { bytesPerMs, roundTripMs, seed, tickMs } = scenario;
  const random = raft.seededRandom(seed);
  const speedOf = (speed: number) => ({ bytesPerMs: speed, snapshotBytesPerMs: speed });
  const delays = { minDelayMs: roundTripMs / 2, maxDelayMs: roundTripMs / 2 };
  const network = raft.memoryNetwork(clock, random, { ...delays, ...speedOf(bytesPerMs) });
  const disks = new Map(IDS.map((id) => [id, raft.memoryDisk({ onSync: () => sync(id) })]));
  return {
    setLinks(id, speed) {
      if (speed === 0) return network.partition([IDS.filter((other) => other !== id)]);
      network.healAll();
      for (const where of [{ from: id }, { to: id }]) network.set(speedOf(speed), where);
    },
    async start(id) {
      const node = await raft.startNode({
        ...{ id, clock, random, heartbeatMs: tickMs, electionMs: ELECTION_TICKS * tickMs, compaction: { keep: 1 } },
        cluster: Object.fromEntries(IDS.map((id) => [id, `node-${id}`])),
        storage: raft.fileStorage("data", { disk: disks.get(id) }),
        transport: network.transport(`node-${id}`),
        stateMachine: raft.stateMachineOf(machineOf(scenario), { query: ({ count }) => count }),
        logger: { log: (level, message) => level === "warn" && warn(message) },
      });
      return {
        role: () => node.status().role,
        propose: (command, options) => node.propose(command, options),
        read: (options) => node.read(null, options),
        compact: () => node.compact(),
        close: () => node.close(),
      };
    },
  };
};
