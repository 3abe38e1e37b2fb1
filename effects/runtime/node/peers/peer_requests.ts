// The requests that nodes send each other outside the Raft protocol, and the response to each. Most go from a follower
// to the leader. `peer_codec.ts` encodes them, and `peer_rpc.ts` sends them.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes, EntryId, NodeId, Proposal } from "../../../../core/entry.ts";
import type { MemberErasure } from "../../../../core/erasure/members.ts";
import type { Tagged } from "../../../../core/message.ts";
import type { Address } from "../../storage/storage.ts";
import type { ClientAddresses, MemberChanges, WhyRejected } from "../contract/raft_node.ts";
import type { ProbeReport } from "./probe_report.ts";

/** Asks to append entries to the log. */
export interface ProposeRequest extends Tagged<"Propose"> {
  /** The leader's term as known to the sender. The request is rejected in any other term. */
  readonly term: number;
  readonly proposals: readonly Proposal[];
}

/** A follower's statement that it was still in `term` after its reads had started. */
export interface TermWitness {
  readonly id: NodeId;
  readonly term: number;
}

/** Asks for a read index. */
export interface ReadRequest extends Tagged<"ReadPoint"> {
  /** The sender and its term. */
  readonly witness?: TermWitness;
}

/** Asks for a timestamp of at least `time`, because a read has found something due. */
export interface AdvanceTimeRequest extends Tagged<"AdvanceTime"> {
  readonly time: number;
}

/** Carries `bytes` of padding to any node and back, so that the sender can time a link in both directions. */
export interface SpeedTestRequest extends Tagged<"SpeedTest"> {
  readonly bytes: number;
}

export interface Reasoned {
  /** A `MoveReason`, possibly of a later release. Requires cluster version 7. */
  readonly reason?: string;
}

/** The leader of `term` is about to be replaced, by `to` or by the winner of an election. */
export interface Move extends Required<Reasoned> {
  readonly term: number;
  readonly to: Option<NodeId>;
}

/** Announces a move to any node. */
export type MoveRequest = Tagged<"Move"> & Move;

/** Asks a follower to stop listening to the slow leader of `term`, as the sender does. */
export interface IgnoreLeaderRequest extends Tagged<"IgnoreLeader">, Reasoned {
  readonly term: number;
}

/** Asks for a leadership transfer, to `to` or to the best available voter. */
export interface TransferRequest extends Tagged<"Transfer">, Reasoned {
  readonly to: Option<NodeId>;
  /** The other voters that are about to be removed. Requires `reason` and cluster version 8. */
  readonly removed?: readonly NodeId[];
}

/** Asks to change the membership. */
export interface MembersRequest extends Tagged<"Members"> {
  readonly changes: MemberChanges;
}

/** Reports a member's new peer address. */
export interface MovedRequest extends Tagged<"Moved"> {
  readonly id: NodeId;
  readonly address: Address;
}

/** Asks any node for its date and its last committed, durable index. */
export type DateRequest = Tagged<"Date">;

/** Like `Date`, but the response also carries a {@linkcode ProbeReport}. */
export type ProbeRequest = Tagged<"Probe">;

/** Asks to set the log time back to the majority's date. */
export type ResetTimeRequest = Tagged<"ResetTime">;

/** Announces the sender's client addresses to any node. */
export interface ClientsRequest extends Tagged<"Clients"> {
  readonly id: NodeId;
  readonly addresses: ClientAddresses;
}

/** Sends any peer the sender's current profile (`metadata.ts`). */
export interface ProfileRequest extends Tagged<"Profile"> {
  readonly profile: string;
}

/** Asks the servers of any node about something that only they know (`questions.ts`). */
export interface QuestionRequest extends Tagged<"Question"> {
  readonly question: Bytes;
}

/** Asks any node how far it has erased its files. */
export type ErasureRequest = Tagged<"Erasure">;

export type PeerRequest =
  | ErasureRequest
  | QuestionRequest
  | ProposeRequest
  | ReadRequest
  | AdvanceTimeRequest
  | SpeedTestRequest
  | IgnoreLeaderRequest
  | TransferRequest
  | MoveRequest
  | MembersRequest
  | MovedRequest
  | DateRequest
  | ProfileRequest
  | ProbeRequest
  | ResetTimeRequest
  | ClientsRequest;

/** The successful response to each type of request. */
export interface PeerResponses {
  /** The position of the first entry. */
  readonly Propose: EntryId;
  readonly ReadPoint: ReadPoint;
  readonly AdvanceTime: null;
  /** The size of the padding that the response carries. */
  readonly SpeedTest: number;
  readonly IgnoreLeader: null;
  readonly Move: null;
  /** The new leader. */
  readonly Transfer: NodeId;
  /** The leader's applied index after the change. */
  readonly Members: number;
  /** The leader's applied index after the change. */
  readonly Moved: number;
  readonly Date: ProbeResponse;
  readonly Probe: ProbeResponse;
  /** The position of the timestamp. */
  readonly ResetTime: EntryId;
  readonly Clients: null;
  readonly Profile: null;
  readonly Question: Bytes;
  readonly Erasure: MemberErasure;
}

/** The response to a request of type `T`, or why the request was rejected. */
export type PeerResult<T extends PeerRequest["type"]> = Either<WhyRejected, PeerResponses[T]>;

/** What a node must reach before it serves a read. */
export interface ReadPoint {
  /** The read index. */
  readonly index: number;
  /** The log time by which everything due must have expired, or 0 if the leader knows that it has. */
  readonly time: number;
}

/** A peer's clock and progress. */
export interface ProbeResponse {
  readonly date: number;
  /** The last index that is both committed and durable on the peer. */
  readonly durableIndex: number;
  /** Absent in the response to `Date`. */
  readonly report?: ProbeReport;
}

/** Identifies a request, even across restarts of its sender. */
export interface RequestId {
  /** A random name for the sending process, whose counter starts at 1. */
  readonly run: string;
  readonly counter: number;
}
