// A hundred callers that retry, on a cluster of either shell that applies 100 commands a second.
import * as E from "fp-ts/lib/Either.js";
import * as raft from "../../mod.ts";

const IDS = [1, 2, 3];
const COMMAND_MS = 10;
const CALLERS = 100;

export interface Bottleneck {
  readonly clock: raft.SimulatedClock;
  readonly warnings: readonly string[];
  /** Multiplies the time that a command needs. */
  slowdown: number;
  stalledUntil: number;
  /** Proposes a command, and returns whether the call has succeeded. */
  call(timeoutMs?: number): Promise<boolean>;
}

function newBottleneck() {
  const clock = new raft.SimulatedClock();
  const world = { clock, warnings: [] as string[], slowdown: 1, stalledUntil: 0 };
  /** Takes the time for `count` commands. */
  async function work(count: number): Promise<void> {
    if (world.stalledUntil > clock.now()) await pause(clock, world.stalledUntil - clock.now());
    await pause(clock, count * COMMAND_MS * world.slowdown);
  }
  return { world, work };
}

function pause(clock: raft.SimulatedClock, ms: number): Promise<void> {
  return new Promise((resolve) => clock.after(ms, resolve));
}

/** The followers' disks are the bottleneck. `limit` is `raft.maxUncommittedSize`. */
export async function slowHosts(limit?: number, role = "leader"): Promise<Bottleneck> {
  const { work, world } = newBottleneck();
  const { clock } = world;
  const hosts: raft.RunningHost<number, string, null>[] = [];
  for (const id of IDS) {
    const isLeader = () => hosts[id - 1]?.node.role === "leader";
    hosts.push(
      await raft.startHost({
        ...{
          id,
          voters: IDS,
          forward: role === "follower",
          clock,
          random: raft.seededRandom(id),
          raft: { maxUncommittedSize: limit, maxSizePerMsg: 50, maxInflightMsgs: 4 },
        },
        storage: { read: () => [], write: ({ entries }) => isLeader() ? undefined : work(entries.length) },
        send: (to, message) => clock.after(1, () => hosts[to - 1].receive(message)),
        machine: { initial: 0, apply: (count, _: string) => [count + 1, null] },
        onWarning: (message) => world.warnings.push(message),
      }),
    );
  }
  await clock.advance(3_000);
  const host = hosts.find(({ node }) => node.role === role)!;
  return Object.assign(world, { call: (timeoutMs = 500) => host.propose("command", { timeoutMs }).then(E.isRight) });
}

/** The state machine is the bottleneck. `limit` is `maxWaiting`. */
export async function slowNodes(limit?: number): Promise<Bottleneck> {
  const { work, world } = newBottleneck();
  const { clock } = world;
  const nothing = { encode: () => Uint8Array.of(0), decode: () => E.right(null) };
  const node = await clock.waitFor(raft.startNode({
    ...{ id: 1, cluster: { 1: "node-1" }, clock, random: raft.seededRandom(1), maxWaiting: limit },
    storage: raft.memoryStorage(),
    transport: raft.memoryNetwork(clock, raft.seededRandom(1)).transport("node-1"),
    logger: {
      log: (level, message) => level === "warn" && message.includes("overloaded") && world.warnings.push(message),
    },
    stateMachine: {
      codec: { command: nothing, reply: nothing },
      apply: ({ commands }) => work(commands.length).then(() => commands.map(() => null)),
      query: () => null,
      async *snapshot() {},
      async restore() {},
    },
  }));
  await clock.advance(3_000);
  return Object.assign(world, { call: (timeoutMs = 500) => node.propose(null, { timeoutMs }).then(E.isRight) });
}

/** Starts callers that use a third of the capacity. Returns a function that counts their outcomes for `ms`. */
export function startCallers({ call, clock }: Bottleneck, doRetry: boolean) {
  const random = raft.seededRandom(7);
  let counts = { succeeded: 0, failed: 0 };
  async function run(): Promise<void> {
    await pause(clock, 3_000 * random.next());
    while (true) {
      const hasSucceeded = await call();
      counts[hasSucceeded ? "succeeded" : "failed"]++;
      await pause(clock, hasSucceeded || !doRetry ? 6_000 * random.next() : 50);
    }
  }
  for (let i = 0; i < CALLERS; i++) void run();
  return async (ms: number) => {
    counts = { succeeded: 0, failed: 0 };
    await clock.advance(ms);
    return counts;
  };
}
