// The reducer's options, their defaults and their validation.
import type { Either } from "fp-ts/lib/Either.js";
import { E } from "./fp_ts.ts";
import {
  BOOLEAN,
  findInvalidOption,
  oneOf,
  type OptionTable,
  type OptionType,
  POSITIVE_INTEGER,
} from "./arguments/option_check.ts";

/**
 * How a leader confirms its leadership before a read (thesis §6.4). `safe` waits for a quorum of heartbeat responses.
 * `leaseBased` trusts the last quorum check: a partitioned leader serves reads for up to two election timeouts, while a
 * new leader can be elected after one, so those reads may be stale.
 */
export type ReadOnlyOption = "safe" | "leaseBased";

/**
 * Options that are fixed while a node runs. For sizes, `Infinity` means no limit.
 *
 * @category Reducer
 */
export interface Options {
  /**
   * The minimum election timeout in ticks. Also the quorum check interval, the lease duration and the leadership
   * transfer timeout. Default: 10.
   */
  readonly electionTick: number;
  /** The heartbeat interval in ticks. Must be less than `electionTick`. Default: 1. */
  readonly heartbeatTick: number;
  /** The maximum encoded bytes of entries in one `Append`. At least one entry is always sent. Default: `Infinity`. */
  readonly maxSizePerMsg: number;
  /** The maximum number of unacknowledged `Append`s per peer. Default: 256. */
  readonly maxInflightMsgs: number;
  /** The maximum unacknowledged payload bytes per peer. Must be at least `maxSizePerMsg`. Default: `Infinity`. */
  readonly maxInflightBytes: number;
  /** The maximum payload bytes of unapplied proposals. The leader rejects proposals above it. Default: `Infinity`. */
  readonly maxUncommittedSize: number;
  /**
   * Whether a leader steps down without an active quorum, and voters ignore candidates while they have a live leader
   * (thesis §6.2, §4.2.3). Default: false.
   */
  readonly checkQuorum: boolean;
  /** Whether campaigns start with a pre-vote round, which changes no terms (thesis §9.6). Default: false. */
  readonly preVote: boolean;
  /** How reads are confirmed. `leaseBased` requires `checkQuorum`. Default: `safe`. */
  readonly readOnlyOption: ReadOnlyOption;
  /** Whether followers reject proposals instead of forwarding them to the leader. Default: false. */
  readonly disableProposalForwarding: boolean;
  /** Whether the leader skips validating proposed configuration changes. Default: false. */
  readonly disableConfChangeValidation: boolean;
  /** Whether a leader steps down when it is removed or demoted to a learner (§6). Default: false. */
  readonly stepDownOnRemoval: boolean;
  /**
   * Whether a leader that loses its quorum asks a voter to campaign immediately. After a one-way partition, followers
   * still receive its heartbeats and would otherwise wait for another election timeout. Default: false.
   */
  readonly nominateSuccessor?: boolean;
  /**
   * For how many milliseconds after a heartbeat or a restart the node neither votes nor campaigns. A leader's lease rests
   * on these promises. The host must report time with `TimeElapsed`. Default: 0, which means no promises and no leases.
   */
  readonly promiseMs?: number;
  /**
   * Whether the election timer ignores its first tick, which may come at any moment after a reset. A timeout then lasts
   * at least `electionTick` whole tick intervals. Default: false.
   */
  readonly wholeTicks?: boolean;
  /** Whether a candidate that is denied a vote in the first election after a leader retries early. Default: false. */
  readonly retrySplitVote?: boolean;
  /**
   * Whether a follower that cannot obey a `TimeoutNow` yet tries again as it applies the committed entries. Default:
   * false.
   */
  readonly retryTimeoutNow?: boolean;
  /**
   * Whether a leader transfers leadership when it is impaired, needs a new term for a lease, or a voter has a higher
   * priority. The host must report `OwnStatus` and `PeerStatus`. Default: false.
   */
  readonly autoTransfer?: boolean;
  /**
   * Has no effect, except in the replay of a release up to 0.17.0. A node that refuses a candidate during a membership
   * change now always exchanges commit positions with it. Default: false.
   */
  readonly exchangeCommit?: boolean;
  /**
   * Whether a node's priority counts as 0 during a stall and for a minute afterwards, because a failing disk looks
   * healthy while it is idle. The host must report `OwnStatus` and `TimeElapsed`. Default: false.
   */
  readonly stallProbation?: boolean;
}

/** An invalid option. */
export interface OptionsError {
  /** The name of the error. */
  readonly type: "OptionsError";
  /** The name of the invalid option. */
  readonly option: string;
  /** The requirement and the given value. */
  readonly message: string;
}

/**
 * The defaults: an election timeout of 10 ticks, a heartbeat every tick, no size limits and no extensions.
 *
 * @category Reducer
 */
export const DEFAULT_OPTIONS: Required<Options> = /* @__PURE__ */ Object.freeze({
  electionTick: 10,
  heartbeatTick: 1,
  maxSizePerMsg: Infinity,
  maxInflightMsgs: 256,
  maxInflightBytes: Infinity,
  maxUncommittedSize: Infinity,
  checkQuorum: false,
  preVote: false,
  readOnlyOption: "safe",
  disableProposalForwarding: false,
  disableConfChangeValidation: false,
  stepDownOnRemoval: false,
  nominateSuccessor: false,
  promiseMs: 0,
  wholeTicks: false,
  retrySplitVote: false,
  retryTimeoutNow: false,
  autoTransfer: false,
  exchangeCommit: false,
  stallProbation: false,
});

/**
 * The rules that `startNode` runs with, at its default of 100 ms per tick. Proposal forwarding is off because a running
 * node forwards proposals itself, in order to learn their outcome. It also limits sizes according to its memory.
 *
 * @category Reducer
 */
export const NODE_OPTIONS: Required<Options> = /* @__PURE__ */ Object.freeze(/* @__PURE__ */ withDefaults({
  checkQuorum: true,
  preVote: true,
  disableProposalForwarding: true,
  stepDownOnRemoval: true,
  nominateSuccessor: true,
  promiseMs: 900,
  wholeTicks: true,
  retrySplitVote: true,
  retryTimeoutNow: true,
  autoTransfer: true,
  exchangeCommit: true,
  stallProbation: true,
}));

/** A bundler can drop an unused call, but not an unused spread. */
function withDefaults(settings: Partial<Options>): Required<Options> {
  // An option may be inherited or a getter, so the known ones are read by name.
  const names = [...Object.keys(DEFAULT_OPTIONS), ...Object.keys(settings)];
  const given = names.map((name) => [name, Reflect.get(settings, name)]).filter(([, value]) => value !== undefined);
  return { ...DEFAULT_OPTIONS, ...Object.fromEntries(given) };
}

/**
 * Merges `settings` with {@linkcode DEFAULT_OPTIONS} and validates the result.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { options } from "@raftfold/raftfold/core";
 *
 * assertEquals(E.isRight(options({ electionTick: 20 })), true);
 * assertEquals(E.isLeft(options({ electionTick: 1 })), true);
 * ```
 *
 * @category Reducer
 */
export function options(settings: Partial<Options> = {}): Either<OptionsError, Options> {
  const refused = findInvalidOption(settings, OPTIONS_AND_MARKS);
  if (refused !== null) return E.left({ type: "OptionsError", ...refused });
  const all = withDefaults(settings);
  const invalid = (option: keyof Options, requirement: string): Either<OptionsError, Options> =>
    E.left({ type: "OptionsError", option, message: `\`${option}\` must be ${requirement}, got ${all[option]}.` });
  if (all.electionTick <= all.heartbeatTick) {
    return invalid("electionTick", `greater than heartbeatTick (${all.heartbeatTick})`);
  }
  if (all.maxInflightBytes < all.maxSizePerMsg) {
    return invalid("maxInflightBytes", `at least maxSizePerMsg (${all.maxSizePerMsg})`);
  }
  if (all.readOnlyOption === "leaseBased" && !all.checkQuorum) {
    return invalid("readOnlyOption", "safe unless checkQuorum is enabled");
  }
  return E.right(all);
}

const SIZE: OptionType = {
  name: "a non-negative integer or Infinity",
  is: (size) => size === Infinity || (Number.isSafeInteger(size) && Number(size) >= 0),
};

export const OPTION_TYPES: OptionTable<Options> = {
  electionTick: POSITIVE_INTEGER,
  heartbeatTick: POSITIVE_INTEGER,
  maxSizePerMsg: SIZE,
  maxInflightMsgs: POSITIVE_INTEGER,
  maxInflightBytes: SIZE,
  maxUncommittedSize: SIZE,
  checkQuorum: BOOLEAN,
  preVote: BOOLEAN,
  readOnlyOption: /* @__PURE__ */ oneOf("safe", "leaseBased"),
  disableProposalForwarding: BOOLEAN,
  disableConfChangeValidation: BOOLEAN,
  stepDownOnRemoval: BOOLEAN,
  nominateSuccessor: BOOLEAN,
  promiseMs: { name: "a non-negative number", is: (ms) => Number.isFinite(ms) && Number(ms) >= 0 },
  wholeTicks: BOOLEAN,
  retrySplitVote: BOOLEAN,
  retryTimeoutNow: BOOLEAN,
  autoTransfer: BOOLEAN,
  exchangeCommit: BOOLEAN,
  stallProbation: BOOLEAN,
};

/** The state of a replayed node may carry the marks of `etcd_quirks.ts`. */
const OPTIONS_AND_MARKS: OptionTable = {
  ...OPTION_TYPES,
  etcdStalls: BOOLEAN,
  etcdTrust: BOOLEAN,
  etcdReads: BOOLEAN,
  etcdSilence: BOOLEAN,
};

/** `options` for a stored state. It skips unknown fields, because a later release may have written them. */
export function storedOptions(stored: Partial<Options>): Either<OptionsError, Options> {
  return options(Object.fromEntries(Object.entries(stored).filter(([name]) => Object.hasOwn(OPTIONS_AND_MARKS, name))));
}
