// Performs the actions of property tests on a reducer cluster. Every write and apply waits for an action.
import { type ConfChange, type NodeId, type Proposal, proposal, proposeConfChange, step } from "../../../core/mod.ts";
import { DISK_INVARIANTS } from "../../../effects/checks/invariants/disks.ts";
import { type Reducer, ReducerCluster } from "../cluster/cluster.ts";
import type { Action, Target } from "./action.ts";
import { type Check, violated } from "./check.ts";
import { deepFreeze } from "./freeze.ts";
import { Host } from "./host.ts";
import { type Envelope, Network } from "../cluster/network.ts";
import { type Setup, sizeOf } from "./setup.ts";

/** The maximum number of queued messages per receiver. */
const NETWORK_CAPACITY = 64;

/** `step` with frozen arguments and results, so that any write to them throws. */
const frozenStep: Reducer = (node, message) => deepFreeze(step(deepFreeze(node), deepFreeze(message)));

export class World extends ReducerCluster<Host> {
  #tickets = 0;
  #commands = 0;
  #rounds = 0;

  constructor(
    readonly setup: Setup,
    readonly checks: readonly Check[] = [],
    reducer: Reducer = frozenStep,
    hosts?: readonly Host[],
  ) {
    super(reducer, new Network(NETWORK_CAPACITY));
    this.observers.push(...checks);
    this.hosts.push(...hosts ?? Array.from({ length: sizeOf(setup) }, (_, i) => new Host(i + 1, setup)));
    if (hosts === undefined) { for (const host of this.hosts) this.#start(host); }
  }

  /** An independent copy of the hosts, on a healthy and empty network. It runs no checks. */
  fork(): World {
    return new World(this.setup, [], step, this.hosts.map((host) => host.fork()));
  }

  /** Delivers, flushes and applies until nothing is left. Returns false if the nodes never stop sending. */
  quiesce(): boolean {
    const isBusy = ({ id, pending, queue }: Host) =>
      pending.length + queue.length + this.network.deliverable(id).length > 0;
    for (let rounds = 0; this.hosts.some(isBusy); rounds++) {
      if (rounds === 1_000) return false;
      this.#settle({ type: "settle", rounds: 1, slow: 0, idle: 0, shuffle: 0, ticking: false });
    }
    return true;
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
        return this.flush(this.#first(action.node, ({ queue }) => queue.length > 0), action.count);
      case "apply":
        return this.apply(this.#first(action.node, ({ pending }) => pending.length > 0), action.count);
      case "snapshot":
        return this.#snapshot(this.resolve(action.node), action.keep);
      case "crash": {
        const host = this.resolve(action.node);
        this.crash(host);
        return action.restart ? this.#start(host) : undefined;
      }
      case "restart":
        return this.#restart(action.node);
      case "partition":
        return this.#partition(action.mask, action.lossy);
      case "heal":
        return this.#partition(0, false);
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
      case "connection": {
        const [{ id: peer }, { promiseMs = 0 }] = [this.resolve(action.peer), this.setup.options];
        for (const host of this.hosts.filter(({ id }) => id !== peer && isIn(action.mask, id))) {
          this.tell(host, {
            type: "PeerStatus",
            peer,
            healthy: true,
            priority: 0,
            promiseMs,
            connected: action.connected,
          });
        }
        return;
      }
      case "leaseUse": {
        const [host, { waivesLease }] = [this.resolve(action.node), action];
        if (host.node === null) return;
        return this.tell(host, { type: "OwnStatus", ...host.node.election.status, connected: true, waivesLease });
      }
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
      if (!isIn(slow, host.id)) this.flush(host, host.queue.length);
      if (!isIn(idle, host.id)) this.apply(host, host.pending.length);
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

  #snapshot(host: Host, keep: number): void {
    for (const message of host.snapshot(keep)) this.tell(host, message);
  }

  #restart(target: Target): void {
    const host = this.#first(target, ({ node }) => node === null);
    if (host.node === null) this.#start(host);
  }

  #start(host: Host): void {
    const error = this.start(host);
    if (error !== null) violated(DISK_INVARIANTS.start, JSON.stringify(error));
  }

  /** Partitions the nodes in `mask` from the rest; 0 heals. */
  #partition(mask: number, isLossy: boolean): void {
    this.network.isCut = ({ from, to }) => isIn(mask, from) !== isIn(mask, to);
    this.network.isLossy = isLossy;
  }
}

/** Whether the bit of node `id` is set. */
function isIn(mask: number, id: NodeId): boolean {
  return ((mask >> (id - 1)) & 1) === 1;
}

/** Shuffles deterministically by the seed `number`, and omits about a quarter of the messages to delay them. */
function shuffled(envelopes: readonly Envelope[], number: number): readonly Envelope[] {
  const keyed = envelopes.map((envelope) => ({
    envelope,
    key: Math.imul(envelope.number, 0x9e3779b1 * number) >>> 16,
  }));
  return keyed.filter(({ key }) => key % 4 > 0).sort((a, b) => a.key - b.key).map(({ envelope }) => envelope);
}
