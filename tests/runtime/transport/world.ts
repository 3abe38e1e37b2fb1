// Test environments for transports, and nodes that record what they receive.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { InstallSnapshot, PeerMessage } from "../../../core/message.ts";
import { ABILITIES } from "../../../effects/base/abilities.ts";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import type { LogFields, Logger } from "../../../effects/base/logging/logger.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import type { Address, SnapshotReceiver } from "../../../effects/runtime/storage/storage.ts";
import {
  type LinkConditions,
  type MemoryNetwork,
  memoryNetwork,
  type OpenTransport,
  type PeerIdentity,
  tcpTransport,
  type TcpTransportOptions,
  type Transport,
  type TransportHandler,
  type TransportLimits,
} from "../../../effects/runtime/transport/mod.ts";
import {
  type ConnectionWatcher,
  type DeclaringHandler,
  PLAIN_CONNECTIONS,
} from "../../../effects/runtime/transport/abilities.ts";
import { waitFor } from "../../support/wait.ts";

/** The cluster name of all test nodes. */
export const CLUSTER = "0123456789abcdef";

/** Provides transports and a real or simulated clock. */
export interface World {
  readonly clock: Clock;
  /** A transport for the node `id`, at an address of its own. */
  transport(id: NodeId): Transport;
  /** Resolves when `condition` holds. */
  until(condition: () => boolean): Promise<void>;
  /** Awaits `promise`, advancing simulated time if necessary. */
  wait<A>(promise: Promise<A>): Promise<A>;
  /** Deletes temporary files. */
  dispose?(): void;
}

/** An environment with real sockets. */
export function tcpWorld(options: Partial<TcpTransportOptions> = {}): World {
  return {
    clock: systemClock,
    transport: () => tcpTransport({ listen: "127.0.0.1:0", ...options }),
    until: async (condition) => void await waitFor(`${condition}`, condition),
    wait: (promise) => promise,
  };
}

/** An environment on the in-memory network. */
export interface MemoryWorld extends World {
  readonly network: MemoryNetwork;
  readonly clock: SimulatedClock;
}

/** Creates an in-memory environment that is deterministic for `seed`. */
export function memoryWorld(
  conditions: Partial<LinkConditions> = {},
  seed = 1,
  clock = new SimulatedClock(),
): MemoryWorld {
  const network = memoryNetwork(clock, seededRandom(seed), conditions);
  return {
    clock,
    network,
    transport: (id) => network.transport(`node-${id}:1`),
    wait: (promise) => clock.waitFor(promise),
    async until(condition) {
      if (!await clock.runUntil(condition, 120_000)) throw new Error("What was waited for does not happen.");
    },
  };
}

/** A test node that records its transport's callbacks. */
export interface Member {
  readonly id: NodeId;
  readonly transport: OpenTransport;
  readonly address: Address;
  /** The received messages, in order. */
  readonly received: PeerMessage[];
  /** The size of each received batch. */
  readonly batches: number[];
  /** The peers reported unreachable, in order. */
  readonly unreachable: NodeId[];
  readonly logged: Logged[];
  /** The peers passed to `admit`. */
  readonly asked: PeerIdentity[];
  /** Closes the connection that the last messages came on. */
  violate(reason: string): void;
}

/** An event in the log. */
export interface Logged {
  readonly message: string;
  readonly fields: LogFields;
}

/** Overrides for one test node. */
export interface MemberOptions extends Partial<Pick<TransportHandler, "admit" | "request" | "offerSnapshot">> {
  readonly receive?: TransportHandler["receive"];
  /** Called when a snapshot is complete. */
  readonly snapshotReceived?: TransportHandler["snapshotReceived"];
  readonly watcher?: ConnectionWatcher;
  readonly cluster?: string;
  readonly incarnation?: string;
  readonly transport?: Transport;
  readonly clock?: Clock;
  readonly address?: Address;
  readonly formerAddress?: Address;
}

/** The nodes of each world that were not stopped. */
const running = new WeakMap<World, Set<Member>>();

export async function start(world: World, id: NodeId, options: MemberOptions = {}): Promise<Member> {
  const notes = new Notes();
  const { admit = () => E.right(undefined) } = options;
  const handler: DeclaringHandler = {
    [ABILITIES]: { ...PLAIN_CONNECTIONS, watch: () => options.watcher },
    admit: (peer) => {
      notes.asked.push(peer);
      return admit(peer);
    },
    receive: (from, messages, violation) => {
      notes.batches.push(messages.length);
      notes.received.push(...messages);
      notes.violation = violation;
      options.receive?.(from, messages, violation);
    },
    request: options.request ?? ((_, payload) => Promise.resolve(payload)),
    offerSnapshot: options.offerSnapshot ?? (() => E.left("no snapshots here")),
    snapshotReceived: options.snapshotReceived ?? (() => {}),
    unreachable: (peer) => void notes.unreachable.push(peer),
  };
  const opened = await (options.transport ?? world.transport(id)).open({
    cluster: options.cluster ?? CLUSTER,
    id,
    incarnation: options.incarnation ?? id.toString(16).padStart(16, "0"),
    address: O.fromNullable(options.address),
    formerAddress: options.formerAddress,
    clock: options.clock ?? world.clock,
    random: seededRandom(id),
    logger: notes.logger,
  }, handler);
  if (E.isLeft(opened)) throw new Error(opened.left.message);
  const { received, batches, unreachable, logged, asked } = notes;
  const transport = opened.right;
  const violate = (reason: string) => notes.violation(reason);
  const { address } = transport;
  const member: Member = { id, transport, address, received, batches, unreachable, logged, asked, violate };
  running.set(world, (running.get(world) ?? new Set()).add(member));
  return member;
}

class Notes {
  readonly received: PeerMessage[] = [];
  readonly batches: number[] = [];
  readonly unreachable: NodeId[] = [];
  readonly logged: Logged[] = [];
  readonly asked: PeerIdentity[] = [];
  violation: (reason: string) => void = () => {};
  readonly logger: Logger = { log: (_, message, fields = {}) => void this.logged.push({ message, fields }) };
}

/** Starts nodes 1 to `count` that know each other, and waits until they are connected. */
export async function startCluster(world: World, count: number, options: MemberOptions = {}): Promise<Member[]> {
  const members: Member[] = [];
  for (let id = 1; id <= count; id++) members.push(await start(world, id, options));
  introduce(members);
  await connected(world, members);
  return members;
}

/** Gives every node the addresses of all nodes. */
export function introduce(members: readonly Member[]): void {
  const addresses = new Map(members.map(({ id, address }) => [id, address]));
  for (const { transport } of members) transport.setPeers(addresses);
}

/** Resolves when every node is connected with every other one. */
export async function connected(world: World, members: readonly Member[]): Promise<void> {
  await world.until(() => members.every((from) => members.every((to) => from === to || isConnected(from, to.id))));
}

/** Whether a node's outbound connection to a peer is up. */
export function isConnected({ transport }: Member, to: NodeId): boolean {
  return transport.counters().get(to)?.connected === true;
}

/** Closes the transports of nodes. */
export async function stop(world: World, ...members: readonly Member[]): Promise<void> {
  for (const member of members) running.get(world)?.delete(member);
  await world.wait(Promise.all(members.map(({ transport }) => transport.close())));
}

/** Closes all remaining transports, so that a failed test does not leak into the next. */
export async function stopAll(world: World): Promise<void> {
  await stop(world, ...running.get(world) ?? []);
}

/** Sends messages, in one write. */
export function send({ transport }: Member, ...messages: readonly PeerMessage[]): void {
  for (const message of messages) transport.send(message);
  transport.flush();
}

/** A heartbeat that is identified by `commit`. */
export function heartbeat(from: NodeId, to: NodeId, commit = 0): PeerMessage {
  return { type: "Heartbeat", from, to, term: 1, commit, read: O.none };
}

/** The identifying number of a {@linkcode heartbeat}. */
export function commitOf(message: PeerMessage): number {
  return message.type === "Heartbeat" ? message.commit : -1;
}

/** Deterministic bytes that differ by seed. */
export function bytesOf(length: number, seed = 0): Bytes {
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) bytes[i] = i * 31 + seed;
  return bytes;
}

/** A message with a snapshot at `index`. */
export function installSnapshot(from: NodeId, to: NodeId, index = 7): InstallSnapshot {
  const configuration = { voters: [1, 2], votersOutgoing: [], learners: [3], learnersNext: [], autoLeave: false };
  return { type: "InstallSnapshot", from, to, term: 2, snapshot: { index, term: 1, configuration, data: bytesOf(9) } };
}

/** A signal that never aborts. */
export function forever(): AbortSignal {
  return new AbortController().signal;
}

/** Short backoffs for tests with real sockets. */
export const QUICK: Partial<TransportLimits> = { firstBackoffMs: 5, longestBackoffMs: 20, refusedBackoffMs: 20 };

/** An in-memory, resumable snapshot receiver. */
export class Inbox {
  readonly #beforeWrite: (at: number) => void;
  /** The offsets at which transfers resumed. */
  readonly offsets: number[] = [];
  /** How often reception was paused. */
  pauses = 0;
  /** The number of `finish` calls. */
  finished = 0;
  /** How many bytes have arrived. */
  size = 0;
  #chunks: Bytes[] = [];

  /** `beforeWrite` is called with the offset of each write. */
  constructor(beforeWrite: (at: number) => void = () => {}) {
    this.#beforeWrite = beforeWrite;
  }

  /** The bytes received so far. */
  get file(): Bytes {
    const file = new Uint8Array(this.size);
    let at = 0;
    for (const chunk of this.#chunks) {
      file.set(chunk, at);
      at += chunk.length;
    }
    return file;
  }

  /** Replaces the received bytes. */
  put(file: Bytes): void {
    this.#chunks = [file];
    this.size = file.length;
  }

  /** Accepts an offer, resuming after the bytes already received. */
  offer(message: InstallSnapshot): Either<string, SnapshotReceiver> {
    this.offsets.push(this.size);
    return E.right({
      offset: this.size,
      write: (bytes) => {
        this.#beforeWrite(this.size);
        this.#chunks.push(bytes.slice());
        this.size += bytes.length;
      },
      finish: () => {
        this.finished++;
        return Promise.resolve(E.right(message.snapshot));
      },
      pause: () => void this.pauses++,
    });
  }
}
