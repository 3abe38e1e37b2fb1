// A cluster in simulated time that goes through everything that decides which commands a node applies.
import * as E from "fp-ts/lib/Either.js";
import { contentOf } from "../../effects/base/disk/content_of.ts";
import * as raft from "../../mod.ts";
import { right } from "../support/either.ts";

/** What `apply` has got: the index, the log time and the command. */
export type Applied = readonly [index: number, time: number, command: string];

export const JOURNAL = {
  initial: [] as Applied[],
  apply: (list: Applied[], command: string, index: number): [Applied[], null] => {
    const [time, text] = command.split(" ");
    return [[...list, [index, Number(time), text]], null];
  },
};

export const withTime = (command: string, time: number): string => `${time} ${command}`;

/** So few that keys expire, and are then applied again. */
const SESSIONS = { sessions: 2, entries: 5 };

/** One node's files at one moment, as a copy of the running node has them. */
export interface Observed {
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly applied: number;
  readonly state: readonly Applied[];
  readonly options: NonNullable<Parameters<typeof raft.readHistory>[1]>;
}

/** `counts` gets how often each kind of step has succeeded. */
export async function seededRun(seed: number, steps: number, counts: Record<string, number>): Promise<Observed[]> {
  const [clock, random] = [new raft.SimulatedClock(), raft.seededRandom(seed)];
  const pick = <A>(items: readonly A[]): A => items[Math.floor(random.next() * items.length)];
  const network = raft.memoryNetwork(clock, random);
  const wait = <A>(promise: Promise<A>): Promise<A> => clock.waitFor(promise, 600_000);
  const options = { sessions: SESSIONS, skipEntries: [7, 20] };
  const disks = new Map<number, raft.MemoryDisk>();
  const nodes = new Map<number, raft.RaftNode<string, null, null | undefined, Applied[]>>();
  const states = new Map<number, { query(query: null): unknown }>();
  const storageOf = (id: number) => {
    disks.set(id, disks.get(id) ?? raft.memoryDisk());
    return raft.fileStorage("raft", { disk: disks.get(id), clock, segmentBytes: 1024 });
  };
  const start = async (id: number) => {
    const stateMachine = raft.stateMachineOf(JOURNAL, { withTime });
    const transport = network.transport(`n:${id}`);
    const shared = { cluster: { 1: "n:1", 2: "n:2", 3: "n:3" }, clock, random, logger: raft.silentLogger, ...options };
    const own = { id, join: id > 3, storage: storageOf(id), transport, stateMachine };
    const timing = { electionMs: 5_000, heartbeatMs: 1_000 }; // fewer ticks make the long pauses cheap
    nodes.set(id, await wait(raft.startNode({ ...shared, ...own, ...timing, compaction: { entries: 40, keep: 3 } })));
    states.set(id, stateMachine);
  };
  const closeAll = () => wait(Promise.all([...nodes.values()].map((node) => node.close())));
  const someNode = () => pick([...nodes.values()]);
  const isDone = async (request: Promise<E.Either<unknown, unknown>>) => E.isRight(await wait(request));
  const observed: Observed[] = [];
  const observe = async (id: number) => {
    const disk = disks.get(id)!;
    const files = new Map(disk.list("raft").map((name) => [name, contentOf(disk.open(`raft/${name}`))]));
    const { applied } = nodes.get(id)!.status();
    observed.push({ files, applied, state: await states.get(id)!.query(null) as Applied[], options });
  };
  let nextId = 4;
  const propose = () => isDone(someNode().propose(`c${Math.floor(random.next() * 1e6)}`));
  const retry = () => {
    const key = pick(["a", "b", "c", "d"]);
    return isDone(someNode().propose(key, { idempotencyKey: key }));
  };
  const ACTIONS: Record<string, () => Promise<boolean>> = {
    propose,
    retry,
    async session() {
      const session = await wait(someNode().openSession());
      if (E.isLeft(session)) return false;
      const results = await Promise.all(["s1", "s2"].map((command) => session.right.propose(command)).map(isDone));
      await wait(session.right.close());
      return results.every(Boolean);
    },
    async expire() {
      for (let round = 0; round < 14; round++) await clock.advance(5_000).then(propose);
      return true;
    },
    compact: async () => await wait(someNode().compact()) > 0,
    async restart() {
      const { id } = someNode();
      await wait(nodes.get(id)!.close());
      for (let count = 0; count < 6; count++) await propose(); // it may then need a peer's snapshot
      await start(id);
      return true;
    },
    async changeMembers() {
      const extra = [...nodes.keys()].find((id) => id > 3);
      if (extra === undefined) {
        await start(nextId);
        return await isDone(nodes.get(1)!.changeMembers({ add: new Map([[nextId, `n:${nextId++}`]]) }));
      }
      if (!await isDone(nodes.get(1)!.changeMembers({ remove: [extra] }))) return false;
      await wait(nodes.get(extra)!.close());
      return nodes.delete(extra);
    },
    async isolateLeader() {
      const leader = [...nodes.values()].find((node) => node.status().role === "leader");
      if (leader === undefined) return false;
      network.partition([[leader.id], [...nodes.keys()].filter((id) => id !== leader.id)]);
      await wait(leader.propose("uncommitted", { timeoutMs: 100 }));
      await observe(leader.id);
      await clock.advance(15_000);
      network.healAll();
      return true;
    },
    async restore() {
      const file = await wait(nodes.get(1)!.backup());
      if (E.isLeft(file)) return false;
      const [bytes, disk] = [new Uint8Array(file.right.size), raft.memoryDisk()];
      file.right.read(bytes, 0);
      file.right.close();
      disk.open("backup", { create: true }).write(bytes, 0);
      await closeAll();
      [disks, nodes].forEach((map) => map.clear());
      const [backup, members] = [
        right(raft.openBackup(disk, "backup", clock)),
        new Map([1, 2, 3].map((id) => [id, `n:${id}`])),
      ];
      for (const id of members.keys()) {
        right(await wait(raft.restoreBackup(backup, storageOf(id), { id, members, random })()));
      }
      for (const id of members.keys()) await start(id);
      return true;
    },
  };
  const names = [...Object.keys(ACTIONS), ...Array(3).fill("propose"), ...Array(6).fill("retry")];
  try {
    for (const id of [1, 2, 3]) await start(id);
    for (let step = 0; step < steps; step++) {
      const name = pick(names);
      if (await ACTIONS[name]()) counts[name] = (counts[name] ?? 0) + 1;
      await clock.advance(50);
      await observe(someNode().id);
    }
  } finally {
    await closeAll();
  }
  return observed;
}
