// Prepares native logs without numbers for the check. They are handwritten, or come from `recordLog`.
import type { NodeNames } from "../events/log_event.ts";
import { combineFiles, combineRuns, type FileSet } from "../join/combine_files.ts";
import { describeJointRestart } from "../report/test_notes.ts";
import { describeUnnoticedLoss, prepareNative } from "./native.ts";
import type { PreparedLog } from "./prepared_log.ts";

export function prepareUnnumbered(set: FileSet, names: NodeNames): PreparedLog {
  const { files, merged = null } = set;
  // Several files stay unmerged if no header gives the states from which a merge could fold.
  const lacksStates = merged === null && files.length > 1;
  const prepared = prepareNative(set, merged === null ? combineFiles(files) : combineRuns(merged), {
    names,
    gap: lacksStates ? { kind: "noHeader" } : null,
    hasLostNumbers: false,
  });
  return {
    ...prepared,
    isRenumbered: prepared.log.isReordered || files[0].log.isRotated,
    describe: (result) => [
      ...describeJointRestart(result.checked.groups, false, result.log.describeLine),
      ...prepared.describe(result),
      ...describeUnnoticedLoss(result),
    ],
  };
}
