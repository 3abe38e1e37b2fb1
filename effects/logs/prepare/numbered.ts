// Prepares files with numbered lines of `recordLog` for the check. `native.ts` does the work that they share with
// unnumbered files. The difference is that numbers show exactly which lines are missing, so the report need not warn of
// losses that left no trace.
import type { NodeNames } from "../events/log_event.ts";
import { combineNumbered, combineRuns, type FileSet } from "../join/combine_files.ts";
import { isExcerpt } from "../parse/parse_files.ts";
import type { ParsedFile } from "../parse/parse_log.ts";
import { describeJointRestart } from "../report/test_notes.ts";
import { describeUnnoticedLoss, prepareNative } from "./native.ts";
import { leadingFile, type PreparedLog } from "./prepared_log.ts";

export function hasNumbers({ numbered }: ParsedFile): boolean {
  return numbered !== undefined;
}

/** `isApart` says that another report may have the rest of the run. */
export function prepareNumbered(set: FileSet, names: NodeNames, isApart: boolean): PreparedLog {
  const { files, merged = null } = set;
  // Files stay unmerged if one process wrote them, or if no header gives the states from which a merge could fold.
  const lacksStates = merged === null && (files.length > 1 || isExcerpt(leadingFile(files)));
  const prepared = prepareNative(set, merged === null ? combineNumbered(files) : combineRuns(merged), {
    names,
    isNumbered: files.every(hasNumbers),
    gap: lacksStates ? { kind: "noStepAfterHeader" } : null,
    hasLostNumbers: isApart || files.some(({ numbered }) => numbered?.losses.length),
  });
  return {
    ...prepared,
    isRenumbered: true,
    describe: (result) => [
      ...describeJointRestart(result.checked.groups, "numbered", result.log.describeLine),
      ...prepared.describe(result),
      // A run may also have processes without numbers, whose lines can be lost without a trace.
      ...files.every(hasNumbers) ? [] : describeUnnoticedLoss(result),
    ],
  };
}
