// The stored form of marks, in the field `marks` of a node's metadata.
//
// It is a JSON array of marks, the oldest first. Each is an array `[index, term, kind, hash, appVersion]`, followed by an
// array of skipped indexes if there are any. The storage rewrites the metadata after every fsync, so the form is short.
import * as t from "io-ts";
import { type Mark, MAX_MARKS } from "../../../../core/marks/mark.ts";
import { NATURAL } from "./cluster_record.ts";

const MARK = t.type({
  index: NATURAL,
  term: NATURAL,
  kind: t.keyof({ sample: null, whole: null, digest: null }),
  hash: t.string,
  appVersion: NATURAL,
  skipped: t.readonlyArray(NATURAL),
});

export function encodeMarks(marks: readonly Mark[]): unknown {
  return marks.map(({ appVersion, hash, index, kind, skipped, term }) => {
    const fields = [index, term, kind, hash, appVersion];
    return skipped.length === 0 ? fields : [...fields, skipped];
  });
}

/** Skips a mark that is malformed or has an unknown kind. No mark is worth refusing a start. */
export function decodeMarks(stored: unknown): readonly Mark[] {
  if (!Array.isArray(stored)) return [];
  return stored.filter(Array.isArray)
    .map(([index, term, kind, hash, appVersion, skipped = []]) => ({ index, term, kind, hash, appVersion, skipped }))
    .filter(MARK.is)
    .slice(-MAX_MARKS);
}
