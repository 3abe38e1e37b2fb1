// Coverage of the reducer by a batch of simulations: which message types were handled in which roles. Every such pair
// should occur, unless it is listed here as rare or unreachable. An unreachable pair that does occur is reported too.
import type { MessageType } from "../../../../core/message.ts";
import type { RoleName } from "../../../../core/outbox.ts";
import { MESSAGE_TYPES as TAGS } from "../../../wire/message_table.ts";
import type { Pair, Tally } from "./outcome.ts";

export const ROLES: readonly RoleName[] = ["follower", "preCandidate", "candidate", "leader"];

/** Why a pair is exempt from required coverage. */
interface Exemption {
  /** True if the pair is unreachable, false if it is only rare. */
  readonly isUnreachable: boolean;
  readonly reason: string;
}

/** The roles in which a message is exempt from required coverage. */
type ExemptRoles = Readonly<Partial<Record<RoleName, Exemption>>>;

/** Marks a message as unreachable in every role. */
function unreachable(reason: string): ExemptRoles {
  const exemption = { isUnreachable: true, reason };
  return { follower: exemption, preCandidate: exemption, candidate: exemption, leader: exemption };
}

/** Marks a message as rare in these roles. */
function rare(reason: string, ...roles: readonly RoleName[]): ExemptRoles {
  return Object.fromEntries(roles.map((role) => [role, { isUnreachable: false, reason }]));
}

const AT_STARTUP = "only some starts report this, before the node has left the follower role";
const NO_FORWARDING = "the runtime forwards client requests itself, outside the reducer";
const REPLACED_BY_TICKS = "only tests send this message; running nodes use ticks";
const LATE_RESPONSE = "a response arrives after the leader has stepped down and its election timeout has passed";
const LATE_SNAPSHOT = "a snapshot arrives when its receiver no longer follows the sender";
const LATE_WORK = "the node's election timeout fires before the host completes its work";

/** The exempt pairs. Peer messages can be delayed, so they can reach every role. */
const EXEMPT_PAIRS: Readonly<Partial<Record<MessageType, ExemptRoles>>> = {
  AppendResponse: rare(LATE_RESPONSE, "preCandidate", "candidate"),
  RequestVoteResponse: rare(
    "a vote arrives after the candidate has timed out and started a new pre-vote",
    "preCandidate",
  ),
  HeartbeatResponse: rare(LATE_RESPONSE, "candidate"),
  InstallSnapshot: rare(LATE_SNAPSHOT, "preCandidate", "candidate", "leader"),
  TimeoutNow: rare("the transfer target is already campaigning", "preCandidate", "candidate", "leader"),
  CommitNotice: rare("a vote is refused during a membership change", ...ROLES),
  ForwardedPropose: unreachable(NO_FORWARDING),
  ForwardedReadIndex: unreachable(NO_FORWARDING),
  ReadIndexResponse: unreachable(NO_FORWARDING),
  ForwardedTransferLeader: unreachable(NO_FORWARDING),
  Campaign: unreachable(REPLACED_BY_TICKS),
  Beat: rare("a leader steps down just as a peer connects", "follower", "preCandidate", "candidate"),
  CheckQuorum: unreachable(REPLACED_BY_TICKS),
  Propose: rare("a forwarded batch arrives after its leader has stepped down and campaigns again", "candidate"),
  ReadIndex: {
    ...rare("a leader steps down just as it requests a read index", "follower", "preCandidate"),
    candidate: {
      isUnreachable: true,
      reason: "only a leader requests a read index, and it cannot become a candidate at the same instant",
    },
  },
  TransferLeader: rare(
    "the operator sends the request to a node that is no longer the leader",
    "follower",
    "preCandidate",
    "candidate",
  ),
  Resign: rare("the request reaches a node that is no longer the leader", "follower", "preCandidate", "candidate"),
  PromiseInherited: rare(AT_STARTUP, ...ROLES),
  EntriesLost: rare(AT_STARTUP, ...ROLES),
  EntriesRecovered: rare("a damaged log is repaired from a peer", ...ROLES),
  ClusterFound: rare("an empty node meets a running cluster", ...ROLES),
  TermAnnounced: rare("a peer was restored from a backup", ...ROLES),
  OwnStatus: rare("the node's condition changes", ...ROLES),
  PeerStatus: rare("a peer's condition changes", ...ROLES),
  LeaseRead: rare("only a leader with `leaseReads` asks", ...ROLES),
  WitnessedRead: rare("only a leader asks", ...ROLES),
  MessageIgnored: rare("the inbound gate keeps a message from the reducer", ...ROLES),
  ForgetLeader: rare("a follower begins to ignore a slow leader", ...ROLES),
  SnapshotStatus: rare(LATE_WORK, "follower", "preCandidate", "candidate"),
  ApplyConfChange: rare(LATE_WORK, "preCandidate", "candidate"),
  Persisted: rare(LATE_WORK, "preCandidate", "candidate"),
  Applied: rare(LATE_WORK, "preCandidate", "candidate"),
  SnapshotAvailable: rare(LATE_WORK, "preCandidate", "candidate"),
  SnapshotUnavailable: rare(LATE_WORK, "preCandidate", "candidate"),
  Compact: rare(LATE_WORK, "preCandidate", "candidate"),
};

/** All message types, peer messages first. */
export const MESSAGE_TYPES: readonly MessageType[] = TAGS.names;

/** Why a node in `role` never handles a message of `type`, or null if it can. */
export function whyUnreachable(type: MessageType, role: RoleName): string | null {
  const exemption = EXEMPT_PAIRS[type]?.[role];
  return exemption?.isUnreachable ? exemption.reason : null;
}

/** Why a node in `role` rarely handles a message of `type`, or null if the pair is common or unreachable. */
export function whyRare(type: MessageType, role: RoleName): string | null {
  const exemption = EXEMPT_PAIRS[type]?.[role];
  return exemption === undefined || exemption.isUnreachable ? null : exemption.reason;
}

/** The pairs that occurred although they are listed as unreachable. */
export function unexpectedPairs(coverage: Tally["coverage"]): readonly Pair[] {
  return MESSAGE_TYPES.flatMap((type) =>
    ROLES.flatMap((role): readonly Pair[] => {
      const pair: Pair = `${type} ${role}`;
      return whyUnreachable(type, role) !== null && (coverage[pair] ?? 0) > 0 ? [pair] : [];
    })
  );
}

/** The pairs that did not occur, split into required (`missing`) and `rare`. */
export function missingPairs(
  coverage: Tally["coverage"],
): { readonly missing: readonly Pair[]; readonly rare: readonly Pair[] } {
  const missing: Pair[] = [];
  const rare: Pair[] = [];
  for (const type of MESSAGE_TYPES) {
    for (const role of ROLES) {
      if (whyUnreachable(type, role) !== null || (coverage[`${type} ${role}`] ?? 0) > 0) continue;
      (whyRare(type, role) === null ? missing : rare).push(`${type} ${role}`);
    }
  }
  return { missing, rare };
}
