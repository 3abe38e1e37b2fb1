// Words the notes of a report on numbered lines that are missing or damaged, and on other lines that were not read.
//
// A recorder (one call of `recordLog`) numbers its lines from 1, so a gap in the numbers is a certain loss. The replay
// cannot cross a gap. It resumes at the next header, which a recorder repeats from time to time with its nodes' states.
import { groupBy } from "../../../base/group_by.ts";
import { many } from "../../../describe/describe.ts";
import type { OrderedLines } from "./recorder_lines.ts";
import type { Damage, FileScan } from "./scan_files.ts";

/** Names a line for the reader, such as `node-1.log:12`. */
type DescribeLine = (line: number) => string;

/** One sentence for each cause, with its first place. */
export function describeDamage(damage: readonly Damage[], describe: DescribeLine): readonly string[] {
  return [...groupBy(damage, ({ cause }) => cause)].map(([cause, [first, ...others]]) => {
    const more = others.length === 0 ? "" : ` and in ${many(others.length, "more place")}`;
    return `At ${describe(first.line)}${more}, ${cause}.`;
  });
}

/** A filter can leave thousands of gaps. The others are only counted. */
const MAX_LISTED_GAPS = 3;

export function describeGaps(id: string, { gaps, stretches }: OrderedLines, describe: DescribeLine): readonly string[] {
  if (gaps.length === 0) return [];
  const listed = gaps.slice(0, MAX_LISTED_GAPS).map(({ first, last, line }) =>
    first === last
      ? `Line ${first} of recorder ${id} is missing before ${describe(line)}.`
      : `Lines ${first} to ${last} of recorder ${id} are missing before ${describe(line)}.`
  );
  const count = gaps.slice(MAX_LISTED_GAPS).reduce((sum, { first, last }) => sum + last - first + 1, 0);
  const more = count === 0 ? [] : [`It also lacks ${many(count, "later line")}.`];
  return [[...listed, ...more, describeResumption({ gaps, stretches }, describe)].join(" ")];
}

function describeResumption(
  { gaps, stretches }: Pick<OrderedLines, "gaps" | "stretches">,
  describe: DescribeLine,
): string {
  const lacksFirstLine = gaps[0].first === 1;
  const afterFirstGap = lacksFirstLine ? stretches : stretches.slice(1);
  const state = afterFirstGap.find(({ header }) => header !== null)?.header?.at(0);
  if (state === undefined) return "No repeated state follows, so its later steps are not replayed.";
  return `The replay resumes at the next repeated state, ${gaps.length > 1 ? "first " : ""}at ${describe(state.line)}.`;
}

export function describeUnread({ ignoredStatements, unreadLine }: FileScan, describe: DescribeLine): readonly string[] {
  const notes: string[] = [];
  if (unreadLine !== 0) {
    notes.push(
      `${describe(unreadLine)} has a line of recordLog without a number, which cannot be read inside other text. ` +
        "Record every process with numbered: true.",
    );
  }
  if (ignoredStatements.length > 0) {
    notes.push(
      `Ignored ${many(ignoredStatements.length, "applied command")}, first at ${describe(ignoredStatements[0])}. ` +
        "Write `raftfold: applied NODE INDEX TEXT` through the same logger as the numbered lines.",
    );
  }
  return notes;
}

/** `ids` are the recorders that were left out. */
export function describeUnplaced(ids: readonly string[]): readonly string[] {
  if (ids.length === 0) return [];
  const recorders = ids.length === 1 ? `recorder ${ids[0]}` : `${ids.length} recorders, such as ${ids[0]},`;
  return [`The messages of ${recorders} are not checked, because no state shows to which run they belong.`];
}
