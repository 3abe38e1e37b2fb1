// Hashes a complete state: the log entry by entry, and the rest through its wire encoding.
import { Log } from "../../core/log.ts";
import type { Node } from "../../core/node.ts";
import { writeNode } from "../wire/node.ts";
import { Writer } from "../wire/writer.ts";
import { type Hash, Hasher } from "../wire/hash.ts";
import { LogHash } from "./log_hash.ts";
import type { Payloads } from "../wire/payload.ts";

/** Hashes states using an incrementally maintained log hash. */
export class StateHash {
  readonly #writer = new Writer();
  readonly #hasher = new Hasher();

  readonly #log: LogHash;

  /** `log` must track the node's log. */
  constructor(log: LogHash) {
    this.#log = log;
  }

  /** Requires the log hash to be complete. */
  of(node: Node): Hash {
    const hasher = this.#hasher;
    const writer = this.#writer;
    writer.reset();
    writeNode(writer, withoutEntries(node));
    hasher.reset();
    hasher.bytes(writer.view());
    this.#log.sum(hasher);
    return hasher.hash();
  }
}

/** The hash of `node` from scratch. With `payloads` "none", payloads count by their length only. */
export function stateHash(node: Node, payloads: Payloads = "full"): Hash {
  const log = new LogHash(payloads);
  log.reset(node.log);
  log.advance();
  return new StateHash(log).of(node);
}

/** Returns the node with an empty log at the same snapshot position. */
export function withoutEntries(node: Node): Node {
  return { ...node, log: Log.after(node.log.snapshot) };
}
