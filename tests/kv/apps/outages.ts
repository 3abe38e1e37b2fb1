// Runs a workload through failovers of RaftKV or Redis.
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import { ProcessCluster } from "../../tools/processes/cluster.ts";
import { NodeProcess } from "../../tools/processes/node_process.ts";
import { freeAddresses } from "../../support/ports.ts";
import { ProxiedNetwork } from "../../tools/processes/proxy.ts";
import { right, some } from "../../support/either.ts";
import { run } from "../redis/real_clients.ts";
import { inFolder } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";

/** One iteration of a workload. */
export type Step = () => Promise<void>;

/** A replicated store under test. `fail` kills its leader and restarts it. */
export interface Store {
  /** The client ports of its nodes. */
  readonly ports: readonly number[];
  readonly fail: () => Promise<void>;
}

const OUTAGES = 3;
/** The number of times each step must succeed between two outages. */
const STEPS = 10;
const PAUSE_MS = 10;
const LONG_MS = 60_000;
/** The one-way network delay. */
const DELAY_MS = 5;
/** The Redis replication lag, long enough that a failover always loses writes. */
const LAG_MS = 100;

/** Repeats all `steps` concurrently, ignoring errors, through three failovers. */
export async function duringOutages(steps: readonly Step[], { fail }: Store): Promise<void> {
  for (const step of steps) await step(); // A step that never works fails here with its error.
  const done = steps.map(() => 0);
  let isRunning = true;
  const workers = steps.map(async (step, i) => {
    while (isRunning) {
      const succeeds = await step().then(() => true, () => false);
      if (succeeds) done[i]++;
      else await wait(PAUSE_MS, systemClock);
    }
  });
  const allProgress = async (): Promise<void> => {
    const goal = done.map((count) => count + STEPS);
    await waitFor("every client to make progress", () => done.every((count, i) => count >= goal[i]));
  };
  await allProgress();
  for (let i = 0; i < OUTAGES; i++) {
    await fail();
    await allProgress();
  }
  isRunning = false;
  await Promise.all(workers);
}

/** Runs `work` on three RaftKV processes. The `spared` node transfers its leadership instead of being killed. */
export function withRaftKv(work: (store: Store) => Promise<void>, { spared = 0 } = {}): Promise<void> {
  return inFolder(async (folder) => {
    const cluster = new ProcessCluster({ nodes: 3, folder, electionMs: 500, heartbeatMs: 50, proxied: true });
    cluster.links.begin(() => ({ delayMs: DELAY_MS }));
    try {
      right(await cluster.startAll());
      const leader = async () => some(await cluster.leader({ timeoutMs: LONG_MS }));
      await leader();
      await work({
        ports: cluster.ids.map((id) => Number(portOf(cluster.locationOf(id).resp))),
        async fail() {
          let id = await leader();
          for (; id === spared; id = await leader()) {
            await run("redis-cli", ["-p", portOf(cluster.locationOf(id).resp), "RAFT", "TRANSFER"]);
          }
          await cluster.kill(id);
          await leader();
          right(await cluster.start(id));
        },
      });
    } finally {
      await cluster.close();
    }
  });
}

/** The proxy id of the address that clients use. */
const CLIENTS = 3;

/** Runs `work` on a redis-server with a replica, which is promoted when the master is killed. */
export function withRedis(work: (store: Store) => Promise<void>): Promise<void> {
  return inFolder(async (folder) => {
    const [first, second] = freeAddresses(2);
    const targets = new Map([[1, first], [2, second], [CLIENTS, first]]);
    const network = new ProxiedNetwork({ targets, clock: systemClock, identify: () => CLIENTS });
    network.links.begin((from, to) => to === CLIENTS && from !== CLIENTS ? { delayMs: LAG_MS } : {});
    const servers = new Map<number, NodeProcess>();
    const start = async (id: number, master?: number): Promise<void> => {
      const args = ["--bind", "127.0.0.1", "--port", portOf(targets.get(id)), "--dir", folder, "--save", ""];
      const follow = master === undefined
        ? []
        : ["--replicaof", "127.0.0.1", portOf(network.addressOf(master)), "--repl-diskless-sync-delay", "0"];
      servers.set(id, new NodeProcess({ command: ["redis-server", ...args, ...follow], log: `${folder}/${id}.log` }));
      const isReady = master === undefined ? "role:master" : "master_link_status:up";
      await waitFor(`${isReady} in server ${id}`, async () => (await ask(id, "INFO", "replication")).includes(isReady));
    };
    const ask = async (id: number, ...words: readonly string[]): Promise<string> => {
      const { out } = await run("redis-cli", ["-p", portOf(targets.get(id)), ...words]);
      return out;
    };
    try {
      await start(1);
      await start(2, 1);
      let master = 1;
      await work({
        ports: [Number(portOf(network.addressOf(CLIENTS)))],
        async fail() {
          const failed = master;
          master = 3 - failed;
          // Drops the writes in flight to the replica, as a machine or network failure does.
          const heal = network.links.begin((from) => from === failed ? { isCut: true } : {});
          await servers.get(failed)?.kill();
          await ask(master, "REPLICAOF", "NO", "ONE");
          heal();
          targets.set(CLIENTS, targets.get(master) ?? "");
          await start(failed, master);
        },
      });
    } finally {
      for (const server of servers.values()) await server.kill();
      await network.close();
    }
  });
}

function portOf(address = ""): string {
  return address.split(":")[1];
}
