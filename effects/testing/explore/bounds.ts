// The bounds of an exploration. Raising any bound multiplies the number of states.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { ConfChange } from "../../../core/conf_change.ts";
import type { NodeId } from "../../../core/entry.ts";
import { findInvalidOption, isOptionsObject, type OptionTable } from "../../../core/arguments/option_check.ts";
import { BOOLEAN, oneOf, type OptionType } from "../../base/options/types.ts";
import { AT_LEAST_ONE, integerIn } from "../options.ts";
import { type Options, options as completeOptions } from "../../../core/options.ts";

/** The maximum number of each kind of event. Counts default to 0 and flags to false unless stated otherwise. */
export interface Bounds {
  /** The number of initial voters, with IDs 1 to `nodes`. Default: 3. */
  readonly nodes?: number;
  /** Extra running nodes that a configuration change can add. */
  readonly spares?: number;
  /** The highest term that a node may campaign in. Default: 2. */
  readonly terms?: number;
  /** Election timeouts. Default: unlimited, or twice `terms` with PreVote, which does not raise the term. */
  readonly timeouts?: number;
  /** Client proposals. Default: 1. */
  readonly proposals?: number;
  /** Duplicated messages. */
  readonly duplicates?: number;
  /** Crashes, each followed by a restart from durable state. */
  readonly crashes?: number;
  /** Rounds of heartbeats. */
  readonly beats?: number;
  /** Proposed configuration changes, each chosen from `alphabet`. */
  readonly changes?: number;
  /** Snapshots, each followed by log compaction. */
  readonly snapshots?: number;
  /** Linearizable reads. */
  readonly reads?: number;
  /** Leadership transfer requests. */
  readonly transfers?: number;
  /** Leader quorum checks (CheckQuorum). */
  readonly checks?: number;
  /** Transport reports that a peer is unreachable. */
  readonly unreachable?: number;
  /**
   * Hosts report as they do for fast failover. Each of the `unreachable` reports then says, truly or not, that a
   * follower's leader has closed its connection, or that a leader's host waives its lease or wants it again.
   */
  readonly fastFailover?: boolean;
  /** Reports that a node's state machine is corrupt. */
  readonly corruptions?: number;
  /** Restarts after a repair that removed the last entry of the node's log. Each raises the node's term. */
  readonly losses?: number;
  /** Explicit message drops. Any message may also stay undelivered, so this does not affect safety properties. */
  readonly drops?: number;
  /** Messages in flight per link; further messages are dropped. Default: unlimited. */
  readonly inFlight?: number;
  /**
   * Links are FIFO: delivering a message drops the earlier ones on its link. By default, messages arrive in any order.
   */
  readonly ordered?: boolean;
  /** Clients also send requests to followers, which forward them. */
  readonly forwarding?: boolean;
  /** Writes become durable asynchronously, in order. By default a write is durable at once unless the node crashes. */
  readonly delayedWrites?: boolean;
  /** Committed entries are applied asynchronously, in order. By default they are applied at once. */
  readonly delayedApplies?: boolean;
  /** The configuration changes that may be proposed. Default: adding or removing any single node. */
  readonly alphabet?: readonly ConfChange[];
  /** Reducer options for all nodes. `electionTick` defaults to 2. With `promiseMs`, time may pass in any state. */
  readonly options?: Partial<Options>;
  /** Per-node overrides of `options`. */
  readonly optionsOf?: Readonly<Record<NodeId, Partial<Options>>>;
}

/** Bounds that only presets and tests have. */
export interface Disconnects {
  /**
   * Hosts report `leaseEndsOnDisconnect` until they restart. Each of the `unreachable` reports either switches it on a
   * leader, or resets the connections between a leader and a follower. The value says whether the leader sees a reset.
   */
  readonly disconnects?: "seen" | "unseen";
  /** With `disconnects`, whether hosts also report `hasLongTimeout`. A restart is then a reset that is unseen. */
  readonly reportsLongTimeout?: boolean;
}

export function hasLongTimeout(limits: Limits & Disconnects): boolean {
  return hasDisconnects(limits) && limits.reportsLongTimeout === true;
}

/** Compares the value, because a user's bounds may have an unrelated field of this name. */
export function hasDisconnects({ disconnects }: Limits & Disconnects): boolean {
  return disconnects === "seen" || disconnects === "unseen";
}

/**
 * The bounds that count down as events occur.
 *
 * @ignore
 */
export const BUDGETS = [
  "timeouts",
  "proposals",
  "duplicates",
  "crashes",
  "beats",
  "changes",
  "snapshots",
  "reads",
  "transfers",
  "checks",
  "unreachable",
  "drops",
  "corruptions",
  "losses",
] as const;

/** The name of a bound that counts down. */
export type Budget = typeof BUDGETS[number];

/** Bounds with all defaults filled in. */
export interface Limits
  extends Required<Omit<Bounds, "options" | "optionsOf" | "fastFailover">>, Pick<Bounds, "fastFailover"> {
  /** The settings of each node. */
  readonly settings: readonly Options[];
}

/** Validates `bounds` and fills in the defaults, or returns an error message. */
export function limitsOf(bounds: Bounds): Either<string, Limits> {
  const invalid = findInvalidOption(bounds, BOUNDS);
  if (invalid !== null) return E.left(invalid.message);
  const { options, optionsOf = {}, ...given } = bounds;
  const nodes = given.nodes ?? 3;
  const spares = given.spares ?? 0;
  if (nodes + spares > MAX_NODES) {
    return E.left(`Cannot explore ${nodes + spares} nodes: choose 1 to ${MAX_NODES}.`);
  }
  const settings: Options[] = [];
  for (let id = 1; id <= nodes + spares; id++) {
    const completed = completeOptions({ electionTick: 2, ...options, ...optionsOf[id] });
    if (E.isLeft(completed)) return E.left(completed.left.message);
    settings.push(completed.right);
  }
  const limits: Limits = {
    nodes,
    spares,
    terms: 2,
    timeouts: settings.some(({ preVote }) => preVote) ? 2 * (given.terms ?? 2) : UNLIMITED,
    proposals: 1,
    duplicates: 0,
    crashes: 0,
    beats: 0,
    changes: 0,
    snapshots: 0,
    reads: 0,
    transfers: 0,
    checks: 0,
    unreachable: 0,
    drops: 0,
    corruptions: 0,
    losses: 0,
    inFlight: Infinity,
    ordered: false,
    forwarding: false,
    delayedWrites: false,
    delayedApplies: false,
    alphabet: singleNodeChanges(nodes + spares),
    ...omitUndefined(given),
    settings,
  };
  if (limits.timeouts > UNLIMITED) return E.left(`Cannot explore ${limits.terms} terms without a bound on timeouts.`);
  return E.right(limits);
}

/** A budget that is never spent. */
export const UNLIMITED = 99;

/** An encoded action has four bits for the node. */
const MAX_NODES = 9;

const COUNT: OptionType = integerIn({ min: 0, max: UNLIMITED });

/** The reducer checks its own options. */
const REDUCER_OPTIONS: OptionType = { name: "an object", is: isOptionsObject };

const BOUNDS: OptionTable<Omit<Bounds, Budget> & Disconnects> = {
  nodes: integerIn({ min: 1, max: MAX_NODES }),
  spares: COUNT,
  terms: integerIn({ min: 1, max: UNLIMITED }),
  ...Object.fromEntries(BUDGETS.map((name) => [name, COUNT])),
  inFlight: AT_LEAST_ONE,
  fastFailover: BOOLEAN,
  ordered: BOOLEAN,
  forwarding: BOOLEAN,
  delayedWrites: BOOLEAN,
  delayedApplies: BOOLEAN,
  alphabet: { name: "an array of configuration changes", is: Array.isArray },
  options: REDUCER_OPTIONS,
  optionsOf: REDUCER_OPTIONS,
  disconnects: oneOf("seen", "unseen"),
  reportsLongTimeout: BOOLEAN,
};

function singleNodeChanges(nodes: number): readonly ConfChange[] {
  const ids = Array.from({ length: nodes }, (_, i) => i + 1);
  return (["addNode", "removeNode"] as const).flatMap((type) =>
    ids.map((id): ConfChange => ({ transition: "auto", changes: [{ type, id }], context: new Uint8Array(0) }))
  );
}

// A field that is explicitly undefined must not override its default.
function omitUndefined<T extends object>(given: T): Partial<T> {
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) as Partial<T>;
}
