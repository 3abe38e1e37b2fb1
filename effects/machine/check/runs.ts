// Runs copies of a machine through a history. The first one, the *reference*, leaves a trace of its replies and of its
// state at *checkpoints*. Each later copy differs from it in one way in which real replicas do, and must match that trace.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import { E } from "../../../core/fp_ts.ts";
import { BYTES_PER_VALUE, type Capture, capture } from "./capture.ts";
import { type Checkpoint, Copy, isComparedAsStored, type Subject, UnreadableState } from "./copy.ts";
import type { Difference } from "./difference.ts";
import { Environment, type Setting } from "./environment.ts";
import { Shapes } from "./shapes.ts";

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

/** The first position at which a copy has failed, or has not matched the trace. */
export interface Mismatch {
  readonly position: number;
  /** The last position at which its state is known to have matched. */
  readonly matched: number;
  readonly what:
    | { readonly type: "differs"; readonly difference: Difference }
    /** `isAlone` means that the other copy has applied this command without an error. */
    | { readonly type: "throws"; readonly error: unknown; readonly isAlone: boolean }
    | { readonly type: "codecFails"; readonly error: unknown };
}

export function isOfReply({ what }: Mismatch): boolean {
  return what.type === "differs" && what.difference.path.startsWith("reply");
}

/** Runs the reference up to `end`. Without `isCheckpoint`, the budgets choose the checkpoints. */
export function runReference(subject: Subject, end: number, isCheckpoint?: (position: number) => boolean): Trace {
  const copy = new Copy(subject, REFERENCE_SETTING);
  const replies = new Map<number, Capture>();
  const checkpoints = new Map<number, Checkpoint>();
  const shapes = new Shapes();
  let stateCost = 0;
  let shapeCost = 0;
  let replyCost = 0;
  let maxStateCost = 0;
  let matched = 0;
  const traceTo = (end: number, stop: Mismatch | null): Trace => ({
    replies,
    checkpoints,
    end,
    stop,
    state: copy.replica.state,
    maxStateCost,
  });
  const stored = storedCheckpoint(subject);
  if (stored !== null) {
    checkpoints.set(0, stored);
    shapes.isNew(copy.replica.state);
    shapes.cover();
    maxStateCost = stored.snapshot.length / JSON_BYTES_PER_VALUE;
    shapeCost = maxStateCost;
    stateCost = maxStateCost;
  }
  for (let position = stored === null ? 0 : 1; position <= end; position++) {
    const budget = INITIAL_BUDGET + position * BUDGET_PER_COMMAND;
    if (position > 0) {
      const reply = copy.apply(position);
      if (E.isLeft(reply)) {
        return traceTo(position - 1, {
          position,
          matched,
          what: { type: "throws", error: reply.left, isAlone: false },
        });
      }
      if (replyCost <= budget || typeof reply.right !== "object" || reply.right === null) {
        const captured = capture(reply.right);
        replies.set(position, captured);
        if (typeof reply.right === "object") replyCost += captured.size;
      }
    }
    const isRequired = position === end || subject.history.snapshots.has(position);
    const isRegular = isRequired || (isCheckpoint?.(position) ?? stateCost <= budget);
    const hasNewShape = isCheckpoint === undefined && shapes.isNew(copy.replica.state);
    if (!isRegular && !(hasNewShape && shapeCost <= budget)) continue;
    const seen = copy.captureState();
    const snapshot = tryCodec(() => copy.replica.save());
    if (E.isLeft(snapshot)) return traceTo(position - 1, { position, matched, what: snapshot.left });
    checkpoints.set(position, { seen, snapshot: snapshot.right });
    shapes.cover();
    const cost = seen.size + snapshot.right.length / BYTES_PER_VALUE;
    if (isRegular) stateCost += cost;
    else shapeCost += cost;
    maxStateCost = Math.max(maxStateCost, cost);
    matched = position;
  }
  return traceTo(end, null);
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

/** Runs a copy that takes no snapshot. Also returns the clocks and the sources of randomness that it has used. */
export function runUnrestored(
  subject: Subject,
  trace: Trace,
  end: number,
  setting: Setting,
): { readonly mismatch: Mismatch | null } & Pick<Environment, "called"> & Pick<Copy, "firstCalls"> {
  const copy = new Copy(subject, setting);
  const mismatch = follow(
    copy,
    trace,
    0,
    Math.min(end, trace.end),
    (checkpoint) => compare(() => copy.differenceFrom(checkpoint)),
  );
  const { stop } = trace;
  // The reference's own clock or random numbers may be the reason why it has thrown.
  const isAlone = mismatch === null && stop?.what.type === "throws" && stop.position <= end &&
    E.isRight(copy.apply(stop.position));
  return {
    mismatch: isAlone ? { ...stop, what: { ...stop.what, isAlone } } : mismatch,
    called: copy.environment.called,
    firstCalls: copy.firstCalls,
  };
}

/** Runs a copy that is restored from its own snapshot at every checkpoint. */
export function runRestored(subject: Subject, trace: Trace, end: number): Mismatch | null {
  const copy = new Copy(subject, REFERENCE_SETTING);
  return follow(
    copy,
    trace,
    0,
    end,
    (checkpoint) => compare(() => copy.restoreAndCompare(checkpoint)),
  );
}

/** Like `runRestored`, but the codec saves and restores by other clocks. `clocks` has those that the copy has read. */
export function runCodecClocks(
  subject: Subject,
  trace: Trace,
  end: number,
  times: readonly [saving: Setting["clock"], restoring: Setting["clock"]],
): { readonly mismatch: Mismatch | null; readonly clocks: Record<"apply" | "codec", ReadonlySet<string>> } {
  const copy = new Copy(subject, REFERENCE_SETTING);
  const [saving, restoring] = times.map((clock) => new Environment({ ...REFERENCE_SETTING, clock }));
  const restoreAndCompare = (checkpoint: Checkpoint): Difference | null => {
    const snapshot = subject.within(saving, () => copy.replica.save());
    subject.within(restoring, () => copy.restore(snapshot));
    return copy.differenceFrom(checkpoint);
  };
  const mismatch = follow(copy, trace, 0, end, (checkpoint) => compare(() => restoreAndCompare(checkpoint)));
  const codec = new Set([...saving.called.clock, ...restoring.called.clock]);
  return { mismatch, clocks: { apply: copy.environment.called.clock, codec } };
}

/**
 * Starts a copy at each checkpoint, the last one first, like a node that joins late. A copy that applies all commands in
 * order would fill a cache outside the state just as the reference did, and so would agree with it.
 */
export function runLateStarts(subject: Subject, trace: Trace, end: number): Mismatch | null {
  const copy = new Copy(withoutStart(subject), REFERENCE_SETTING);
  let first: Mismatch | null = null;
  let until = end;
  for (const [position, { snapshot }] of [...trace.checkpoints].reverse()) {
    if (position >= until) continue;
    const restored = tryCodec(() => copy.restore(snapshot));
    const mismatch = E.isLeft(restored)
      ? { position, matched: position, what: restored.left }
      : follow(copy, trace, position, until, (checkpoint, at) =>
        at === position ? null : compare(() =>
          copy.differenceFrom(checkpoint)
        ));
    first = mismatch ?? first;
    until = position;
  }
  return first;
}

/**
 * Restores one copy from the first snapshot, and then another from the last. The first copy differs from its checkpoint
 * only if `decode` shares data between its results, because no command is applied.
 */
export function runDecodes(subject: Subject, { checkpoints }: Trace): Mismatch | null {
  const [first, ...later] = checkpoints.values();
  if (first === undefined) return null;
  const what = compare(() => {
    const copy = new Copy(subject, REFERENCE_SETTING);
    const other = new Copy(subject, REFERENCE_SETTING);
    copy.restore(first.snapshot);
    other.restore((later.at(-1) ?? first).snapshot);
    return copy.differenceFrom(first);
  });
  return what?.type === "differs" ? { position: 0, matched: 0, what } : null;
}

export function restoredCopy(subject: Subject, snapshot: Bytes): Copy {
  const copy = new Copy(withoutStart(subject), REFERENCE_SETTING);
  copy.restore(snapshot);
  return copy;
}

/** Spares a copy the history's first snapshot, if it restores another one anyway. */
function withoutStart(subject: Subject): Subject {
  return { ...subject, history: { ...subject.history, start: null } };
}

/** Applies the commands after `start` up to `end`, compares their replies, and calls `check` at each checkpoint. */
export function follow(
  copy: Copy,
  trace: Trace,
  start: number,
  end: number,
  check: (checkpoint: Checkpoint, position: number) => Mismatch["what"] | null,
): Mismatch | null {
  let matched = start;
  for (let position = start; position <= end; position++) {
    const checkpoint = position === 0 && copy.isPlain ? undefined : trace.checkpoints.get(position);
    const what = (position === start ? null : applyAndCompare(copy, trace, position)) ??
      (checkpoint === undefined ? null : check(checkpoint, position));
    if (what !== null) return { position, matched, what };
    if (checkpoint !== undefined) matched = position;
  }
  return null;
}

function applyAndCompare(copy: Copy, { replies }: Trace, position: number): Mismatch["what"] | null {
  const reply = copy.apply(position);
  if (E.isLeft(reply)) return { type: "throws", error: reply.left, isAlone: true };
  const expected = replies.get(position);
  const difference = expected === undefined ? null : copy.compare("reply", expected, reply.right);
  return difference && { type: "differs", difference };
}

/** A comparison of states may call the codec, which may fail. */
export function compare(find: () => Difference | null): Mismatch["what"] | null {
  const difference = tryCodec(find);
  if (E.isLeft(difference)) return difference.left;
  return difference.right && { type: "differs", difference: difference.right };
}

function tryCodec<A>(work: () => A): Either<Mismatch["what"], A> {
  try {
    return E.right(work());
  } catch (error) {
    if (error instanceof UnreadableState) throw error;
    return E.left({ type: "codecFails", error });
  }
}
