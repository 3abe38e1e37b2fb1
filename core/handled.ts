// What a message handler takes and returns, and helpers that build its result.
import { O } from "./fp_ts.ts";
import type { Acknowledgement, Fact, Message, Persisted } from "./message.ts";
import type { Node } from "./node.ts";
import type { Effect, FaultReason, Outbox, Persist, RefusedReason } from "./outbox.ts";

/** The messages that all roles handle in the same way. */
type SharedType =
  | "RequestVote"
  | "RequestPreVote"
  | "Persisted"
  | "Applied"
  | "ApplyConfChange"
  | "SnapshotAvailable"
  | "SnapshotUnavailable"
  | "Compact"
  | "LeaseRead"
  | "WitnessedRead"
  | "Resign"
  | "MessageIgnored"
  | Fact["type"];

/** The messages whose handling depends on the node's role. */
export type RoleMessage = Exclude<Message, { readonly type: SharedType }>;

/** A handler's new node and its explicit effects. `deriveEffects` adds those that follow from the change of state. */
export type Handled = readonly [node: Node, effects: Outbox];

/** A result without explicit effects. Derived effects are still added. */
export function noEffects(node: Node): Handled {
  return [node, []];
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
export function persistThen(node: Node, ack: Acknowledgement | null): Persist {
  return {
    type: "Persist",
    hardState: O.none,
    entries: [],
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
  return ack === null ? [] : [ack];
}

function persisted({ term, log, pendingSnapshot }: Node): Persisted {
  const snapshot = O.isSome(pendingSnapshot) ? O.some(pendingSnapshot.value.index) : O.none;
  return { type: "Persisted", term, last: log.last, snapshot };
}
