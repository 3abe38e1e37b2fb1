// Where the reducer and a recording differ.
import type { NodeId } from "../../core/entry.ts";
import { isEqual } from "../../effects/describe/difference.ts";

/**
 * A field in which the reducer's result differs from the recording.
 *
 * @ignore
 */
export interface Difference {
  /** Its path, named as in the recording: `set.progress.3.match`, `send[0]`. */
  readonly field: string;
  /** The recorded value. */
  readonly expected: unknown;
  /** The reducer's value. */
  readonly got: unknown;
  /** Whether the values differ only by a field that is invalid for the message type, which etcd echoed or kept. */
  readonly echo: boolean;
}

/** Collects the differences of one transition. */
export class Differences {
  readonly list: Difference[] = [];

  /** Records a difference unless `got` equals `expected` in every field. Returns whether they are equal. */
  same(field: string, expected: unknown, got: unknown): boolean {
    if (isEqual(expected, got)) return true;
    this.add(field, expected, got);
    return false;
  }

  /** Compares one value per node. */
  sameByNode<A>(field: string, expected: Readonly<Record<string, A>>, got: readonly (readonly [NodeId, A])[]): void {
    for (const [id, value] of got) this.same(`${field}.${id}`, expected[id], value);
    const ids = got.map(([id]) => id).sort((a, b) => a - b);
    this.same(field, Object.keys(expected).map(Number), ids);
  }

  add(field: string, expected: unknown, got: unknown, echo = false): void {
    this.list.push({ field, expected, got, echo });
  }

  /** Whether no difference has been recorded. */
  get none(): boolean {
    return this.list.length === 0;
  }
}
