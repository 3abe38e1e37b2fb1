/**
 * A library user's program as a benchmark target: a `Map` with JSON codecs, served by `clientHandler`, with default settings.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { text } from "node:stream/consumers";
import { clientHandler } from "../../runtime/client/client_handler.ts";
import { connect, jsonCodec } from "../../runtime/client/mod.ts";
import { startNode } from "../../runtime/node/start_node.ts";
import type { StateMachine } from "../../runtime/node/state_machine.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import { tcpTransport } from "../../runtime/transport/mod.ts";
import type { ProcessCluster } from "../processes/cluster.ts";
import type { Target } from "./cluster_load.ts";

const codec = {
  command: jsonCodec(t.tuple([t.string, t.string])),
  reply: jsonCodec(t.number),
  query: jsonCodec(t.string),
  answer: jsonCodec(t.union([t.string, t.null])),
};

/** Runs one node until the process is killed. `args` are the `serve` options that a `ProcessCluster` passes. */
export async function serveLibraryNode(args: readonly string[]): Promise<void> {
  const option = (name: string): string => args[args.indexOf(`--${name}`) + 1];
  const id = Number(option("id"));
  const cluster = Object.fromEntries(option("cluster").split(",").map((member) => member.split("=")));
  const transport = tcpTransport({ listen: cluster[id] });
  const node = await startNode({
    id,
    cluster,
    transport,
    storage: fileStorage(option("data")),
    stateMachine: mapMachine(),
  });
  const [hostname, port] = option("http").split(":");
  Deno.serve({ hostname, port: Number(port) }, clientHandler(node, { codec }));
  await node.read("", { timeoutMs: 30_000 });
  if (id === 1) await node.transferLeadership(1);
  console.log(JSON.stringify({ ready: true, id }));
  await node.stopped;
}

/** The target for a started cluster of {@linkcode serveLibraryNode}, in which node 1 leads. */
export function libraryTarget(cluster: ProcessCluster): Target {
  return {
    addresses: cluster.ids.map((id) => `http://${cluster.locationOf(id).http}`),
    pids: cluster.ids.flatMap((id) => O.toUndefined(cluster.process(id))?.pid ?? []),
    connect(url) {
      const client = connect({ nodes: [url], codec });
      return {
        request: async (key, value) =>
          value === null ? E.isRight(await client.read(key)) : E.isRight(await client.propose([key, value])),
        close: () => client.close(),
      };
    },
  };
}

function mapMachine(): StateMachine<[string, string], number, string, string | null> {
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
