// A node with a model of its host's disk and state machine, for forks and for shrinking.
//
// An edited run has no recorded host, so the model tracks the work that the reducer has requested. It decides whether a
// recorded input is still possible, what a correct host would report next, and which state a restart recovers.
import * as O from "fp-ts/lib/Option.js";
import { type ConfChange, NO_CHANGE } from "../../../core/conf_change.ts";
import type { ConfigurationIds } from "../../../core/configuration.ts";
import { type Entry, isConfChange, NO_BYTES, type NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage, Persisted } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { applyEntry, idsOf } from "../../host/pure_host.ts";
import { isSelfAddressed } from "../../../core/message_origin.ts";
import type { Reducer } from "../../recording/mod.ts";
import type { Recovery } from "./recovery.ts";
import type { Crash } from "./disk_model.ts";
import { ForkedDisk, type Write } from "./forked_disk.ts";

/** An outgoing message, addressed to a peer or to the node itself. */
export interface SentMessage {
  readonly message: PeerMessage | Persisted;
  /** The write that must be durable first; null if the message is sent immediately. */
  readonly waitsFor: Write | null;
}

export interface TakenStep {
  readonly before: Node;
  readonly message: Message;
  readonly after: Node;
  readonly outbox: Outbox;
}

/** A node together with its simulated disk and state machine. */
export class ForkedNode {
  node: Node;
  /** The last index passed to the state machine. */
  handed = 0;
  /** The snapshot that the state machine was asked to restore, until the host reports it. */
  restored: Snapshot | null = null;
  /** The snapshots that the node has made or received, oldest first. */
  snapshots: Snapshot[] = [];
  /** The index in the latest `Applied`. */
  #reported = 0;
  /** The configuration changes that were passed to the state machine, and that the host has not applied. */
  #changes: Entry[] = [];
  /** The configuration from each index on, oldest first. */
  #configurations: { readonly index: number; readonly members: ConfigurationIds }[] = [];
  readonly #disk: ForkedDisk;
  readonly #reducer: Reducer;

  /** The entries of `node` up to its stable index count as durable. */
  constructor(node: Node, reducer: Reducer) {
    this.#reducer = reducer;
    this.node = node;
    this.#disk = new ForkedDisk(node);
    this.begin(node);
  }

  get id(): NodeId {
    return this.node.id;
  }

  /** The index of the next configuration change that the host must apply, or infinity. */
  get nextChangeIndex(): number {
    return this.#changes.at(0)?.index ?? Infinity;
  }

  /** What a correct host reports for that change. Null if there is none. */
  get nextChange(): ConfChange | null {
    return this.#changes.length === 0 ? null : applyEntry(this.node, this.#changes[0])[1] ?? NO_CHANGE;
  }

  /** What a crash would leave now. */
  get crash(): Crash {
    const { handed, node, snapshots } = this;
    const disks = this.#disk.possibleAfterCrash();
    return { node, disks, snapshots, handed, configurationAt: (index) => this.configurationAt(index) };
  }

  /** Runs the reducer on `message` and updates the model. */
  step(message: Message): TakenStep & { readonly sent: readonly SentMessage[] } {
    const before = this.node;
    const [after, outbox] = this.#reducer(before, message);
    return { before, message, after, outbox, sent: this.follow({ before, message, after, outbox }) };
  }

  /** Updates the model after a step that was taken elsewhere, and returns the messages of that step. */
  follow({ after, message, outbox }: TakenStep, line = 0): readonly SentMessage[] {
    this.node = after;
    this.#recordReport(message);
    const sent: SentMessage[] = [];
    for (const effect of outbox) {
      if (effect.type === "Send") sent.push({ message: effect.message, waitsFor: null });
      if (effect.type === "Apply") this.#passToStateMachine(effect.entries);
      if (effect.type === "RestoreSnapshot") this.restored = effect.snapshot;
      if (effect.type !== "Persist") continue;
      if (O.isSome(effect.snapshot)) this.#installSnapshot(effect.snapshot.value);
      const waitsFor = this.#disk.add(effect, line);
      for (const message of effect.then) sent.push({ message, waitsFor });
    }
    return sent;
  }

  /** Completes a write and all earlier ones. */
  completeWrite(write: Write): void {
    if (write.before !== null) this.#disk.completeThroughFirst((pending) => pending === write);
  }

  /** Completes the writes that were requested up to a line. */
  completeWritesUpTo(line: number): void {
    this.#disk.completeUpToLine(line);
  }

  /**
   * Completes a pending write, or else a pending apply. Returns the resulting messages, or null if nothing is pending.
   */
  completeNextWork(): readonly Message[] | null {
    const write = this.#disk.completeNext();
    if (write !== null) return write.persist.then.filter(isSelfAddressed);
    const { handed, nextChange, node, restored } = this;
    if (restored !== null) return [{ type: "SnapshotAvailable", ...restored }];
    if (nextChange !== null) return [{ type: "ApplyConfChange", change: nextChange }];
    const isPending = handed > Math.max(node.applied, this.#reported) && handed <= node.commit;
    return isPending && O.isNone(node.pendingSnapshot) ? [{ type: "Applied", index: handed }] : null;
  }

  /** Takes a snapshot of the applied state without compacting. Returns the messages that announce it. */
  makeSnapshot(): readonly Message[] {
    const { applied: index, log } = this.node;
    if (index === 0 || !log.knows(index)) return [];
    return [{
      type: "SnapshotAvailable",
      ...log.idAt(index),
      configuration: this.configurationAt(index),
      data: NO_BYTES,
    }];
  }

  /** The configuration of the state machine as of an index that was passed to it. */
  configurationAt(index: number): ConfigurationIds {
    const { members } = this.#configurations.findLast((configuration) => configuration.index <= index) ??
      this.#configurations[0];
    return this.#changes.filter((change) => change.index <= index)
      .reduce((configuration, change) => applyEntry({ configuration }, change)[0].configuration, members);
  }

  /** Replaces the node's state without a restart. The model of its host is unaffected. */
  jumpTo(node: Node): void {
    this.node = node;
  }

  /** Starts the node in a state, with a matching disk. The crash before it has cut off `unwritten` writes. */
  begin(node: Node, { unwritten }: Pick<Recovery, "unwritten"> = { unwritten: 0 }): void {
    this.#disk.restart(node, unwritten);
    this.node = node;
    this.#resetStateMachine(node);
  }

  #resetStateMachine(node: Node): void {
    const { applied, commit, configuration, log, pendingSnapshot, snapshot, stable } = node;
    const newest = O.isSome(snapshot) ? snapshot.value.index : applied;
    this.snapshots = this.snapshots.filter(({ index }) => index <= newest);
    if (O.isSome(snapshot)) this.#addSnapshot(snapshot.value);

    this.restored = null;
    this.#reported = 0;
    this.#changes = [];
    this.handed = Math.max(applied, log.snapshot.index);
    this.#setConfiguration(this.handed, configuration);
    if (O.isNone(pendingSnapshot)) this.#passToStateMachine(log.slice(this.handed + 1, Math.min(commit, stable)));
  }

  /** Updates the model if `message` reports that the host has completed some work. */
  #recordReport(message: Message): void {
    if (isSelfAddressed(message)) {
      return this.#disk.completeThroughFirst(({ persist }) => persist.then.some((sent) => isSameReport(sent, message)));
    }
    switch (message.type) {
      case "ApplyConfChange":
        return this.#setConfiguration(this.#changes.shift()?.index ?? this.node.applied, this.node.configuration);
      case "Applied":
        this.#reported = message.index;
        while (this.nextChangeIndex <= message.index) this.#changes.shift();
        return;
      case "SnapshotAvailable": {
        const { type: _, ...snapshot } = message;
        this.#addSnapshot(snapshot);
        if (snapshot.index >= (this.restored?.index ?? 0)) this.restored = null;
        return;
      }
      case "SnapshotUnavailable":
        this.restored = null;
    }
  }

  /** A snapshot from the leader replaces the work that is still waiting. */
  #installSnapshot(snapshot: Snapshot): void {
    this.#changes = [];
    this.handed = snapshot.index;
    this.restored = null;
    this.#addSnapshot(snapshot);
    this.#setConfiguration(snapshot.index, snapshot.configuration);
  }

  #passToStateMachine(entries: readonly Entry[]): void {
    for (const entry of entries) if (isConfChange(entry)) this.#changes.push(entry);
    this.handed = entries.at(-1)?.index ?? this.handed;
  }

  #addSnapshot(snapshot: Snapshot): void {
    if (this.snapshots.at(-1)?.index === snapshot.index) this.snapshots.pop();
    this.snapshots.push(snapshot);
  }

  #setConfiguration(index: number, members: ConfigurationIds): void {
    const earlier = this.#configurations.filter((configuration) => configuration.index < index);
    this.#configurations = [...earlier, { index, members: idsOf(members) }];
  }
}

/** Whether a message that waits for a write is the one that the node has received from itself. */
function isSameReport(sent: PeerMessage | Persisted, received: PeerMessage | Persisted): boolean {
  if (sent.type !== received.type || sent.term !== received.term || !isSelfAddressed(sent)) return false;
  if (sent.type === "Persisted" && received.type === "Persisted") {
    return sent.last.index === received.last.index && sent.last.term === received.last.term;
  }
  return !("index" in sent && "index" in received) || sent.index === received.index;
}
