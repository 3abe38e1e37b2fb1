// Tracks the connections of a node whose transport reports them, so that the reducer can hold an election without
// waiting for its timer (`core/early_election.ts`). A node on another transport, or without `fastFailover`, reports nothing.
import type { NodeId } from "../../../../core/entry.ts";
import type { ConnectionWatcher } from "../../transport/abilities.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { Persistence } from "../state/persistence.ts";
import type { Reads } from "../requests/reads.ts";
import type { Writes } from "../requests/writes.ts";

interface ConnectionsParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly persistence: Persistence;
  readonly probes: PeerProbes;
  readonly reads: Reads;
  readonly writes: Pick<Writes<never, never>, "reconnected">;
}

export class Connections implements ConnectionWatcher {
  /** Set by forming, which lets a sole founder listen for an existing cluster first. */
  mayCampaign = false;
  readonly #parts: ConnectionsParts;
  #areWatched = false;
  /** The commit index that the node found in its storage. */
  #storedCommit = 0;

  constructor(parts: ConnectionsParts) {
    this.#parts = parts;
  }

  get areWatched(): boolean {
    return this.#areWatched;
  }

  /** Whether this node asks for short promises. Lease reads need full ones. */
  get canEndLease(): boolean {
    const { leaseEndsOnDisconnect, leaseReads } = this.#parts.settings;
    return leaseEndsOnDisconnect && !leaseReads && this.#areWatched;
  }

  /**
   * Whether connections are reported, the log has been replayed, and an existing cluster has had the time to connect.
   * `replicate` resolves only after the replay, so its program would miss the events of an earlier election.
   */
  get isListening(): boolean {
    return this.#areWatched && this.mayCampaign && this.#parts.engine.node.applied >= this.#storedCommit;
  }

  /** Call when a transport offers to report connections. */
  watch(): ConnectionWatcher | undefined {
    const { engine, settings: { fastFailover } } = this.#parts;
    if (!fastFailover) return undefined;
    this.#areWatched = true;
    this.#storedCommit = engine.node.commit;
    return this;
  }

  /** Call after each handshake. Does at once what would otherwise wait for the next tick. */
  admitted(peer: NodeId): void {
    const { clock, cluster, persistence, probes, reads, signal, writes } = this.#parts;
    if (!this.areWatched) return;
    clock.soon(() => { // the transport completes the handshake first
      if (signal.aborted) return;
      // The heartbeat precedes the probe, so a peer that has just started finds its leader before it would campaign.
      this.#beat();
      writes.reconnected(peer);
      reads.retry();
      // The probe tells the peer that this node is ready for its messages.
      if (cluster.isConfirmed(peer)) probes.probeNow(peer);
      else persistence.wantSync(() => probes.probeNow(peer));
    });
  }

  /** Call for everything that arrives from a peer. */
  heard(peer: NodeId): void {
    const { clock, probes } = this.#parts;
    if (!this.areWatched || probes.isInboundOpen(peer)) return;
    probes.setInbound(peer, true);
    clock.soon(() => { // after the messages that arrived together
      probes.report(peer);
      this.#beat(); // the peer may have been unable to respond to the last heartbeat
    });
  }

  /** A short promise ends with the report, so the leader that holds one is reported only once it has `exited`. */
  closed(peer: NodeId): void {
    const { engine } = this.#parts;
    engine.runNow(); // the peer's last heartbeat may ask for a promise
    if (engine.node.election.shortPromise?.to !== peer) this.exited(peer);
  }

  exited(peer: NodeId): void {
    const { engine, probes } = this.#parts;
    probes.setInbound(peer, false);
    engine.runNow(() => probes.report(peer));
  }

  /** A peer's short promise ends with the connection, so the leader must stop counting it. */
  outboundClosed(peer: NodeId): void {
    if (this.canEndLease) this.#parts.probes.forgetPromise(peer);
  }

  /** On a leader, sends heartbeats without waiting for the next tick. */
  #beat(): void {
    const { engine, signal } = this.#parts;
    if (engine.node.role === "leader" && !signal.aborted) engine.runNow(() => engine.deliver({ type: "Beat" }));
  }
}
