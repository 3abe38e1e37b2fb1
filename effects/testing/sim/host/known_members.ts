/**
 * Checks that a node remembers its peers' data directory IDs after a crash. Otherwise a member could return with an
 * empty disk and vote twice.
 *
 * @module
 */
import type { NodeId } from "../../../../core/entry.ts";

/** The last state of a node before its process ended. */
export interface FinalState {
  /** The last entry that was applied. */
  readonly applied: number;
  /** The configuration at that index. */
  readonly configuration: { readonly members: readonly NodeId[] };
}

/** Compares the peers that a node has recorded before and after a crash. */
export class KnownMembers {
  #known: readonly NodeId[] = [];
  #applied = -1;
  #members: readonly NodeId[] = [];

  /** Keeps the configuration with the highest applied index, because a restarted node replays older ones. */
  processEnded({ applied, configuration: { members } }: FinalState): void {
    if (applied < this.#applied) return;
    const before = this.#members;
    this.#members = applied === this.#applied ? members.filter((id) => before.includes(id)) : members;
    this.#applied = applied;
  }

  /** The previously recorded members that are missing from `found`. */
  forgotten(found: Iterable<NodeId>): readonly NodeId[] {
    const known = [...found];
    const before = this.#known;
    this.#known = known;
    return before.filter((id) => this.#members.includes(id) && !known.includes(id));
  }
}
