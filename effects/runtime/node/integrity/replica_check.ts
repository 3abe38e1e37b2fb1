/**
 * Periodically verifies this replica's stored state and compares its digests with those of its peers.
 *
 * @module
 */
import type { Bytes } from "../../../../core/entry.ts";
import { reasonOf } from "../../problem.ts";
import type { ApplyBatch } from "../machine/apply_batch.ts";
import { replyDigest } from "./digest.ts";
import { ask, type IntegrityParts } from "./parts.ts";
import { checkPeriodMs, crossesPeriod, type Digests, type Divergence, findDivergence } from "./policy.ts";
import { decodeDigests, encodeDigests } from "./protocol.ts";

const MAX_DIGESTS = 32;
const MAX_REPLY_SAMPLES_PER_SECOND = 4;

/** Comparing is cheap, so it runs several times per check period to pick up the peers' results promptly. */
const POLLS_PER_PERIOD = 12;

export class ReplicaCheck {
  /** The result of the last comparison. */
  divergence: Divergence | null = null;
  readonly #parts: IntegrityParts;
  readonly #scheme: string;
  /** Replaced on restore, which lets work in flight detect that its result is obsolete. */
  #digests = new Map<number, string>();
  #periodMs: number;
  #checkedAt = -Infinity;
  #isChecking = false;
  #poll: { readonly at: number; readonly index: number };
  #sampling = { second: 0, count: 0 };

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
    this.#scheme = `${parts.machine.digest === undefined ? "replies" : "state"} ${parts.versions}`;
    this.#periodMs = parts.checkMs;
    this.#poll = { at: parts.clock.now(), index: parts.applier.index };
  }

  /** The response to a peer's `Digests` request. */
  report(): Bytes {
    return encodeDigests(this.#scheme, this.#digests);
  }

  timeAdvancing(from: number, to: number): void {
    // Replaying a long log crosses many periods at once, so the local clock limits the rate too.
    if (from > 0 && this.#isDue(1 / 4) && crossesPeriod(from, to, this.#periodMs)) void this.#check();
  }

  /** Samples only a batch's last reply: an earlier one may refer to state that later commands have changed. */
  batchApplied(batch: Pick<ApplyBatch<never, never>, "time" | "lastReply">): void {
    if (this.#parts.machine.digest !== undefined || this.#periodMs === 0) return;
    const second = Math.floor(batch.time / 1000);
    if (second !== this.#sampling.second) this.#sampling = { second, count: 0 };
    const reply = this.#sampling.count < MAX_REPLY_SAMPLES_PER_SECOND ? batch.lastReply() : null;
    if (reply === null) return;
    this.#sampling.count++;
    this.#record(reply.index, replyDigest(reply.bytes));
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    this.#digests = new Map();
    this.divergence = null;
  }

  tick(): void {
    const { applier, checkMs, clock } = this.#parts;
    if (checkMs === 0 || clock.now() - this.#poll.at < checkMs / POLLS_PER_PERIOD) return;
    const isIdle = applier.index === this.#poll.index && applier.index === applier.dequeued;
    this.#poll = { at: clock.now(), index: applier.index };
    // Log time does not advance in an idle cluster, but then all replicas are at the same index anyway.
    if (isIdle && this.#isDue(1)) applier.whenAtRest(() => void (this.#isDue(1) && this.#check()));
    if (this.#digests.size > 0) void this.#compare();
  }

  #isDue(periods: number): boolean {
    const { applier, clock, signal } = this.#parts;
    if (this.#periodMs === 0 || this.#isChecking || applier.corruption !== null || signal.aborted) return false;
    return clock.now() - this.#checkedAt >= periods * this.#periodMs;
  }

  /** Must be called between batches. */
  async #check(): Promise<void> {
    const { applier, checkMs, clock, isComparable, logger, machine, signal, snapshots } = this.#parts;
    const [digests, index, wasComparable] = [this.#digests, applier.index, isComparable()];
    this.#isChecking = true;
    this.#checkedAt = clock.now();
    try {
      const digest = await machine.digest?.();
      if (digest !== undefined && wasComparable && digests === this.#digests) this.#record(index, String(digest));
    } catch (error) {
      if (digests === this.#digests && !signal.aborted && !applier.suspendIfCorrupt(error)) {
        logger.log("warn", "The state machine's digest failed", { error: reasonOf(error) });
      }
    }
    await snapshots.scrub().catch((error) => snapshots.failed(error));
    this.#periodMs = checkPeriodMs(checkMs, clock.now() - this.#checkedAt);
    this.#isChecking = false;
  }

  #record(index: number, digest: string): void {
    this.#digests.set(index, digest);
    if (this.#digests.size > MAX_DIGESTS) this.#digests.delete(Math.min(...this.#digests.keys()));
  }

  async #compare(): Promise<void> {
    const { engine, peers } = this.#parts;
    const own = this.#digests;
    const reports = new Map<number, Digests>([[engine.node.id, own]]);
    await Promise.all(
      peers().map(async (peer) => {
        const response = await ask(this.#parts, peer, { type: "Digests" });
        if (response !== null) reports.set(peer, decodeDigests(this.#scheme, response));
      }),
    );
    if (own !== this.#digests) return;
    const found = findDivergence(reports, engine.node.configuration.voters);
    // Keep the first index while the same nodes differ, so that the alert stays one ongoing problem.
    if (found?.differing.join() !== this.divergence?.differing.join()) this.divergence = found;
  }
}
