// The JSON form of marks, in a node's storage and in its reports to peers. See docs/maintainers/layouts.md.
//
// A mark is an array `[index, term, kind, hash, appVersion, skipped]`, without the last field if it is empty.
// A storage rewrites the marks often, so the form is short.
import * as t from "io-ts";
import { O } from "../../../core/fp_ts.ts";
import { type GuardReport, NOTHING_STORED, type StoredGuard } from "../../../core/marks/guard.ts";
import { type Mark, MAX_MARKS } from "../../../core/marks/mark.ts";
import type { Verdict } from "../../../core/marks/peers.ts";

const NATURAL = t.refinement(t.number, (value) => Number.isSafeInteger(value) && value >= 0);

const MARK = t.type({
  index: NATURAL,
  term: NATURAL,
  kind: t.keyof({
    value: null,
    encoded: null,
    valueDigested: null,
    digested: null,
    part: null,
    full: null,
    decoded: null,
  }),
  hash: t.string,
  appVersion: NATURAL,
  skipped: t.readonlyArray(NATURAL),
});

const OUTVOTED = t.type({ outvoted: t.unknown, majority: t.readonlyArray(NATURAL) });
const SPLIT = t.intersection([t.type({ split: NATURAL }), t.partial({ sides: t.UnknownArray })]);
const OBEYED = t.type({ obeyed: t.string });
const TRAIL = t.type({ replies: t.string });
const REPORT = t.type({ marks: t.UnknownArray, choice: t.string });

/** An array of the marks, the oldest first, and of objects for the other fields. */
export function encodeGuard({ marks, obeyed, verdict }: StoredGuard): readonly unknown[] {
  return [
    ...marks.map(encodeMark),
    ...O.isSome(verdict) ? [encodeVerdict(verdict.value)] : [],
    ...obeyed === "" ? [] : [{ obeyed }],
  ];
}

/** Skips what is malformed or has an unknown kind, because that is no evidence against the state. */
export function decodeGuard(stored: unknown): StoredGuard {
  if (!Array.isArray(stored)) return NOTHING_STORED;
  return {
    marks: decodeMarks(stored),
    verdict: O.fromNullable(stored.flatMap(decodeVerdict).at(0)),
    obeyed: stored.find(OBEYED.is)?.obeyed ?? "",
  };
}

/**
 * Returns a function that gives the JSON of a host's marks, whose last item is the trail. The trail changes with every write,
 * so the other items are converted only once.
 */
export function hostMarksFormatter(guard: StoredGuard): (trail: string) => string {
  const items = encodeGuard(guard).map((item) => `${JSON.stringify(item)},`).join("");
  return (trail) => `[${items}{"replies":${JSON.stringify(trail)}}]`;
}

/** The trail in a host's marks, or "" if there is none. */
export function trailIn(stored: unknown): string {
  return Array.isArray(stored) ? stored.find(TRAIL.is)?.replies ?? "" : "";
}

/** Peers do not compare skipped entries. */
export function encodeReport({ choice, marks }: GuardReport): unknown {
  return { marks: marks.map((mark) => encodeMark({ ...mark, skipped: [] })), choice };
}

/** Returns null if the report is malformed. */
export function decodeReport(json: unknown): GuardReport | null {
  return REPORT.is(json) ? { marks: decodeMarks(json.marks), choice: json.choice } : null;
}

function encodeMark({ appVersion, hash, index, kind, skipped, term }: Mark): readonly unknown[] {
  return [index, term, kind, hash, appVersion, ...skipped.length > 0 ? [skipped] : []];
}

function decodeMarks(items: readonly unknown[]): readonly Mark[] {
  return items.filter(Array.isArray)
    .slice(-MAX_MARKS - 1)
    .map(([index, term, kind, hash, appVersion, skipped = []]) => (
      { index, term, kind, hash, appVersion, skipped }
    ))
    .filter(MARK.is);
}

function encodeVerdict(verdict: Verdict): unknown {
  return verdict.type === "Split"
    ? { split: verdict.index, ...verdict.sides && { sides: verdict.sides.map(encodeMark) } }
    : { outvoted: encodeMark(verdict.mark), majority: verdict.majority };
}

function decodeVerdict(item: unknown): readonly Verdict[] {
  if (SPLIT.is(item)) {
    return [{ type: "Split", index: item.split, ...item.sides && { sides: decodeMarks(item.sides) } }];
  }
  if (!OUTVOTED.is(item)) return [];
  return decodeMarks([item.outvoted]).map((mark) => ({ type: "Outvoted", mark, majority: item.majority }));
}
