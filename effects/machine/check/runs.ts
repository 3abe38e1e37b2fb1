// Runs copies of a machine through a history, each of which must match the trace of the reference (`reference.ts`). Each
// copy differs from the reference in one way in which real replicas do. A *position* counts the applied commands.
import { E } from "../../../core/fp_ts.ts";
import { type Checkpoint, Copy, type Subject } from "./copy.ts";
import type { Difference } from "./difference.ts";
import { Environment, type Setting } from "./environment.ts";
import { compare, type Mismatch, type Symptom, tryCodec } from "./mismatch.ts";
import { REFERENCE_SETTING, type Trace, withoutStart } from "./reference.ts";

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
    const checkLater = (checkpoint: Checkpoint, at: number): Symptom | null =>
      at === position ? null : compare(() => copy.differenceFrom(checkpoint));
    const mismatch = E.isLeft(restored)
      ? { position, matched: position, what: restored.left }
      : follow(copy, trace, position, until, checkLater);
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

/** Applies the commands after `start` up to `end`, compares their replies, and calls `check` at each checkpoint. */
export function follow(
  copy: Copy,
  trace: Trace,
  start: number,
  end: number,
  check: (checkpoint: Checkpoint, position: number) => Symptom | null,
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

function applyAndCompare(copy: Copy, { replies }: Trace, position: number): Symptom | null {
  const reply = copy.apply(position);
  if (E.isLeft(reply)) return { type: "throws", error: reply.left, isAlone: true };
  const expected = replies.get(position);
  const difference = expected === undefined ? null : copy.compare("reply", expected, reply.right);
  return difference && { type: "differs", difference };
}
