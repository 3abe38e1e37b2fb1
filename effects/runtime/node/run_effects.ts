/**
 * Dispatches the reducer's effects to the node's components.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Effect, RefusedReason, Rejected, RoleChanged } from "../../../core/outbox.ts";
import type { NodeParts } from "./assemble.ts";
import type { CloseConnection, EffectHandler } from "./event_loop.ts";
import type { StopReason } from "./raft_node.ts";
import { withoutOwnVotes } from "./integrity.ts";

export class EffectRunner<Command, Reply, Query, Answer> implements EffectHandler {
  readonly #parts: NodeParts<Command, Reply, Query, Answer>;
  readonly stop: (reason: StopReason) => void;
  /** The index up to which the stored log is compacted. */
  #compacted: number;

  constructor(parts: NodeParts<Command, Reply, Query, Answer>, stop: (reason: StopReason) => void) {
    this.#parts = parts;
    this.stop = stop;
    this.#compacted = parts.engine.node.log.snapshot.index;
  }

  submitRequests(): void {
    this.#parts.proposals.flush();
    this.#parts.reads.flush();
    this.#parts.readRounds.flush();
  }

  hasRequests(): boolean {
    const { proposals, readRounds, reads } = this.#parts;
    return proposals.hasQueued || reads.hasQueued || readRounds.hasQueued;
  }

  accepts(message: PeerMessage): boolean {
    const { applier, lease, settings, voteGuard } = this.#parts;
    if (message.type === "HeartbeatResponse") lease.acknowledged(message);
    // Backpressure: the leader resends these entries. A repair, however, needs the log to advance.
    const isBacklogged = applier.backlogBytes > settings.maxBacklogBytes && applier.corruption === null;
    if (isBacklogged && message.type === "Append" && message.entries.length > 0) return false;
    return voteGuard.accepts(message, settings.clock.now());
  }

  runEffect(effect: Effect): void {
    const { applier, lease, network, persistence, proposals, readRounds, snapshots } = this.#parts;
    switch (effect.type) {
      case "Persist":
        return persistence.add(this.#parts.integrity.mayLead ? effect : withoutOwnVotes(effect));
      case "Send":
        if (effect.message.type === "InstallSnapshot") return snapshots.send(effect.message);
        lease.sent(effect.message);
        return network.send(effect.message);
      case "Apply":
        proposals.committed(effect.entries);
        return applier.add(effect.entries);
      case "RestoreSnapshot":
        proposals.skipped(effect.snapshot);
        return applier.restore(effect.snapshot);
      case "SnapshotWanted":
        return snapshots.wanted();
      case "ReadReady":
        network.rounds.confirmed();
        return readRounds.confirmed(effect);
      case "Appended":
        return proposals.appended(effect);
      case "Rejected":
        return this.#rejected(effect);
      case "RoleChanged":
        return this.#roleChanged(effect);
      case "ForwardedReadReady": // reads are forwarded outside the reducer
      case "Refused": // handled by the event loop
      case "Fault": // handled by the event loop
        return;
    }
  }

  refused(reason: RefusedReason, message: Message, closeConnection: CloseConnection | null): void {
    this.#parts.settings.logger.log("warn", "A message was refused", { message: message.type, reason: reason.type });
    closeConnection?.(`${message.type}: ${reason.type}`);
  }

  flush(): void {
    const { applier, leadership, leaderWork, network, persistence, readRounds } = this.#parts;
    leadership.observe();
    leaderWork.update();
    network.timing.endTurn();
    persistence.flush();
    this.#compactStorage();
    applier.flush();
    network.timing.endTurn();
    readRounds.prepare();
  }

  /** Offers the rejection to each component until one recognizes its ticket. */
  #rejected(rejected: Rejected): void {
    const { leadership, proposals, readRounds } = this.#parts;
    if (!proposals.reject(rejected) && !readRounds.reject(rejected)) leadership.reject(rejected);
  }

  #roleChanged(changed: RoleChanged): void {
    const { engine, events, proposals, selfWatch, settings } = this.#parts;
    settings.logger.log("info", "The role, the term or the leader changed", {
      from: changed.from,
      to: changed.to,
      term: changed.term,
      lead: O.toNullable(changed.lead),
      reason: changed.reason.type,
    });
    selfWatch.roleChanged(changed);
    events.emit(changed);
    this.#parts.cluster.updateRecord();
    proposals.requeueRetries();
    engine.wake(); // submits requests that were waiting for a leader
  }

  /** Mirrors the reducer's log compaction on disk. Must run after the turn's `Persist` effects are written. */
  #compactStorage(): void {
    const { engine, storage } = this.#parts;
    const { snapshot } = engine.node.log;
    if (snapshot.index === this.#compacted) return;
    this.#compacted = snapshot.index;
    storage.compact(snapshot);
  }
}
