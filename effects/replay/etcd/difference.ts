// Where the reducer and a recording differ.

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

  /** Records a difference if `got` is not `expected`. */
  same(field: string, expected: unknown, got: unknown): void {
    if (expected !== got) this.add(field, expected, got);
  }

  add(field: string, expected: unknown, got: unknown, echo = false): void {
    this.list.push({ field, expected, got, echo });
  }

  /** Whether no difference has been recorded. */
  get none(): boolean {
    return this.list.length === 0;
  }
}
