// A node's trail (`core/marks/trail.ts`): the sums at its recent indexes, which peers ask about, and the points that it stores.
// It has one sum for each scheme of `reply_hash.ts`, and stores only the plain one.
import { type TrailPoint, withAnchor } from "../../../core/marks/trail.ts";
import { mix } from "./hash_words.ts";
import { ReplyHasher, SCHEME, type Scheme, SCHEMES } from "./reply_hash.ts";

/** A peer whose range begins further back is not compared. This many entries take at least 10 ms. */
const RECENT_INDEXES = 1 << 13;

/** A colon stands for the former scheme. So 0.17.0 finds no points in a later trail. */
const POINT = /^(\d{1,15})[:=](\d{1,10})$/;

export class ReplyTrail {
  /** The index of the last command, or of the start. */
  last = 0;
  /** The index before the first command that the recent sums cover. */
  #origin = 0;
  /** The recent sums by scheme. */
  readonly #recent = SCHEMES.map(() => new Uint32Array(RECENT_INDEXES));
  readonly #hashers = SCHEMES.map((scheme) => new ReplyHasher(scheme));
  /** Whether instances are hashed. Without a comparison of the states, their caches would raise a false alarm. */
  readsInstances = false;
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
    return isAnchored ? this.#anchorsText : `${this.#anchorsText} ${formatPoint(this.pointAt(this.last))}`;
  }

  /** Call when a snapshot has replaced the state. */
  restart(index: number): void {
    this.skipTo(index);
    this.#anchors = [];
    this.anchor(index, index);
  }

  /** Leaves out the replies up to `index`, so that no range covers them. */
  skipTo(index: number): void {
    for (const sums of this.#recent) sums[index % RECENT_INDEXES] = sums[this.last % RECENT_INDEXES];
    this.#origin = index;
    this.last = index;
  }

  /** Adds the command at `index`. */
  add(index: number, reply: unknown): void {
    const plain = this.#hashers[SCHEME.plain];
    const plainHash = plain.hash(reply);
    for (const scheme of SCHEMES) {
      const isPlain = plain.isSameInAllSchemes || scheme === SCHEME.plain ||
        (scheme === SCHEME.instances && !this.readsInstances);
      // The index keeps two replies from being exchanged unnoticed.
      const summand = mix(index, isPlain ? plainHash : this.#hashers[scheme].hash(reply));
      const sums = this.#recent[scheme];
      const sum = sums[this.last % RECENT_INDEXES];
      for (let other = Math.max(this.last + 1, index - RECENT_INDEXES); other < index; other++) {
        sums[other % RECENT_INDEXES] = sum;
      }
      sums[index % RECENT_INDEXES] = sum + summand;
    }
    this.last = index;
  }

  /** `index` must be applied, and at least `first`. */
  pointAt(index: number, scheme: Scheme = SCHEME.plain): TrailPoint {
    return { index, sum: this.#recent[scheme][Math.min(index, this.last) % RECENT_INDEXES] };
  }

  /** Call at each mark and snapshot. `snapshotIndex` is that of the last complete snapshot. */
  anchor(index: number, snapshotIndex: number): void {
    this.#anchors = withAnchor(this.#anchors, this.pointAt(index), snapshotIndex);
    this.#anchorsText = this.#anchors.map(formatPoint).join(" ");
  }
}

function formatPoint({ index, sum }: TrailPoint): string {
  return `${index}=${sum}`;
}

export function schemeIn(text: string): Scheme {
  return text.includes(":") ? SCHEME.former : SCHEME.plain;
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
