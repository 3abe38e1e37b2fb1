// Keeps separate runs of another implementation from being accused because their names look like a rotation.
//
// Nothing in `run.1.log` and `run.log` proves that they are one run: two unit tests can print the same lines as one node
// that votes twice. So if a file breaks a rule only when it is joined with older or newer files, all are checked apart.
// The check is then incomplete, and names the rule. They are also checked apart if joining them would hide a violation,
// or if they cannot be read together. The report always says why.
import { groupBy } from "../../base/group_by.ts";
import { rotationsIn } from "../lines/file_names.ts";
import type { FoundLogs } from "./rotation.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";

interface PlacedViolation {
  readonly file: string;
  readonly line: number;
  readonly rule: string;
}

/** Returns the violations in some logs, or null if they cannot be read. */
type Trial = (logs: readonly SavedLog[]) => Passes<readonly PlacedViolation[] | null>;

/** The reason for a separate check, by the index of a log. */
type Doubts = ReadonlyMap<number, string>;

/** Splits the assumed rotations in `found` into their files, unless joining them is safe. `names` has all given files. */
export function* withSeparateRuns(found: FoundLogs, names: readonly string[], violationsIn: Trial): Passes<FoundLogs> {
  const { assumed, logs } = found;
  if (assumed.size === 0) return found;
  const apart = logs.flatMap((log) => assumed.has(log) ? log.split() : [log]).sort((a, b) => a.index - b.index);
  const doubts = yield* doubtsAboutJoining(found, apart, names, violationsIn);
  if (doubts.size === 0) return found;
  return { ...found, logs: apart, assumed: new Set(), doubts: new Map([...found.doubts, ...doubts]) };
}

/** Checks the files both apart and joined, and compares the violations. */
function* doubtsAboutJoining(
  { assumed, logs }: FoundLogs,
  apart: readonly SavedLog[],
  names: readonly string[],
  violationsIn: Trial,
): Passes<Doubts> {
  const certain = yield* violationsIn(apart);
  if (certain === null) return new Map();
  const joined = yield* violationsIn(logs);
  if (joined === null) return new Map([...assumed].map((log) => [log.index, describeUnjoined(log)]));

  const joiningHidesViolations = joined.length === 0 && certain.length > 0;
  if (joiningHidesViolations) {
    return new Map(
      certain.map(({ file }) => [names.indexOf(file), describeDoubt(`no rule would be broken in ${file}`)]),
    );
  }

  let onlyIfJoined = inOtherFiles(joined, certain);
  // The files that a cluster's nodes wrote at the same time are one run in either case.
  for (const peers of groupByAge(apart, names)) {
    if (onlyIfJoined.length === 0 || peers.length === 1) continue;
    onlyIfJoined = inOtherFiles(onlyIfJoined, (yield* violationsIn(peers)) ?? []);
  }
  const doubts = new Map<number, string>();
  for (const [index, [{ file, line, rule }]] of groupBy(onlyIfJoined, ({ file }) => names.indexOf(file))) {
    doubts.set(index, describeDoubt(`${file}:${line} would break the rule ${rule}`));
  }
  return doubts;
}

/** Groups the files of the same generation, such as `n1.log.2` and `n2.log.2`. */
function groupByAge(logs: readonly SavedLog[], names: readonly string[]): Iterable<readonly SavedLog[]> {
  const ages = new Map(rotationsIn(names).flat().map(({ date, file, number }) => [file, `${number} ${date}`]));
  return groupBy(logs, ({ index }) => ages.get(index)).values();
}

function inOtherFiles(
  violations: readonly PlacedViolation[],
  known: readonly PlacedViolation[],
): readonly PlacedViolation[] {
  const accused = new Set(known.map(({ file }) => file));
  return violations.filter(({ file }) => !accused.has(file));
}

const ADVICE = "They may also be separate runs, so they are checked apart. " +
  "To check them as one run, concatenate the files of each log, the oldest first.";

function describeDoubt(consequence: string): string {
  return `If the files were rotated during one run, ${consequence}. ${ADVICE}`;
}

function describeUnjoined({ name, parts }: SavedLog): string {
  const afterGap = parts.find(({ followsGap }) => followsGap);
  return afterGap === undefined
    ? `${name} are named like one rotated log, but the files cannot be read as one run. ${ADVICE}`
    : describeDoubt(`the file before ${afterGap.name} is missing`);
}
