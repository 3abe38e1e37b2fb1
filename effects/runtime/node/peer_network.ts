/**
 * The transport of a node from when it is open on, and where it reaches the other members.
 *
 * A member that has moved says so to whomever it calls, and is called there at once: if the cluster first had to agree on the
 * new address, a majority that has moved could never elect a leader. What a member says is only believed once it answers
 * there; until then, it is also looked for where the cluster knows it.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Append, PeerMessage } from "../../../core/message.ts";
import type { Clock } from "../clock/clock.ts";
import type { Address } from "../storage/storage.ts";
import type { OpenTransport } from "../transport/transport.ts";
import { FlushTiming } from "./flush_timing.ts";
import { RoundPeers } from "./leader/round_peers.ts";
import type { SystemState } from "./machine/system_state.ts";

/** A member that does not answer at one of its addresses is looked for at the other one after this long. */
const TRY_MS = 2_000;

/** The longest time between two repetitions of the same entries, in times of the first one. */
const LONGEST_PATIENCE = 8;

/** A member that says that it is elsewhere. */
interface Moved {
  readonly says: Address;
  /** Where the cluster knew it when this was last compared. */
  readonly known: Address;
  /** Where it is called now. */
  readonly called: Address;
  readonly since: number;
}

/** The last `Append` with entries that a peer was sent. */
interface Probe {
  readonly term: number;
  readonly prev: number;
  /** It is not repeated for so many milliseconds; each time twice as many, up to a limit. */
  readonly patienceMs: number;
  readonly until: number;
}

/** How a node reaches the others. */
export class PeerNetwork {
  readonly #id: NodeId;
  readonly #system: SystemState;
  readonly #clock: Clock;
  /** Where nodes say that they are, this one too. */
  readonly #said = new Map<NodeId, Address>();
  readonly #moved = new Map<NodeId, Moved>();
  readonly #probes = new Map<NodeId, Probe>();
  readonly #resendMs: number;
  /** Null until it is open: nobody can be reached yet. */
  transport: OpenTransport | null = null;
  /** Decides whether a message may be sent. */
  allows: (message: PeerMessage) => boolean = () => true;
  /** Whose answers are needed to serve reads. */
  readonly rounds = new RoundPeers();
  /** When messages leave. */
  readonly timing: FlushTiming;

  /** For the node `id`; where the members listen is a part of the replicated state. Entries are repeated after `resendMs`. */
  constructor(id: NodeId, system: SystemState, clock: Clock, resendMs: number) {
    this.#resendMs = resendMs;
    this.#id = id;
    this.#system = system;
    this.#clock = clock;
    this.timing = new FlushTiming(clock, this.rounds, (peers) => this.transport?.flush(peers));
  }

  /** From now on the others can be reached. */
  open(transport: OpenTransport): void {
    this.transport = transport;
    this.updateAddresses();
  }

  /**
   * Sends what the reducer wants sent, but for two kinds of messages.
   *
   * It forwards a client's request if this node was deposed between the request and its turn; here every request travels with
   * its answer (`leader_client.ts`) and is asked again. And it sends a peer the same entries again whenever that answers a
   * heartbeat, in case they were lost; but connections lose nothing while they last, and the peer's disk may just be slow.
   */
  send(message: PeerMessage): void {
    if (!this.allows(message)) return;
    if (isForwarded(message) || (message.type === "Append" && this.#isUnderWay(message))) return;
    this.transport?.send(message);
    this.timing.sent(message);
  }

  /** There is a new connection with a node: what was sent on an earlier one may be lost. */
  connected(id: NodeId): void {
    this.#probes.delete(id);
  }

  /** A node has said itself where it is, in a handshake. */
  announced(id: NodeId, address: Address): void {
    if (this.#said.get(id) === address) return;
    this.#said.set(id, address);
    this.#clock.soon(() => this.updateAddresses()); // its connection is just being made
  }

  /** What the node has said of itself does not count any more: it is no member. */
  forget(id: NodeId): void {
    this.#said.delete(id);
  }

  /** Tells the transport who the members are now, and where they are called. */
  updateAddresses(): void {
    const peers = new Map(this.#system.addresses);
    peers.delete(this.#id);
    for (const id of this.#moved.keys()) if (!peers.has(id)) this.#moved.delete(id);
    for (const [id, known] of peers) {
      const moved = this.#follow(id, known);
      if (moved !== null) peers.set(id, moved.called);
    }
    this.transport?.setPeers(peers);
  }

  /** Tries the other address of members that do not answer. */
  retry(): void {
    const now = this.#clock.now();
    const lost = [...this.#moved].filter(([id, { since }]) => now - since >= TRY_MS && !this.isConnected(id));
    for (const [id, moved] of lost) {
      const { called, known, says } = moved;
      this.#moved.set(id, { ...moved, called: called === says ? known : says, since: now });
    }
    if (lost.length > 0) this.updateAddresses();
  }

  /**
   * The members that are not where the cluster knows them, but have answered where they say that they are. Of this node others
   * know that, if there are any.
   */
  moved(): ReadonlyMap<NodeId, Address> {
    const moved = new Map<NodeId, Address>();
    for (const [id, { called, says }] of this.#moved) {
      if (called === says && this.isConnected(id)) moved.set(id, says);
    }
    const { addresses } = this.#system;
    const own = this.#said.get(this.#id);
    if (own !== undefined && addresses.size === 1 && addresses.has(this.#id) && own !== addresses.get(this.#id)) {
      moved.set(this.#id, own);
    }
    return moved;
  }

  /** The address that a member has announced itself, unless a newer one has been replicated since. */
  #follow(id: NodeId, known: Address): Moved | null {
    const says = this.#said.get(id) ?? this.#guess(known);
    if (says === undefined || says === known) {
      this.#moved.delete(id);
      return null;
    }
    const before = this.#moved.get(id);
    if (before !== undefined && before.says === says && before.known === known) return before;
    const called = before !== undefined && before.known !== known ? known : says;
    const moved: Moved = { says, known, called, since: this.#clock.now() };
    this.#moved.set(id, moved);
    return moved;
  }

  /** A member whose old address is now that of this node has moved too: perhaps the two have exchanged their addresses. */
  #guess(known: Address): Address | undefined {
    return known === this.#said.get(this.#id) ? this.#system.addresses.get(this.#id) : undefined;
  }

  /** Whether the peer was sent entries from the same position last, and not long ago. */
  #isUnderWay({ to, term, prev, entries }: Append): boolean {
    if (entries.length === 0) return false;
    const now = this.#clock.now();
    const last = this.#probes.get(to);
    const isRepeated = last !== undefined && last.prev === prev.index && last.term === term;
    if (isRepeated && now < last.until) return true;
    const patienceMs = isRepeated ? Math.min(2 * last.patienceMs, LONGEST_PATIENCE * this.#resendMs) : this.#resendMs;
    this.#probes.set(to, { term, prev: prev.index, patienceMs, until: now + patienceMs });
    return false;
  }

  isConnected(id: NodeId): boolean {
    return this.transport?.counters().get(id)?.connected === true;
  }
}

/** Whether a message carries on what a client has asked another node. */
export function isForwarded({ type }: PeerMessage): boolean {
  return type === "ForwardedPropose" || type === "ForwardedReadIndex" || type === "ForwardedTransferLeader";
}
