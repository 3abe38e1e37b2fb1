// Saves the second decoding of a command. A node decodes each command before it proposes it, because an unreadable entry would stop
// every node. It keeps that copy here until the entry is applied.
//
// Equal bytes decode to equal commands, so a copy can stand for any entry with its bytes, and a missing one only costs time.
import type { Either } from "fp-ts/lib/Either.js";
import { equalBytes } from "../../core/bytes.ts";
import type { Bytes } from "../../core/entry.ts";

/** The result of a codec's `decode`. */
type Decoded<Command> = Either<string, Command>;

/** Beyond these limits, commands are decoded twice. */
const MAX_COPIES = 8_192;
const MAX_BYTES = 4 << 20;

/** The copies of commands that reach the log in order. */
export class ReadBacks<Command> {
  /** The items before `#head` have been taken. */
  #data: Bytes[] = [];
  #copies: (Decoded<Command> | null)[] = [];
  #head = 0;
  #bytes = 0;
  #wasTaken = false;

  /** Nothing else may hold `copy`, or change `data`. */
  add(data: Bytes, copy: Decoded<Command>): void {
    if (this.#data.length - this.#head >= MAX_COPIES || this.#bytes + data.length > MAX_BYTES) return;
    this.#data.push(data);
    this.#copies.push(copy);
    this.#bytes += data.length;
  }

  /** Returns the oldest copy if it has these bytes. Entries of other nodes may lie between this node's. */
  take(data: Bytes): Decoded<Command> | null {
    const head = this.#head;
    if (head === this.#data.length || !equalBytes(this.#data[head], data)) return null;
    const copy = this.#copies[head];
    this.#copies[head] = null;
    this.#bytes -= data.length;
    this.#wasTaken = true;
    if (2 * ++this.#head >= this.#data.length) this.#dropUpTo(this.#head);
    return copy;
  }

  /** A command that never reaches the log would block the later ones, so a tick without progress drops them all. */
  tick(): void {
    if (!this.#wasTaken && this.#data.length > 0) {
      this.#dropUpTo(this.#data.length);
      this.#bytes = 0;
    }
    this.#wasTaken = false;
  }

  #dropUpTo(end: number): void {
    this.#data = this.#data.slice(end);
    this.#copies = this.#copies.slice(end);
    this.#head = 0;
  }
}
