// Runs the first copy of a machine, the *reference*, through a history. It leaves a trace of its replies, and of its state at
// *checkpoints*, with which `runs.ts` compares other copies. A *position* counts the applied commands.
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { BYTES_PER_VALUE, type Capture, capture } from "./capture.ts";
import { type Checkpoint, Copy, isComparedAsStored, type Subject } from "./copy.ts";
import type { Setting } from "./environment.ts";
import { Shapes } from "./shapes.ts";
import { type Mismatch, type Symptom, tryCodec } from "./mismatch.ts";

export const REFERENCE_SETTING: Setting = { clock: "early", random: "low" };

/**
 * Comparing a growing state after each command would take quadratic time. So regular checkpoints, those for a new
 * shape of the state, and replies that are objects may each cost this many captured values at first, and this many more
 * for each command.
 */
const INITIAL_BUDGET = 100_000;
const BUDGET_PER_COMMAND = 20;

/** Estimates the cost of a state from the size of its JSON. */
const JSON_BYTES_PER_VALUE = 8;

export interface Trace {
  /** By position. A reply is missing if it was beyond the budget. */
  readonly replies: ReadonlyMap<number, Capture>;
  /** By position, in ascending order. */
  readonly checkpoints: ReadonlyMap<number, Checkpoint>;
  /** The last position that the reference has reached. */
  readonly end: number;
  /** Why the reference has stopped early, if it has. */
  readonly stop: Mismatch | null;
  readonly state: unknown;
  /** What the largest checkpoint has cost, in values. */
  readonly maxStateCost: number;
}

/** Runs the reference up to `end`. Without `isCheckpoint`, the budgets choose the checkpoints. */
export function runReference(subject: Subject, end: number, isCheckpoint?: (position: number) => boolean): Trace {
  return new ReferenceRun(subject, isCheckpoint).run(end);
}

class ReferenceRun {
  readonly #subject: Subject;
  readonly #isCheckpoint: ((position: number) => boolean) | undefined;
  readonly #copy: Copy;
  readonly #replies = new Map<number, Capture>();
  readonly #checkpoints = new Map<number, Checkpoint>();
  readonly #shapes = new Shapes();
  /** What each of the three budgets has paid for so far, in values. */
  readonly #spent = { regular: 0, newShape: 0, replies: 0 };
  #maxStateCost = 0;
  #lastCheckpoint = 0;

  constructor(subject: Subject, isCheckpoint: ((position: number) => boolean) | undefined) {
    this.#subject = subject;
    this.#isCheckpoint = isCheckpoint;
    this.#copy = new Copy(subject, REFERENCE_SETTING);
  }

  run(end: number): Trace {
    const stored = storedCheckpoint(this.#subject);
    if (stored !== null) this.#beginWith(stored);
    // Position 0 is the state before the first command.
    for (let position = stored === null ? 0 : 1; position <= end; position++) {
      const failure = this.#apply(position) ?? this.#checkpointIfDue(position, end);
      if (failure === null) continue;
      return this.#traceTo(position - 1, { position, matched: this.#lastCheckpoint, what: failure });
    }
    return this.#traceTo(end, null);
  }

  #beginWith(stored: Checkpoint): void {
    this.#checkpoints.set(0, stored);
    this.#shapes.isNew(this.#copy.replica.state); // The call notes the shape, so that `cover` includes it.
    this.#shapes.cover();
    this.#maxStateCost = stored.snapshot.length / JSON_BYTES_PER_VALUE;
    this.#spent.regular = this.#maxStateCost;
    this.#spent.newShape = this.#maxStateCost;
  }

  #apply(position: number): Symptom | null {
    if (position === 0) return null;
    const result = this.#copy.apply(position);
    if (E.isLeft(result)) return { type: "throws", error: result.left, isAlone: false };
    const reply = result.right;
    const isBeyondBudget = this.#spent.replies > budgetAt(position) && typeof reply === "object" && reply !== null;
    if (isBeyondBudget) return null;
    const captured = capture(reply);
    this.#replies.set(position, captured);
    if (typeof reply === "object") this.#spent.replies += captured.size;
    return null;
  }

  #checkpointIfDue(position: number, end: number): Symptom | null {
    const budget = budgetAt(position);
    const isRequired = position === end || this.#subject.history.snapshots.has(position);
    const isRegular = isRequired || (this.#isCheckpoint?.(position) ?? this.#spent.regular <= budget);
    const hasNewShape = this.#isCheckpoint === undefined && this.#shapes.isNew(this.#copy.replica.state);
    if (isRegular) return this.#checkpoint(position, "regular");
    return hasNewShape && this.#spent.newShape <= budget ? this.#checkpoint(position, "newShape") : null;
  }

  #checkpoint(position: number, budget: "regular" | "newShape"): Symptom | null {
    const seen = this.#copy.captureState();
    const snapshot = tryCodec(() => this.#copy.replica.save());
    if (E.isLeft(snapshot)) return snapshot.left;
    this.#checkpoints.set(position, { seen, snapshot: snapshot.right });
    this.#lastCheckpoint = position;
    this.#shapes.cover();
    const cost = seen.size + snapshot.right.length / BYTES_PER_VALUE;
    this.#spent[budget] += cost;
    this.#maxStateCost = Math.max(this.#maxStateCost, cost);
    return null;
  }

  #traceTo(end: number, stop: Mismatch | null): Trace {
    const { state } = this.#copy.replica;
    const maxStateCost = this.#maxStateCost;
    return { replies: this.#replies, checkpoints: this.#checkpoints, end, stop, state, maxStateCost };
  }
}

function budgetAt(position: number): number {
  return INITIAL_BUDGET + position * BUDGET_PER_COMMAND;
}

/**
 * A node's snapshot of the default codec is a checkpoint as it is. Few checks need its state, so that is captured on
 * demand.
 */
function storedCheckpoint(subject: Subject): Checkpoint | null {
  const { snapshots, start } = subject.history;
  if (!start?.data.length || snapshots.size > 0 || !isComparedAsStored(subject)) return null;
  let seen: Capture | undefined;
  return {
    snapshot: start.data,
    get seen() {
      return seen ??= restoredCopy(subject, start.data).captureState();
    },
  };
}

export function restoredCopy(subject: Subject, snapshot: Bytes): Copy {
  const copy = new Copy(withoutStart(subject), REFERENCE_SETTING);
  copy.restore(snapshot);
  return copy;
}

/** Spares a copy the history's first snapshot, if it restores another one anyway. */
export function withoutStart(subject: Subject): Subject {
  return { ...subject, history: { ...subject.history, start: null } };
}
