/**
 * The result of a message handler, and helpers that build it.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Draft } from "./draft.ts";
import { NO_ENTRIES, ORIGIN } from "./entry.ts";
import type { Acknowledgement, Persisted } from "./message.ts";
import type { Node } from "./node.ts";
import { type Effect, type FaultReason, NO_EFFECTS, type Outbox, type Persist, type RefusedReason } from "./outbox.ts";

/** A handler's new node and effects. `deriveEffects` completes the pair, and a leading `Persist`, in place. */
export type Handled = [node: Node, effects: Outbox];

/** An empty outbox that marks a step with nothing to persist, apply or report. Compared by identity. */
export const ONLY_VOLATILE: Outbox = NO_EFFECTS.slice();

/** An empty outbox that marks a step in which only `stable` advanced. Compared by identity. */
export const ONLY_STABLE: Outbox = NO_EFFECTS.slice();

/** A result without explicit effects. Derived effects are still added. */
export function noEffects(node: Node): Handled {
  return [node, NO_EFFECTS];
}

/** A result in which only timers or peer progress changed, so deriving effects can be skipped. */
export function volatileChange(node: Node): Handled {
  return [node, ONLY_VOLATILE];
}

/** A result with one effect. */
export function withEffect(node: Node, effect: Effect): Handled {
  return [node, [effect]];
}

/** A result that sends `ack` once the node's state is durable. */
export function ackWhenDurable(node: Node, ack: Acknowledgement): Handled {
  return [node, [persistThen(node, ack)]];
}

/** Refuses a message that no correct sender could have produced. */
export function refuse(node: Node, reason: RefusedReason): Handled {
  return [node, [{ type: "Refused", reason }]];
}

/** Reports a message that contradicts this node's durable state. */
export function fault(node: Node, reason: FaultReason): Handled {
  return [node, [{ type: "Fault", reason }]];
}

/** Creates an empty `Persist` that releases `ack`. `deriveEffects` fills in the data to write. */
export function persistThen(node: Node, ack: Acknowledgement | null): Draft<Persist> {
  return {
    type: "Persist",
    hardState: O.none,
    entries: NO_ENTRIES,
    snapshot: O.none,
    sync: false,
    then: messagesAfterWrite(node, ack),
  };
}

// While any state is unstable, every write requests a `Persisted`, because an earlier one may be ignored as stale.
function messagesAfterWrite(node: Node, ack: Acknowledgement | null): Persist["then"] {
  if (node.stable < node.log.lastIndex || O.isSome(node.pendingSnapshot)) {
    return ack === null ? [persisted(node)] : [ack, persisted(node)];
  }
  return ack === null ? NO_MESSAGES : [ack];
}

function persisted({ term, log, pendingSnapshot }: Node): Persisted {
  const snapshot = O.isSome(pendingSnapshot) ? O.some(pendingSnapshot.value.index) : O.none;
  return { type: "Persisted", term, last: log.last, snapshot };
}

const ANY_REPORT: Persisted = { type: "Persisted", term: 0, last: ORIGIN, snapshot: O.none };

// Sliced for the same reason as NO_ENTRIES.
const NO_MESSAGES: Persist["then"] = [ANY_REPORT].slice(1);
