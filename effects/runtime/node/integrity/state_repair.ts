/**
 * Replaces corrupt or diverged state with a peer's snapshot while the node keeps running. Its log is intact, so it
 * continues to vote and to acknowledge entries.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { SnapshotReceiver } from "../../storage/storage.ts";
import { ask, type IntegrityParts } from "./parts.ts";
import { DONOR, REPAIR_TERM } from "./protocol.ts";

const RETRY_MS = 500;
const ATTEMPTS_PER_DONOR = 3;

/** The node stops if no peer has worked on a snapshot for this long. */
const GIVE_UP_MS = 5 * 60_000;

/** Both sides of a repair: the node that needs a snapshot, and the donor that sends one. */
export class StateRepair {
  readonly #parts: IntegrityParts;
  /** The peers to which this node is sending a snapshot. */
  readonly #recipients = new Set<NodeId>();
  #progressAt: number | null = null;
  #askAt = 0;
  #attempts = 0;

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
  }

  /** Call on every tick while the state is corrupt. `donors` are the peers that are not known to have diverged. */
  tick(donors: readonly NodeId[]): void {
    const { applier, clock, engine, snapshots } = this.#parts;
    // A snapshot of the bad state that is still being written could overwrite the donor's.
    if (applier.isRestoring || snapshots.isMaking) return;
    this.#progressAt ??= clock.now();
    const isAlone = engine.node.configuration.members.every((id) => id === engine.node.id);
    if (isAlone || clock.now() - this.#progressAt > GIVE_UP_MS) {
      const advice = isAlone
        ? "There is no other node to repair it from. Restore a backup."
        : "No peer has supplied a snapshot. Restart this node when a healthy peer is reachable, or restore a backup.";
      return engine.stop({
        type: "StateMachineFailed",
        message: `${applier.corruption} ${advice} No file was deleted.`,
      });
    }
    if (clock.now() < this.#askAt || donors.length === 0) return;
    void this.#ask(donors[Math.floor(this.#attempts / ATTEMPTS_PER_DONOR) % donors.length]);
  }

  /** Accepts a donor's snapshot once this node's log has committed and synced its last entry. */
  offer(from: NodeId, { index, term }: Snapshot, size: number): E.Either<string, SnapshotReceiver> {
    const { applier, engine: { node }, storage } = this.#parts;
    if (applier.corruption === null || applier.isRestoring) return E.left("This node needs no repair snapshot.");
    if (index < applier.dequeued || index > Math.min(node.commit, node.stable) || !node.log.matches(index, term)) {
      return E.left(`This node cannot use a snapshot at index ${index} now.`);
    }
    return E.right(storage.receiveSnapshot(from, { index, term }, size, true));
  }

  received(snapshot: Snapshot): void {
    this.#parts.applier.repair(snapshot);
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    this.#progressAt = null;
  }

  /** Handles a peer's request for a snapshot that includes `index`. Returns a `DONOR` value. */
  donate(to: NodeId, index: number): number {
    const { applier, snapshots } = this.#parts;
    if (this.#recipients.has(to)) return DONOR.sending;
    if (applier.corruption !== null || applier.index < index) return DONOR.refused;
    this.#recipients.add(to);
    this.#send(to, index).catch((error) => snapshots.failed(error)).finally(() => this.#recipients.delete(to));
    return DONOR.started;
  }

  async #ask(donor: NodeId): Promise<void> {
    const { applier, clock } = this.#parts;
    this.#askAt = Infinity;
    const [status] = await ask(this.#parts, donor, { type: "Snapshot", index: applier.dequeued }) ?? [];
    this.#askAt = clock.now() + RETRY_MS;
    if (status === DONOR.sending) this.#progressAt = null;
    else this.#attempts += status === DONOR.started ? 1 : ATTEMPTS_PER_DONOR;
  }

  async #send(to: NodeId, index: number): Promise<void> {
    const { engine, signal, snapshots, transport } = this.#parts;
    const file = O.toNullable(await snapshots.fileWith(index));
    if (file === null) return;
    try {
      const header = { from: engine.node.id, to, term: REPAIR_TERM };
      await transport()?.sendSnapshot({ type: "InstallSnapshot", ...header, snapshot: file.snapshot }, file, signal);
    } finally {
      file.close();
    }
  }
}
