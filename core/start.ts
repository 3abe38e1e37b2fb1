// Starts a node from its persistent state. "When servers start up, they begin as followers" (§5.2).
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type ConfChangeError, restoreConfiguration } from "./conf_change.ts";
import { type ConfigurationIds, NO_MEMBERS } from "./configuration.ts";
import { isWhole, type NodeId } from "./entry.ts";
import { E, O } from "./fp_ts.ts";
import { NO_FACTS } from "./roles.ts";
import { makesPromises } from "./lease.ts";
import { Log } from "./log.ts";
import type { Follower, Node } from "./node.ts";
import type { Options } from "./options.ts";
import { type Effect, type HardState, NO_EFFECTS } from "./outbox.ts";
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

/** Why a node cannot start: its ID is invalid or its stored state is inconsistent. */
export type StartError =
  | { readonly type: "InvalidId"; readonly id: number }
  | { readonly type: "NotAWholeNumber"; readonly applied: number }
  | { readonly type: "LogHasGap"; readonly index: number }
  | { readonly type: "InvalidConfiguration"; readonly error: ConfChangeError }
  | { readonly type: "CommitOutOfRange"; readonly commit: number; readonly first: number; readonly last: number }
  | { readonly type: "AppliedOutOfRange"; readonly applied: number; readonly first: number; readonly last: number };

/**
 * Creates a follower from stored state. The outbox applies any committed entries that are not yet applied.
 *
 * It does not validate `settings.options`, so create them with `options()` instead of spreading `DEFAULT_OPTIONS`. With
 * `electionTick: NaN`, for example, a node would start but never campaign.
 *
 * @category Reducer
 */
export function start(settings: Settings, durable: Durable): Either<StartError, Step> {
  const { id, options } = settings;
  const { hardState, log, snapshot } = durable;
  if (!isWhole(durable.applied)) return E.left({ type: "NotAWholeNumber", applied: durable.applied });
  if (!Number.isSafeInteger(id) || id <= 0) return E.left({ type: "InvalidId", id });
  const configuration = restoreConfiguration(durable.configuration);
  for (let index = log.first; index <= log.lastIndex; index++) {
    const entry = log.at(index);
    if (entry === undefined || entry.index !== index) return E.left({ type: "LogHasGap", index });
  }
  if (E.isLeft(configuration)) {
    const error = listsIdZero(durable.configuration) ? "InvalidId" : configuration.left;
    return E.left({ type: "InvalidConfiguration", error });
  }
  const first = log.snapshot.index;
  const last = log.lastIndex;
  const stored = O.isSome(hardState) ? hardState.value : { term: 0, vote: O.none, commit: first };
  // Applied entries are committed, even if the commit index was not persisted before a crash. They may since have been
  // compacted.
  if (Math.max(stored.commit, durable.applied) < first || stored.commit > last) {
    return E.left({ type: "CommitOutOfRange", commit: stored.commit, first, last });
  }
  const applied = durable.applied === 0 ? first : durable.applied;
  if (applied < first || applied > last) return E.left({ type: "AppliedOutOfRange", applied, first, last });
  const commit = Math.max(stored.commit, applied);
  const node: Follower = {
    role: "follower",
    id,
    options,
    configuration: configuration.right,
    snapshot,
    term: stored.term,
    vote: stored.vote,
    lead: O.none,
    log,
    stable: last,
    pendingSnapshot: O.none,
    commit,
    applied,
    electionElapsed: 0,
    timeout: O.none,
    heldReads: [],
    // The node may have promised just before it stopped. In term 0, no leader has counted its promise.
    election: { ...NO_FACTS, isPromiseRenewed: stored.term > 0 && makesPromises(options) },
    own: null,
  };
  const apply: Effect = { type: "Apply", entries: log.slice(applied + 1, commit) };
  return E.right([node, applied < commit ? [apply] : NO_EFFECTS]);
}

/** A configuration is rebuilt from changes, which skip ID 0, so their error would name only a consequence. */
function listsIdZero({ learners, learnersNext, voters, votersOutgoing }: ConfigurationIds): boolean {
  return [voters, votersOutgoing, learners, learnersNext].some((ids) => ids.includes(0));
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
  const nothing: Durable = {
    hardState: O.none,
    log: Log.after(),
    snapshot: O.none,
    applied: 0,
    configuration: { ...NO_MEMBERS, voters },
  };
  return E.map(([node]: Step) => node)(start(settings, nothing));
}
