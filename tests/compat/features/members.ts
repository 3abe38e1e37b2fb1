// The kinds of members that the scenarios run, and what they can find in the old member's traffic.
import * as E from "fp-ts/lib/Either.js";
import type { Call } from "../../../effects/kv/engine/call.ts";
import { loadLua } from "../../../effects/kv/lua/mod.ts";
import { kvCommandCodec } from "../../../effects/kv/machine/command_codec.ts";
import { Acceptor } from "../../../effects/kv/redis/server.ts";
import type { RespServerOptions } from "../../../effects/kv/redis/mod.ts";
import type { ReplicatedStore } from "../../../effects/mod.ts";
import { decodeRequest, type PeerRequest } from "../../../effects/runtime/node/peers/peer_rpc.ts";
import { silentLogger } from "../../../effects/base/logging/logger.ts";
import { decodeEnvelope, type Envelope } from "../../../effects/runtime/session/envelope.ts";
import { isStamped, readStamp } from "../../../effects/runtime/session/stamp.ts";
import { right } from "../../support/either.ts";
import { FakeListener, FakeSocket } from "../../kv/redis/fake_socket.ts";
import type { CounterNode } from "../../runtime/node/cluster.ts";
import { Counter } from "../../runtime/node/counter.ts";
import type { Member, MixedCluster, StartMember } from "./mixed_cluster.ts";
import { textOf } from "./release.ts";

export const counter: StartMember<Member & { readonly node: CounterNode }> = async ({ raft }, options) => {
  const node = await raft.startNode({ ...options, stateMachine: new Counter(), integrityCheckMs: 1_000 });
  return { node, close: () => node.close({ transferLeadership: false }) };
};

/** Starts a cluster of counters, and writes through each member. */
export async function startCounters(cluster: MixedCluster): Promise<readonly CounterNode[]> {
  const nodes = (await cluster.start(counter)).map(({ node }) => node);
  for (const node of nodes) right(await cluster.run(node.propose(1)));
  return nodes;
}

/** A store whose state is its last action. The action "bare" stores an object without a prototype. */
export const store: StartMember<ReplicatedStore<unknown, unknown>> = ({ raft }, options) =>
  raft.replicate<unknown, unknown>(options, (_, action) => action === "bare" ? Object.create(null) : action, null);

/** Sends an inline command, and resolves with the reply. */
export type RedisClient = (line: string) => Promise<string>;

/** Starts RaftKV with a Redis server on member 1. Returns a function that connects a client. */
export async function startRaftKv(
  cluster: MixedCluster,
  serverOptions: Partial<RespServerOptions> = {},
): Promise<() => RedisClient> {
  await loadLua();
  const { clock } = cluster;
  const listener = new FakeListener();
  await cluster.start(async ({ kv, raft }, options) => {
    const node = await raft.startNode({ ...options, stateMachine: kv.kvStateMachine(kv.memoryStore({ clock })) });
    const server = options.id === 1
      ? new Acceptor(listener, { listen: "", node, clock, logger: silentLogger, ...serverOptions })
      : null;
    return {
      node,
      close: () => Promise.resolve(server?.close()).then(() => node.close({ transferLeadership: false })),
    };
  });
  return () => {
    const socket = new FakeSocket();
    listener.give(socket);
    return async (line) => {
      socket.give(`${line}\r\n`);
      await clock.runUntil(() => socket.writes.length > 0, 5_000);
      return socket.writes.splice(0).join("").replaceAll("\r\n", " ").trimEnd();
    };
  };
}

/** The requests that the old member has received, except those for integrity checks and repairs. */
export function requestsIn({ requests }: MixedCluster): readonly PeerRequest[] {
  return requests.map(decodeRequest).filter(E.isRight).map(({ right: [, request] }) => request);
}

/** The data of the log's normal entries, without their timestamps. */
export function commandsIn({ entries }: MixedCluster): readonly Uint8Array[] {
  return entries.filter(({ type }) => type === "normal")
    .map(({ data }) => isStamped(data) ? right(readStamp(data)).data : data)
    .filter((data) => data.length > 0);
}

export function envelopesIn(cluster: MixedCluster): readonly Envelope[] {
  return commandsIn(cluster).map((data) => right(decodeEnvelope(data)));
}

/** The calls in RaftKV's `Run` entries. */
export function callsIn(cluster: MixedCluster): readonly Call[] {
  return envelopesIn(cluster)
    .flatMap((envelope) => "command" in envelope ? [right(kvCommandCodec.decode(envelope.command))] : [])
    .flatMap((command) => command.type === "Run" ? command.calls : []);
}

/** Whether a `Run` entry has a request that starts with these words. */
export function hasRun(cluster: MixedCluster, words: string): boolean {
  return callsIn(cluster).flatMap(({ requests }) => requests)
    .some((request) => request.map(textOf).join(" ").toLowerCase().startsWith(words));
}

export function logContains({ entries }: MixedCluster, text: string): boolean {
  return entries.some(({ data }) => textOf(data).includes(text));
}
