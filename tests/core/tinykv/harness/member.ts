// A single mutable node whose writes complete immediately.
import { assertEquals, assertStrictEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { ORIGIN } from "../../../../core/entry.ts";
import {
  type Effect,
  type Entry,
  type Fault,
  type HardState,
  Log,
  type Message,
  type Node,
  type NodeId,
  type Options,
  options,
  type Outbox,
  type PeerMessage,
  type Refused,
  type Snapshot,
  step,
} from "../../../../core/mod.ts";
import {
  bootHost,
  type DurableState,
  flush,
  type Host,
  type HostStep,
  isForPeer,
  runEffects,
} from "../../../../effects/host/pure_host.ts";
import { seededRandom } from "../../../../effects/base/random/random.ts";
import { right } from "../../../support/either.ts";
import { voting } from "./messages.ts";

/** A member's initial state. */
export interface Setup {
  readonly members: readonly NodeId[];
  /** Overrides for `DEFAULT_OPTIONS`. */
  readonly options?: Partial<Options>;
  /** The stored hard state. Default: none. */
  readonly hardState?: Partial<HardState>;
  /** The stored entries after `snapshot`. */
  readonly log?: readonly Entry[];
  /** The snapshot on the disk. */
  readonly snapshot?: Snapshot;
  /** The source of `Tick.random`. Default: seeded by the node ID. */
  readonly random?: () => number;
}

/** More ticks than any election takes. */
const MAX_TICKS = 1000;

/** Guards against an endless loop of self-addressed messages. */
const MAX_INPUTS = 1000;

/** A node, its disk and its unread outgoing messages. */
export class Member {
  /** The outbox of `start`. */
  readonly started: Outbox;
  readonly #random: () => number;
  #host: Host;
  #outbox: PeerMessage[] = [];
  #written: readonly Entry[] = [];

  constructor(id: NodeId, setup: Setup) {
    const checked = right(options(setup.options));
    const { snapshot = null } = setup;
    const log = Log.of(snapshot ?? ORIGIN, setup.log ?? []);
    const hardState = setup.hardState === undefined
      ? null
      : { term: 0, vote: O.none, commit: log.snapshot.index, ...setup.hardState };
    const machine = { index: 0, term: 0, configuration: voting(setup.members) };
    const started = right(bootHost({ id, options: checked }, { hardState, log, snapshot }, machine));
    const [host, outbox] = started;
    this.#host = host;
    this.#random = setup.random ?? seededRandom(id).next;
    this.started = outbox;
    this.#advance(runEffects(host, outbox));
  }

  get node(): Node {
    return this.#host.node;
  }

  /** Replaces the node's state and marks its log as durable. */
  set node(node: Node) {
    this.#host = { ...this.#host, node, disk: { ...this.disk, log: node.log } };
  }

  get disk(): DurableState {
    return this.#host.disk;
  }

  get id(): NodeId {
    return this.#host.id;
  }

  /**
   * Steps the node with `message` and any resulting self-addressed messages, and returns all effects. Throws on
   * `Refused` or `Fault`.
   */
  step(message: Message): Outbox {
    const effects: Effect[] = [];
    const inputs: Message[] = [message];
    for (const input of inputs) {
      if (inputs.length > MAX_INPUTS) throw new Error(`Node ${this.id} talks to itself: ${input.type}.`);
      const [node, outbox] = step(this.node, input);
      effects.push(...outbox);
      inputs.push(...this.#advance(runEffects({ ...this.#host, node }, outbox)));
    }
    assertEquals(this.node.stable, this.node.log.last.index, `node ${this.id} knows that all of its log is durable`);
    return effects;
  }

  /** Asserts that the node refuses `message` without changing, and returns the refusal. */
  refusalOf(message: Message): Refused | Fault {
    const [after, outbox] = step(this.node, message);
    assertStrictEquals(after, this.node, "a refusal must leave the node unchanged");
    assertEquals(outbox.length, 1, "a refusal must be the only effect");
    const [effect] = outbox;
    if (effect.type !== "Refused" && effect.type !== "Fault") {
      throw new Error(`Expected a refusal, got ${effect.type}.`);
    }
    return effect;
  }

  tick(times = 1): void {
    for (let i = 0; i < times; i++) this.step({ type: "Tick", random: this.#random() });
  }

  /** Ticks until `done`, and returns the number of ticks. */
  tickUntil(done: () => boolean): number {
    for (let ticks = 1; ticks <= MAX_TICKS; ticks++) {
      this.tick();
      if (done()) return ticks;
    }
    throw new Error(`Node ${this.id} did not meet the condition in ${MAX_TICKS} ticks.`);
  }

  /** Whether there are unread outgoing messages. */
  get hasOutbox(): boolean {
    return this.#outbox.length > 0;
  }

  /** Takes the messages to other nodes out of the outbox. */
  readOutbox(): readonly PeerMessage[] {
    const messages = this.#outbox;
    this.#outbox = [];
    return messages;
  }

  /** The entries that were written since the last call: what TinyKV's tests call unstable. */
  takeWritten(): readonly Entry[] {
    const written = this.#written;
    this.#written = [];
    return written;
  }

  /** Applies and returns the committed entries, like TinyKV's `nextEnts`. */
  nextEntries(): readonly Entry[] {
    const committed = this.#host.pending.flatMap((work) => "entry" in work ? [work.entry] : []);
    this.takeWritten();
    this.step({ type: "Applied", index: this.node.commit });
    this.#host = { ...this.#host, pending: [] };
    return committed;
  }

  /** Adopts a host step and flushes its writes. Returns the self-addressed messages. */
  #advance([host, messages, notices]: HostStep): readonly Message[] {
    this.#host = host;
    for (const notice of notices) {
      if (notice.type !== "Refused" && notice.type !== "Fault") continue;
      throw new Error(`Node ${this.id} refused a message: ${JSON.stringify(notice.reason)}.`);
    }
    const own: Message[] = [];
    for (const message of messages) {
      if (isForPeer(message, host.id)) this.#outbox.push(message);
      else own.push(message);
    }
    if (host.queue.length === 0) return own;
    const [{ entries, snapshot }] = host.queue;
    if (O.isSome(snapshot)) this.#written = [];
    const first = entries.at(0)?.index ?? Infinity;
    this.#written = [...this.#written.filter(({ index }) => index < first), ...entries];
    return [...own, ...this.#advance(flush(host))];
  }
}
