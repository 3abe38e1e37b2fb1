// Applies a history to the previous release of a machine and to the checked one, and compares their replies and states.
// `releases.ts` decides where states are compared. A *position* counts the applied commands.
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { isSameState } from "../../../core/marks/mark.ts";
import { equalBytes } from "../../base/bytes.ts";
import { finish } from "../../base/steps.ts";
import { hashReplica } from "../marks/state_marks.ts";
import { capture } from "./capture.ts";
import { Copy, isComparedAsStored, type Subject } from "./copy.ts";
import { type Difference, findDifference } from "./difference.ts";
import { REFERENCE_SETTING, restoredCopy } from "./reference.ts";
import { compare, type Mismatch } from "./mismatch.ts";
import type { Symptom } from "./mismatch.ts";
import type { Either } from "fp-ts/lib/Either.js";

/** An error of the previous machine. */
export interface Failure {
  readonly position: number;
  readonly error: unknown;
}

interface RunResult {
  readonly mismatch: Mismatch | null;
  readonly end: Failure | null;
}

/** Runs both machines from the start of the history, as often as the search needs. */
export class ReleasePair {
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
      const step = applyToBoth({ old, next }, position, mismatch === null ? "compare replies" : "ignore replies");
      if (E.isLeft(step)) return this.#endAt({ position, error: step.left }, mismatch, matched);
      if (step.right !== null) mismatch = { position, matched, what: step.right };
      if (mismatch?.what.type === "throws") break;

      const isDue = mismatch === null && (position === 0 || position === last || isCheckpoint(position));
      if (!isDue) continue;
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
  #compareStates(oldSnapshot: Bytes, next: Copy): Symptom | null {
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

/** Applies the command at `position`. Fails with the error of the previous machine, and otherwise returns how the next one differs. */
function applyToBoth(
  { next, old }: Readonly<Record<"old" | "next", Copy>>,
  position: number,
  mode: "compare replies" | "ignore replies",
): Either<unknown, Symptom | null> {
  if (position === 0) return E.right(null);
  const oldReply = old.apply(position);
  if (E.isLeft(oldReply)) return oldReply;
  // The reply is captured first, because both machines may share an object that the next one changes.
  const expected = mode === "compare replies" ? capture(oldReply.right) : null;
  const reply = next.apply(position);
  if (E.isLeft(reply)) return E.right({ type: "throws", error: reply.left, isAlone: true });
  const difference = expected && next.compare("reply", expected, reply.right);
  return E.right(difference && { type: "differs", difference });
}
