// Prepares logs in raftfold's own format that have no numbers: handwritten ones, and those of `recordLog` without
// `numbered: true`. `native.ts` does the work that they share with numbered logs. The difference is that lines can be
// lost without a trace, so the report warns if such a loss could explain its findings.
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
      ...describeJointRestart(result.checked.groups, "unnumbered", result.log.describeLine),
      ...prepared.describe(result),
      ...describeUnnoticedLoss(result),
    ],
  };
}
