// Byte codes for roles and for errors without fields.
import type { ConfChangeError } from "../../core/conf_change.ts";
import type { RejectReason, RoleName } from "../../core/outbox.ts";
import { Enumeration } from "./enumeration.ts";

export const ROLE_NAMES: Enumeration<RoleName> = new Enumeration("role", {
  follower: 0,
  preCandidate: 1,
  candidate: 2,
  leader: 3,
});

/** Codes for the reducer's rejection reasons. The runtime appends its own. */
export const REJECT_REASON_CODES: { readonly [K in RejectReason]: number } = {
  NoLeader: 0,
  ForwardingDisabled: 1,
  NotAMember: 2,
  TransferInProgress: 3,
  UncommittedSizeExceeded: 4,
  ConfChangePending: 5,
  ConfChangeWhileJoint: 6,
  ConfChangeNotJoint: 7,
  SteppedDown: 8,
  AlreadyLeader: 9,
  AlreadyTransferring: 10,
  TransfereeIsLearner: 11,
  TransfereeUnknown: 12,
  TransferReplaced: 13,
  TransferTimedOut: 14,
};

/** Why a request was rejected. */
export const REJECT_REASONS: Enumeration<RejectReason> = new Enumeration("rejection reason", REJECT_REASON_CODES);

/** Why a configuration change cannot be applied. */
export const CONF_CHANGE_ERRORS: Enumeration<ConfChangeError> = new Enumeration("configuration change error", {
  AlreadyJoint: 0,
  NotJoint: 1,
  NoVoters: 2,
  NoVotersLeft: 3,
  MoreThanOneVoterChanged: 4,
  JointSimpleChange: 5,
  InvalidConfiguration: 6,
  InvalidId: 7,
});
