// A running node: the shell around the reducer. Read this file first.
//
// The node works in turns. A turn starts when a peer's messages arrive, a client makes a request, an fsync completes or
// the tick timer fires, and runs the first three of these stages. This file shows all four in order:
//
// 1. **Receive.** Peer messages and queued client requests enter the inbox.
// 2. **Step.** Each message goes through the reducer, which returns the next state and a list of effects.
// 3. **Effects.** Each effect is passed to the component that executes it. Once the inbox is empty they are flushed
//    together, so the messages share socket writes and one fsync. If effects deliver further messages, stages 2 and 3
//    repeat.
// 4. **Tick.** Timeouts and periodic work. This runs only when the tick timer fires, just before that turn.
//
// `components.ts` builds the components. A component reaches the reducer through {@linkcode Engine}, which this class implements.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Proposal } from "../../../core/entry.ts";
import type { Message, PeerMessage, Ticket } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Effect, Outbox, Persist, Rejected, RoleChanged } from "../../../core/outbox.ts";
import { step } from "../../../core/step.ts";
import { instantOf } from "../../base/clock/clock.ts";
import type { OpenTransport } from "../transport/transport.ts";
import type { AppendResult, CloseConnection, Engine, NodeContext } from "./state/engine.ts";
import { describeStop, stopReason } from "./contract/failures.ts";
import { saveMetadata } from "./state/metadata.ts";
import type { StopReason } from "./contract/raft_node.ts";
import type { CompleteSettings } from "./contract/settings.ts";
import { Ticker } from "./state/ticker.ts";
import { NodeComponents, type RecoveredNode } from "./components.ts";
import { bindContext } from "../../base/async_context.ts";
import { ApplyListener } from "./apply_listener.ts";

/** A message that waits to be stepped. Only messages from peers have a connection. */
type Received =
  | { readonly message: PeerMessage; readonly closeConnection: CloseConnection }
  | { readonly message: Message; readonly closeConnection: null };

/** The maximum number of times that one turn drains the inbox before it yields to other work. */
const MAX_ROUNDS = 8;

/** Owns the reducer's state and the components that execute its effects. It is idle until `run` is called. */
export class RunningNode<Command, Reply, Query, Answer> implements Engine {
  node: Node;
  readonly settings: CompleteSettings<Command, Reply, Query, Answer>;
  readonly context: NodeContext;
  /** Resolves when every component has stopped. */
  readonly stopped: Promise<StopReason>;
  readonly counters = { turns: 0, messages: 0, refused: 0 };
  /** Closes the monitoring server, if there is one. */
  closeMonitor: (() => Promise<void>) | undefined;
  readonly components: NodeComponents<Command, Reply, Query, Answer>;

  readonly #stopping = new AbortController();
  #resolveStopped: (reason: StopReason) => void = () => {};
  /** Null until `run` is called. */
  #ticker: Ticker | null = null;
  #inbox: Received[] = [];
  #lastTicket = 0;
  /** The callback for each `Propose` message that the reducer has yet to append or reject. */
  readonly #appends = new Map<Ticket, (result: AppendResult) => void>();
  /** The index up to which the stored log is compacted. */
  #compacted: number;
  #isScheduled = false;
  #isInTurn = false;
  /** Whether `wake` was called during the current turn. */
  #isWoken = false;
  /** Whether a message was stepped outside the inbox, so that its effects still need a flush. */
  #isUnflushed = false;
  #stopReason: StopReason | null = null;

  constructor(recovered: RecoveredNode<Command, Reply, Query, Answer>) {
    this.node = recovered.node;
    this.settings = recovered.settings;
    this.stopped = new Promise((resolve) => this.#resolveStopped = resolve);
    this.#compacted = recovered.node.log.snapshot.index;
    this.components = new NodeComponents(recovered, this, new ApplyListener(this), this.#stopping.signal);
    this.context = this.components.context;
  }

  /** Starts the ticks and runs the reducer's initial effects. */
  run(transport: OpenTransport, outbox: Outbox): void {
    const { forming, integrity, leadership, lease, network, persistence, promises, releases } = this.components;
    const { address, clock, id, peers, random, tickMs } = this.settings;
    network.open(transport);
    for (const [peer, there] of peers) network.announced(peer, there);
    if (address !== undefined) network.announced(id, address);
    const deliver = (message: Message): void => {
      if (forming.admitsTick()) this.#inbox.push({ message, closeConnection: null });
    };
    this.#ticker = new Ticker({
      engine: this,
      deliver,
      writes: (): readonly Persist[] => persistence.pending,
      isTimerStopped: () => releases?.mayBlockNodes ?? false,
      clock,
      random,
      tickMs,
      onTick: () => this.#tick(),
    });
    // A handshake can stop the node while its transport is still opening.
    if (this.#stopReason !== null) {
      void this.#shutDown(this.#stopReason);
      return;
    }
    integrity.replies?.review(); // A stored doubt must hold even the first reply back.
    for (const effect of outbox) this.#runEffect(effect);
    forming.begin();
    lease.reportInheritedPromise();
    promises.start();
    leadership.reportLostEntries();
    this.wake();
  }

  // ---- 1. Receive ----

  receive(messages: readonly PeerMessage[], closeConnection: CloseConnection): void {
    this.#ticker?.received(messages);
    for (const message of messages) this.#inbox.push({ message, closeConnection });
    this.runNow();
  }

  deliver(message: Message): void {
    this.#inbox.push({ message, closeConnection: null });
    this.wake();
  }

  append(entries: readonly Proposal[], report?: (result: AppendResult) => void): void {
    const ticket = this.ticket();
    if (report !== undefined) this.#appends.set(ticket, report);
    this.deliver({ type: "Propose", ticket, entries });
  }

  ticket(): Ticket {
    return ++this.#lastTicket;
  }

  wake(): void {
    this.#isWoken = true;
    if (this.#isScheduled || this.#isInTurn || this.#stopReason !== null) return;
    this.#isScheduled = true;
    this.settings.clock.soon(this.#runIfScheduled);
  }

  /** A synchronous turn may have run since `wake`. A turn serves all callers, so it takes the async context of none. */
  readonly #runIfScheduled = bindContext((): void => {
    if (this.#isScheduled) this.runNow();
  });

  // ---- 2. Step ----

  runNow(begin: () => void = () => {}): void {
    const { readRounds, reads, writes } = this.components;
    this.#isScheduled = false;
    if (this.#isInTurn || this.#stopReason !== null || this.#ticker === null) return begin();
    this.#isInTurn = true;
    this.#isWoken = false;
    this.#isUnflushed = false;
    this.counters.turns++;
    try {
      begin();
      writes.flush();
      reads.flush();
      readRounds.flush();
      this.#drainInbox();
    } catch (error) {
      this.stop(stopReason(error, "Failed"));
    } finally {
      this.#isInTurn = false;
    }
    const hasNewRequests = this.#isWoken &&
      (writes.hasQueued || reads.hasQueued || readRounds.hasQueued);
    if (this.#inbox.length > 0 || this.#isUnflushed || hasNewRequests) this.wake();
  }

  /** Effects can deliver further messages, which are stepped in the next round of the same turn. */
  #drainInbox(): void {
    const { inbound, leadership } = this.components;
    for (let round = 0; round < MAX_ROUNDS; round++) {
      leadership.report();
      const inbox = this.#inbox;
      this.#inbox = [];
      for (const { closeConnection, message } of inbox) {
        this.#step(closeConnection === null ? message : inbound.gate(message), closeConnection);
        if (this.#stopReason !== null) return;
      }
      this.#flushEffects();
      if (this.#inbox.length === 0) return;
    }
  }

  step(message: Message): Outbox {
    const before = this.node;
    const outbox = this.#step(message, null);
    if (this.node !== before || outbox.some(({ type }) => type !== "ReadReady")) {
      this.#isUnflushed = true;
      this.wake();
    }
    return outbox;
  }

  /** The only place where a running node calls the reducer. */
  #step(message: Message, closeConnection: CloseConnection | null): Outbox {
    const [after, outbox] = step(this.node, message);
    this.node = after;
    this.counters.messages++;
    this.settings.recorder?.folded(message, after, outbox);
    for (const effect of outbox) {
      if (effect.type !== "Refused") this.#runEffect(effect);
      else {
        this.counters.refused++;
        const { type: reason } = effect.reason;
        this.settings.logger.log("warn", "A message was refused", { message: message.type, reason });
        closeConnection?.(`${message.type}: ${reason}`);
      }
    }
    return outbox;
  }

  // ---- 3. Effects ----

  #runEffect(effect: Effect): void {
    const { applier, disk, persistence, readRounds, snapshots, writes } = this.components;
    switch (effect.type) {
      case "Persist":
        for (const { data } of effect.entries) disk.written(data.length);
        return persistence.add(effect);
      case "Send":
        if (effect.message.type === "InstallSnapshot") return snapshots.sender.send(effect.message);
        return this.send(effect.message);
      case "Apply":
        writes.committed(effect.entries);
        return applier.add(effect.entries);
      case "RestoreSnapshot":
        writes.skipped(effect.snapshot);
        return applier.restore(effect.snapshot);
      case "SnapshotWanted":
        return snapshots.sender.wanted(effect.to);
      case "ReadReady":
        return readRounds.confirmed(effect);
      case "Appended":
        writes.batchAppended();
        return this.#reportAppend(effect.ticket, E.right({ index: effect.first, term: this.node.term }));
      case "Rejected":
        return this.#rejected(effect);
      case "RoleChanged":
        return this.#roleChanged(effect);
      case "Fault":
        return this.stop({ type: "Fault", reason: effect.reason });
      case "ForwardedReadReady": // followers ask for a read index outside the reducer (`reads.ts`)
      case "Refused": // handled in `#step`, which knows the message
        return;
    }
  }

  send(message: PeerMessage): void {
    const { cluster, integrity, network, promises } = this.components;
    if (cluster.isRefused(message.to)) return;
    integrity.replies?.sendNoteBefore(message);
    if (message.type === "HeartbeatResponse") return network.send(promises.guard(message));
    network.send(message);
  }

  /** Ends a round of the turn by writing, sending and applying everything that its effects queued. */
  #flushEffects(): void {
    const { applier, leaderWork, leadership, network, persistence, readRounds, transfers } = this.components;
    this.#isUnflushed = false;
    leadership.observe();
    transfers.observe();
    leaderWork.update(); // before a vote or `TimeoutNow` can leave the node
    network.timing.endTurn(); // before the disk, so that the leader's fsync overlaps with replication
    persistence.flush();
    const { snapshot } = this.node.log;
    if (snapshot.index !== this.#compacted && snapshot.index > 1) { // `Compaction` discards entry 1 only in memory
      this.#compacted = snapshot.index;
      this.context.storage.compact(snapshot); // after the turn's entries are written
    }
    applier.flush();
    network.timing.endTurn();
    readRounds.prepare();
  }

  /** Offers the rejection to appends, read rounds and transfers. Tickets are unique, so at most one of them takes it. */
  #rejected(rejected: Rejected): void {
    if (O.isSome(rejected.ticket)) this.#reportAppend(rejected.ticket.value, E.left(rejected.reason));
    this.components.readRounds.reject(rejected);
    this.components.transfers.reject(rejected);
  }

  #reportAppend(ticket: Ticket, result: AppendResult): void {
    const report = this.#appends.get(ticket);
    this.#appends.delete(ticket);
    report?.(result);
  }

  #roleChanged(changed: RoleChanged): void {
    const { clients, forming, recordUpdates, selfWatch, writes } = this.components;
    const { from, lead, reason, term, to } = changed;
    const fields = { from, to, term, lead: O.toNullable(lead), reason: reason.type };
    this.settings.logger.log("info", "The role, the term or the leader changed", fields);
    selfWatch.roleChanged(changed);
    this.context.events.emit(changed);
    clients.reportLeader();
    recordUpdates.proposeIfDue();
    if (to === "leader") forming.observe({ type: "Tick", elapsedMs: 0 });
    writes.requeueRetries();
    this.wake(); // submits requests that were waiting for a leader
  }

  // ---- 4. Tick ----

  /** The periodic work of the components. The ticker has already put the reducer's `Tick` into the inbox. */
  #tick(): void {
    const parts = this.components;
    this.#isScheduled = true; // A turn follows below, so `wake` need not schedule one.
    try {
      // Measurements come first, so that the decisions below use current values.
      const awakeMs = parts.pauses.awakeMs();
      parts.lease.report();
      parts.promises.tick();
      parts.persistence.tick();
      parts.delays.tick(awakeMs);
      parts.disk.tick();
      const instant = instantOf(this.settings.clock); // after the disk's measurement, which may block
      const isActive = parts.probes.tick(instant, parts.leadership.isAtRest(instant.now));
      // At rest, only a probe brings news of the time. A stale reading can make an arrival earlier, which is safe.
      if (isActive) parts.arrivals.tick(parts.arrivalAt(parts.time.tick(instant)));

      const { now } = instant;
      parts.requests.noteLeader(now);
      parts.earlyCommands.review();
      parts.writes.expire(now);
      parts.applier.commands.tick();
      parts.reads.expire(now);
      parts.gate.expire(now);
      parts.transfers.expire(now);
      parts.rpc.expire(now);

      parts.leadership.tick(now);
      parts.leaderWork.renew();
      parts.stamping.tick();
      if (isActive) {
        parts.deletedFiles.tick(now);
        parts.snapshots.tick();
        parts.compaction.tick();
      }
      parts.snapshots.room.tick();
      parts.managed?.tick(this.settings.tickMs);
      parts.releases?.tick();
      parts.marks?.tick();
      parts.integrity.tick();
      parts.archive?.tick();
      parts.eraser.tick();
      parts.runaways?.tick();

      // These follow changes of members and connections, so a node at rest checks them only when it probes its peers.
      if (isActive || this.node.configuration.learners.length > 0) {
        parts.clients.tick();
        void parts.addressChanges.replicate();
        parts.membership.tick(now);
        parts.recordUpdates.proposeIfDue();
        parts.cluster.sendProfiles();
      }
      parts.forming.tick(awakeMs, isActive);

      parts.selfWatch.tick(instant, isActive);
      parts.job.tick(now);
      parts.requests.reportFailures();
      this.context.journal.tick();
    } catch (error) {
      this.stop(stopReason(error, "Failed")); // an exception in a timer would end the whole process
    }
    this.runNow();
  }

  // ---- Stopping ----

  stop(reason: StopReason): void {
    if (this.#stopReason !== null) return;
    this.#stopReason = reason;
    if (this.#ticker !== null) void this.#shutDown(reason);
  }

  /** Stops client requests first and the storage last. */
  async #shutDown(reason: StopReason): Promise<void> {
    const parts = this.components;
    const { events, journal, logger, storage } = this.context;
    this.#ticker?.stop();
    parts.lease.stop();
    parts.network.timing.stop();
    const why = failureOf(reason);
    if (why !== undefined) {
      // A process that starts over reports that itself.
      logger.log(parts.forming.restarts ? "info" : "error", "The node stopped", { reason: reason.type, why });
      journal.add({ type: "Stopped", why, ..."code" in reason && { code: reason.code } });
    }
    const message = `The node has stopped: ${describeStop(reason)}`;
    parts.requests.stopped(message);
    parts.transfers.close(message);
    parts.writes.close(message);
    for (const ticket of [...this.#appends.keys()]) this.#reportAppend(ticket, E.left("Aborted"));
    parts.reads.close(message);
    parts.gate.fail(message);
    parts.requests.reportFailures();
    journal.close();
    this.#stopping.abort();
    await parts.applier.stop();
    parts.snapshots.close();
    // A successor may start as soon as the storage is closed, and needs both ports.
    await Promise.all([parts.network.transport?.close(), this.closeMonitor?.()]);
    await parts.persistence.idle();
    // No acknowledged write depends on this metadata, so a disk failure here is ignored.
    await this.#saveStop(reason).catch(() => {});
    if (parts.archive !== undefined) await parts.archive.close(); // after the last mark, and while the machine is open
    if (parts.managed?.close !== undefined) await parts.managed.close();
    await storage.close().catch(() => {});
    await this.settings.recorder?.close(why);
    events.emit({ type: "Stopped", reason });
    events.end();
    this.#resolveStopped(reason);
  }

  /** Stores what the next start must know about this stop. */
  async #saveStop(reason: StopReason): Promise<void> {
    const { cluster: { local }, marks } = this.components;
    const { journal, storage } = this.context;
    if (reason.type === "Closed") {
      const metadata = marks === null ? local.metadata : await marks.metadataAtClose();
      saveMetadata(storage, { ...metadata, stoppedAt: journal.now });
    } else if (reason.type === "Fault" && reason.reason.type === "CommitBeyondLog") {
      saveMetadata(storage, { ...local.metadata, rolledBack: true });
      await storage.sync();
    }
  }
}

/** Undefined for a graceful close. */
function failureOf(reason: StopReason): string | undefined {
  if (reason.type === "Closed") return undefined;
  return reason.type === "Fault" ? describeStop(reason) : reason.message;
}
