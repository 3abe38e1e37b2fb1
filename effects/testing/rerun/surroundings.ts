// The interface between `rerun` and the host under test.
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Step } from "../../../core/step.ts";

/** What `rerun` gives a host in place of its real disk, network and reducer. After a crash, none of it has an effect. */
export interface Surroundings {
  /** The id of the node. */
  readonly id: number;
  /** The first voters of the cluster. */
  readonly voters: readonly number[];
  /** Call it instead of the reducer's `step`. */
  readonly step: (node: Node, message: Message) => Step;
  /** Survives crashes. Call `set` at the moment when a write becomes durable. */
  readonly store: { get<Value>(key: string): Value | undefined; set(key: string, value: unknown): void };
  /** Await it where the real host waits, as before `store.set`. It resolves when the log shows the result of the wait. */
  delay(): Promise<void>;
  /** Takes each message for a peer, as it is or as the JSON that `peerMessageFor` encodes. */
  send(json: unknown): void;
  /** Takes an error that would stop the host, and fails the test with it. */
  fail(error: unknown): void;
}

/**
 * Gives an input to the host that `rerun` tests, also while that host waits for a write. `SnapshotAvailable` and
 * `Compact` each ask it to take a snapshot and to compact.
 */
export type GiveInput = (input: Message) => unknown;

/** Starts a handwritten host for `rerun`, from what is in its store. It is called again after each crash. */
export type StartHost = (surroundings: Surroundings) => GiveInput | Promise<GiveInput>;
