// A cluster of three in one process for each entrance, from any checkout. See beside_release.ts.
import * as t from "io-ts";
import { setImmediate } from "node:timers";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import type * as HostFile from "../../effects/host/file/mod.ts";
import type * as Host from "../../effects/host/mod.ts";
import type * as Kv from "../../effects/kv/mod.ts";
import type * as Sqlite from "../../effects/machine/sqlite/mod.ts";
import type * as Client from "../../effects/runtime/client/mod.ts";
import { RespClient } from "../../effects/testing/processes/resp_client.ts";
import type * as Root from "../../mod.ts";
import { right } from "../support/either.ts";

interface Place {
  readonly checkout: string;
  readonly directory: string;
  /** The cluster uses the next four ports. */
  readonly port: number;
  /** Whether each node of `startNode` writes an archive. */
  readonly archives?: boolean;
}

/** Sets a key through the leader. Rejects if that fails. */
type Write = (key: string, value: string) => Promise<unknown>;
type Pair = [string, string];

const IDS = [1, 2, 3];
const PATIENT = { timeoutMs: 30_000 };
const MACHINE = {
  initial: new Map<string, string>(),
  apply: (pairs: Map<string, string>, [key, value]: Pair): [Map<string, string>, number] => [
    pairs.set(key, value),
    pairs.size,
  ],
};

function load<Module>({ checkout }: Place, file: string): Promise<Module> {
  return import(pathToFileURL(`${checkout}/${file}`).href);
}

const addressOf = ({ port }: Place, id: number) => `127.0.0.1:${port + id}`;

async function startLeader<Command, Reply, Query, Answer>(
  place: Place,
  machineOf: (raft: typeof Root, id: number) => Root.StateMachine<Command, Reply, Query, Answer>,
) {
  const raft = await load<typeof Root>(place, "mod.ts");
  const [first] = await Promise.all(IDS.map((id) =>
    raft.startNode({
      id,
      cluster: Object.fromEntries(IDS.map((member) => [member, addressOf(place, member)])),
      transport: raft.tcpTransport({ listen: addressOf(place, id) }),
      storage: raft.fileStorage(`${place.directory}/${id}`),
      stateMachine: machineOf(raft, id),
      logger: raft.silentLogger,
      ...place.archives && { archive: { directory: place.directory } },
    })
  ));
  right(await first.barrier(PATIENT));
  right(await first.transferLeadership(1));
  return first;
}

function codecOf({ jsonCodec }: typeof Root) {
  return { command: jsonCodec(t.tuple([t.string, t.string])), reply: jsonCodec(t.number) };
}

function handwrittenMachine(raft: typeof Root): Root.StateMachine<Pair, number, null, number> {
  let pairs = new Map<string, string>();
  return {
    codec: codecOf(raft),
    apply: ({ commands }) => commands.map(([key, value]) => pairs.set(key, value).size),
    query: () => pairs.size,
    async *snapshot() {
      yield new TextEncoder().encode(JSON.stringify([...pairs]));
    },
    async restore(chunks) {
      pairs = new Map(JSON.parse(await text(chunks)));
    },
  };
}

export const ENTRANCES: Record<string, (place: Place) => Promise<Write>> = {
  async handwritten(place) {
    const node = await startLeader(place, handwrittenMachine);
    return async (key, value) => right(await node.propose([key, value]));
  },

  async stateMachineOf(place) {
    const node = await startLeader(place, (raft) => raft.stateMachineOf(MACHINE));
    return async (key, value) => right(await node.propose([key, value]));
  },

  async sqlite(place) {
    const { defineSqliteMachine, sqliteMachineOf } = await load<typeof Sqlite>(place, "effects/machine/sqlite/mod.ts");
    const node = await startLeader(place, (raft, id) => {
      const definition = defineSqliteMachine({
        version: 1,
        migration: "create table pairs (key text primary key, value text not null) strict",
        commandCodec: codecOf(raft).command,
        apply: (db, [key, value]) => void db.run("insert or replace into pairs values (?, ?)", key, value),
      });
      return sqliteMachineOf(definition, `${place.directory}/sqlite-${id}`);
    });
    return async (key, value) => right(await node.propose([key, value]));
  },

  /** The hosts exchange JSON in memory, because the network is the program's. */
  async startHost(place) {
    const { startHost } = await load<typeof Host>(place, "effects/host/mod.ts");
    const { openFileStorage } = await load<typeof HostFile>(place, "effects/host/file/mod.ts");
    const queue: [number, string][] = [];
    const drain = () => queue.splice(0).forEach(([to, json]) => hosts[to - 1]?.receive(JSON.parse(json)));
    const send = (to: number, message: unknown) => {
      if (queue.push([to, JSON.stringify(message)]) === 1) setImmediate(drain);
    };
    const start = async (id: number) => {
      const storage = await openFileStorage(`${place.directory}/${id}.jsonl`, { isNew: true });
      return await startHost({ id, voters: IDS, storage, send, machine: MACHINE });
    };
    const hosts: Awaited<ReturnType<typeof start>>[] = [];
    for (const id of IDS) hosts.push(await start(id));
    const leader = hosts[right(await hosts[0].waitForLeader(PATIENT)).id - 1];
    return async (key, value) => right(await leader.propose([key, value]));
  },

  /** The keys are spread over buckets, as the manual advises for a large store. */
  async dispatch(place) {
    const { replicate, silentLogger } = await load<typeof Root>(place, "mod.ts");
    const reducer = (state: Record<string, Record<string, string>>, [key, value]: Pair) => {
      const bucket = key.slice(0, -1).slice(0, 9);
      return { ...state, [bucket]: { ...state[bucket], [key]: `${performance.now()}${value}` } };
    };
    const cluster = IDS.map((id) => addressOf(place, id));
    const [store] = await Promise.all(
      IDS.map((id) =>
        replicate({ id, cluster, dataDir: `${place.directory}/${id}`, logger: silentLogger }, reducer, {})
      ),
    );
    right(await store.node.transferLeadership(1));
    return (key, value) => store.dispatch([key, value]);
  },

  async connect(place) {
    const raft = await load<typeof Root>(place, "mod.ts");
    const { connect } = await load<typeof Client>(place, "effects/runtime/client/mod.ts");
    const node = await startLeader(place, handwrittenMachine);
    const codec = codecOf(raft);
    const handler = raft.clientHandler(node, { codec, batches: true });
    Deno.serve({ hostname: "127.0.0.1", port: place.port + 4, onListen() {} }, handler);
    const client = connect({ nodes: [`http://${addressOf(place, 4)}`], codec });
    return async (key, value) => right(await client.propose([key, value]));
  },

  /** All callers share one connection. */
  async redis(place) {
    const { systemClock: clock } = await load<typeof Root>(place, "mod.ts");
    const kv = await load<typeof Kv>(place, "effects/kv/mod.ts");
    const node = await startLeader(place, () => kv.kvStateMachine(kv.memoryStore()));
    right(kv.respServer({ node, listen: addressOf(place, 4), clock }));
    const client = right(await RespClient.connect(addressOf(place, 4), clock));
    return async (key, value) => {
      const outcome = await client.ask(["SET", key, value], PATIENT.timeoutMs);
      if (outcome.type !== "Reply" || outcome.reply !== "OK") throw new Error(JSON.stringify(outcome));
    };
  },
};
