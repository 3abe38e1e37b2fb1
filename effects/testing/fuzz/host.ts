// The contract between `fuzzRaft` and the implementation that it tests.
import type { Language } from "./describe_renames.ts";

/** What one node gets from {@linkcode fuzzRaft}. After the node's crash, nothing that it calls here has an effect. */
export interface RaftHost {
  /** The node's id, from 1. */
  readonly id: number;
  /** The ids of the other nodes. */
  readonly peers: number[];
  /** Sends a copy of a message. It may be lost, late or duplicated. */
  readonly send: (to: number, message: unknown) => void;
  /** Sends a request, and resolves to what the peer's `receive` returns. Rejects if either is lost. */
  readonly call: <Response>(to: number, request: unknown) => Promise<Response>;
  /** Keeps copies of values across restarts. A write is durable at once. */
  readonly store: {
    readonly get: <Value>(key: string) => Value | undefined;
    readonly set: (key: string, value: unknown) => void;
  };
  /** Simulated time, in milliseconds. */
  readonly clock: {
    readonly now: () => number;
    readonly setTimeout: (callback: () => unknown, ms?: number) => number;
    readonly setInterval: (callback: () => unknown, ms?: number) => number;
    readonly clearTimeout: (timer?: number | null) => void;
    readonly clearInterval: (timer?: number | null) => void;
  };
  /** Returns a seeded number in [0, 1). */
  readonly random: () => number;
  /**
   * Reports that the node applies the command at a log index. Empty entries may be omitted. With the option
   * `exerciseSnapshots`, the command `{ snapshot }` reports a restored snapshot, also after a restart.
   */
  readonly apply: (index: number, command: unknown) => void;
}

/**
 * A running node. Each method may be async.
 *
 * @ignore
 */
export interface FuzzedNode {
  /** Handles a peer's message. For a `call`, returns the response. */
  // deno-lint-ignore no-explicit-any -- only the implementation knows the type of its messages
  receive(message: any, from: number): unknown;
  /** Offers a command. A node that does not lead may ignore it, forward it or throw. */
  propose(command: string): unknown;
  /** Called every `tickMs`. */
  tick?(): unknown;
}

/**
 * A node that is tested with the option `exerciseSnapshots`.
 *
 * @ignore
 */
export interface CompactingNode extends FuzzedNode {
  /** Replaces the log up to `index`, which the node has applied, with a snapshot whose data is `snapshot`. */
  compact(index: number, snapshot: string): unknown;
}

/** An implementation under test. */
export interface Subject {
  /** `fail` ends the run with an error of this node. */
  readonly create: (host: RaftHost, fail: (error: unknown) => void) => FuzzedNode | Promise<FuzzedNode>;
  /** Real I/O that must finish before simulated time continues. */
  readonly pending?: () => Promise<void> | null;
  /** The language in which advice is written. Default: JavaScript. */
  readonly language?: Language;
  /** Whether it has asked for compaction. Final after its first run. */
  readonly wantsSnapshots?: boolean;
  /** Returns what it has printed since the previous call. */
  readonly takeOutput?: () => Promise<string>;
  /** Makes it usable again after `pending` has rejected. */
  readonly reset?: () => Promise<void>;
}

/** A node did not finish a step. Its run is not repeated, because each attempt would wait again. */
export class Hang extends Error {}
