// Marks and guards for the tests of `core/marks/`.
import { NO_BYTES, ORIGIN } from "../../../core/entry.ts";
import { O } from "../../../core/fp_ts.ts";
import { Log } from "../../../core/log.ts";
import { type Guard, type GuardEvent, type GuardStart, type GuardStep, stepGuard } from "../../../core/marks/guard.ts";
import type { Mark } from "../../../core/marks/mark.ts";

export function mark(index: number, rest: Partial<Mark> = {}): Mark {
  return { index, term: 1, kind: "value", hash: `h${index}`, appVersion: 0, skipped: [], ...rest };
}

/** A node with a snapshot at index 2 and six entries, of which five are committed. */
export const START: GuardStart = {
  id: 1,
  cluster: "billing",
  choice: O.none,
  log: Log.of(ORIGIN, [1, 2, 3, 4, 5, 6].map((index) => ({ index, term: 1, type: "normal", data: NO_BYTES, size: 0 }))),
  applied: 2,
  commit: 5,
  lastReplied: 0,
  skipEntries: [],
};

/** Folds the events, and collects the actions. */
export function after([guard, actions]: GuardStep, ...events: readonly GuardEvent[]): GuardStep {
  return events.reduce(([before, earlier]: GuardStep, event): GuardStep => {
    const [next, later] = stepGuard(before, event);
    // A state without a hash has none of the present kind either.
    const lacksKind = next.standing.type === "Checking" && next.standing.lacksKind;
    return after([next, [...earlier, ...later]], ...lacksKind ? [checked(null)] : []);
  }, [guard, actions]);
}

export function checked(hash: string | null): GuardEvent {
  return { type: "Checked", hash: O.fromNullable(hash) };
}

/** The standing, followed by the actions. */
export function outcome([guard, actions]: readonly [Guard, GuardStep[1]]): string {
  return [guard.standing.type, ...actions.map(({ type }) => type)].join(" ");
}
