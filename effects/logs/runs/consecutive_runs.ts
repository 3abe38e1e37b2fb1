// Splits the processes of one file with numbered lines wherever a cluster has ended before another begins with empty
// nodes, as when several tests write to one output. Messages cannot separate two such runs if they are alike, but the
// numbered lines show when each process ran. An `Outline` summarizes the log of one process.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { Outline } from "./outline.ts";
import { isEmpty } from "../parse/process_log.ts";
import { inOrderOfStarts, precedes } from "./process_times.ts";

/** The runs of one file, oldest first. A file with unnumbered lines is one run. */
export function consecutiveRuns(file: readonly Outline[]): readonly (readonly Outline[])[] {
  if (file.some(({ log }) => log.recorder === undefined)) return [file];
  const sorted = inOrderOfStarts(file);
  const runs: Outline[][] = [[]];
  sorted.forEach((outline, i) => {
    const startsEmpty = [...outline.log.starts.values()].every(isEmpty);
    if (i > 0 && startsEmpty && areSeparate(runs[runs.length - 1], sorted.slice(i))) runs.push([]);
    runs[runs.length - 1].push(outline);
  });
  // Each run keeps the order of `file`.
  const positions = new Map(file.map((outline, i) => [outline, i]));
  return runs.map((run) => run.sort((a, b) => Number(positions.get(a)) - Number(positions.get(b))));
}

/** Whether `later` is a new cluster that reuses the ids of `earlier`. Both are in the order of their starts. */
function areSeparate(earlier: readonly Outline[], later: readonly Outline[]): boolean {
  if (!earlier.every((outline) => precedes(outline, later[0]))) return false;
  const before = firstStatesIn(earlier);
  const after = firstStatesIn(later);
  // A single node that begins anew may just as well have lost its disk.
  if (before.size + after.size <= 2) return false;
  const reusesIds = [...after.keys()].some((id) => before.has(id));
  if (!reusesIds || ![...after.values()].every(isEmpty)) return false;
  return hasMajority(before) && hasMajority(after) && isClosed(earlier) && isClosed(later);
}

function firstStatesIn(outlines: readonly Outline[]): ReadonlyMap<NodeId, Node> {
  return new Map(outlines.toReversed().flatMap(({ log }) => [...log.starts]));
}

/** Whether these nodes include a majority of the voters that one of them has. */
function hasMajority(states: ReadonlyMap<NodeId, Node>): boolean {
  return [...states.values()].some(({ configuration: { voters } }) =>
    2 * voters.filter((id) => states.has(id)).length > voters.length
  );
}

/** Whether the processes receive no message that only others have sent. */
function isClosed(outlines: readonly Outline[]): boolean {
  const own = new Set(outlines);
  return outlines.every(({ received }) =>
    received.every(({ senders }) => senders.size === 0 || [...senders].some((outline) => own.has(outline)))
  );
}
