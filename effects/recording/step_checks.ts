// The checksums that let a replay find the first diverging step. There are two hash chains, over outboxes and over
// state digests. Each step records 16 bits of both, and each batch records them in full.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Node } from "../../core/node.ts";
import type { Outbox } from "../../core/outbox.ts";
import { type Hash, Hasher } from "../wire/hash.ts";
import { LogHash } from "./log_hash.ts";
import { OutboxHash } from "./outbox_hash.ts";
import type { Payloads } from "../wire/payload.ts";
import { StateDigest } from "./state_digest.ts";
import { StateHash } from "./state_hash.ts";

/** The hashes after a batch of steps. */
export interface Hashes {
  /** The chain over all outboxes since the last keyframe. */
  readonly outboxes: Hash;
  /** The chain over all state digests since the last keyframe. */
  readonly states: Hash;
  /** The hash of the complete state; none while the log is still being hashed after startup. */
  readonly state: Option<Hash>;
}

/** Computes checksums and hashes, identically for recording and replay. */
export class StepChecks {
  readonly #log: LogHash;
  readonly #outboxes = new Hasher();
  readonly #states = new Hasher();
  readonly #outboxHash: OutboxHash;
  readonly #digest: StateDigest;
  readonly #stateHash: StateHash;

  /** With `payloads` "none", only the length of each payload is hashed. */
  constructor(payloads: Payloads) {
    this.#log = new LogHash(payloads);
    this.#outboxHash = new OutboxHash(this.#log, payloads);
    this.#digest = new StateDigest(this.#log);
    this.#stateHash = new StateHash(this.#log);
  }

  /** Whether the whole log is hashed, which the hash of the complete state requires. */
  get complete(): boolean {
    return this.#log.complete;
  }

  /** Hashes up to `count` more entries or `bytes` of payload (default: all). Returns whether the log is complete. */
  advance(count?: number, bytes?: number): boolean {
    return this.#log.advance(count, bytes);
  }

  /** Starts from a new state. Call {@linkcode advance} to hash its log. */
  begin(node: Node): void {
    this.#log.reset(node.log);
    this.restart();
  }

  /** Resets both chains, keeping the log hash. */
  restart(): void {
    this.#outboxes.reset();
    this.#states.reset();
    this.#log.restart();
    this.#digest.restart();
  }

  /** Adds a step's outcome and returns its checksum: 16 bits of the state chain, then 16 bits of the outbox chain. */
  step(after: Node, outbox: Outbox): number {
    this.#log.follow(after.log);
    this.#outboxHash.outbox(this.#outboxes, outbox);
    this.#digest.state(this.#states, after);
    return ((this.#states.check() << 16) | this.#outboxes.check()) >>> 0;
  }

  /** Returns the full hashes. `node` is the state after the last step. */
  hashes(node: Node): Hashes {
    return {
      outboxes: this.#outboxes.hash(),
      states: this.#states.hash(),
      state: this.#log.complete ? O.some(this.#stateHash.of(node)) : O.none,
    };
  }
}
