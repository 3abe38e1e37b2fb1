// Configuration changes (§6): one voter at a time, or several through joint consensus.
import type { Either } from "fp-ts/lib/Either.js";
import { type Bytes, isWhole, NO_BYTES, type NodeId } from "./entry.ts";
import {
  type Configuration,
  configuration,
  type ConfigurationIds,
  isEquivalent,
  isJoint,
  NO_MEMBERS,
} from "./configuration.ts";
import { E } from "./fp_ts.ts";

/**
 * `auto` uses joint consensus only for more than one change. `jointImplicit` always uses it and leaves it
 * automatically. With `jointExplicit`, the host must propose an empty change to leave it.
 */
export type Transition = "auto" | "jointImplicit" | "jointExplicit";

/** The operation on one node. */
export type ChangeType = "addNode" | "removeNode" | "updateNode" | "addLearnerNode";

/** An operation on one node. ID 0 makes it a no-op. */
export interface Change {
  /** The operation. */
  readonly type: ChangeType;
  /** The affected node. */
  readonly id: NodeId;
}

/**
 * A configuration change. With `auto` and no changes, it leaves a joint configuration.
 *
 * @category Reducer membership
 */
export interface ConfChange {
  /** Whether to use joint consensus, and how to leave it. */
  readonly transition: Transition;
  /** The operations, applied in order. */
  readonly changes: readonly Change[];
  /** Opaque application data, such as a new node's address. */
  readonly context: Bytes;
}

/**
 * A no-op change. A host applies it in place of a committed change to veto that change.
 *
 * @category Reducer membership
 */
export const NO_CHANGE: ConfChange = /* @__PURE__ */ Object.freeze({
  transition: "auto",
  changes: /* @__PURE__ */ Object.freeze([/* @__PURE__ */ Object.freeze({ type: "updateNode", id: 0 })]),
  context: NO_BYTES,
});

/** Why a change cannot be applied to a configuration. */
export type ConfChangeError =
  | "AlreadyJoint"
  | "NotJoint"
  | "NoVoters"
  | "NoVotersLeft"
  | "MoreThanOneVoterChanged"
  | "JointSimpleChange"
  | "InvalidConfiguration"
  | "InvalidId";

/** The result of applying a configuration change. */
export interface Changed {
  /** The configuration after the change. */
  readonly configuration: Configuration;
  /** Members that were added, or removed and re-added. The leader resets their progress. */
  readonly fresh: readonly NodeId[];
}

/** Whether the change leaves a joint configuration. */
export function leavesJoint(change: ConfChange): boolean {
  return change.transition === "auto" && change.changes.length === 0;
}

/**
 * Applies `change` to `current`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { changeConfiguration, ofVoters } from "@raftfold/raftfold/core";
 *
 * const add4 = { transition: "auto", changes: [{ type: "addNode", id: 4 }], context: new Uint8Array() } as const;
 * const after = changeConfiguration(ofVoters(1, 2, 3), add4);
 * assertEquals(E.isRight(after) && after.right.configuration.voters, [1, 2, 3, 4]);
 * ```
 *
 * @category Reducer membership
 */
export function changeConfiguration(
  current: ConfigurationIds,
  change: ConfChange,
): Either<ConfChangeError, Changed> {
  if (!change.changes.every(({ id }) => isWhole(id))) return E.left("InvalidId");
  if (leavesJoint(change)) return leaveJoint(current);
  if (change.transition !== "auto" || change.changes.length > 1) {
    return enterJoint(current, change.changes, change.transition !== "jointExplicit");
  }
  return simple(current, change.changes);
}

/** Validates a stored configuration by rebuilding it from changes, and returns its canonical form. */
export function restoreConfiguration(ids: ConfigurationIds): Either<ConfChangeError, Configuration> {
  if (![ids.voters, ids.votersOutgoing, ids.learners, ids.learnersNext].flat().every(isWhole)) {
    return E.left("InvalidId");
  }
  const base = isJoint(ids) ? ids.votersOutgoing : ids.voters;
  const adds = (type: ChangeType, list: readonly NodeId[]): Change[] => list.map((id) => ({ type, id }));
  const learners = adds("addLearnerNode", [...ids.learners, ...ids.learnersNext]);
  let restored: Either<ConfChangeError, Changed> = E.right({ configuration: configuration(NO_MEMBERS), fresh: [] });
  const oneByOne = isJoint(ids) ? adds("addNode", base) : [...adds("addNode", base), ...learners];
  for (const change of oneByOne) {
    if (E.isLeft(restored)) return restored;
    restored = simple(restored.right.configuration, [change]);
  }
  if (E.isRight(restored) && isJoint(ids)) {
    const changes = [...adds("removeNode", base), ...adds("addNode", ids.voters), ...learners];
    restored = enterJoint(restored.right.configuration, changes, ids.autoLeave);
  }
  if (E.isLeft(restored)) return restored;
  return isEquivalent(restored.right.configuration, ids)
    ? E.right(restored.right.configuration)
    : E.left("InvalidConfiguration");
}

/** §4.1 of the thesis: any two majorities overlap if at most one voter changes. */
function simple(current: ConfigurationIds, changes: readonly Change[]): Either<ConfChangeError, Changed> {
  if (isJoint(current)) return E.left("JointSimpleChange");
  const draft = new Draft(current);
  draft.apply(changes);
  if (draft.voters.size === 0) return E.left("NoVotersLeft");
  const before = new Set(current.voters);
  const changed = [...draft.voters].filter((id) => !before.has(id)).length +
    current.voters.filter((id) => !draft.voters.has(id)).length;
  return changed > 1 ? E.left("MoreThanOneVoterChanged") : E.right(draft.finish());
}

/** Enters joint consensus, where decisions need both the old and the new majority (§6). */
function enterJoint(
  current: ConfigurationIds,
  changes: readonly Change[],
  autoLeave: boolean,
): Either<ConfChangeError, Changed> {
  if (isJoint(current)) return E.left("AlreadyJoint");
  if (current.voters.length === 0) return E.left("NoVoters");
  const draft = new Draft({ ...current, votersOutgoing: current.voters });
  draft.apply(changes);
  draft.autoLeave = autoLeave;
  return draft.voters.size === 0 ? E.left("NoVotersLeft") : E.right(draft.finish());
}

/** Leaves joint consensus and keeps only the new voters (§6). */
function leaveJoint(current: ConfigurationIds): Either<ConfChangeError, Changed> {
  if (!isJoint(current)) return E.left("NotJoint");
  return E.right({
    configuration: configuration({
      voters: current.voters,
      votersOutgoing: [],
      learners: [...current.learners, ...current.learnersNext],
      learnersNext: [],
      autoLeave: false,
    }),
    fresh: [],
  });
}

/** A mutable configuration, used while a change is applied. */
class Draft {
  readonly voters: Set<NodeId>;
  readonly outgoing: ReadonlySet<NodeId>;
  readonly learners: Set<NodeId>;
  readonly learnersNext: Set<NodeId>;
  readonly fresh = new Set<NodeId>();
  autoLeave: boolean;

  constructor(current: ConfigurationIds) {
    this.voters = new Set(current.voters);
    this.outgoing = new Set(current.votersOutgoing);
    this.learners = new Set(current.learners);
    this.learnersNext = new Set(current.learnersNext);
    this.autoLeave = current.autoLeave;
  }

  apply(changes: readonly Change[]): void {
    for (const { type, id } of changes) {
      if (id === 0) continue;
      switch (type) {
        case "addNode":
          this.#makeVoter(id);
          break;
        case "addLearnerNode":
          this.#makeLearner(id);
          break;
        case "removeNode":
          this.#remove(id);
          break;
        case "updateNode": // meaningful only to the application
          break;
      }
    }
  }

  finish(): Changed {
    return {
      configuration: configuration({
        voters: [...this.voters],
        votersOutgoing: [...this.outgoing],
        learners: [...this.learners],
        learnersNext: [...this.learnersNext],
        autoLeave: this.autoLeave,
      }),
      fresh: [...this.fresh],
    };
  }

  #isMember(id: NodeId): boolean {
    return this.voters.has(id) || this.outgoing.has(id) || this.learners.has(id);
  }

  #makeVoter(id: NodeId): void {
    if (!this.#isMember(id)) this.fresh.add(id);
    this.learners.delete(id);
    this.learnersNext.delete(id);
    this.voters.add(id);
  }

  #makeLearner(id: NodeId): void {
    if (!this.#isMember(id)) this.fresh.add(id);
    if (this.learners.has(id)) return;
    this.voters.delete(id);
    // An outgoing voter keeps voting until joint consensus ends.
    if (this.outgoing.has(id)) this.learnersNext.add(id);
    else this.learners.add(id);
  }

  #remove(id: NodeId): void {
    this.voters.delete(id);
    this.learners.delete(id);
    this.learnersNext.delete(id);
    if (!this.outgoing.has(id)) this.fresh.delete(id);
  }
}
