// Finds out when every member can read the named fields of an array, which would stop a host of 0.16.0.
//
// Only later hosts send the field `keepsFields`. It is false until a leader has heard it from every member, and then true for
// good. A new cluster knows that at its first election, because every founder takes part in it.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { WholeMessage } from "./shell_messages.ts";

/** Leaving the field out of the other messages keeps them short. */
const CARRIERS: ReadonlySet<string> = new Set([
  "Heartbeat",
  "HeartbeatResponse",
  "RequestVote",
  "RequestVoteResponse",
]);

export class ArrayFields {
  /** Whether commands and snapshots may have such fields. The hard state stores it. */
  areKept: boolean;
  /** The nodes that have sent the field since this host has started. */
  readonly #readers = new Set<NodeId>();

  constructor(areKept: boolean) {
    this.areKept = areKept;
  }

  /** The value of the field in an outgoing message, or undefined if it has none. */
  fieldFor(message: WholeMessage): boolean | undefined {
    // With `forward`, a follower proposes as soon as it has the first entry.
    const isFirstAppend = message.type === "Append" && message.prev.index === 0;
    return isFirstAppend || CARRIERS.has(message.type) ? this.areKept : undefined;
  }

  heard(from: NodeId, keepsFields: boolean | undefined): void {
    if (this.areKept || keepsFields === undefined) return;
    this.#readers.add(from);
    this.areKept = keepsFields;
  }

  /** Call after each step. A leader knows the members once it has applied the entries of earlier terms. */
  review({ applied, configuration, id, log, role, term }: Node): void {
    if (this.areKept || role !== "leader") return;
    const knowsMembers = log.termAt(applied) === term || log.lastIndex === 1;
    this.areKept = knowsMembers && configuration.members.every((member) => member === id || this.#readers.has(member));
  }
}
