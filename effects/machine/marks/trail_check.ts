// Follows a replay through the points of the stored trail, and compares the replies (`core/marks/trail.ts`).
import type { ReplayStart } from "../../../core/marks/mark.ts";
import { compareTrails, pointsToCheck, type ReplayedReplies, type TrailPoint } from "../../../core/marks/trail.ts";
import { Environment, withWrappedGlobals } from "../check/environment.ts";
import type { Scheme } from "./reply_hash.ts";
import { pointsIn, type ReplyTrail, schemeIn } from "./reply_trail.ts";

export class TrailCheck {
  /** The indexes at which the replay must call `reached`, in ascending order. */
  readonly indexes: readonly number[];
  readonly #stored: readonly TrailPoint[];
  readonly #scheme: Scheme;
  readonly #start: number;
  readonly #replayed: TrailPoint[] = [];

  constructor(stored: string, start: ReplayStart) {
    this.#stored = pointsToCheck(pointsIn(stored), start);
    this.#scheme = schemeIn(stored);
    this.#start = start.applied;
    this.indexes = this.#stored.map(({ index }) => index);
  }

  /** The last entry whose reply may have left the node, or 0. */
  get last(): number {
    return this.indexes.at(-1) ?? 0;
  }

  /** Does nothing at other indexes than `indexes`. */
  reached(index: number, trail: ReplyTrail): void {
    if (index !== this.indexes[this.#replayed.length]) return;
    this.#replayed.push(trail.pointAt(index, this.#scheme));
    trail.anchor(index, this.#start);
  }

  /** Call once the replay has reached `last`. `markedIndex` is that of the mark which it has reproduced, or 0. */
  compare(markedIndex: number): ReplayedReplies {
    return compareTrails(this.#stored, this.#replayed, markedIndex);
  }

  /** Whether a second replay has the same sum at `last`. If not, the replies are not deterministic, and prove nothing. */
  isRepeatedBy(second: ReplyTrail): boolean {
    return second.pointAt(this.last, this.#scheme).sum === this.#replayed.at(-1)?.sum;
  }
}

/**
 * Returns a function that runs the commands of a second replay with another clock and other random numbers. Otherwise both
 * replays might read the same second, or the same date.
 */
export function inOtherEnvironment(): <A>(work: () => A) => A {
  const environment = new Environment({ clock: "late", random: "high" });
  return (work) => withWrappedGlobals("global", ({ within }) => within(environment, work));
}
