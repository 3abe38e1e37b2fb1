// The types that describe one transition of a host.
import type { ConfigurationIds } from "../../../core/configuration.ts";
import type { Entry, EntryId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Options } from "../../../core/options.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { start as startNode } from "../../../core/start.ts";
import { type Step, step as production } from "../../../core/step.ts";
import type { Violation } from "../../checks/invariants/mod.ts";
import type { Host } from "../../host/pure_host.ts";

/** The functions under test. */
export interface Reducer {
  /** The reducer. */
  readonly step: (before: Node, message: Message) => Step;
  /** Starts a node from its durable state. */
  readonly start: typeof startNode;
}

export const PRODUCTION_REDUCER: Reducer = { step: production, start: startNode };

/** The reducer, settings and I/O behavior of the explored hosts. */
export interface HostRules extends Reducer {
  /** The number of initial voters, with IDs 1 to `nodes`. */
  readonly nodes: number;
  readonly settings: readonly Options[];
  /** Whether writes become durable only on a `flush` input. */
  readonly delayedWrites: boolean;
  /** Whether committed entries are applied only on an `apply` input. */
  readonly delayedApplies: boolean;
  /** Whether hosts report `leaseEndsOnDisconnect` at first. */
  readonly hasShortPromises?: boolean;
  /** Whether hosts report `hasLongTimeout`. */
  readonly hasLongTimeout?: boolean;
  /** Keeps tick counters instead of normalizing them. Used for traces, where states are not compared. */
  readonly keepsCounters?: boolean;
}

/** A read that was answered. */
export interface ReadAnswer {
  readonly number: number;
  readonly index: number;
}

/** Entries that a node committed in one step. */
export interface Committed {
  /** The node's current term. */
  readonly term: number;
  /** The entries, or only index and term for those that a snapshot covers. */
  readonly entries: readonly (Entry | EntryId)[];
  /** The applied configuration of the node. */
  readonly configuration: ConfigurationIds;
  /** Whether the node is the leader. */
  readonly leads: boolean;
}

/** A state machine operation: applying entries or restoring a snapshot. */
export type MachineOperation =
  | { readonly type: "restore"; readonly at: EntryId }
  | { readonly type: "apply"; readonly after: EntryId; readonly entries: readonly Entry[] };

/** The result of applying one input to a host. */
export interface HostOutcome {
  readonly host: Host;
  readonly sent: readonly PeerMessage[];
  /** The term in which the node became leader during this transition, or 0 if it did not. */
  readonly elected: number;
  readonly committed: readonly Committed[];
  readonly reads: readonly ReadAnswer[];
  readonly applied: readonly MachineOperation[];
  /** The invariant violation, if any. */
  readonly violation: Violation | null;
}

/** Called after every reducer step. */
export type StepListener = (message: Message, after: Node, outbox: Outbox) => void;
