// A library user's program as a benchmark target, with default settings: a `Map` with JSON codecs behind `startNode` and
// `clientHandler`, or an object of 100 keys behind `replicate`.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { text } from "node:stream/consumers";
import { type ClientHandler, clientHandler } from "../../../effects/runtime/client/client_handler.ts";
import { connect, jsonCodec } from "../../../effects/runtime/client/mod.ts";
import type { RaftNode } from "../../../effects/runtime/node/contract/raft_node.ts";
import { startNode } from "../../../effects/runtime/start_node.ts";
import type { StateMachine } from "../../../effects/machine/state_machine.ts";
import { replicate } from "../../../effects/embedded/replicate/replicate.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import { tcpTransport } from "../../../effects/runtime/transport/mod.ts";
import type { ProcessCluster } from "../processes/cluster.ts";
import { type Load, load, type LoadClient, type LoadOptions, type Target } from "./cluster_load.ts";

const codec = {
  command: jsonCodec(t.tuple([t.string, t.string])),
  reply: jsonCodec(t.number),
  query: jsonCodec(t.string),
  answer: jsonCodec(t.union([t.string, t.null])),
};

/** The ways to reach a library user's cluster. `propose` and `dispatch` are called inside the nodes' processes. */
export type LibraryApi = "propose" | "dispatch" | "connect";

/** The reducer copies its whole state, so that state is small. */
const DISPATCH_KEYS = 100;

/**
 * Runs one node until the process is killed. `args` are the `serve` options that a `ProcessCluster` passes, and
 * `--replicate` for `dispatch`. `POST /load` runs a load inside this process.
 */
export async function serveLibraryNode(args: readonly string[]): Promise<void> {
  const option = (name: string): string => args[args.indexOf(`--${name}`) + 1];
  const id = Number(option("id"));
  const addresses = option("cluster").split(",").map((member) => member.split("=")[1]);
  const start = args.includes("--replicate") ? startStore : startMap;
  const { handler, node, request } = await start(id, addresses, option("data"));
  const [hostname, port] = option("http").split(":");
  Deno.serve({ hostname, port: Number(port) }, async (incoming, connection) => {
    if (!incoming.url.endsWith("/load")) {
      return await handler?.(incoming, connection) ?? new Response(null, { status: 404 });
    }
    const { options, pids }: { options: LoadOptions; pids: number[] } = await incoming.json();
    const connect = (): LoadClient => ({ request, close: () => {} });
    return Response.json(await load({ addresses: [""], connect, pids }, options));
  });
  await node.barrier({ timeoutMs: 30_000 });
  if (id === 1) await node.transferLeadership(1);
  console.log(JSON.stringify({ ready: true, id }));
  await node.stopped;
}

interface Program {
  readonly node: Pick<RaftNode<never, never, never, never>, "barrier" | "stopped" | "transferLeadership">;
  readonly request: LoadClient["request"];
  readonly handler?: ClientHandler;
}

async function startMap(id: number, addresses: readonly string[], directory: string): Promise<Program> {
  const node = await startNode({
    id,
    cluster: Object.fromEntries(addresses.map((address, i) => [i + 1, address])),
    transport: tcpTransport({ listen: addresses[id - 1] }),
    storage: fileStorage(directory),
    stateMachine: mapMachine(),
  });
  return { node, request: requestsTo(node), handler: clientHandler(node, { codec, batches: true }) };
}

async function startStore(id: number, cluster: readonly string[], dataDir: string): Promise<Program> {
  const reducer = (state: Record<string, string>, [key, value]: [string, string]) => ({ ...state, [key]: value });
  const store = await replicate({ id, cluster, dataDir }, reducer, {});
  const request: LoadClient["request"] = (key, value) =>
    (value === null ? store.read() : store.dispatch([key, value])).then(() => true, () => false);
  return { node: store.node, request };
}

function requestsTo(client: {
  propose(command: [string, string]): Promise<Either<unknown, unknown>>;
  read(key: string): Promise<Either<unknown, unknown>>;
}): LoadClient["request"] {
  return async (key, value) =>
    value === null ? E.isRight(await client.read(key)) : E.isRight(await client.propose([key, value]));
}

/** Runs a load on a started cluster of {@linkcode serveLibraryNode}. With `connect`, all callers share one client. */
export async function loadThrough(api: LibraryApi, cluster: ProcessCluster, options: LoadOptions): Promise<Load> {
  const target = libraryTarget(cluster);
  const { addresses, pids } = target;
  const [leader] = addresses;
  if (api === "connect") {
    const client = await target.connect(leader);
    return await load({ ...target, connect: () => ({ ...client, close: () => {} }) }, options).finally(client.close);
  }
  const { allNodes, arrivals, clients, keys } = options;
  const nodes = allNodes ? addresses.slice(0, clients) : [leader];
  const loads = await Promise.all(nodes.map(async (node, i): Promise<Load> => {
    const share = Math.ceil((clients - i) / nodes.length);
    const own = { clients: share, arrivals: arrivals && arrivals * share / clients };
    const body = JSON.stringify({
      pids,
      options: { ...options, ...own, keys: api === "dispatch" ? DISPATCH_KEYS : keys },
    });
    return await (await fetch(`${node}/load`, { method: "POST", body })).json();
  }));
  return loads.reduce(addLoads);
}

/** Combines two loads that ran on the same servers at the same time. The latencies are those of the slower one. */
function addLoads(a: Load, b: Load): Load {
  const rate = a.rate + b.rate;
  // Each load has divided the servers' whole CPU time by its own requests.
  const cpu = a.cpu === null ? null : a.cpu * a.rate / rate;
  return {
    ...a,
    rate,
    cpu,
    p50: Math.max(a.p50, b.p50),
    p99: Math.max(a.p99, b.p99),
    failures: a.failures + b.failures,
  };
}

/** The target for a started cluster of {@linkcode serveLibraryNode}, in which node 1 leads. */
export function libraryTarget(cluster: ProcessCluster): Target {
  return {
    addresses: cluster.ids.map((id) => `http://${cluster.locationOf(id).http}`),
    pids: cluster.ids.flatMap((id) => O.toUndefined(cluster.process(id))?.pid ?? []),
    connect(url) {
      const client = connect({ nodes: [url], codec });
      return { request: requestsTo(client), close: () => client.close() };
    },
  };
}

export function mapMachine(): StateMachine<[string, string], number, string, string | null> {
  let values = new Map<string, string>();
  return {
    codec,
    apply: ({ commands }) => commands.map(([key, value]) => values.set(key, value).size),
    query: (key) => values.get(key) ?? null,
    async *snapshot() {
      yield new TextEncoder().encode(JSON.stringify([...values]));
    },
    async restore(chunks) {
      values = new Map(JSON.parse(await text(chunks)));
    },
  };
}
