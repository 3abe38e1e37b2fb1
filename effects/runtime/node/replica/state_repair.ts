// Replaces corrupt or diverged state with a peer's snapshot while the node keeps running. Its log is intact, so it
// continues to vote and to acknowledge entries.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { AnyApplier } from "./apply.ts";
import type { AnyMachineSnapshots } from "./snapshots.ts";
import { StateCorruption } from "../../../machine/state_machine.ts";
import { ask, DONOR, type PeerParts, REPAIR_TERM, RETRY_MS } from "./integrity_requests.ts";

/** The node asks each donor this often before it turns to the next one. */
const ATTEMPTS_PER_DONOR = 3;

/** The delay after saving the node's own state has failed. */
const KEEP_RETRY_MS = 10_000;

/** The node stops if no peer has worked on a snapshot for this long. */
const GIVE_UP_MS = 5 * 60_000;

const NO_PEER_ADVICE = "There is no other node to repair it from. Restore a backup.";

export interface StateRepairParts extends PeerParts {
  readonly applier: Pick<
    AnyApplier,
    "corruption" | "dequeued" | "index" | "isChecking" | "isRestoring" | "repair" | "suspendIfCorrupt"
  >;
  readonly snapshots: Pick<
    AnyMachineSnapshots,
    "failed" | "file" | "fileWith" | "mayBeOversized" | "isMaking" | "keepState" | "room"
  >;
  /** Whether the donor's state may replace this node's vote. */
  readonly mayCopyFrom: (donor: NodeId) => boolean;
}

/** Both sides of a repair: the node that needs a snapshot, and the donor that sends one. */
export class StateRepair {
  readonly #parts: StateRepairParts;
  /** The peers to which this node is sending a snapshot. */
  readonly #recipients = new Set<NodeId>();
  /** Since when the repair has made no progress. Null makes the next tick start that time again. */
  #progressAt: number | null = null;
  /** The earliest time for the next request. It is infinite while one is in flight. */
  #askAt = 0;
  #attempts = 0;
  /** The only peers whose state may replace this one. Null if the state has failed its own checksums. */
  #donors: readonly NodeId[] | null = null;
  /** Whether a readable state still has to be saved before it is replaced. */
  #isUnsaved = false;
  /** The last snapshot that a donor has sent. */
  #received: { readonly from: NodeId; readonly snapshot: Snapshot } | null = null;

  constructor(parts: StateRepairParts) {
    this.#parts = parts;
  }

  /** Suspends a state that is readable but wrong, until it is replaced with that of one of `donors`. */
  replace(reason: string, donors: readonly NodeId[]): void {
    const { applier } = this.#parts;
    this.#isUnsaved ||= applier.corruption === null;
    this.#donors = donors;
    applier.suspendIfCorrupt(new StateCorruption(reason));
  }

  /** Call on every tick while the state is corrupt. `peers` are those that are not known to have diverged. */
  tick(peers: readonly NodeId[]): void {
    const { applier, clock, engine, snapshots } = this.#parts;
    const donors = (this.#donors ?? peers).filter(this.#parts.mayCopyFrom);
    // A snapshot of the bad state that is still being written could overwrite the donor's.
    if (applier.isRestoring || snapshots.isMaking) return;
    if (snapshots.room.isLacking) this.#progressAt = null; // The peers are not at fault.
    this.#progressAt ??= clock.now();
    const isAlone = engine.node.configuration.members.every((id) => id === engine.node.id);
    if (isAlone || clock.now() - this.#progressAt > GIVE_UP_MS) {
      const advice = isAlone ? NO_PEER_ADVICE : this.#timeoutAdvice;
      const message = `${applier.corruption} ${advice} No file was deleted.`;
      return engine.stop({ type: "StateMachineFailed", message });
    }
    if (clock.now() < this.#askAt || snapshots.room.isWaiting || donors.length === 0) return;
    if (this.#isUnsaved) {
      void this.#save();
      return;
    }
    void this.#ask(donors[Math.floor(this.#attempts / ATTEMPTS_PER_DONOR) % donors.length]);
  }

  /** Returns null if a donor's snapshot is usable, which requires that this node has committed and synced its last entry. */
  whyUnusable(from: NodeId, { index, term }: Snapshot): string | null {
    const { applier, engine: { node } } = this.#parts;
    const awaitsSnapshot = applier.corruption !== null && !applier.isRestoring && !this.#isUnsaved;
    const isDonor = (this.#donors?.includes(from) ?? true) && this.#parts.mayCopyFrom(from);
    if (!awaitsSnapshot || !isDonor) return `This node needs no repair snapshot from node ${from}.`;
    const isUsable = index >= applier.dequeued && index <= Math.min(node.commit, node.stable) &&
      node.log.matches(index, term);
    return isUsable ? null : `This node cannot use a snapshot at index ${index} now.`;
  }

  received(from: NodeId, snapshot: Snapshot): void {
    this.#received = { from, snapshot };
    this.#parts.applier.repair(snapshot);
  }

  /** Call when a snapshot has replaced the state. Returns its donor, unless the leader has installed it. */
  restored(snapshot: Snapshot): O.Option<NodeId> {
    this.#progressAt = null;
    this.#donors = null;
    this.#isUnsaved = false;
    return this.#received?.snapshot === snapshot ? O.some(this.#received.from) : O.none;
  }

  /** Handles a peer's request for a snapshot that includes `index`. Returns a `DONOR` value. */
  donate(to: NodeId, index: number): number {
    const { applier, snapshots } = this.#parts;
    if (this.#recipients.has(to)) return DONOR.sending;
    if (applier.corruption !== null || applier.isChecking || applier.index < index) return DONOR.refused;
    this.#recipients.add(to);
    this.#send(to, index).catch((error) => snapshots.failed(error)).finally(() => this.#recipients.delete(to));
    return DONOR.started;
  }

  get #timeoutAdvice(): string {
    return this.#isUnsaved
      ? "The state could not be saved before the repair. See the log for the cause, and restart this node."
      : "No peer has supplied a snapshot. Restart this node when a healthy peer is reachable, or restore a backup.";
  }

  async #save(): Promise<void> {
    if (await this.#parts.snapshots.keepState()) this.#isUnsaved = false;
    else this.#askAt = this.#parts.clock.now() + KEEP_RETRY_MS;
  }

  async #ask(donor: NodeId): Promise<void> {
    const { applier, clock } = this.#parts;
    this.#askAt = Infinity;
    const [status] = await ask(this.#parts, donor, { type: "Snapshot", index: applier.dequeued }) ?? [];
    this.#askAt = clock.now() + RETRY_MS;
    if (status === DONOR.sending) this.#progressAt = null;
    else if (status === DONOR.started) this.#attempts++;
    else this.#attempts += ATTEMPTS_PER_DONOR; // moves on to the next donor
  }

  async #send(to: NodeId, index: number): Promise<void> {
    const { engine, network, signal, snapshots } = this.#parts;
    // The peer may have failed to load the latest file, and no longer reports that when it asks again.
    const file = O.toNullable(await (snapshots.mayBeOversized ? snapshots.file() : snapshots.fileWith(index)));
    if (file === null) return;
    try {
      const header = { from: engine.node.id, to, term: REPAIR_TERM };
      await network.transport?.sendSnapshot(
        { type: "InstallSnapshot", ...header, snapshot: file.snapshot },
        file,
        signal,
      );
    } finally {
      file.close();
    }
  }
}
