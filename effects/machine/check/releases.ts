// Runs the previous release of a machine beside the checked one, as the nodes of a cluster do during a rolling deploy.
// Both must give the same replies and reach the same states.
//
// Replies are compared after every command. States are expensive to compare, so that happens only at checkpoints. A
// `Mismatch` therefore has a range: the states `matched` at one position, and differ at a later `position`. Further
// runs with closer checkpoints narrow that range to one command.
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { isSameState } from "../../../core/marks/mark.ts";
import { equalBytes } from "../../base/bytes.ts";
import { finish } from "../../base/steps.ts";
import { hashReplica } from "../marks/state_marks.ts";
import { capture } from "./capture.ts";
import { Copy, type Given, isComparedAsStored, type Subject, subjectOf } from "./copy.ts";
import { type Difference, findDifference } from "./difference.ts";
import type { Fault } from "./find_fault.ts";
import { compare, isOfReply, type Mismatch, REFERENCE_SETTING, restoredCopy } from "./runs.ts";

export interface Comparison {
  /** The first command at which only the checked machine throws, or else the first changed result. */
  readonly fault: Fault | null;
  /** Where the previous machine has failed, which ends the comparison. */
  readonly end: Failure | null;
}

interface Failure {
  readonly position: number;
  readonly error: unknown;
}

interface RunResult {
  readonly mismatch: Mismatch | null;
  readonly end: Failure | null;
}

/** The states are compared whenever their snapshots have cost at most this many bytes, and this many more per command. */
const INITIAL_BUDGET_BYTES = 20_000_000;
const BUDGET_BYTES_PER_COMMAND = 400;

/** Each round of the search for the first changed state divides the commands in question into this many parts. */
const SEARCH_PARTS = 8;

/** No round begins that could take the search beyond this many bytes of snapshots. */
const MAX_SEARCH_BYTES = 300_000_000;

/** Compares every reply, and the states as often as the budget allows. */
export function compareReleases(given: Given, previous: Given["machine"]): Comparison {
  const subject = subjectOf(given, (_, work) => work());
  const releases = new Releases(subject, { ...subject, machine: previous });
  const isWithinBudget = (position: number): boolean =>
    releases.comparedBytes <= INITIAL_BUDGET_BYTES + position * BUDGET_BYTES_PER_COMMAND;
  const { end, mismatch } = releases.run(given.history.commands.length, isWithinBudget);
  const first = mismatch?.what.type === "differs" ? findFirst(releases, mismatch) : mismatch;
  return { end, fault: first && { ...first, cause: { type: "release", previous } } };
}

/** A state may have changed long before a reply or a checkpoint shows it. */
function findFirst(releases: Releases, known: Mismatch): Mismatch {
  const limit = releases.comparedBytes + MAX_SEARCH_BYTES;
  let found = known;
  while (found.position - found.matched > 1) {
    const { matched, position } = found;
    if (releases.comparedBytes + SEARCH_PARTS * releases.stateBytes > limit) {
      return isOfReply(known) ? { ...known, matched: known.position - 1 } : releases.followField(found);
    }
    const step = Math.ceil((position - matched) / SEARCH_PARTS);
    const closer = releases.run(position, (at) => at > matched && (at - matched) % step === 0).mismatch;
    if (closer === null) break; // one of the machines is not deterministic
    found = { ...closer, matched: Math.max(matched, closer.matched) };
    if (found.position - found.matched >= position - matched) break;
  }
  return found;
}

class Releases {
  /** The size of the largest snapshot so far. */
  stateBytes: number;
  /** The total size of the snapshots that have been restored at a start or compared, as a measure of the work. */
  comparedBytes = 0;
  readonly #next: Subject;
  readonly #previous: Subject;

  constructor(next: Subject, previous: Subject) {
    this.#next = next;
    this.#previous = previous;
    this.stateBytes = next.history.start?.data.length ?? 0;
  }

  /** Applies the commands up to `last` to both machines. After a difference, it only looks for a throw. */
  run(last: number, isCheckpoint: (position: number) => boolean): RunResult {
    const { start } = this.#next.history;
    this.comparedBytes += start?.data.length ?? 0;
    let old: Copy;
    try {
      old = new Copy(this.#previous, REFERENCE_SETTING);
    } catch (error) {
      return { mismatch: null, end: { position: 0, error } };
    }
    const next = new Copy(this.#next, REFERENCE_SETTING);

    let mismatch: Mismatch | null = null;
    let matched = 0;
    // Both start from the same snapshot, if there is one.
    for (let position = start === null ? 0 : 1; position <= last; position++) {
      if (position > 0) {
        const oldReply = old.apply(position);
        if (E.isLeft(oldReply)) return this.#endAt({ position, error: oldReply.left }, mismatch, matched);
        const expected = capture(mismatch === null ? oldReply.right : null);
        const reply = next.apply(position);
        if (E.isLeft(reply)) {
          const what = { type: "throws", error: reply.left, isAlone: true } as const;
          return { mismatch: { position, matched, what }, end: null };
        }
        const difference: Difference | null = mismatch === null ? next.compare("reply", expected, reply.right) : null;
        if (difference !== null) mismatch = { position, matched, what: { type: "differs", difference } };
      }

      const comparesStates = mismatch === null && (position === 0 || position === last || isCheckpoint(position));
      if (!comparesStates) continue;
      const snapshot = E.tryCatch(() => old.replica.save(), (error) => error);
      if (E.isLeft(snapshot)) return this.#endAt({ position, error: snapshot.left }, mismatch, matched);
      const what = this.#compareStates(snapshot.right, next);
      if (what === null) matched = position;
      else mismatch = { position, matched, what };
    }
    return { mismatch, end: null };
  }

  /** Ends a run at which the previous machine has failed. `matched` is the last position with equal states. */
  #endAt(end: Failure, mismatch: Mismatch | null, matched: number): RunResult {
    if (mismatch !== null || matched >= end.position - 1) return { mismatch, end };
    // The previous machine may have changed its state before it threw, so the last comparison needs a new run.
    const earlier = this.run(end.position - 1, () => false);
    return { mismatch: earlier.mismatch && { ...earlier.mismatch, matched }, end: earlier.end ?? end };
  }

  /**
   * For states that are too large to search: reads only the field that differs, after each command. Returns `known`, with
   * its range of commands, if that field cannot be read in this way.
   */
  followField(known: Mismatch): Mismatch {
    const subjects = [this.#previous, this.#next];
    const arePlain = subjects.every(isComparedAsStored);
    if (known.what.type !== "differs" || known.what.difference.keys === null || !arePlain) return known;
    const { keys, path } = known.what.difference;
    const copies = subjects.map((subject) => new Copy(subject, REFERENCE_SETTING));
    for (let position = 1; position <= known.position; position++) {
      const [expected, actual] = copies.map((copy) => {
        copy.apply(position);
        return keys.reduce((parent, key) => Object(parent)[key], copy.replica.state);
      });
      const areObjects = Object(expected) === expected && Object(actual) === actual;
      const found = areObjects ? null : findDifference(capture(expected).root, capture(actual).root);
      if (found === null || position <= known.matched) continue;
      return { position, matched: position - 1, what: { type: "differs", difference: { ...found, path, keys } } };
    }
    return known;
  }

  /**
   * A release may hold an equal state in other classes or collections. So the checked machine restores both snapshots, as
   * a new node would restore that of an old one.
   */
  #compareStates(oldSnapshot: Bytes, next: Copy): Mismatch["what"] | null {
    this.comparedBytes += oldSnapshot.length;
    this.stateBytes = Math.max(this.stateBytes, oldSnapshot.length);
    return compare(() => {
      const snapshot = next.replica.save();
      if (equalBytes(snapshot, oldSnapshot)) return null;
      const old = restoredCopy(this.#next, oldSnapshot);
      const restored = restoredCopy(this.#next, snapshot);
      return restored.differenceFrom({ seen: old.captureState(), snapshot: oldSnapshot }) ??
        this.#findMissedMark(oldSnapshot, [restored, old]);
    });
  }

  /**
   * A mark is a hash of the state that nodes exchange. A node stops unless it reproduces the previous release's mark,
   * both by a replay and from that release's snapshot.
   */
  #findMissedMark(oldSnapshot: Bytes, copies: readonly Copy[]): Difference | null {
    const oldCodec = this.#previous.machine.stateCodec;
    const codec = this.#next.machine.stateCodec;
    // A release that adds or removes the codec cannot check the old marks.
    if ((oldCodec === undefined) !== (codec === undefined)) return null;
    const kind = codec === undefined ? "value" : "encoded";
    const { replica: old } = restoredCopy(this.#previous, oldSnapshot);
    const mark = finish(hashReplica(old, oldCodec, kind, 0));
    for (const { replica } of copies) {
      const hash = finish(hashReplica(replica, codec, kind, 0));
      if (mark === null || hash === null || isSameState(mark, hash)) continue;
      const found = findDifference(capture(old.state).root, capture(replica.state).root);
      const { path, ...values } = found ?? { path: "", keys: null, expected: `the hash ${mark}`, actual: hash };
      return { ...values, path: `state${path}` };
    }
    return null;
  }
}
