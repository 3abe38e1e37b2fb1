/**
 * Connects integrity checks and repairs to a running node. See docs/guides/integrity.md.
 *
 * @module
 */
import type { Bytes, EntryId, NodeId } from "../../../../core/entry.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import { stillLost } from "../../storage/log/log_metadata.ts";
import { StateCorruption } from "../state_machine.ts";
import type { IntegrityParts } from "./parts.ts";
import { type Divergence, isUnsafeVoteRequest } from "./policy.ts";
import { decodeRequest } from "./protocol.ts";
import { ReplicaCheck } from "./replica_check.ts";
import { StateRepair } from "./state_repair.ts";

/** A replica that diverges again this soon has a non-deterministic state machine, which a repair cannot fix. */
const REPAIR_COOLDOWN_MS = 60 * 60_000;

export class Integrity {
  readonly check: ReplicaCheck;
  readonly repair: StateRepair;
  readonly #parts: IntegrityParts;
  /** See `Found.lost`. */
  #lost: EntryId | null;
  #divergedAt = -Infinity;
  /** The problems reported in this tick and in the previous one, so that each is logged only when it starts. */
  #alerts: { readonly current: string[]; readonly previous: readonly string[] } = { current: [], previous: [] };

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
    this.check = new ReplicaCheck(parts);
    this.repair = new StateRepair(parts);
    this.#lost = parts.storage.found.lost ?? null;
  }

  /** False while the node's state is corrupt or its log lacks entries that it may have acknowledged. */
  get mayLead(): boolean {
    return this.#lost === null && this.#parts.applier.corruption === null;
  }

  /** Whether an incoming message may reach the reducer. */
  allows(message: PeerMessage): boolean {
    return this.#lost === null || !isUnsafeVoteRequest(message, this.#lost);
  }

  /** Returns the response to a peer's request, or null if it is not an integrity request. */
  respond(from: NodeId, payload: Bytes): Bytes | null {
    const request = decodeRequest(payload);
    if (request === null) return null;
    return request.type === "Digests" ? this.check.report() : Uint8Array.of(this.repair.donate(from, request.index));
  }

  /** Call when a snapshot has replaced the state. */
  restored(index: number, isRepair: boolean): void {
    this.check.restored();
    this.repair.restored();
    if (isRepair) this.#parts.logger.log("warn", "The state was repaired from a peer's snapshot", { index });
  }

  tick(): void {
    const { applier, engine: { node }, peers } = this.#parts;
    this.#alerts = { current: [], previous: this.#alerts.current };
    this.#lost = stillLost(this.#lost, node.log.last);
    if (this.#lost !== null) {
      this.#alert(
        node.id,
        `it lost log entries up to index ${this.#lost.index} to corruption and waits for a leader to resend them`,
      );
    }
    this.check.tick();
    const { divergence } = this.check;
    if (divergence !== null) this.#diverged(divergence);
    if (applier.corruption === null) return;
    this.#alert(node.id, `its state needs repair from a peer. ${applier.corruption.replace(/\.$/, "")}`);
    const outvoted = divergence !== null && divergence.majority.length > 0 ? divergence.differing : [];
    this.repair.tick(peers().filter((id) => !outvoted.includes(id)));
  }

  #alert(id: NodeId, what: string): void {
    const message = `Integrity problem on node ${id}: ${what}`;
    if (!this.#alerts.previous.includes(message)) this.#parts.logger.log("error", message);
    this.#alerts.current.push(message);
    this.#parts.alert(id, what);
  }

  #diverged({ differing, index, majority }: Divergence): void {
    const { applier, clock, engine: { node }, machine } = this.#parts;
    const subject = machine.digest === undefined ? "reply" : "state";
    const problem = majority.length > 0
      ? `${subject} differs from that of nodes ${majority.join(", ")}`
      : `${subject} is not the same on nodes ${
        differing.join(", ")
      }, and no majority agrees. Check that apply is deterministic`;
    for (const id of differing) this.#alert(id, `at index ${index}, the ${problem}`);
    const isOutvoted = machine.digest !== undefined && majority.length > 0 && differing.includes(node.id);
    if (!isOutvoted || clock.now() - this.#divergedAt < REPAIR_COOLDOWN_MS) return;
    this.#divergedAt = clock.now();
    applier.suspendIfCorrupt(new StateCorruption(`At index ${index}, the ${problem}.`));
  }
}
