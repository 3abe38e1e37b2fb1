// An in-memory cluster with a minimal mutable host, so that benchmarks measure the reducer. With the immutable host in
// `effects/host/pure_host.ts`, workload W1 takes a third longer.
//
// Messages are delivered in FIFO order, round by round, and writes are durable immediately. At the end of a round, each
// node receives only its last `Persisted` and its last self-acknowledgement, as in a group commit. It receives
// `Applied` every 32 entries.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import { NO_BYTES } from "../../../core/entry.ts";
import {
  type Entry,
  type Fault,
  Log,
  type Message,
  type Node,
  type NodeId,
  type Options,
  options,
  type PeerMessage,
  type Persist,
  type Persisted,
  type Refused,
  start,
  step,
} from "../../../core/mod.ts";

const APPLIED_EVERY = 32;
const RENEWED_EVERY = 64;
const COMPACT_EVERY = 10_000;
const COMPACT_KEEP = 1_000;

export interface ClusterSettings {
  /** The number of voters. IDs start at 1. */
  readonly voters: number;
  /** The only node that exists, or 0 for all. */
  readonly only: NodeId;
  /** Whether nodes compact their logs. */
  readonly compacts: boolean;
  /** Whether nodes tick, so that there are heartbeats to count. */
  readonly ticks: boolean;
}

/** The nodes and the messages in flight between them. */
export class BenchCluster {
  /** The number of reducer inputs, excluding notifications from a node's own disk and state machine. */
  steps = 0;
  /** Heartbeat responses delivered, or sent to a node that does not exist. */
  heartbeatResponses = 0;
  /** The nodes, indexed by ID. */
  readonly members: (Member | undefined)[];
  #mail = new Mail();
  #drains = 0;
  readonly #ticks: boolean;

  /** Starts the nodes with empty logs. */
  constructor({ voters, only, compacts, ticks }: ClusterSettings) {
    this.#ticks = ticks;
    const ids = Array.from({ length: voters }, (_, i) => i + 1);
    const checked = options({ maxSizePerMsg: 1 << 20, maxInflightMsgs: 256 });
    if (E.isLeft(checked)) throw new Error(checked.left.message);
    this.members = [0, ...ids].map((id) =>
      id > 0 && (only === 0 || only === id)
        ? new Member(startNode(id, ids, checked.right), new RollingHash(), compacts)
        : undefined
    );
  }

  member(id: NodeId): Member {
    const member = this.members[id];
    if (member === undefined) throw new Error(`Cannot use node ${id}: it does not exist.`);
    return member;
  }

  deliver(id: NodeId, message: Message): void {
    this.steps++;
    this.member(id).step(message, this.#mail);
  }

  /** Delivers messages until there are none. */
  drain(): void {
    const { messages } = this.#mail;
    this.#report();
    let delivered = 0;
    while (delivered < messages.count) {
      for (const end = messages.count; delivered < end; delivered++) {
        const message = messages.items[delivered];
        if (this.#ticks && message.type === "HeartbeatResponse") this.heartbeatResponses++;
        const member = this.members[message.to];
        if (member === undefined) continue;
        this.steps++;
        member.step(message, this.#mail);
      }
      this.#report();
    }
    if (delivered === 0) return;
    messages.count = 0;
    if (++this.#drains % RENEWED_EVERY === 0) this.#renew();
  }

  // Ends a round by notifying each node of its completed writes and applies.
  #report(): void {
    const { writers } = this.#mail;
    for (let i = 0; i < writers.count; i++) writers.items[i].report(this.#mail);
    writers.count = 0;
  }

  // V8's write barrier on old-generation objects costs more than the rest of this host, so objects are replaced before
  // they are promoted.
  #renew(): void {
    const { members } = this;
    for (let id = 0; id < members.length; id++) members[id] = members[id]?.renewed();
    this.#mail = new Mail();
  }
}

/** The pending work of one `drain` call. */
class Mail {
  /** Messages between the nodes. */
  readonly messages = new Queue<PeerMessage>();
  /** The nodes that have written something in this round. */
  readonly writers = new Queue<Member>();
}

/** A queue that reuses its array. */
class Queue<Item> {
  count = 0;
  /** Items at `count` and beyond are stale. */
  readonly items: Item[] = [];

  put(item: Item): void {
    this.items[this.count++] = item;
  }
}

/** One node with its disk and its state machine. */
class Member {
  node: Node;
  readonly machine: RollingHash;
  readonly #compacts: boolean;
  #acknowledgement: PeerMessage | null = null;
  #persisted: Persisted | null = null;

  constructor(node: Node, machine: RollingHash, compacts: boolean) {
    this.node = node;
    this.machine = machine;
    this.#compacts = compacts;
  }

  get id(): NodeId {
    return this.node.id;
  }

  /** Returns a fresh copy. Call `report` first. */
  renewed(): Member {
    return new Member(this.node, this.machine, this.#compacts);
  }

  /** Steps the reducer and runs its effects. Outgoing messages are added to `mail`. */
  step(message: Message, mail: Mail): void {
    const next = step(this.node, message);
    this.node = next[0];
    const outbox = next[1];
    for (let i = 0; i < outbox.length; i++) {
      const effect = outbox[i];
      switch (effect.type) {
        case "Send":
          mail.messages.put(effect.message);
          break;
        case "Persist":
          this.#write(effect.then, mail);
          break;
        case "Apply":
          this.machine.apply(effect.entries);
          break;
        case "Refused":
        case "Fault":
          throw unexpectedEffect(this.id, effect);
      }
    }
  }

  /** Notifies the node of the writes and applies completed since the last call. */
  report(mail: Mail): void {
    const acknowledgement = this.#acknowledgement;
    const persisted = this.#persisted;
    this.#acknowledgement = null;
    this.#persisted = null;
    if (acknowledgement !== null) this.step(acknowledgement, mail);
    if (persisted !== null) this.step(persisted, mail);
    const { applied } = this.node;
    const { index } = this.machine;
    if (index - applied < APPLIED_EVERY) return;
    this.step({ type: "Applied", index }, mail);
    const mark = index - (index % COMPACT_EVERY);
    if (this.#compacts && applied < mark) this.#compact(mark - COMPACT_KEEP, mail);
  }

  // Writes complete immediately.
  #write(then: Persist["then"], mail: Mail): void {
    for (let i = 0; i < then.length; i++) {
      const message = then[i];
      if (message.type !== "Persisted" && message.to !== this.node.id) {
        mail.messages.put(message);
        continue;
      }
      if (this.#acknowledgement === null && this.#persisted === null) mail.writers.put(this);
      if (message.type === "Persisted") this.#persisted = message;
      else this.#acknowledgement = message;
    }
  }

  #compact(index: number, mail: Mail): void {
    const { log, configuration } = this.node;
    const term = log.termAt(index);
    this.step({ type: "SnapshotAvailable", index, term, configuration, data: NO_BYTES }, mail);
    this.step({ type: "Compact", index }, mail);
  }
}

function unexpectedEffect(id: NodeId, { type, reason }: Refused | Fault): Error {
  return new Error(`Node ${id} answers with ${type}: ${JSON.stringify(reason)}.`);
}

function startNode(id: NodeId, voters: readonly NodeId[], options: Options): Node {
  const started = start({ id, options }, {
    hardState: O.none,
    log: Log.after(),
    snapshot: O.none,
    applied: 0,
    configuration: { ...NO_MEMBERS, voters },
  });
  if (E.isLeft(started)) throw new Error(`Cannot start node ${id}: ${started.left.type}.`);
  return started.right[0];
}

// ---- Rolling hash ----
// The replicated state machine of the benchmarks: a rolling hash of everything that was applied.

const BASIS = 2166136261;
const PRIME = 16777619;

/** One node's hash over index, term, length and a few bytes of every entry, in order. */
class RollingHash {
  /** The last index that was applied. */
  index = 0;
  #hash = BASIS | 0;

  /** The hash so far, as an unsigned 32-bit number. */
  get value(): number {
    return this.#hash >>> 0;
  }

  /** Applies the next entries. A gap indicates a bug in the reducer. */
  apply(entries: readonly Entry[]): void {
    for (let i = 0; i < entries.length; i++) {
      const { index, term, data } = entries[i];
      if (index !== this.index + 1) throw new Error(`Cannot apply entry ${index}: the last one was ${this.index}.`);
      const { length } = data;
      let hash = mix(mix(mix(this.#hash, index), term), length);
      if (length > 0) {
        hash = mix(hash, data[0] | (data[1] << 8) | (data[2] << 16) | (data[3] << 24));
        hash = mix(hash, data[length - 1]);
      }
      this.index = index;
      this.#hash = hash;
    }
  }
}

function mix(hash: number, value: number): number {
  return Math.imul(hash ^ value, PRIME);
}
