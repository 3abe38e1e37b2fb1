// Offline repairs of a stopped node's log. Each has a `plan…` function that changes nothing, and a `run…` function.
//
// Recovery turns one surviving node into a single-node cluster after a majority is permanently lost.
//
// The node's whole log is treated as committed, and configuration changes that remove the other members are appended.
// Entries that only the lost nodes had are lost.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import { type Change, changeConfiguration, type ConfChange } from "../../../core/conf_change.ts";
import { decodeConfChange, proposeConfChange } from "../../../core/conf_change_bytes.ts";
import { configuration, type ConfigurationIds, isJoint, isVoter, NO_MEMBERS } from "../../../core/configuration.ts";
import { EMPTY_PROPOSAL, type Entry, entryAt, isConfChange, NO_BYTES, type NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { type Clock, dateOf, systemClock } from "../../base/clock/clock.ts";
import { BadInput, refused } from "../../base/input/bad_input.ts";
import { firstTermOfEpoch } from "../../runtime/node/state/cluster_record.ts";
import { memberChange } from "../../runtime/node/state/record_codec.ts";
import { FEATURE_VERSIONS } from "../../runtime/node/state/cluster_versions.ts";
import { loadMetadata, saveMetadata } from "../../runtime/node/state/metadata.ts";
import type { Durability } from "../../machine/state_machine.ts";
import { SystemState } from "../../runtime/node/state/system_state.ts";
import type { Problem } from "../../base/problem.ts";
import { type Random, randomName, systemRandom } from "../../base/random/random.ts";
import type { Found, OpenStorage } from "../../runtime/storage/storage.ts";

/** The configuration as of a log index. */
export interface KnownConfiguration {
  readonly index: number;
  readonly configuration: ConfigurationIds;
}

/** The effects of a recovery, for confirmation before it runs. */
export interface RecoveryPlan {
  /** The surviving node. */
  readonly id: NodeId;
  /** The last index known to be committed. */
  readonly commit: number;
  /** The last log index. Entries after `commit` become committed. */
  readonly last: number;
  /** The term of the last entry. The best survivor has the highest term, then the highest index. */
  readonly lastTerm: number;
  readonly removed: readonly NodeId[];
  /** The configuration changes to append. */
  readonly entries: readonly Entry[];
}

/** Plans a recovery without changing anything, or returns the error on the left. */
export function planRecovery(storage: OpenStorage, known: KnownConfiguration): Either<Problem, RecoveryPlan> {
  const { hardState, identity, log } = storage.found;
  if (O.isNone(identity) || O.isNone(hardState)) return refused("Cannot recover: the directory holds no node data.");
  const { id } = identity.value;
  const { term } = hardState.value;
  // The stored commit index can lag, but applied and compacted entries are known to be committed.
  const commit = Math.max(hardState.value.commit, known.index, log.snapshot.index);
  if (known.index < log.snapshot.index) {
    return refused(
      `Cannot recover: the log is compacted up to index ${log.snapshot.index}, but the membership is known only as of index ${known.index}. Check --store, or link the directory of a machine in SQLite to sqlite beside raft.`,
    );
  }
  if (known.index > log.last.index) {
    return refused(
      `Cannot recover: the log ends at ${log.last.index}, but the state machine has applied index ${known.index}.`,
    );
  }

  const final = finalConfiguration(log, known);
  if (!membersOf(final).includes(id)) return refused(`Cannot recover: node ${id} was removed from its cluster.`);
  const removed = membersOf(final).filter((member) => member !== id);
  const entries = changesToSoleVoter(final, id, removed)
    .map((change, i) => entryAt(proposeConfChange(change), log.last.index + 1 + i, term + 1));
  return E.right({ id, commit, last: log.last.index, lastTerm: log.last.term, removed, entries });
}

/** The changes that leave a joint configuration, make `id` a voter, and then remove the `others` one at a time. */
function changesToSoleVoter(start: ConfigurationIds, id: NodeId, others: readonly NodeId[]): readonly ConfChange[] {
  let current = start;
  const confChanges: ConfChange[] = [];
  const append = (changes: readonly Change[]): void => {
    const change: ConfChange = { transition: "auto", changes, context: NO_BYTES };
    const changed = changeConfiguration(current, change);
    if (E.isLeft(changed)) throw new Error(`The configuration cannot be changed: ${changed.left}.`);
    current = changed.right.configuration;
    confChanges.push(change);
  };
  if (isJoint(current)) append([]);
  if (!isVoter(current, id)) append([{ type: "addNode", id }]);
  for (const member of others) if (membersOf(current).includes(member)) append([{ type: "removeNode", id: member }]);
  return confChanges;
}

/**
 * Executes a plan and starts a new epoch under a new cluster id, so that the lost members are refused if they return.
 * The result is durable when the promise resolves. Rejects with a `StorageFailure`.
 */
export async function runRecovery(
  storage: OpenStorage,
  { entries: planned, id, last, removed }: RecoveryPlan,
  random: Random = systemRandom,
  clock: Clock = systemClock,
): Promise<void> {
  const { found } = storage;
  const term = firstTermOfEpoch(O.toUndefined(found.hardState)?.term ?? 0, dateOf(clock));
  const lineage = { id: randomName(random), origin: randomName(random), epoch: term };
  const metadata = loadMetadata(found);
  const version = Math.max(metadata.version, FEATURE_VERSIONS.record);
  const change = memberChange([{ type: "updateNode", id }], { lineage, version, removed: new Set(removed) });
  const entries = [...planned, entryAt(proposeConfChange(change), last + planned.length + 1, term)];
  saveMetadata(storage, { ...metadata, lineage, identifiedAt: 0, version, rolledBack: false });
  const state = O.some({ term, vote: O.none, commit: last + entries.length });
  storage.write([{ type: "Persist", hardState: state, entries, snapshot: O.none, sync: true, then: [] }]);
  await storage.sync();
}

/** The configuration after every change in the log, including uncommitted ones. */
function finalConfiguration(log: Log, known: KnownConfiguration): ConfigurationIds {
  let current: ConfigurationIds = known.configuration;
  for (let index = Math.max(known.index, log.snapshot.index) + 1; index <= log.last.index; index++) {
    const entry = log.at(index);
    const change = isConfChange(entry) ? decodeConfChange(entry) : E.left("NotAConfChange");
    const changed = E.isRight(change) ? changeConfiguration(current, change.right) : change;
    if (E.isRight(changed)) current = changed.right.configuration;
  }
  return current;
}

function membersOf(ids: ConfigurationIds): readonly NodeId[] {
  return configuration(ids).members;
}

/**
 * Returns the newest of the initial members, the snapshot's configuration and a durable state machine's. Later changes
 * are in the log.
 */
export function knownConfiguration(
  { identity, snapshot }: Found,
  durable: Option<Pick<Durability, "index" | "records">>,
): KnownConfiguration {
  const first = O.isSome(identity) ? [...identity.value.members.keys()] : [];
  let known: KnownConfiguration = { index: 0, configuration: { ...NO_MEMBERS, voters: first } };
  if (O.isSome(snapshot)) known = snapshot.value;
  if (O.isNone(durable) || durable.value.index <= known.index) return known;
  const { index, records } = durable.value;
  if (!records.some(({ key, value }) => key === "members" && value !== null)) return known;
  const system = new SystemState();
  system.restore(records);
  return { index, configuration: system.configuration };
}

// Replaces a command that crashes every state machine with an empty entry, in the log of a stopped node.
//
// This must be done on every node that has the entry before any of them starts, or the replicas will diverge.

/** Returns the log suffix from `index` with that entry emptied, or the error on the left. */
export function planSkip({ found: { log } }: OpenStorage, index: number): Either<Problem, readonly Entry[]> {
  const refused = (why: string): Either<Problem, never> => E.left(new BadInput(`Cannot skip entry ${index}: ${why}`));
  if (index <= log.snapshot.index) {
    return refused(`it was already applied; the log is compacted up to index ${log.snapshot.index}.`);
  }
  if (index > log.last.index) {
    return refused(`the log of this node ends at ${log.last.index}. There is nothing to do here.`);
  }
  if (isConfChange(log.at(index))) return refused("it is a configuration change, not a command.");
  return E.right([entryAt(EMPTY_PROPOSAL, index, log.termAt(index)), ...log.slice(index + 1, log.last.index)]);
}

/** Replaces the log suffix atomically, in one record. Rejects with a `StorageFailure`. */
export async function runSkip(storage: OpenStorage, entries: readonly Entry[]): Promise<void> {
  storage.write([{ type: "Persist", hardState: O.none, entries, snapshot: O.none, sync: true, then: [] }]);
  await storage.sync();
}
