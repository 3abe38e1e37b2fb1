// What a node knows about the rollout of a machine's version, and when it may forget the versions before.
//
// A program has a chain of versions, and declares the newest one to its peers. The cluster record names the version in
// force, which applies the next command. Version 0 is a machine without a version.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";

/** A change of the version in force, which every node makes at the same entry. */
export interface Switch {
  readonly from: number;
  readonly to: number;
}

export interface Rollout {
  /** The versions of this program, in ascending order. */
  readonly versions: readonly number[];
  readonly inForce: number;
  /** The version that each known member has last declared, even if it is down now. */
  readonly declared: ReadonlyMap<NodeId, number>;
  /** The members whose rehearsal of their version has not passed (`rehearsal.ts`). */
  readonly unproven: readonly NodeId[];
  /** The versions of processes that are about to join. */
  readonly joining: readonly number[];
}

/** A switch that this node has applied, at the time `at` of its own clock. */
export interface AppliedSwitch extends Switch {
  readonly index: number;
  readonly at: number;
}

/** A member that is down must not make the others keep the old entries for ever. */
export const KEEP_OLD_ENTRIES_MS = 60_000;

/** A leader that has missed a member's declaration would never switch, so the member repeats it this often. */
export const REDECLARE_MS = 5_000;

export function newestOf({ versions }: Pick<Rollout, "versions">): number {
  return Math.max(...versions);
}

/**
 * The members that keep the highest declared version from coming into force. An old node reports them too, and it is then
 * one of them.
 */
export function awaitedMembers({ declared, inForce, unproven }: Rollout): readonly NodeId[] {
  const highest = Math.max(inForce, ...declared.values());
  if (highest === inForce) return [];
  const awaited = [...declared].filter(([id, version]) => version !== highest || unproven.includes(id));
  return awaited.map(([id]) => id).sort((a, b) => a - b);
}

/**
 * Every member must have declared exactly this program's newest version, because one with a higher version may have
 * dropped it. A new cluster has no version yet, and its state is the initial one of the oldest version.
 */
export function deployedSwitch(rollout: Rollout): Option<Switch> {
  const { declared, inForce, joining, versions } = rollout;
  const to = newestOf(rollout);
  const isShared = [...declared.values(), ...joining].every((version) => version === to);
  return inForce < to && isShared ? O.some({ from: Math.max(inForce, Math.min(...versions)), to }) : O.none;
}

/** The deployed switch, once every member's rehearsal has passed. */
export function dueSwitch(rollout: Rollout): Option<Switch> {
  return rollout.unproven.length === 0 ? deployedSwitch(rollout) : O.none;
}

/** The version with which a start of this node begins: that of its snapshot, which ends at `snapshot`. */
export function oldestOwnVersion(switches: readonly AppliedSwitch[], snapshot: number, inForce: number): number {
  return switches.find(({ index }) => index > snapshot)?.from ?? inForce;
}

/** What decides about the entries before a switch. */
export interface Cleanup {
  readonly switches: readonly AppliedSwitch[];
  /** The log is compacted up to this index. */
  readonly compacted: number;
  /** The applied index that each peer has reported. */
  readonly appliedByPeers: readonly number[];
  readonly now: number;
}

/** The index through which the node should compact its log now, so that it no longer needs the earlier versions. */
export function dueCompaction({ appliedByPeers, compacted, now, switches }: Cleanup): Option<number> {
  const last = switches.findLast(({ from, to }) => from !== to);
  if (last === undefined || last.index <= compacted) return O.none;
  // Entries cost a lagging peer less than a snapshot.
  const isAwaited = appliedByPeers.some((applied) => applied < last.index) && now < last.at + KEEP_OLD_ENTRIES_MS;
  return isAwaited ? O.none : O.some(last.index);
}
