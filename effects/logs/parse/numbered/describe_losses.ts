// Says which numbered lines are missing or damaged, and what else in their files was not read.
import { groupBy } from "../../../base/group_by.ts";
import { many } from "../../../describe/describe.ts";
import type { OrderedLines } from "./recorder_lines.ts";
import type { Damage, FileScan } from "./scan_files.ts";

type Describe = (line: number) => string;

export function describeDamage(damage: readonly Damage[], describe: Describe): readonly string[] {
  return [...groupBy(damage, ({ cause }) => cause)].map(([cause, [{ line }, ...others]]) =>
    `At ${describe(line)}${others.length === 0 ? "" : ` and in ${many(others.length, "more place")}`}, ${cause}.`
  );
}

/** A filter can leave thousands of gaps. The others are only counted. */
const MAX_LISTED_GAPS = 3;

export function describeGaps(id: string, { gaps, stretches }: OrderedLines, describe: Describe): readonly string[] {
  if (gaps.length === 0) return [];
  const listed = gaps.slice(0, MAX_LISTED_GAPS).map(({ first, last, line }) =>
    first === last
      ? `Line ${first} of recorder ${id} is missing before ${describe(line)}.`
      : `Lines ${first} to ${last} of recorder ${id} are missing before ${describe(line)}.`
  );
  const count = gaps.slice(MAX_LISTED_GAPS).reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const more = count === 0 ? [] : [`It also lacks ${many(count, "later line")}.`];
  const resumed = stretches.slice(gaps[0].first === 1 ? 0 : 1).find(({ header }) => header !== null)?.header?.at(0);
  const effect = resumed === undefined
    ? "No repeated state follows, so its later steps are not replayed."
    : `The replay resumes at the next repeated state, ${gaps.length > 1 ? "first " : ""}at ${describe(resumed.line)}.`;
  return [[...listed, ...more, effect].join(" ")];
}

export function describeUnread({ ignoredStatements, unreadLine }: FileScan, describe: Describe): readonly string[] {
  return [
    ...unreadLine === 0 ? [] : [
      `${describe(unreadLine)} has a line of recordLog without a number, which cannot be read inside other text. ` +
      "Record every process with numbered: true.",
    ],
    ...ignoredStatements.length === 0 ? [] : [
      `Ignored ${many(ignoredStatements.length, "applied command")}, first at ${describe(ignoredStatements[0])}. ` +
      "Write `raftfold: applied NODE INDEX TEXT` through the same logger as the numbered lines.",
    ],
  ];
}

/** `ids` are the recorders that were left out. */
export function describeUnplaced(ids: readonly string[]): readonly string[] {
  if (ids.length === 0) return [];
  const recorders = ids.length === 1 ? `recorder ${ids[0]}` : `${ids.length} recorders, such as ${ids[0]},`;
  return [`The messages of ${recorders} are not checked, because no state shows to which run they belong.`];
}
