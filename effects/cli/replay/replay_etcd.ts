// `replay` for etcd conformance recordings: checks them like `conform`, and adds statistics.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { StepFunction } from "../../replay/etcd/tracked_node.ts";
import type { Problem } from "../../base/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { checkConformance, type ConformanceResult } from "./check_conformance.ts";
import type { FoundInput } from "./options.ts";
import { formatNumber, formatTable, reasonRows } from "./replay_statistics.ts";
import { conclude, type Conclusion, ONLY_STEPS_COMPARED } from "./verdict.ts";

export function replayEtcd(
  { files, json, skipped = [], ...tolerance }: FoundInput,
  output: Output,
  step?: StepFunction,
): TaskEither<Problem, ExitCode> {
  const concludeWith = (result: ConformanceResult, hasPassed: boolean): Conclusion => {
    const end = conclude({
      failures: hasPassed ? [] : [["reducer-differs", "the reducer does not conform"]],
      omissions: [],
      omissionKinds: [],
      skipped,
      success: "The reducer conforms.",
      scope: ONLY_STEPS_COMPARED,
    }, tolerance);
    return { ...end, lines: [...summary(result), ...end.lines] };
  };
  return checkConformance(files, { json, step, conclude: concludeWith }, output);
}

function summary({ total, seconds }: ConformanceResult): readonly string[] {
  const { transitions, ready, init } = total;
  const { runs, nodes, elected, committed, refused, snapshotsSent, snapshotsInstalled } = total.summary;
  const { campaigns, followings } = total.summary;
  const disagree = transitions.disagree + ready.disagree + init.disagree;
  const rate = Math.round(transitions.total / Math.max(seconds, 0.001));
  return formatTable([
    ["runs", `${formatNumber(runs)}, with ${formatNumber(nodes)} node starts`],
    ["steps", `${formatNumber(transitions.total)} in ${seconds.toFixed(1)} s: ${formatNumber(rate)} a second`],
    ["elections", `${formatNumber(elected)} won`],
    ...reasonRows("campaigns because of", campaigns),
    ...reasonRows("became follower because of", followings),
    ["commits", `${formatNumber(committed)} entries, counted on every node`],
    ["snapshots", `${formatNumber(snapshotsSent)} sent, ${formatNumber(snapshotsInstalled)} installed`],
    ["refused", `${formatNumber(refused)} inputs that no correct sender produces`],
    ["disagreements", formatNumber(disagree)],
  ]);
}
