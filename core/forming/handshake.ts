// What two nodes report to each other in a handshake, and what they store about it. `admission.ts` decides on it.
//
// docs/maintainers/forming.md defines the terms, except for these:
// - A *start token* is a random string that a node stores at each start. An old copy of a directory lacks the later
//   ones.
import type { NodeId } from "../entry.ts";
import type { FinalTrial, TrialResult } from "../releases/switching.ts";
import type { RunawayDeclaration } from "../runaways/verdict.ts";
import type { Incarnation } from "./addresses.ts";
import type { Roster } from "./probe.ts";

/** Identifies one history of a log. Indexes and terms are comparable only within a lineage. */
export interface Lineage {
  /** The random cluster id, or null until the first leader has committed one. */
  readonly id: string | null;
  /** Identifies the backup or recovery that the history starts from. Empty if it starts from an empty log. */
  readonly origin: string;
  /** The first term after the latest restore or recovery, or 0 if there was none. */
  readonly epoch: number;
}

/** A node's report about itself. */
export interface Profile {
  /** The highest cluster version that the node supports. */
  readonly version: number;
  /** The application version that the node runs. */
  readonly appVersion: number;
  readonly lineage: Lineage;
  /** Every node of this lineage that has applied this index knows the cluster id. */
  readonly identifiedAt: number;
  /** The index of the last applied entry. */
  readonly applied: number;
  /** Whether the node has never had a log entry or a snapshot. */
  readonly isEmpty: boolean;
  /** Whether the node's cluster record lists the node's current incarnation. */
  readonly isRecorded: boolean;
  /** Whether the node knows that its data directory is an old copy. */
  readonly rolledBack: boolean;
  /** How often the node has started. */
  readonly starts: number;
  /** The tokens of the node's recent starts, newest first. */
  readonly startTokens: readonly string[];
  /** The recipient's start token, if the node has refused that process for a rollback. */
  readonly refusedToken: string | null;
  /** Whether the node's cluster record lists the recipient as removed. */
  readonly recipientRemoved: boolean;
  /** The earliest first start of any member, in Unix milliseconds. */
  readonly foundedAt: number;
  /** The node's term. */
  readonly term: number;
  /** The cluster name, which differs from the recipient's only in a refusal. */
  readonly cluster: string;
  /** Set in an empty founder that waits for an absent one. */
  readonly missesFounders?: boolean;
  /** The cluster size that an ephemeral member expects. Other nodes do not send it. */
  readonly ephemeralExpect?: number;
  /** Only ephemeral members send it, from cluster version 8. */
  readonly presence?: Presence;
  /** Sent to a recipient that is leaving, once the node has stored its removal. */
  readonly roster?: Roster;
  /** Set if the node exchanges marks, the hashes with which replicas compare their states. */
  readonly hasMarks?: boolean;
  /** Sent only if the state machine has versions. */
  readonly machine?: MachineDeclaration;
  /** Sent only if it names a command. */
  readonly runaways?: RunawayDeclaration;
}

/** What any future leader must know from an ephemeral member to choose the voters. */
export interface Presence {
  /** Whether the sender has yet to run for 30 s and read the state. The majority should not depend on it meanwhile. */
  readonly isYoung: boolean;
  /** Set if the sender is young only because it cannot read the state. */
  readonly isLongRunning?: boolean;
  /** Whether the sender is closing, and asks to be removed. */
  readonly isLeaving: boolean;
  /** The members that the sender has not heard for ten seconds. */
  readonly dead: readonly NodeId[];
}

/** A peer's side of a handshake. A peer without a profile is outdated, and so is a custom transport that drops it. */
export interface Handshake {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  /** A random name for the peer's process. */
  readonly session?: string;
  /** The index of the peer's last log entry when its process started. */
  readonly last?: number;
  /** The highest cluster version that the peer supports. */
  readonly version: number;
  /** How often the peer has started, or 0 if it does not report that. */
  readonly starts: number;
  readonly profile?: Profile;
}

/** What a node last saw of a member's data directory. */
export interface KnownPeer {
  readonly incarnation: Incarnation;
  /** A log index at which the member had this incarnation. Replaying earlier records must not replace it. */
  readonly asOf: number;
  /** The session name of the last admitted process, or empty if there was none. */
  readonly session: string;
  /** The start count of that process. */
  readonly starts: number;
  /** The start token of that process. Empty for versions without start tokens. */
  readonly startToken: string;
  /** The cluster version that the process supported, or 0 if there was none. */
  readonly version: number;
  /** The application version of that process. */
  readonly appVersion: number;
  /** The highest index known to be committed and durable on the member. */
  readonly durableIndex: number;
  /** Whether the member was refused for a rollback and has not been admitted since. */
  readonly rolledBack: boolean;
  /** The `hasPassed` of the member's last `MachineDeclaration`. */
  readonly hasPassed?: boolean;
  /** The `expect` that an ephemeral founder declared before it had an id. */
  readonly ephemeralExpect?: number;
}

/** A member of which only the incarnation is known. */
export function knownPeer(incarnation: Incarnation, asOf: number): KnownPeer {
  return {
    incarnation,
    asOf,
    session: "",
    starts: 0,
    startToken: "",
    version: 0,
    appVersion: 0,
    durableIndex: 0,
    rolledBack: false,
  };
}

/** The part of a node's stored metadata that admission depends on. */
export interface Remembered {
  readonly lineage: Lineage;
  /** Every node of this lineage that has applied this index knows the cluster id. */
  readonly identifiedAt: number;
  /** Whether this data directory is known to have lost acknowledged writes. */
  readonly rolledBack: boolean;
  /** One random token per recent start, newest first. An old copy of the directory lacks the later ones. */
  readonly startTokens: readonly string[];
  readonly peers: ReadonlyMap<NodeId, KnownPeer>;
  /** The earliest first start of any member, in Unix milliseconds. Absent in data of older releases, which is older. */
  readonly foundedAt?: number;
}

/** What a node tells its peers about the versions of its machine. */
export interface MachineDeclaration {
  /** The oldest version that its own data needs. */
  readonly oldestNeeded: number;
  /** Whether `migrate` has failed in its last trial. */
  readonly hasFailed: boolean;
  /** The applied index of that failure. */
  readonly failedAt?: number;
  /** Whether its rehearsal of `migrate` has passed. */
  readonly hasPassed?: boolean;
  /** The names of the fields of its newest commands, until the switch. Without them, any name may be one. */
  readonly fields?: readonly string[];
  /** Set by a leader from its final trial of `migrate` until the switch. */
  readonly trial?: FinalTrial;
  /** Set by a follower that has run such a trial. */
  readonly result?: TrialResult;
  /** Set if it has the option `release: "manual"`. */
  readonly isManual?: boolean;
  /** Set while a call of `release` is pending on it. */
  readonly requestsSwitch?: boolean;
}
