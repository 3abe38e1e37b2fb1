// Starts a node from its persistent state. "When servers start up, they begin as followers" (§5.2).
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import { findInvalidDurable, findMisplacedOption, isOption } from "./arguments/start_check.ts";
import { type ConfChangeError, restoreConfiguration } from "./conf_change.ts";
import { type Configuration, type ConfigurationIds, NO_MEMBERS } from "./configuration.ts";
import { isWhole, type NodeId } from "./entry.ts";
import { E, O, pipe } from "./fp_ts.ts";
import { NO_FACTS } from "./roles.ts";
import { makesPromises } from "./lease.ts";
import { Log } from "./log.ts";
import type { Follower, Node } from "./node.ts";
import { DEFAULT_OPTIONS, type Options, options as completeOptions, type OptionsError } from "./options.ts";
import type { Effect, HardState } from "./outbox.ts";
import type { Snapshot } from "./snapshot.ts";
import type { Step } from "./step.ts";

/** A node's ID and options. */
export interface Settings {
  /** The node's ID, a positive integer. */
  readonly id: NodeId;
  /** The reducer's options. */
  readonly options: Options;
}

/** The state that a node recovers from disk. */
export interface Durable {
  /** The stored term, vote and commit index. None on the first start. */
  readonly hardState: Option<HardState>;
  /** The stored log. */
  readonly log: Log;
  /** A snapshot that can be sent to peers. */
  readonly snapshot: Option<Snapshot>;
  /** The last index that the state machine has durably applied, or 0 if unknown. */
  readonly applied: number;
  /**
   * The configuration as of `applied`. A joining node must pass the cluster's initial configuration, even though it is
   * not a member of it; otherwise it would compute wrong quorums while it replays the log.
   */
  readonly configuration: ConfigurationIds;
}

/** Why a node cannot start: its ID or an option is invalid, or its stored state is inconsistent. */
export type StartError =
  | OptionsError
  | { readonly type: "DuplicateId"; readonly id: NodeId }
  | { readonly type: "InvalidHardState"; readonly hardState: HardState }
  | { readonly type: "InvalidId"; readonly id: number }
  | { readonly type: "NotAWholeNumber"; readonly applied: number }
  | { readonly type: "LogHasGap"; readonly index: number }
  | { readonly type: "InvalidConfiguration"; readonly error: ConfChangeError }
  | { readonly type: "CommitOutOfRange"; readonly commit: number; readonly first: number; readonly last: number }
  | { readonly type: "AppliedOutOfRange"; readonly applied: number; readonly first: number; readonly last: number };

/**
 * Creates a follower from stored state. The outbox applies any committed entries that are not yet applied.
 *
 * @category Reducer
 */
export function start(settings: Settings, durable: Durable): Either<StartError, Step> {
  const invalid = findMisplacedOption(settings, Object.keys(DEFAULT_OPTIONS)) ?? findInvalidDurable(durable);
  if (invalid !== null) return E.left({ type: "OptionsError", ...invalid });
  const { id, options } = settings;
  if (!Number.isSafeInteger(id) || id <= 0) return E.left({ type: "InvalidId", id });
  const checkedOptions = checkOptions(options);
  if (E.isLeft(checkedOptions)) return checkedOptions;
  const { log, snapshot } = durable;
  const gap = firstGapIn(log);
  if (gap !== null) return E.left({ type: "LogHasGap", index: gap });
  const configuration = checkConfiguration(durable.configuration);
  if (E.isLeft(configuration)) return configuration;
  const progress = checkProgress(durable);
  if (E.isLeft(progress)) return progress;
  const { applied, commit, term, vote } = progress.right;
  const node: Follower = {
    role: "follower",
    id,
    options: checkedOptions.right,
    configuration: configuration.right,
    snapshot,
    term,
    vote,
    lead: O.none,
    log,
    stable: log.lastIndex,
    pendingSnapshot: O.none,
    commit,
    applied,
    electionElapsed: 0,
    timeout: O.none,
    heldReads: [],
    // The node may have promised just before it stopped. In term 0, no leader has counted its promise.
    election: { ...NO_FACTS, isPromiseRenewed: term > 0 && makesPromises(options) },
    own: null,
  };
  const apply: Effect = { type: "Apply", entries: log.slice(applied + 1, commit) };
  return E.right([node, applied < commit ? [apply] : []]);
}

/** Validates the options, and adds the missing ones. Complete options stay the same object, by which a shell knows them. */
function checkOptions(given: Options): Either<OptionsError, Options> {
  const isComplete = (): boolean =>
    Object.keys(DEFAULT_OPTIONS).every((name) => Reflect.get(given, name) !== undefined);
  return pipe(completeOptions(given), E.map((completed: Options) => isComplete() ? given : completed));
}

function firstGapIn(log: Log): number | null {
  for (let index = log.first; index <= log.lastIndex; index++) if (!log.has(index)) return index;
  return null;
}

/** A configuration is rebuilt from changes. Their errors would not name a repeated ID, or ID 0, which they skip. */
function checkConfiguration(ids: ConfigurationIds): Either<StartError, Configuration> {
  for (const list of [ids.voters, ids.votersOutgoing, ids.learners, ids.learnersNext]) {
    if (list.includes(0)) return E.left({ type: "InvalidConfiguration", error: "InvalidId" });
    const repeated = list.find((id, i) => list.includes(id, i + 1));
    if (repeated !== undefined) return E.left({ type: "DuplicateId", id: repeated });
  }
  return pipe(
    restoreConfiguration(ids),
    E.mapLeft((error: ConfChangeError): StartError => ({ type: "InvalidConfiguration", error })),
  );
}

/** The hard state and the applied index with which the node resumes, if they fit its log. */
function checkProgress(durable: Durable): Either<StartError, HardState & { readonly applied: number }> {
  const first = durable.log.snapshot.index;
  const last = durable.log.lastIndex;
  const hardState = O.isSome(durable.hardState) ? durable.hardState.value : { term: 0, vote: O.none, commit: first };
  const { commit, term, vote } = hardState;
  if (!isWhole(durable.applied)) return E.left({ type: "NotAWholeNumber", applied: durable.applied });
  if (!isWhole(term) || !isWhole(commit) || !isOption(vote) || (O.isSome(vote) && !isWhole(vote.value))) {
    return E.left({ type: "InvalidHardState", hardState });
  }
  // Applied entries are committed, even if the commit index was not persisted before a crash. They may since have been
  // compacted.
  if (Math.max(commit, durable.applied) < first || commit > last) {
    return E.left({ type: "CommitOutOfRange", commit, first, last });
  }
  const applied = durable.applied === 0 ? first : durable.applied;
  if (applied < first || applied > last) return E.left({ type: "AppliedOutOfRange", applied, first, last });
  return E.right({ term, vote, commit: Math.max(commit, applied), applied });
}

/**
 * Creates a node of a new cluster, with an empty log and the given voters.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { bootstrap, DEFAULT_OPTIONS } from "@raftfold/raftfold/core";
 *
 * const node = bootstrap({ id: 1, options: DEFAULT_OPTIONS }, [1, 2, 3]);
 * assertEquals(E.isRight(node) && node.right.configuration.voters, [1, 2, 3]);
 * ```
 *
 * @category Reducer
 */
export function bootstrap(settings: Settings, voters: readonly NodeId[]): Either<StartError, Node> {
  if (!Array.isArray(voters) || voters.length === 0) return E.left({ type: "InvalidConfiguration", error: "NoVoters" });
  const nothing: Durable = {
    hardState: O.none,
    log: Log.after(),
    snapshot: O.none,
    applied: 0,
    configuration: { ...NO_MEMBERS, voters },
  };
  return E.map(([node]: Step) => node)(start(settings, nothing));
}
