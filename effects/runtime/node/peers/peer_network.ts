// Sends messages through the transport and decides at which address each member is dialed.
//
// A member that has moved announces its new address in handshakes, and is dialed there immediately. If the address had
// to be replicated first, a majority that moved could never elect a leader. Until the member answers there, the
// announced and the recorded address are tried in turn.
import { type NodeId, payloadSize } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { Address } from "../../storage/storage.ts";
import type { OpenTransport } from "../../transport/transport.ts";
import { isForwarded } from "../../../wire/message_table.ts";
import type { SystemState } from "../state/system_state.ts";
import { FlushTiming, RoundPeers } from "./flush_timing.ts";
import { RepeatedAppends } from "./repeated_appends.ts";

/** How long to try one of a moved member's addresses before switching to the other. */
const SWITCH_ADDRESS_MS = 2_000;

/** A member whose announced address differs from the recorded one. */
interface Moved {
  readonly announced: Address;
  /** The address in the cluster record. */
  readonly recorded: Address;
  /** The address currently being dialed. */
  readonly dialed: Address;
  readonly since: number;
}

/** The outbound side of a node's peer traffic. */
export class PeerNetwork {
  readonly #id: NodeId;
  readonly #system: SystemState;
  readonly #clock: Clock;
  /** The address that each node announces, including this node. */
  readonly #announced = new Map<NodeId, Address>();
  readonly #moved = new Map<NodeId, Moved>();
  readonly #repeats: RepeatedAppends;
  readonly #sentBytes = new Map<NodeId, number>();
  readonly #tracked: Map<NodeId, unknown>[] = [];
  /** The address of each member that is leaving. Its connections outlast its removal, so that it can learn of that. */
  readonly #leaving = new Map<NodeId, Address>();
  /** Null until the transport is open. */
  transport: OpenTransport | null = null;
  /** Tracks which peers must answer to confirm reads. */
  readonly rounds = new RoundPeers();
  /** Decides when queued messages are flushed. */
  readonly timing: FlushTiming;

  /** `resendMs` is the initial delay before the same entries are sent again. */
  constructor(id: NodeId, system: SystemState, clock: Clock, resendMs: number) {
    this.#repeats = new RepeatedAppends(
      clock,
      resendMs,
      (peer) => this.transport?.counters().get(peer)?.queuedBytes ?? 0,
    );
    this.#id = id;
    this.track(this.#announced, this.#repeats.lastAppends, this.#sentBytes);
    this.#system = system;
    this.#clock = clock;
    this.timing = new FlushTiming(clock, this.rounds, (peers) => this.transport?.flush(peers));
  }

  open(transport: OpenTransport): void {
    this.transport = transport;
    this.updateAddresses();
  }

  /**
   * Sends a message from the reducer, except for two kinds. Forwarded client requests are dropped, because the runtime
   * forwards them itself (`writes.ts`). Repeated appends are rate-limited (`repeated_appends.ts`).
   */
  send(message: PeerMessage): void {
    if (isForwarded(message) || (message.type === "Append" && !this.#repeats.admit(message))) return;
    if (message.type === "Append" && message.entries.length > 0) {
      this.countSent(message.to, payloadSize(message.entries));
    }
    this.transport?.send(message);
    this.timing.sent(message);
  }

  /** The size of all entries and other bulk data that were sent to a peer. */
  sentBytes(id: NodeId): number {
    return this.#sentBytes.get(id) ?? 0;
  }

  countSent(id: NodeId, bytes: number): void {
    this.#sentBytes.set(id, this.sentBytes(id) + bytes);
  }

  /** Call on a new connection. Entries sent on an earlier one may be lost, so they may be resent immediately. */
  connected(id: NodeId): void {
    this.#repeats.lastAppends.delete(id);
  }

  announced(id: NodeId, address: Address): void {
    if (this.#announced.get(id) === address) return;
    this.#announced.set(id, address);
    this.#clock.soon(() => this.updateAddresses()); // deferred until the handshake has finished
  }

  setLeaving(id: NodeId, isLeaving: boolean): void {
    const address = this.#moved.get(id)?.dialed ?? this.#system.addresses.get(id);
    if (isLeaving && address !== undefined) this.#leaving.set(id, address);
    if (!isLeaving && this.#leaving.delete(id)) this.#clock.soon(() => this.updateAddresses());
  }

  /** Discards the announced address of a removed member. */
  forget(id: NodeId): void {
    this.#announced.delete(id);
    this.#repeats.lastAppends.delete(id);
  }

  /** Registers per-peer maps for `purge`. Every replacement of a member brings a new id, so they would grow forever. */
  track(...maps: Map<NodeId, unknown>[]): void {
    this.#tracked.push(...maps);
  }

  /** Deletes a former member from every tracked map. */
  purge(id: NodeId): void {
    for (const map of this.#tracked) map.delete(id);
  }

  /** Passes the current members and their addresses to the transport. */
  updateAddresses(): void {
    const peers = new Map(this.#system.addresses);
    peers.delete(this.#id);
    for (const id of this.#moved.keys()) if (!peers.has(id)) this.#moved.delete(id);
    for (const [id, recorded] of peers) {
      const moved = this.#chooseAddress(id, recorded);
      if (moved !== null) peers.set(id, moved.dialed);
    }
    for (const id of this.#departed()) this.#leaving.delete(id);
    this.transport?.setPeers(new Map([...this.#leaving, ...peers]));
  }

  /** The leavers that have been removed and have closed. */
  #departed(): readonly NodeId[] {
    return [...this.#leaving.keys()].filter((id) => !this.#system.addresses.has(id) && !this.isConnected(id));
  }

  /** Tries the other address of members that do not answer, and stops dialing those that have left. */
  retry(): void {
    if (this.#departed().length > 0) this.updateAddresses();
    if (this.#moved.size === 0) return;
    const now = this.#clock.now();
    const lost = [...this.#moved].filter(([id, { since }]) =>
      now - since >= SWITCH_ADDRESS_MS && !this.isConnected(id)
    );
    for (const [id, moved] of lost) {
      const { dialed, recorded, announced } = moved;
      this.#moved.set(id, { ...moved, dialed: dialed === announced ? recorded : announced, since: now });
    }
    if (lost.length > 0) this.updateAddresses();
  }

  /**
   * The members that have answered at an address other than the recorded one. This node is included only if it is the
   * sole member; otherwise its peers report it.
   */
  moved(): ReadonlyMap<NodeId, Address> {
    const moved = new Map<NodeId, Address>();
    for (const [id, { dialed, announced }] of this.#moved) {
      if (dialed === announced && this.isConnected(id)) moved.set(id, announced);
    }
    const { addresses } = this.#system;
    const own = this.#announced.get(this.#id);
    const isSoleMember = addresses.size === 1 && addresses.has(this.#id);
    if (isSoleMember && own !== undefined && own !== addresses.get(this.#id)) moved.set(this.#id, own);
    return moved;
  }

  /** Chooses the address to dial: the announced one, unless a newer one has been replicated since. */
  #chooseAddress(id: NodeId, recorded: Address): Moved | null {
    const announced = this.#announced.get(id) ?? this.#swappedAddress(recorded);
    if (announced === undefined || announced === recorded) {
      this.#moved.delete(id);
      return null;
    }
    const before = this.#moved.get(id);
    if (before !== undefined && before.announced === announced && before.recorded === recorded) return before;
    const dialed = before !== undefined && before.recorded !== recorded ? recorded : announced;
    const moved: Moved = { announced, recorded, dialed, since: this.#clock.now() };
    this.#moved.set(id, moved);
    return moved;
  }

  /** If this node now has a member's recorded address, the two may have swapped addresses. */
  #swappedAddress(recorded: Address): Address | undefined {
    return recorded === this.#announced.get(this.#id) ? this.#system.addresses.get(this.#id) : undefined;
  }

  isConnected(id: NodeId): boolean {
    return this.transport?.counters().get(id)?.connected === true;
  }
}
