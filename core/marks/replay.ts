// Compares a replay with the marks from before the restart, and decides what a difference means for the node.
//
// A mark shows that two states differ, but not which of them is right. So a difference repairs nothing. The node keeps the
// evidence instead: its marks and its old snapshot, from which the old code can still rebuild the old state.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";
import type { Mark } from "./mark.ts";

export type Replay = Checking | Matched | Differs;

interface Checking {
  readonly type: "Checking";
  /** The first entry that is replayed. */
  readonly first: number;
  /** The marks that the replay has reproduced. */
  readonly matched: readonly Mark[];
  /** The marks that it has yet to reach, in order. There is at least one. */
  readonly pending: readonly Mark[];
}

interface Matched {
  readonly type: "Matched";
  /** The marks of the current state's history, to which the node adds new ones. */
  readonly marks: readonly Mark[];
}

export interface Differs {
  readonly type: "Differs";
  readonly first: number;
  /** The index of the last mark that the replay has reproduced. */
  readonly matchedAt: Option<number>;
  /** The first mark that it has not reproduced. */
  readonly mark: Mark;
}

/** A state without a history on this node, such as a peer's snapshot. */
export const NO_MARKS: Replay = { type: "Matched", marks: [] };

/** Starts the check of a replay from the entry after `applied`. */
export function beginReplay(pending: readonly Mark[], applied: number): Replay {
  return pending.length === 0 ? NO_MARKS : { type: "Checking", first: applied + 1, matched: [], pending };
}

/** Compares the first pending mark with the state's `hash`. A state that cannot be hashed is no evidence. */
export function checkNextMark(replay: Checking, hash: Option<string>): Replay {
  const { first, pending: [mark, ...pending] } = replay;
  if (O.isSome(hash) && hash.value !== mark.hash) {
    return { type: "Differs", first, matchedAt: O.fromNullable(replay.matched.at(-1)?.index), mark };
  }
  const matched = O.isSome(hash) ? [...replay.matched, mark] : replay.matched;
  return pending.length === 0 ? { type: "Matched", marks: matched } : { type: "Checking", first, matched, pending };
}

/**
 * Whether the state may belong to a changed history. The node then takes no marks, postpones automatic snapshots, and
 * abstains from votes on digests, in which two changed nodes would otherwise overwrite the one that is right.
 */
export function isInDoubt(replay: Replay): boolean {
  return replay.type !== "Matched";
}

/** Only a node whose program has asked for it stops. Any other reports the difference, and keeps serving. */
export function responseToDifference(isStrict: boolean): "Stop" | "Report" {
  return isStrict ? "Stop" : "Report";
}

/**
 * What the `appVersion`s of the code behind different states show. One version leaves both causes open, because a program
 * may deploy new code without raising it.
 */
export function likelyCause(appVersions: readonly number[]): "ChangedCode" | "ChangedOrNondeterministic" {
  return new Set(appVersions).size > 1 ? "ChangedCode" : "ChangedOrNondeterministic";
}
