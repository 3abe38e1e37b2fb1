// A node's trail (`core/marks/trail.ts`): the sums at its recent indexes, which peers ask about, and the points that it stores.
import { type TrailPoint, withAnchor } from "../../../core/marks/trail.ts";
import { mix } from "./hash_words.ts";

/** A peer whose range begins further back is not compared. This many entries take at least 10 ms. */
const RECENT_INDEXES = 1 << 13;

const POINT = /^(\d{1,15}):(\d{1,10})$/;

export class ReplyTrail {
  /** The index of the last command, or of the start. */
  last = 0;
  /** The index before the first command that the recent sums cover. */
  #origin = 0;
  #sum = 0;
  readonly #recent = new Uint32Array(RECENT_INDEXES);
  #anchors: readonly TrailPoint[] = [];
  #anchorsText = "";

  /** `index` is that of the snapshot from which the state begins. */
  constructor(index: number) {
    this.restart(index);
  }

  /** The lowest index that has a sum. */
  get first(): number {
    return Math.max(this.#origin, this.last - RECENT_INDEXES + 1);
  }

  /** The index of the last point in `text`. */
  get end(): number {
    return Math.max(this.last, this.#anchors[this.#anchors.length - 1].index);
  }

  /** The stored form, which `pointsIn` reads. */
  get text(): string {
    const isAnchored = this.last <= this.#anchors[this.#anchors.length - 1].index;
    return isAnchored ? this.#anchorsText : `${this.#anchorsText} ${this.last}:${this.#sum}`;
  }

  /** Call when a snapshot has replaced the state. */
  restart(index: number): void {
    this.skipTo(index);
    this.#anchors = [];
    this.anchor(index, index);
  }

  /** Leaves out the replies up to `index`, so that no range covers them. */
  skipTo(index: number): void {
    this.#origin = index;
    this.last = index;
    this.#recent[index % RECENT_INDEXES] = this.#sum;
  }

  /** Adds the `summandOf` the command at `index`. */
  add(index: number, summand: number): void {
    for (let other = Math.max(this.last + 1, index - RECENT_INDEXES); other < index; other++) {
      this.#recent[other % RECENT_INDEXES] = this.#sum;
    }
    this.#sum = this.#sum + summand >>> 0;
    this.#recent[index % RECENT_INDEXES] = this.#sum;
    this.last = index;
  }

  /** `index` must be applied, and at least `first`. */
  pointAt(index: number): TrailPoint {
    return { index, sum: index >= this.last ? this.#sum : this.#recent[index % RECENT_INDEXES] };
  }

  /** Call at each mark and snapshot. `snapshotIndex` is that of the last complete snapshot. */
  anchor(index: number, snapshotIndex: number): void {
    this.#anchors = withAnchor(this.#anchors, this.pointAt(index), snapshotIndex);
    this.#anchorsText = this.#anchors.map(({ index, sum }) => `${index}:${sum}`).join(" ");
  }
}

/** What a command adds to the sum. The index keeps two replies from being exchanged unnoticed. */
export function summandOf(index: number, hash: number): number {
  return mix(index, hash);
}

/** Returns no points for a malformed text, because that is no evidence against the state. */
export function pointsIn(text: string): readonly TrailPoint[] {
  const points: TrailPoint[] = [];
  for (const word of text.split(" ")) {
    const [, index, sum] = POINT.exec(word)?.map(Number) ?? [];
    if (sum === undefined || index <= (points.at(-1)?.index ?? -1)) return [];
    points.push({ index, sum });
  }
  return points;
}
