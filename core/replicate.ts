// The leader's side of replication (§5.3): chooses the next message for each peer.
import type { Option } from "fp-ts/lib/Option.js";
import type { DraftLeader } from "./draft.ts";
import { payloadSize } from "./entry.ts";
import { avoidsStalls } from "./etcd_quirks.ts";
import { O } from "./fp_ts.ts";
import { type Handled, refuse } from "./handled.ts";
import { listsMember } from "./install_snapshot.ts";
import { askForPromise } from "./lease.ts";
import type { Heartbeat, PeerMessage } from "./message.ts";
import type { Effect, RefusedReason } from "./outbox.ts";
import { becomeSnapshot, isFull, type Probe, type Replicate, sentAppend, sentCommit } from "./progress.ts";

/** Collects a leader's effects during one step, and updates each peer's progress in the draft as messages are sent. */
export class Replication {
  readonly #leader: DraftLeader;
  readonly #effects: Effect[] = [];
  #refusal: RefusedReason | null = null;

  constructor(leader: DraftLeader) {
    this.#leader = leader;
  }

  /** The handler's result. */
  handled(): Handled {
    return this.#refusal === null ? [this.#leader, this.#effects] : refuse(this.#leader, this.#refusal);
  }

  /** Sends each peer its missing entries. With `evenIfEmpty`, up-to-date peers receive the commit index. */
  appendToAll(evenIfEmpty: boolean): void {
    const { id, configuration: { members } } = this.#leader;
    for (let i = 0; i < members.length; i++) if (members[i] !== id) this.appendTo(i, evenIfEmpty);
  }

  /**
   * Sends the peer at `position` its next entries, or a snapshot if they are compacted. Skips a paused peer, and sends
   * an empty `Append` only if `evenIfEmpty`. Returns whether a message was sent.
   */
  appendTo(position: number, evenIfEmpty: boolean): boolean {
    const { id: from, term, log, commit, options, configuration, own } = this.#leader;
    const progress = own.progress[position];
    if (progress.state === "snapshot" || progress.paused) return false;
    const { next } = progress;
    if (!log.knows(next - 1)) return this.#snapshotTo(position, progress);
    // With a full window, send an empty `Append`: its response frees the window even if all earlier ones were lost.
    const full = progress.state === "replicate" && isFull(progress.inflights, options);
    const entries = full || next > log.lastIndex ? [] : log.page(next, options.maxSizePerMsg);
    if (entries.length === 0 && !evenIfEmpty) return false;
    const to = configuration.members[position];
    this.#send({ type: "Append", from, to, term, prev: log.idAt(next - 1), entries, commit });
    own.progress[position] = sentAppend(progress, entries.length, payloadSize(entries), commit, options);
    return true;
  }

  /** Sends every peer a heartbeat (§5.2) with the position of the last pending read (thesis §6.4). */
  heartbeatToAll(read: Option<number>): void {
    const { id: from, term, commit: committed, configuration: { members }, own: { progress } } = this.#leader;
    for (let i = 0; i < members.length; i++) {
      if (members[i] === from) continue;
      // A peer must not commit beyond its match index, where its log may differ from the leader's.
      const commit = Math.min(progress[i].match, committed);
      const heartbeat: Heartbeat = { type: "Heartbeat", from, to: members[i], term, commit, read };
      this.#send(askForPromise(heartbeat, this.#leader.election));
      progress[i] = sentCommit(progress[i], commit);
    }
  }

  /** Adds an effect after those collected so far. */
  emit(effect: Effect): void {
    this.#effects.push(effect);
  }

  #send(message: PeerMessage): void {
    if (message.to === this.#leader.id) this.#refusal = { type: "FromItself" };
    this.emit({ type: "Send", message });
  }

  #snapshotTo(position: number, progress: Probe | Replicate): boolean {
    if (!progress.recentActive) return false; // the peer is probably down
    const { id: from, term, configuration, options, pendingSnapshot, snapshot: available, own } = this.#leader;
    const to = configuration.members[position];
    const snapshot = O.isSome(pendingSnapshot) ? pendingSnapshot : available;
    // A snapshot from before the peer was added is as useless to it as none.
    if (O.isNone(snapshot) || (avoidsStalls(options) && !listsMember(snapshot.value, to))) {
      this.emit({ type: "SnapshotWanted", to });
      return false;
    }
    if (snapshot.value.index === 0) {
      this.#refusal = { type: "NothingToSend", to };
      return false;
    }
    this.#send({ type: "InstallSnapshot", from, to, term, snapshot: snapshot.value });
    own.progress[position] = becomeSnapshot(progress, snapshot.value.index);
    return true;
  }
}
