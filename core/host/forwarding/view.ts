// Everything that forwarding knows about Raft. The reducers get it with their inputs, so a model can replace Raft by a log.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../entry.ts";
import type { Node } from "../../node.ts";

export interface View {
  readonly id: NodeId;
  readonly term: number;
  readonly isLeader: boolean;
  readonly lead: Option<NodeId>;
  readonly members: readonly NodeId[];
  /** Whether any configuration that the node has applied or recovered has included it. */
  readonly wasMember: boolean;
  /** The last entry in the machine. */
  readonly applied: EntryId;
  /** The last entry in the log. */
  readonly last: EntryId;
  /** A leader's proposals wait while a write is in flight, so that they share the next one, and during a transfer. */
  readonly isBusy: boolean;
  readonly uncommittedEntries: number;
  readonly uncommittedBytes: number;
  readonly electionTick: number;
}

export function viewOf(node: Node, applied: EntryId, wasMember: boolean, isWriting: boolean): View {
  const isLeader = node.role === "leader";
  return {
    id: node.id,
    term: node.term,
    isLeader,
    lead: node.lead,
    members: node.configuration.members,
    wasMember,
    applied,
    last: node.log.last,
    isBusy: isLeader && (isWriting || O.isSome(node.own.transfer)),
    uncommittedEntries: node.log.lastIndex - node.commit,
    uncommittedBytes: isLeader ? node.own.uncommittedSize : 0,
    electionTick: node.options.electionTick,
  };
}
