// Cluster membership: voters and learners (§6).
import { type NodeId, NONE } from "./entry.ts";

/** The voters and learners of a cluster. A configuration is joint while `votersOutgoing` is not empty. */
export interface ConfigurationIds {
  /** The voters. In a joint configuration, the new voters (C_new). */
  readonly voters: readonly NodeId[];
  /** The old voters of a joint configuration (C_old), otherwise empty. */
  readonly votersOutgoing: readonly NodeId[];
  /** Members that receive the log but do not vote (thesis §4.2.1). */
  readonly learners: readonly NodeId[];
  /** Outgoing voters that become learners when joint consensus ends. */
  readonly learnersNext: readonly NodeId[];
  /** Whether the leader itself proposes to leave the joint configuration. */
  readonly autoLeave: boolean;
}

/** A configuration in canonical form: sorted lists, plus derived lookup tables. */
export interface Configuration extends ConfigurationIds {
  /** All voters and learners. Per-member arrays, such as the leader's progress, use this order. */
  readonly members: readonly NodeId[];
  /** The positions of `voters` in `members`. */
  readonly incoming: readonly number[];
  /** The positions of `votersOutgoing` in `members`. */
  readonly outgoing: readonly number[];
}

/**
 * The empty configuration.
 *
 * @category Reducer membership
 */
export const NO_MEMBERS: ConfigurationIds = /* @__PURE__ */ Object.freeze({
  voters: NONE,
  votersOutgoing: NONE,
  learners: NONE,
  learnersNext: NONE,
  autoLeave: false,
});

/**
 * A configuration with only these voters. An id that is repeated counts once.
 *
 * @category Reducer membership
 */
export function ofVoters(...voters: readonly NodeId[]): Configuration {
  return configuration({ ...NO_MEMBERS, voters: [...new Set(voters)] });
}

/**
 * Converts `ids` to canonical form.
 *
 * @category Reducer membership
 */
export function configuration(ids: ConfigurationIds): Configuration {
  const voters = ascending(ids.voters);
  const votersOutgoing = ascending(ids.votersOutgoing);
  const learners = ascending(ids.learners);
  const learnersNext = ascending(ids.learnersNext);
  const members = ascending([...new Set([...voters, ...votersOutgoing, ...learners])]);
  return {
    voters,
    votersOutgoing,
    learners,
    learnersNext,
    autoLeave: ids.autoLeave,
    members,
    incoming: voters.map((id) => members.indexOf(id)),
    outgoing: votersOutgoing.map((id) => members.indexOf(id)),
  };
}

/** The position of `id` in `members`, or -1. */
export function positionOf(configuration: Configuration, id: NodeId): number {
  return configuration.members.indexOf(id);
}

/**
 * Whether `id` is a member that does not vote.
 *
 * @category Reducer membership
 */
export function isLearner(configuration: ConfigurationIds, id: NodeId): boolean {
  return configuration.learners.includes(id);
}

/**
 * Whether `id` is an incoming or outgoing voter.
 *
 * @category Reducer membership
 */
export function isVoter(configuration: ConfigurationIds, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.votersOutgoing.includes(id);
}

/**
 * Whether the configuration is in joint consensus.
 *
 * @category Reducer membership
 */
export function isJoint(configuration: ConfigurationIds): boolean {
  return configuration.votersOutgoing.length > 0;
}

/**
 * Whether the configuration has exactly one voter and is not joint.
 *
 * @category Reducer membership
 */
export function isSingleton(configuration: ConfigurationIds): boolean {
  return configuration.voters.length === 1 && !isJoint(configuration);
}

/** Whether two configurations are equal, ignoring the order of IDs. */
export function isEquivalent(a: ConfigurationIds, b: ConfigurationIds): boolean {
  return sameIds(a.voters, b.voters) && sameIds(a.votersOutgoing, b.votersOutgoing) &&
    sameIds(a.learners, b.learners) && sameIds(a.learnersNext, b.learnersNext) && a.autoLeave === b.autoLeave;
}

export function sameIds(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  const left = ascending(a);
  const right = ascending(b);
  return left.length === right.length && left.every((id, i) => id === right[i]);
}

function ascending(ids: readonly NodeId[]): readonly NodeId[] {
  return [...ids].sort((a, b) => a - b);
}
