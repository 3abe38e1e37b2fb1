// Why a process waits, is not added, fails to start or stops. The shell turns each reason into a sentence for the operator.
//
// docs/maintainers/forming.md defines the terms.
import type { NodeId } from "../entry.ts";
import type { Address, Founders } from "./addresses.ts";

/** Why an empty process has no id yet. */
export type WhyWaiting = WhyNotFounded | WhyNotJoined;

/** Why the processes at the configured addresses have not founded a cluster. `founding.ts` and `candidates.ts` have the conditions. */
export type WhyNotFounded =
  | { readonly type: "FounderSilent"; readonly address: Address; readonly founderCount: number }
  | { readonly type: "AddressIsShared"; readonly address: Address }
  | { readonly type: "AddressLeadsElsewhere"; readonly address: Address; readonly advertised: Address }
  | { readonly type: "DifferentList"; readonly address: Address }
  | { readonly type: "SilentUnderName"; readonly address: Address; readonly name: Address }
  | { readonly type: "ProposedFounderSilent"; readonly address: Address }
  | TooFewNodes
  | { readonly type: "DifferentName"; readonly address: Address }
  | { readonly type: "NotFoundByFounder"; readonly address: Address; readonly name: Address }
  | { readonly type: "AdvertisedTwice"; readonly address: Address }
  | { readonly type: "FounderMetCluster"; readonly address: Address }
  | { readonly type: "AwaitsVisit" }
  | { readonly type: "CallerSilent"; readonly address: Address }
  | { readonly type: "NodeListedTwice" }
  | { readonly type: "NotAFounder" }
  | { readonly type: "ProposalsDiffer" };

interface TooFewNodes {
  readonly type: "TooFewNodes";
  readonly name: Address;
  readonly count: number;
  readonly expect: number;
  readonly isDefault: boolean;
}

/** Why a cluster that has answered has not added this process. `choice.ts` has the condition for each reason. */
export type WhyNotJoined =
  | { readonly type: "UnlistedCluster"; readonly address: Address; readonly founders: Founders }
  | { readonly type: "TwoClusters"; readonly address: Address; readonly other: Address }
  | { readonly type: "MayBeForeign"; readonly address: Address; readonly name: Address }
  | { readonly type: "OwnAddressUnknown" }
  | { readonly type: "NoLeader"; readonly member: Address; readonly isEphemeral: boolean }
  /** The leader's `Objection`, as its release has worded it. */
  | { readonly type: "LeaderObjects"; readonly text: string }
  | { readonly type: "NotAddedYet"; readonly address: Address };

/** Why a leader does not add a process. */
export type Objection =
  | { readonly type: "Outdated"; readonly gap: VersionGap }
  | { readonly type: "NotFoundUnderName"; readonly name: Address }
  | { readonly type: "Unreachable"; readonly address: Address }
  | { readonly type: "AddressInUse"; readonly address: Address; readonly id: NodeId }
  | { readonly type: "MemberMayHaveMoved"; readonly address: Address; readonly id: NodeId };

/** A version that is lower than the cluster requires. */
export interface VersionGap {
  readonly kind: "cluster" | "application";
  readonly actual: number;
  readonly required: number;
}

export type WhyStartFails =
  | { readonly type: "Outdated"; readonly address: Address; readonly gap: VersionGap }
  | { readonly type: "JoinTimedOut"; readonly id: NodeId; readonly isAppended: boolean; readonly last: WhyWaiting }
  /** The shell has reported or stored the `message`. */
  | { readonly type: "Misplaced" | "CannotSearch" | "GaveWay"; readonly message: string };

/** Why a running node stops itself. */
export type WhyStopped =
  | { readonly type: "LostData" }
  | { readonly type: "OldCopy" }
  | { readonly type: "Copied"; readonly address: Address }
  | { readonly type: "Outdated"; readonly gap: VersionGap }
  | { readonly type: "GivesWay"; readonly to: Address; readonly acknowledged: number }
  | { readonly type: "Readmitted"; readonly newId: NodeId };
