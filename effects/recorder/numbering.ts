// Numbers the lines of one recorder (`recordLog` with `numbered: true`), and decides when it repeats its header with
// the current states of its nodes. If lines are lost, as by a log rotation, the replay resumes at the next such header.
import { isObject, previewJson } from "../json/struct.ts";
import { randomName, systemRandom } from "../base/random/random.ts";
import { RECORDER_ID, withMarker } from "./marker.ts";
import { isInstance } from "../base/realm.ts";

/** The states are repeated after this many bytes of lines, or after `STATE_FACTOR` times their size if that is more. */
const MIN_REPEAT_BYTES = 1_000_000;
const STATE_FACTOR = 10;

/** Among 10,000 processes, two share an id with a probability of 2 in 10 million. */
const RANDOM_ID_BYTES = 6;

export class Numbering {
  /** The number of the latest line. */
  #number = 0;
  /** The bytes since the latest header, and the count at which the next one is due. */
  #bytes = 0;
  #repeatBytes = 0;

  constructor(
    readonly id: string,
    readonly intervalOf: (stateBytes: number) => number = (bytes) => Math.max(MIN_REPEAT_BYTES, STATE_FACTOR * bytes),
  ) {}

  get isRepeatDue(): boolean {
    return this.#number > 0 && this.#bytes >= this.#repeatBytes;
  }

  /** Returns the next line with its marker. */
  number(json: string, isHeader: boolean = this.#number === 0): string {
    const line = withMarker({ id: this.id, number: this.#number + 1 }, json);
    this.#number++;
    this.#bytes = isHeader ? 0 : this.#bytes + line.length + 1;
    if (isHeader) this.#repeatBytes = this.intervalOf(line.length);
    return line;
  }

  /**
   * Returns the header with the repeated states. If it would exceed the runtime's longest string, returns null and
   * backs off.
   */
  repeat(encode: () => string): string | null {
    try {
      return this.number(encode(), true);
    } catch (error) {
      if (!isInstance(error, RangeError)) throw error;
      this.#repeatBytes *= STATE_FACTOR;
      return null;
    }
  }
}

/** The numbering that the option `numbered` of `recordLog` asks for. */
export function numberingFor(option: unknown): Numbering | null {
  if (option === true) return new Numbering(randomName(systemRandom, RANDOM_ID_BYTES));
  if (!isObject(option) || !("id" in option)) return null;
  if (typeof option.id === "string" && RECORDER_ID.test(option.id)) return new Numbering(option.id);
  throw new RangeError(
    `numbered.id must be a string of 1 to 64 ASCII letters, digits, ".", "_" or "-", got ${previewJson(option.id)}`,
  );
}
