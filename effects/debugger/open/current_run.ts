// Selects the files of the latest run from rotated message logs, which may also hold earlier runs of the same nodes.
// `log_candidates.ts` defines the terms.
import type { NodeId } from "../../../core/entry.ts";
import { type Candidate, isNative, NATIVE_NAME, type Rotation } from "./log_candidates.ts";

/** A file with a header, together with the files that continue it. */
interface Stretch {
  readonly files: Rotation;
  /** The number of newer stretches in the same rotation. */
  readonly age: number;
  readonly rotation: Rotation;
}

/**
 * The files of the current run: back from the newest of each log, until each node's first start. `otherNames` says whether
 * logs that are not named `*.jsonl` may belong to it.
 */
export function currentRunIn(
  logs: readonly Rotation[],
  isCurrentRun: (candidate: Candidate) => boolean,
  otherNames: "include" | "exclude",
): readonly Candidate[] {
  const stretches = logs.flatMap((rotation) =>
    splitAtHeaders(rotation).map((files, age): Stretch => ({ files, age, rotation }))
  );
  const isOfCurrentRun = ({ files, rotation }: Stretch): boolean =>
    files.some(isCurrentRun) || (otherNames === "include" && !rotation.some(isCurrentRun));
  const current = stretches.filter(isOfCurrentRun).map(({ files }) => files);
  // Only the logs of `recordLog` are joined with older files.
  const hasOtherWriter = current.flat().some((candidate) => isCurrentRun(candidate) && !candidate.opening.isRecorded);
  if (hasOtherWriter) return current.flat();

  const older = stretches.filter((stretch) => !isOfCurrentRun(stretch)).sort((a, b) => a.age - b.age).map(({ files }) =>
    files
  );
  // Beside `*.jsonl` logs, a file with another name is usually a copy, or is from another run.
  const eligible = otherNames === "include" ? older : older.filter(([first]) => NATIVE_NAME.test(first.original));
  return extendBackwards(current, eligible);
}

/** Adds `older` stretches, the newest first, unless one of their nodes has already been traced back to its first start. */
function extendBackwards(current: readonly Rotation[], older: readonly Rotation[]): readonly Candidate[] {
  const chosen = current.flat();
  const complete = new Set(current.flatMap(nodesFirstStartedIn));
  for (const files of older) {
    const nodes = files.flatMap(({ opening }) => opening.nodes);
    if (nodes.length === 0 || nodes.some((node) => complete.has(node))) continue;
    chosen.push(...files);
    for (const node of nodesFirstStartedIn(files)) complete.add(node);
  }
  return chosen;
}

function nodesFirstStartedIn(files: Rotation): readonly NodeId[] {
  const opening = files.find(isNative)?.opening;
  return opening?.isFirstStart ? opening.nodes : [];
}

/** Each file with a header, together with the files that continue it. The newest come first. */
function splitAtHeaders(rotation: Rotation): readonly Rotation[] {
  const stretches: Candidate[][] = [];
  for (const candidate of rotation) {
    if (stretches.length === 0 || candidate.opening.kind === "header") stretches.unshift([]);
    stretches[0].push(candidate);
  }
  return stretches;
}
