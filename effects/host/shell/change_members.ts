// The procedure of a host's `changeMembers`, and the check of its argument. As in `procedures.ts`, each `yield` waits for a
// later turn.
import { type Change, changeConfiguration, type ChangeType, NO_CHANGE } from "../../../core/conf_change.ts";
import { proposeConfChange } from "../../../core/conf_change_bytes.ts";
import { type ConfigurationIds, isJoint, sameIds } from "../../../core/configuration.ts";
import { NO_BYTES, type NodeId, proposal } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { decodeOrThrow, type OptionTable } from "../../base/options/decode.ts";
import type { OptionType } from "../../base/options/types.ts";
import { reasonOf } from "../../base/reason.ts";
import type { RunningHost } from "./api.ts";
import type { Driver } from "./driver.ts";
import { failure, invalid, type Outcome } from "./failures.ts";
import type { Batch, Procedure } from "./batch.ts";
import { areDistinctIds } from "./settings.ts";
import { commit, isLeader } from "./procedures.ts";

type MemberChanges = Parameters<RunningHost["changeMembers"]>[0];

const IDS: OptionType = { name: "an array of distinct positive integers", is: areDistinctIds };

const MEMBER_CHANGES: OptionTable<MemberChanges> = { addVoters: IDS, addLearners: IDS, remove: IDS };

const CHANGE_TYPES: Readonly<Record<string, ChangeType>> = {
  addVoters: "addNode",
  addLearners: "addLearnerNode",
  remove: "removeNode",
};

/** Copies the argument of `changeMembers`, which the caller may reuse before the procedure starts. */
export function readChanges(wanted: MemberChanges): Outcome<readonly Change[]> {
  try {
    return E.right(listChanges(wanted));
  } catch (error) {
    return invalid(reasonOf(error));
  }
}

export function* changeMembers(
  driver: Driver,
  batch: Batch,
  changes: Outcome<readonly Change[]>,
): Procedure<ConfigurationIds> {
  if (E.isLeft(changes)) return changes;
  while (isNewLeader(driver)) yield "term begun"; // the reducer assumes that the unapplied entries contain a change
  if (!isLeader(driver)) return failure("NotLeader");
  // The reducer accepts a change only if no other is pending, so one that is valid now is not vetoed later.
  const change = { ...NO_CHANGE, changes: changes.right };
  if (isJoint(driver.node.configuration)) return failure("ChangeInProgress");
  const changed = changeConfiguration(driver.node.configuration, change);
  if (E.isLeft(changed)) return invalid("One voter must remain.");
  const { voters } = changed.right.configuration;
  if (!sameIds(voters, driver.node.configuration.voters)) {
    const running = yield* awaitMajority(driver, batch, voters);
    if (E.isLeft(running)) return running;
  }
  batch.phase = "submitted";
  const committed = yield* commit(driver, batch, proposeConfChange(change));
  if (E.isLeft(committed)) return committed;
  return yield* confirmChange(driver, batch);
}

/**
 * Waits until a majority of the future `voters` has answered, because the cluster would stop without one. Nodes that are not
 * members hear nothing, so they become learners first, unless the members alone suffice.
 */
function* awaitMajority(driver: Driver, batch: Batch, voters: readonly NodeId[]): Procedure<null> {
  const { configuration, id, options } = driver.node;
  const isMajority = (ids: readonly NodeId[]): boolean => 2 * ids.length > voters.length;
  const strangers = voters.filter((voter) => !configuration.members.includes(voter));
  const canDoWithout = isMajority(voters.filter((voter) => !strangers.includes(voter)));
  const addsLearnersAt = driver.stalls.ticks + (canDoWithout ? options.electionTick : 0);
  batch.phase = "closed";
  let hasLearners = strangers.length === 0;
  while (!isMajority(voters.filter((voter) => voter === id || driver.stalls.isAnswering(voter)))) {
    if (!hasLearners && driver.stalls.ticks >= addsLearnersAt) {
      const changes = strangers.map((stranger): Change => ({ type: "addLearnerNode", id: stranger }));
      const committed = yield* commit(driver, batch, proposeConfChange({ ...NO_CHANGE, changes }));
      if (E.isLeft(committed)) return committed;
      while (isLeader(driver) && isJoint(driver.node.configuration)) yield "next turn";
      hasLearners = true;
    }
    yield "next turn";
    if (!isLeader(driver)) return failure("NotLeader");
    const isUnchanged = sameIds(configuration.voters, driver.node.configuration.voters);
    if (!isUnchanged || isJoint(driver.node.configuration)) return failure("ChangeInProgress");
  }
  return E.right(null);
}

/**
 * So far, only the leader may know of the commit. If it died now, the others would still need the votes of removed
 * members. A majority that stores one more entry stores the commit index with it.
 */
function* confirmChange(driver: Driver, batch: Batch): Procedure<ConfigurationIds> {
  batch.phase = "confirming";
  while (isLeader(driver) && isJoint(driver.node.configuration)) yield "next turn";
  const members = copyIds(driver.applied.configuration);
  // The steps are taken here, because this wait must also end if the node stops leading.
  const confirmation = commit(driver, batch, proposal(NO_BYTES));
  while (isLeader(driver)) {
    const { done, value } = confirmation.next();
    if (done) return E.isLeft(value) ? value : E.right(members);
    yield "next turn";
  }
  return failure("Unconfirmed");
}

/** Whether the node leads, but has not yet applied an entry of its term, and with it all earlier ones. */
function isNewLeader({ applied, node }: Driver): boolean {
  return node.role === "leader" && applied.term < node.term;
}

function copyIds({ autoLeave, learners, learnersNext, voters, votersOutgoing }: ConfigurationIds): ConfigurationIds {
  return {
    voters: [...voters],
    votersOutgoing: [...votersOutgoing],
    learners: [...learners],
    learnersNext: [...learnersNext],
    autoLeave,
  };
}

/** Throws if the input is invalid. */
function listChanges(wanted: MemberChanges): readonly Change[] {
  const changes = Object.entries(decodeOrThrow(wanted, MEMBER_CHANGES)).flatMap(([name, ids]) =>
    ids.map((id) => ({ type: CHANGE_TYPES[name], id }))
  );
  const ids = changes.map(({ id }) => id);
  if (ids.length === 0 || !areDistinctIds(ids)) {
    throw new TypeError(`The changed nodes must be one or more distinct ids, got [${ids.join(", ")}].`);
  }
  return changes;
}
