// Chooses how the default codec writes commands and snapshots.
//
// A member of 0.15.0 reads only plain JSON, and sends no storage id. A leader that knows the ids of all members therefore
// switches to exact values for good, and its messages say so. A new cluster switches within a heartbeat of its first election.
// So that it loses no value until then, whatever depends on the format waits for one election timeout under a leader.
import type { Bytes } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import type { Node } from "../../../core/node.ts";
import { reasonOf } from "../../base/reason.ts";
import type { Replica } from "../../machine/replica.ts";
import type { Identities } from "./identities.ts";
import type { Warn } from "./settings.ts";

export class ValueFormat {
  /** Why the last snapshot could not be written as plain JSON, or null. */
  snapshotRefusal: string | null = null;
  readonly #replica: Replica;
  readonly #identities: Pick<Identities, "keepsValues">;
  readonly #warn: Warn;
  #ticksLeft: number;

  constructor({ options }: Node, replica: Replica, identities: Pick<Identities, "keepsValues">, warn: Warn) {
    this.#replica = replica;
    this.#identities = identities;
    this.#warn = warn;
    this.#ticksLeft = options.electionTick;
  }

  get #isPlain(): boolean {
    return !this.#identities.keepsValues && this.#replica.mayHaveOldPeers;
  }

  get isDecided(): boolean {
    return this.#ticksLeft <= 0 || !this.#isPlain;
  }

  /** Whether a snapshot that is merely due should wait. */
  get postponesSnapshots(): boolean {
    return this.#isPlain && this.#replica.hasPlainVariant && (!this.isDecided || this.snapshotRefusal !== null);
  }

  tick({ lead }: Node): void {
    if (O.isSome(lead) && this.#ticksLeft > 0) this.#ticksLeft--;
  }

  encode(command: unknown): Bytes {
    return this.#replica.encode(command, this.#isPlain);
  }

  /** Returns null if the snapshot must wait for the switch. Throws if neither format holds the state. */
  save(): Bytes | null {
    const hasWarned = this.snapshotRefusal !== null;
    this.snapshotRefusal = null;
    if (!this.#isPlain) return this.#replica.save();
    try {
      return this.#replica.save(true);
    } catch (error) {
      this.#replica.save();
      this.snapshotRefusal = reasonOf(error);
      if (!hasWarned) this.#warn(`takes no snapshot for now, so its log grows. ${this.snapshotRefusal}`);
      return null;
    }
  }
}
