/**
 * `replay` for etcd conformance recordings: checks them like `conform`, and adds statistics.
 *
 * @module
 */
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { StepFunction } from "../../replay/etcd/subject.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { judge, type Judgement } from "./judge.ts";
import type { ReplayOptions } from "./options.ts";
import { figure, reasonRows, tableOf } from "./summary_table.ts";

export function replayEtcd(
  { files, json }: ReplayOptions,
  output: Output,
  step?: StepFunction,
): TaskEither<Problem, ExitCode> {
  return judge(files, { json, step }, output, summary);
}

function summary({ total, seconds }: Judgement): readonly string[] {
  const { transitions, ready, init } = total;
  const { runs, nodes, elected, committed, refused, snapshotsSent, snapshotsInstalled } = total.summary;
  const { campaigns, followings } = total.summary;
  const disagree = transitions.disagree + ready.disagree + init.disagree;
  const rate = Math.round(transitions.total / Math.max(seconds, 0.001));
  return tableOf([
    ["runs", `${figure(runs)}, with ${figure(nodes)} node starts`],
    ["steps", `${figure(transitions.total)} in ${seconds.toFixed(1)} s: ${figure(rate)} a second`],
    ["elections", `${figure(elected)} won`],
    ...reasonRows("campaigns because of", campaigns),
    ...reasonRows("became follower because of", followings),
    ["commits", `${figure(committed)} entries, counted on every node`],
    ["snapshots", `${figure(snapshotsSent)} sent, ${figure(snapshotsInstalled)} installed`],
    ["refused", `${figure(refused)} inputs that no correct sender produces`],
    ["disagreements", figure(disagree)],
  ]);
}
