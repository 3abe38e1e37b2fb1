// Hashes entries and proposals by position, type, length and payload hash. A recording that keeps only payload hashes
// therefore yields the same results.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, Entry, Proposal } from "../../core/entry.ts";
import { typeCode } from "../wire/entry.ts";
import { Hasher } from "../wire/hash.ts";
import { hasPayload, type Payloads } from "../wire/payload.ts";
import { LeftOut } from "../wire/left_out.ts";

/**
 * Hashes one entry at a time. The result is left in `high` and `low`, so that the recorder allocates nothing per entry.
 */
export class EntryHasher {
  /** The upper half of the last hash. */
  high = 0;
  /** The lower half of the last hash. */
  low = 0;
  readonly #ignoresPayloads: boolean;
  readonly #hasher = new Hasher();
  readonly #payload = new Hasher();

  /** With `payloads` "none", a payload counts by its length only. */
  constructor(payloads: Payloads) {
    this.#ignoresPayloads = payloads === "none";
  }

  entry(entry: Entry): void {
    this.#hasher.reset();
    this.#hasher.number(entry.index);
    this.#hasher.number(entry.term);
    this.#finish(entry);
  }

  proposal(proposal: Proposal): void {
    this.#hasher.reset();
    this.#finish(proposal);
  }

  #finish(proposal: Proposal): void {
    const hasher = this.#hasher;
    hasher.word(typeCode(proposal.type));
    hasher.number(proposal.size);
    hasher.number(proposal.data.length);
    const isIgnored = this.#ignoresPayloads && hasPayload(proposal);
    if (proposal.data.length > 0 && !isIgnored) this.#data(proposal.data);
    this.high = hasher.high();
    this.low = hasher.low();
  }

  #data(data: Bytes): void {
    const hasher = this.#hasher;
    const payload = this.#payload;
    if (data instanceof LeftOut && O.isSome(data.of)) {
      hasher.word(data.of.value.high);
      hasher.word(data.of.value.low);
    } else {
      payload.reset();
      payload.bytes(data);
      hasher.word(payload.high());
      hasher.word(payload.low());
    }
  }
}
