// A deterministic cluster for property tests. Unlike in the public test cluster, actions also decide when each write
// becomes durable and when each entry is applied.
import {
  type ConfChange,
  type Entry,
  type EntryId,
  type Message,
  type NodeId,
  type Outbox,
  type Proposal,
  proposal,
  proposeConfChange,
  type Snapshot,
  step,
} from "../../../core/mod.ts";
import { isForPeer } from "../../../effects/runtime/host/host.ts";
import type { Action, Target } from "./action.ts";
import type { Check } from "./check.ts";
import { deepFreeze } from "./freeze.ts";
import { Host } from "./host.ts";
import { type Envelope, isIn, Network, shuffled } from "./network.ts";
import { type Setup, sizeOf } from "./setup.ts";

/** `step`, or a wrapper around it. */
export type Reducer = typeof step;

/** `step` with frozen arguments and results, so that any write to them throws. */
const frozenStep: Reducer = (node, message) => deepFreeze(step(deepFreeze(node), deepFreeze(message)));

export class World {
  readonly hosts: readonly Host[];
  readonly network = new Network();
  #tickets = 0;
  #commands = 0;
  #rounds = 0;

  constructor(
    readonly setup: Setup,
    readonly checks: readonly Check[] = [],
    readonly reducer: Reducer = frozenStep,
    hosts?: readonly Host[],
  ) {
    this.hosts = hosts ?? Array.from({ length: sizeOf(setup) }, (_, i) => new Host(i + 1, setup));
    if (hosts === undefined) { for (const host of this.hosts) this.#start(host); }
  }

  /** An independent copy of the hosts, on a healthy and empty network. It runs no checks. */
  fork(): World {
    return new World(this.setup, [], step, this.hosts.map((host) => host.fork()));
  }

  /** Delivers, flushes and applies until nothing is left. Throws if the nodes never stop sending. */
  quiesce(): void {
    const isBusy = ({ id, pending, writes }: Host) => pending + writes + this.network.deliverable(id).length > 0;
    for (let rounds = 0; this.hosts.some(isBusy); rounds++) {
      if (rounds === 1_000) throw new Error("The nodes exchange messages without end.");
      this.#settle({ type: "settle", rounds: 1, slow: 0, idle: 0, shuffle: 0, ticking: false });
    }
  }

  /** The host of node `id`. */
  host(id: NodeId): Host {
    return this.hosts[id - 1];
  }

  /** The host that `target` currently refers to. */
  resolve(target: Target): Host {
    if (target > 0) return this.hosts[(target - 1) % this.hosts.length];
    let leader = this.hosts[0];
    let term = -1;
    for (const host of this.hosts) {
      if (host.node === null || host.node.role !== "leader" || host.node.term <= term) continue;
      leader = host;
      term = host.node.term;
    }
    return leader;
  }

  act(action: Action): void {
    for (const check of this.checks) check.acting?.(action, this);
    this.#perform(action);
    for (const check of this.checks) check.acted?.(this);
  }

  /** Steps a running node and executes its outbox. */
  tell(host: Host, message: Message): void {
    const before = host.node;
    if (before === null) return;
    const [after, outbox] = this.reducer(before, message);
    host.become(after);
    for (const check of this.checks) check.stepped?.({ host, before, message, after, outbox }, this);
    this.#runEffects(host, outbox);
  }

  /** Delivers a message in flight. */
  arrive(envelope: Envelope): void {
    this.network.take(envelope);
    this.tell(this.host(envelope.message.to), envelope.message);
  }

  #perform(action: Action): void {
    switch (action.type) {
      case "deliver":
        return this.#withEnvelope(action, (envelope) => this.arrive(envelope));
      case "drop":
        return this.#withEnvelope(action, (envelope) => this.network.take(envelope));
      case "duplicate":
        return this.#withEnvelope(action, ({ message }) => this.network.send(message));
      case "delay":
        return this.#withEnvelope(action, (envelope) => {
          this.network.take(envelope);
          this.network.send(envelope.message);
        });
      case "settle":
        for (let round = 0; round < action.rounds; round++) this.#settle(action);
        return;
      case "tick":
        for (let i = 0; i < action.count; i++) {
          this.tell(this.resolve(action.node), { type: "Tick", random: action.random });
        }
        return;
      case "campaign":
        return this.tell(this.resolve(action.node), { type: "Campaign" });
      case "beat":
        return this.tell(this.resolve(action.node), { type: "Beat" });
      case "checkQuorum":
        return this.tell(this.resolve(action.node), { type: "CheckQuorum" });
      case "forgetLeader":
        return this.tell(this.resolve(action.node), { type: "ForgetLeader" });
      case "propose":
        return this.#propose(action.node, Array.from({ length: action.count }, () => this.#command()));
      case "proposeConfChange":
        return this.#propose(action.node, [proposeConfChange(this.#among(action.change))]);
      case "transfer": {
        const { id: transferee } = this.resolve(action.transferee);
        return this.tell(this.resolve(action.node), { type: "TransferLeader", ticket: ++this.#tickets, transferee });
      }
      case "read":
        return this.#read(this.resolve(action.node));
      case "flush":
        return this.#flush(this.#first(action.node, ({ writes }) => writes > 0), action.count);
      case "apply":
        return this.#apply(this.#first(action.node, ({ pending }) => pending > 0), action.count);
      case "snapshot":
        return this.#snapshot(this.resolve(action.node), action.keep);
      case "crash": {
        const host = this.resolve(action.node);
        host.crash();
        for (const check of this.checks) check.crashed?.(host, this);
        return action.restart ? this.#start(host) : undefined;
      }
      case "restart":
        return this.#restart(action.node);
      case "partition":
        return this.network.partition(action.mask, action.lossy);
      case "heal":
        return this.network.partition(0, false);
      case "unreachable":
        return this.tell(this.resolve(action.node), { type: "Unreachable", peer: this.resolve(action.peer).id });
      case "snapshotStatus": {
        const { id: peer } = this.resolve(action.peer);
        return this.tell(this.resolve(action.node), { type: "SnapshotStatus", peer, arrived: action.arrived });
      }
      case "time":
        return this.#passTime(action.ms, action.slow);
      case "status":
        return this.tell(this.resolve(action.node), { type: "OwnStatus", ...action.status });
      case "quickReads": {
        const [host, { id: witness, node }] = [this.resolve(action.node), this.resolve(action.witness)];
        this.tell(host, { type: "LeaseRead", ticket: ++this.#tickets, elapsedMs: 0 });
        if (node !== null) {
          this.tell(host, { type: "WitnessedRead", ticket: ++this.#tickets, witness, term: node.term });
        }
        return;
      }
    }
  }

  #passTime(ms: number, slow: number): void {
    const { promiseMs = 0 } = this.setup.options;
    for (const host of this.hosts) {
      this.tell(host, { type: "TimeElapsed", ms: isIn(slow, host.id) ? 0.9 * ms : ms, suspendedMs: 0 });
      for (const { id: peer, node } of this.hosts.filter((other) => other !== host)) {
        const { corrupt = true, priority = 0 } = node?.election.status ?? {};
        this.tell(host, { type: "PeerStatus", peer, healthy: !corrupt, priority, promiseMs });
      }
    }
  }

  // The first matching host from `target` on, or the target itself if none matches.
  #first(target: Target, isWanted: (host: Host) => boolean): Host {
    const { id } = this.resolve(target);
    for (let i = 0; i < this.hosts.length; i++) {
      const host = this.hosts[(id - 1 + i) % this.hosts.length];
      if (isWanted(host)) return host;
    }
    return this.host(id);
  }

  #withEnvelope({ to, nth }: { to: Target; nth: number }, use: (envelope: Envelope) => void): void {
    const host = this.#first(to, ({ id }) => this.network.deliverable(id).length > 0);
    const envelopes = this.network.deliverable(host.id);
    if (envelopes.length > 0) use(envelopes[nth % envelopes.length]);
  }

  // Delivers the messages that are in flight at the start of the round. Replies wait for the next round.
  #settle({ slow, idle, shuffle, ticking }: Extract<Action, { type: "settle" }>): void {
    if (ticking) {
      this.#rounds++;
      for (const host of this.hosts) this.tell(host, { type: "Tick", random: (host.id * this.#rounds * 0.618) % 1 });
    }
    const envelopes = this.hosts.flatMap((host) => this.network.deliverable(host.id));
    for (const envelope of shuffle === 0 ? envelopes : shuffled(envelopes, shuffle)) this.arrive(envelope);
    for (const host of this.hosts) {
      if (!isIn(slow, host.id)) this.#flush(host, host.writes);
      if (!isIn(idle, host.id)) this.#apply(host, host.pending);
    }
  }

  #command(): Proposal {
    const number = ++this.#commands;
    // Each command is unique, and lengths vary.
    return proposal(Uint8Array.of(number >> 8, number & 255, ...new Array<number>(number % 3).fill(7)));
  }

  // Maps the change's IDs onto existing nodes.
  #among({ transition, changes, context }: ConfChange): ConfChange {
    return { transition, changes: changes.map(({ type, id }) => ({ type, id: this.resolve(id).id })), context };
  }

  #propose(target: Target, entries: readonly Proposal[]): void {
    this.tell(this.resolve(target), { type: "Propose", ticket: ++this.#tickets, entries });
  }

  #read(host: Host): void {
    const ticket = ++this.#tickets;
    const context = Uint8Array.of(host.id, host.incarnation, ticket >> 8, ticket & 255);
    this.tell(host, { type: "ReadIndex", ticket, context });
  }

  #runEffects(host: Host, outbox: Outbox): void {
    for (const effect of outbox) {
      if (effect.type === "Apply") this.#hand(host, effect.entries, effect.entries[effect.entries.length - 1]);
      if (effect.type === "RestoreSnapshot") this.#hand(host, effect.snapshot, effect.snapshot);
    }
    for (const message of host.run(outbox)) this.#deliver(host, message);
  }

  // Sends a message over the network, or delivers it directly if it is self-addressed.
  #deliver(host: Host, message: Message): void {
    if ("to" in message) { for (const check of this.checks) check.released?.(message, host, this); }
    if (isForPeer(message, host.id)) this.network.send(message);
    else this.tell(host, message);
  }

  #hand(host: Host, work: readonly Entry[] | Snapshot, { index }: EntryId): void {
    for (const check of this.checks) check.handed?.(work, host, this);
    host.handed = index;
  }

  #flush(host: Host, count: number): void {
    let last: Message | null = null;
    for (let i = 0; i < count && host.writes > 0; i++) {
      for (const message of host.flush()) {
        if (message.type === "Persisted" && this.setup.groupCommit) last = message;
        else this.#deliver(host, message);
      }
    }
    if (last !== null) this.tell(host, last);
  }

  #apply(host: Host, count: number): void {
    let last: Message | null = null;
    for (let i = 0; i < count && host.pending > 0; i++) {
      for (const report of host.apply()) {
        if (report.type === "Applied") last = report;
        else this.tell(host, report);
      }
      for (const check of this.checks) check.applied?.(host, this);
    }
    if (this.setup.durableApplies) host.keep();
    if (last !== null) this.tell(host, last);
  }

  #snapshot(host: Host, keep: number): void {
    for (const message of host.snapshot(keep)) this.tell(host, message);
  }

  #restart(target: Target): void {
    const host = this.#first(target, ({ node }) => node === null);
    if (host.node === null) this.#start(host);
  }

  #start(host: Host): void {
    const [node, outbox] = host.start();
    for (const check of this.checks) check.started?.(host, node, outbox, this);
    this.#runEffects(host, outbox);
  }
}
