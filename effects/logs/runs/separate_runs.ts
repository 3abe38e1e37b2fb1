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

/** `names` are those of all given files. */
export function* withSeparateRuns(found: FoundLogs, names: readonly string[], violationsIn: Trial): Passes<FoundLogs> {
  const { assumed, doubts, logs } = found;
  if (assumed.size === 0) return found;
  const apart = logs.flatMap((log) => assumed.has(log) ? log.split() : [log]).sort((a, b) => a.index - b.index);
  const certain = yield* violationsIn(apart);
  if (certain === null) return found;
  const separate = (reasons: readonly (readonly [index: number, text: string])[]): FoundLogs => (
    { ...found, logs: apart, assumed: new Set(), doubts: new Map([...doubts, ...reasons]) }
  );
  const joined = yield* violationsIn(logs);
  if (joined === null) return separate([...assumed].map((log) => [log.index, describeUnjoined(log)]));
  if (joined.length === 0 && certain.length > 0) {
    return separate(
      certain.map(({ file }) => [names.indexOf(file), describeDoubt(`no rule would be broken in ${file}`)]),
    );
  }
  let doubtful = inOtherFiles(joined, certain);
  // The files that a cluster's nodes wrote at the same time are one run in either case.
  const ages = new Map(rotationsIn(names).flat().map(({ date, file, number }) => [file, `${number} ${date}`]));
  for (const peers of groupBy(apart, ({ index }) => ages.get(index)).values()) {
    if (doubtful.length > 0 && peers.length > 1) doubtful = inOtherFiles(doubtful, (yield* violationsIn(peers)) ?? []);
  }
  if (doubtful.length === 0) return found;
  return separate(
    [...groupBy(doubtful, ({ file }) => names.indexOf(file))]
      .map(([index, [{ file, line, rule }]]) => [index, describeDoubt(`${file}:${line} would break the rule ${rule}`)]),
  );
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
