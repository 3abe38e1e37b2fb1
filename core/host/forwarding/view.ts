// Everything that forwarding knows about Raft. The reducers get it with their inputs, so a model can replace Raft by a log.
import type { Option } from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../entry.ts";
import { O } from "../../fp_ts.ts";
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
  /**
   * Whether proposals must wait. A leader's do while a write is in flight, so that they share the next one, and while it transfers
   * leadership. A follower's do while it sends parts to its leader.
   */
  readonly isBusy: boolean;
  readonly uncommittedEntries: number;
  readonly uncommittedBytes: number;
  readonly electionTick: number;
}

/** What only the shell knows. */
interface HostFacts extends Pick<View, "applied" | "wasMember"> {
  readonly isWriting: boolean;
  readonly isSendingParts: boolean;
}

export function viewOf(node: Node, { applied, isSendingParts, isWriting, wasMember }: HostFacts): View {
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
    isBusy: isLeader ? isWriting || O.isSome(node.own.transfer) : isSendingParts,
    uncommittedEntries: node.log.lastIndex - node.commit,
    uncommittedBytes: isLeader ? node.own.uncommittedSize : 0,
    electionTick: node.options.electionTick,
  };
}
