// The trace of a run. Its last lines explain a failure, and a hash of all its events shows whether two runs were the same.
import type { NodeId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Outbox } from "../../../../core/outbox.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import { Hasher, hexadecimal } from "../../../wire/hash.ts";
import { stateHash } from "../../../recording/state_hash.ts";
import { writeMessage } from "../../../wire/message.ts";
import { Writer } from "../../../wire/writer.ts";

const MAX_LINES = 200;

/** Records a run. */
export class Trace {
  readonly #clock: Clock;
  readonly #fullTrace: boolean;
  readonly #hasher = new Hasher();
  readonly #writer = new Writer();
  readonly #encoder = new TextEncoder();
  readonly #lines: string[] = [];

  /** With `fullTrace` the hash covers the whole state after each step. */
  constructor(clock: Clock, fullTrace: boolean) {
    this.#clock = clock;
    this.#fullTrace = fullTrace;
  }

  get lines(): readonly string[] {
    return this.#lines.slice(-MAX_LINES);
  }

  /** The hash of everything so far: 16 hexadecimal digits. */
  get hash(): string {
    return hexadecimal(this.#hasher.hash());
  }

  /** Adds a line, with the simulated time. */
  tell(sentence: string): void {
    const line = `${(this.#clock.now() / 1_000).toFixed(3)} s  ${sentence}`;
    this.#hasher.bytes(this.#encoder.encode(line));
    this.#lines.push(line);
    if (this.#lines.length > 2 * MAX_LINES) this.#lines.splice(0, MAX_LINES);
  }

  /** Adds a reducer step to the hash. */
  stepped(id: NodeId, message: Message, after: Node, outbox: Outbox): void {
    const hasher = this.#hasher;
    hasher.word(Math.round(this.#clock.now() * 1_000));
    hasher.number(id);
    this.#writer.reset();
    writeMessage(this.#writer, message);
    hasher.bytes(this.#writer.view());
    hasher.word(fingerprintOf(after.role));
    hasher.number(after.term);
    hasher.number(after.commit);
    hasher.number(after.log.last.index);
    for (const effect of outbox) hasher.word(fingerprintOf(effect.type));
    if (!this.#fullTrace) return;
    const { high, low } = stateHash(after);
    hasher.word(high);
    hasher.word(low);
  }
}

/** A name's first letter and its length. Hashing whole names on every step would be slow. */
function fingerprintOf(name: string): number {
  return name.charCodeAt(0) * 1_000 + name.length;
}
