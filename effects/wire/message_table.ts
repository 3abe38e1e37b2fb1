// The fields of every message. The binary and JSON encodings, hashing, payload redaction and the model checker's
// symmetries are derived from this table.
//
// To add a message, declare it in `core/message.ts`, handle it in `core/step.ts`, `follower.ts`, `candidate.ts` and
// `leader.ts`, list its tag and fields here, and describe it in `effects/describe/describe.ts`. The compiler
// enforces each step.
//
// The most frequent messages also have specialized code. Each such place lists the fields that it handles with
// `HasOnly`, so that it stops compiling when the message gets another one.
import type { Option } from "fp-ts/lib/Option.js";
import type { ConfChange } from "../../core/conf_change.ts";
import type { ConfigurationIds } from "../../core/configuration.ts";
import type { Bytes, Entry, EntryId, NodeId, Proposal } from "../../core/entry.ts";
import type {
  Header,
  HostMessage,
  IgnoreReason,
  Message,
  MessageType,
  PeerMessage,
  Tagged,
} from "../../core/message.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import { Enumeration } from "./enumeration.ts";

/** The value type of each field kind. */
export interface Values {
  /** A non-negative integer. */
  readonly whole: number;
  /** A 64-bit float. */
  readonly real: number;
  readonly node: NodeId;
  readonly boolean: boolean;
  readonly bytes: Bytes;
  readonly position: EntryId;
  readonly entries: readonly Entry[];
  readonly proposals: readonly Proposal[];
  readonly snapshot: Snapshot;
  readonly configuration: ConfigurationIds;
  readonly confChange: ConfChange;
  readonly peerMessage: PeerMessage;
  readonly whyIgnored: IgnoreReason;
  readonly "whole?": Option<number>;
  readonly "position?": Option<EntryId>;
}

/** The kind of a message field. */
export type Kind = keyof Values;

/** The kinds that the messages in an outbox may have. A host has JSON codecs only for these. */
export type SendableKind = Exclude<Kind, "real" | "confChange" | "peerMessage" | "whyIgnored">;

/** The kinds whose values are of type `A`, neither wider nor narrower. */
type KindOf<A> = { readonly [K in Kind]: [A, Values[K]] extends [Values[K], A] ? K : never }[Kind];

/** The optional booleans of `M`. */
type FlagsOf<M> = { readonly [K in keyof M]-?: boolean | undefined extends M[K] ? K : never }[keyof M];

/** The field of `M` that `EXTRAS` lists, if any. */
type ExtraOf<M> = M extends Tagged<infer T extends keyof typeof EXTRAS> ? (typeof EXTRAS)[T] : never;

/** The kind of each field of `M`, excluding `type`, the flags, the extra and `Known`. */
type FieldsOf<M, Known extends PropertyKey = never> = {
  readonly [K in Exclude<keyof M, Known | FlagsOf<M> | ExtraOf<M> | "type">]: KindOf<M[K]>;
};

/** The names of the fields of any member of the union `M`. */
type NamesOf<M> = M extends unknown ? keyof M : never;

/** The name of a field of any message. */
export type FieldName = NamesOf<Message>;

/** The header fields that specialized code handles. They are spelled out, so that `HasOnly` also reports a new one. */
export type HeaderName = "from" | "to" | "term";

/** The flags that `FLAGS` lists for messages of type `T`. */
export type FlagName<T extends keyof typeof FLAGS> = (typeof FLAGS)[T][0 | 1][number];

/**
 * A message that has no fields other than `type` and `Names`. Code that handles fields by name begins with
 * `message satisfies HasOnly<…>`. If that fails to compile, handle the field that the error names, and then list it.
 */
export type HasOnly<Names extends FieldName> =
  & Tagged<MessageType>
  & { readonly [K in Exclude<FieldName, Names | "type">]?: never };

/** Peer message tags start at 1 and host message tags at 64. Tags must be below 128, and never be reused. */
export const MESSAGE_TYPES: Enumeration<MessageType> = /* @__PURE__ */ new Enumeration("message type", {
  Append: 1,
  AppendResponse: 2,
  RequestVote: 5,
  RequestVoteResponse: 6,
  RequestPreVote: 7,
  RequestPreVoteResponse: 8,
  Heartbeat: 3,
  HeartbeatResponse: 4,
  InstallSnapshot: 9,
  TimeoutNow: 10,
  ForwardedPropose: 11,
  ForwardedReadIndex: 12,
  ReadIndexResponse: 13,
  ForwardedTransferLeader: 14,
  CommitNotice: 15,
  Tick: 64,
  Campaign: 65,
  Beat: 66,
  CheckQuorum: 67,
  Propose: 68,
  ReadIndex: 69,
  TransferLeader: 70,
  ForgetLeader: 71,
  Unreachable: 72,
  SnapshotStatus: 73,
  ApplyConfChange: 74,
  Persisted: 75,
  Applied: 76,
  SnapshotAvailable: 77,
  SnapshotUnavailable: 78,
  Compact: 79,
  TimeElapsed: 80,
  PromiseInherited: 81,
  OwnStatus: 82,
  PeerStatus: 83,
  EntriesLost: 84,
  EntriesRecovered: 85,
  ClusterFound: 86,
  TermAnnounced: 87,
  LeaseRead: 88,
  WitnessedRead: 89,
  MessageIgnored: 90,
  Resign: 91,
});

export const IGNORE_REASONS: Enumeration<IgnoreReason> = /* @__PURE__ */ new Enumeration(
  "reason for ignoring a message",
  {
    PeerRefused: 0,
    PeerUnconfirmed: 1,
    Backlog: 2,
    Unexpected: 3,
    DiskFull: 4,
  },
);

/** The fields that every peer message has. */
export const HEADER_FIELDS: FieldsOf<Header> = { from: "node", to: "node", term: "whole" };

/** The non-header fields of each peer message. */
export const PEER_FIELDS: {
  readonly [T in PeerMessage["type"]]: FieldsOf<Extract<PeerMessage, { readonly type: T }>, keyof Header>;
} = {
  Append: { prev: "position", entries: "entries", commit: "whole" },
  AppendResponse: { index: "whole", hint: "position?" },
  RequestVote: { last: "position", transfer: "boolean" },
  RequestVoteResponse: { granted: "boolean" },
  RequestPreVote: { last: "position", transfer: "boolean" },
  RequestPreVoteResponse: { granted: "boolean" },
  Heartbeat: { commit: "whole", read: "whole?" },
  HeartbeatResponse: { read: "whole?" },
  InstallSnapshot: { snapshot: "snapshot" },
  TimeoutNow: {},
  CommitNotice: { committed: "position" },
  ForwardedPropose: { entries: "proposals" },
  ForwardedReadIndex: { context: "bytes" },
  ReadIndexResponse: { context: "bytes", index: "whole" },
  ForwardedTransferLeader: { transferee: "node" },
} satisfies Record<string, Record<string, SendableKind>>;

export const HOST_FIELDS: {
  readonly [T in HostMessage["type"]]: FieldsOf<Extract<HostMessage, { readonly type: T }>>;
} = {
  Tick: { random: "real" },
  Campaign: {},
  Beat: {},
  CheckQuorum: {},
  Propose: { ticket: "whole", entries: "proposals" },
  ReadIndex: { ticket: "whole", context: "bytes" },
  TransferLeader: { ticket: "whole", transferee: "node" },
  Resign: { ticket: "whole" },
  ForgetLeader: {},
  Unreachable: { peer: "node" },
  SnapshotStatus: { peer: "node", arrived: "boolean" },
  ApplyConfChange: { change: "confChange" },
  Persisted: { term: "whole", last: "position", snapshot: "whole?" },
  Applied: { index: "whole" },
  SnapshotAvailable: { index: "whole", term: "whole", configuration: "configuration", data: "bytes" },
  SnapshotUnavailable: {},
  Compact: { index: "whole" },
  TimeElapsed: { ms: "real", suspendedMs: "real" },
  PromiseInherited: { ms: "real" },
  OwnStatus: { corrupt: "boolean", stalled: "boolean", priority: "whole", needsLease: "boolean" },
  PeerStatus: { peer: "node", healthy: "boolean", priority: "whole", promiseMs: "real" },
  EntriesLost: { last: "position" },
  EntriesRecovered: { previous: "position", entries: "entries", commit: "whole" },
  ClusterFound: {},
  TermAnnounced: { term: "whole", ms: "real" },
  LeaseRead: { ticket: "whole", elapsedMs: "real" },
  WitnessedRead: { ticket: "whole", witness: "node", term: "whole" },
  MessageIgnored: { message: "peerMessage", reason: "whyIgnored" },
};

const FIELDS: Readonly<Record<MessageType, Readonly<Record<string, Kind>>>> = { ...PEER_FIELDS, ...HOST_FIELDS };

/** Every message type. With this instead of `MESSAGE_TYPES`, a bundle leaves out the binary format's enumerations. */
export const TYPE_NAMES: readonly MessageType[] = Object.keys(FIELDS) as readonly MessageType[];

/** The non-header fields of a message type with their kinds, in encoding order. */
export function fieldsOf(type: MessageType): Readonly<Record<string, Kind>> {
  return FIELDS[type];
}

/** The flags that every flagged message encodes, and those that were added later. Add a new one to the end of `later`. */
export type FlagNames<Name extends string> = readonly [original: readonly Name[], later: readonly Name[]];

/** Lists that contain every `Name`. `lists` exists only in the type, where it makes the compiler reject fewer names. */
type AllFlagNames<Name extends string> = FlagNames<Name> & { readonly lists?: (name: Name) => void };

function flags<Original extends string, Later extends string = never>(
  original: readonly Original[],
  later: readonly Later[],
): NoInfer<AllFlagNames<Original | Later>> {
  return [original, later];
}

/** The optional booleans of each message that has any. A message without them is encoded as if they did not exist. */
export const FLAGS: {
  readonly [M in Message as [FlagsOf<M>] extends [never] ? never : M["type"]]: AllFlagNames<FlagsOf<M> & string>;
} = {
  Heartbeat: flags(["waivesLease"], ["leaseEndsOnDisconnect"]),
  PromiseInherited: flags(["exact"], []),
  OwnStatus: flags(["waivesLease", "connected"], ["leaseEndsOnDisconnect", "hasLongTimeout"]),
  PeerStatus: flags(["connected"], []),
};

const NO_FLAGS: FlagNames<never> = [[], []];

/** The optional booleans of a message type that is not known statically. */
export function flagsOf(type: MessageType): FlagNames<string> {
  const byType: Partial<Record<MessageType, FlagNames<string>>> = FLAGS;
  return byType[type] ?? NO_FLAGS;
}

/** The optional fields that are not booleans. Each has a prefix in the wire format, for host messages only. */
export type Extra = "among" | "moveReason";

/** The extra of each host message that has one. Any other optional field that is not a boolean fails to compile. */
const EXTRAS = { Resign: "among", OwnStatus: "moveReason", MessageIgnored: "moveReason" } as const;

/** The optional field of this message type that is not a boolean, if it has one. */
export function extraOf(type: MessageType): Extra | undefined {
  const byType: Partial<Record<MessageType, Extra>> = EXTRAS satisfies {
    readonly [T in keyof typeof EXTRAS]: keyof Extract<HostMessage, Tagged<T>>;
  };
  return byType[type];
}

/** Whether messages of this type have the optional string `moveReason`. */
export function mayHaveReason(type: MessageType): boolean {
  return extraOf(type) === "moveReason";
}

/** Whether nodes send each other messages of this type. */
export function isPeerType(type: MessageType): type is PeerMessage["type"] {
  return Object.hasOwn(PEER_FIELDS, type);
}

/** Whether a message is a client request forwarded by the reducer. */
export function isForwarded({ type }: PeerMessage): boolean {
  return type === "ForwardedPropose" || type === "ForwardedReadIndex" || type === "ForwardedTransferLeader";
}
