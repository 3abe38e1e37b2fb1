// Encodes the reasons in effects. Refusals and faults quote invalid input, so their numbers are encoded as floats.
import type { FaultReason, RefusedReason, RoleChangeReason } from "../../core/outbox.ts";
import { FLOAT64, union, type UnionCodec, VARINT } from "./codec.ts";
import { Enumeration } from "./enumeration.ts";
import { MESSAGE_TYPES } from "./message_table.ts";
import { CONF_CHANGE_ERRORS } from "./names.ts";

/** Why a node's role, term or leader changed. */
export const ROLE_CHANGE_REASON: UnionCodec<RoleChangeReason> = union<RoleChangeReason>(
  new Enumeration("role change reason", {
    ElectionTimeout: 0,
    CampaignRequested: 1,
    TransferRequested: 2,
    PreVoteWon: 3,
    ElectionWon: 4,
    ElectionLost: 5,
    HigherTerm: 6,
    LeaderFound: 7,
    LeaderForgotten: 8,
    QuorumInactive: 9,
    RemovedFromConfiguration: 10,
    Barred: 11,
  }),
  {
    ElectionTimeout: {},
    CampaignRequested: {},
    TransferRequested: { by: VARINT },
    PreVoteWon: {},
    ElectionWon: {},
    ElectionLost: {},
    HigherTerm: { from: VARINT, message: MESSAGE_TYPES },
    LeaderFound: { leader: VARINT },
    LeaderForgotten: {},
    QuorumInactive: {},
    RemovedFromConfiguration: {},
    Barred: {},
  },
);

/** Why the reducer refused a message as invalid. */
export const REFUSED_REASON: UnionCodec<RefusedReason> = union<RefusedReason>(
  new Enumeration("refusal reason", {
    CommitBeyondLog: 0,
    ConflictWithCommitted: 1,
    NotAWholeNumber: 2,
    RandomOutOfRange: 3,
    EntriesOutOfOrder: 4,
    EmptyProposal: 5,
    UnreadableConfChange: 6,
    TermMissing: 7,
    TermOnForwarded: 8,
    FromItself: 9,
    NotAMember: 10,
    ReadNeverAsked: 11,
    NothingToSend: 12,
    InvalidSnapshot: 13,
    PayloadNotBytes: 14,
    NotADuration: 15,
    UnknownMessage: 16,
  }),
  {
    CommitBeyondLog: { commit: FLOAT64, last: FLOAT64 },
    ConflictWithCommitted: { index: FLOAT64 },
    NotAWholeNumber: {},
    RandomOutOfRange: {},
    EntriesOutOfOrder: {},
    EmptyProposal: {},
    UnreadableConfChange: {},
    TermMissing: {},
    TermOnForwarded: {},
    FromItself: {},
    NotAMember: {},
    ReadNeverAsked: { position: FLOAT64 },
    NothingToSend: { to: FLOAT64 },
    PayloadNotBytes: {},
    NotADuration: {},
    UnknownMessage: {},
    InvalidSnapshot: { error: CONF_CHANGE_ERRORS },
  },
);

/** Why the reducer found its own state inconsistent. */
export const FAULT_REASON: UnionCodec<FaultReason> = union<FaultReason>(
  new Enumeration("fault reason", {
    CommitBeyondLog: 0,
    AppliedOutOfRange: 1,
    PersistedFromTheFuture: 2,
    CompactBeyondApplied: 3,
    CompactBeyondSnapshot: 4,
    ConfChangeNotApplicable: 5,
  }),
  {
    CommitBeyondLog: { commit: FLOAT64, last: FLOAT64 },
    AppliedOutOfRange: { index: FLOAT64, applied: FLOAT64, commit: FLOAT64 },
    PersistedFromTheFuture: { term: FLOAT64 },
    CompactBeyondApplied: { index: FLOAT64, applied: FLOAT64 },
    CompactBeyondSnapshot: { index: FLOAT64 },
    ConfChangeNotApplicable: { error: CONF_CHANGE_ERRORS },
  },
);
