// Shrinks a log by leaving out lines. The reducer cannot say what another implementation would have sent in a shorter
// run, so every line of the result is one of the original.
import * as E from "fp-ts/lib/Either.js";
import { groupBy } from "../../runtime/group_by.ts";
import { attempt } from "../../runtime/problem.ts";
import { describeViolation } from "../checks/safety/describe_violation.ts";
import { isFromPeer } from "../common/message_origin.ts";
import { RECORDED_HEADER } from "../message_log/native/log_line.ts";
import { replayLogs } from "../message_log/read_log.ts";
import { partsOf, type Tries } from "./minimize.ts";
import { eventsOfLog } from "./run_events.ts";
import { scenarioOf, wasSent } from "./scenario/scenario.ts";
import { beginsAlike, citedLines, countNewKinds, type Target, targetOf } from "./target.ts";

export interface LogFile {
  readonly name: string;
  readonly lines: readonly string[];
}

interface Line {
  readonly file: string;
  readonly number: number;
  readonly text: string;
}

/** An attempt counts once per this number of lines, so that the limit of tries also limits the time. */
const LINES_PER_TRY = 100;

/** Besides the quoted lines, a proof usually needs only the start of the log, and the lines shortly before them. */
const WINDOWS = [0, 8, 64, 512, 4_096];

/**
 * Returns the fewest lines of `files` that have the target's findings. They form one file, unless the findings depend on
 * which node has written which line.
 */
export async function shrinkToExcerpt(
  target: Target,
  files: readonly LogFile[],
  tries: Tries,
): Promise<readonly LogFile[]> {
  const all = files.flatMap(({ lines, name }) => lines.map((text, i): Line => ({ file: name, number: i + 1, text })));
  const places = citedLines(target).map(target.findings.story.locate);
  const isWithin = (window: number, { file, number }: Line): boolean =>
    places.some((place) => place.file === file && number <= place.line && number >= place.line - window);
  // A violation that argues from a missing message could otherwise be replaced by one that a removal has made.
  const quoted = new Set(all.filter((line) => isWithin(0, line)));
  const unsent = countUnsent(target);
  // Without its header, a file would be checked only in part, and could not be appended to another.
  const beginsWithHeader = ({ lines }: LogFile): boolean => RECORDED_HEADER.test(lines[0] ?? "");
  const recorded = new Set(files.filter(beginsWithHeader).map(({ name }) => name));
  let best: readonly Line[] = all;
  const isEnough = async (lines: readonly Line[]): Promise<boolean> => {
    if (tries.over || lines.length >= best.length) return false;
    if (filesOf(lines).some((file) => recorded.has(file.name) && !beginsWithHeader(file))) return false;
    tries.take(best.length, Math.ceil(lines.length / LINES_PER_TRY));
    if (!await hasFindings(target, unsent, filesOf(lines))) return false;
    best = lines;
    return true;
  };

  const ends = new Map(places.toSorted((a, b) => a.line - b.line).map(({ file, line }) => [file, line]));
  for (const window of WINDOWS) {
    if (await isEnough(all.filter((line) => line.number <= window || isWithin(window, line)))) break;
  }
  await isEnough(best.filter(({ file, number }) => number <= (ends.get(file) ?? Infinity)));
  for (let before = Infinity; best.length < before;) {
    before = best.length;
    const parts = partsOf(best.filter((line) => !quoted.has(line)));
    for (let next = parts.next(); !next.done && !tries.over;) {
      const kept = new Set(next.value);
      next = parts.next(await isEnough(best.filter((line) => kept.has(line) || quoted.has(line))) ? next.value : null);
    }
  }
  const joined = [{ name: files[0].name, lines: best.map(({ text }) => text) }];
  return filesOf(best).length === 1 || await hasFindings(target, unsent, joined) ? joined : filesOf(best);
}

function filesOf(lines: readonly Line[]): readonly LogFile[] {
  return [...groupBy(lines, ({ file }) => file)].map(([name, own]) => ({ name, lines: own.map(({ text }) => text) }));
}

/** `unsent` is the result of `countUnsent` for the target. */
async function hasFindings(target: Target, unsent: number, files: readonly LogFile[]): Promise<boolean> {
  const sources = files.map(({ lines, name }) => ({ name, open: () => [lines] }));
  const logs = await attempt(() => replayLogs(sources, () => ({ defersCauses: true })))();
  const found = E.isRight(logs) && logs.right.length === 1 ? targetOf(logs.right[0].findings) : null;
  return found !== null && beginsAlike(target, found) && countNewKinds(target, found) === 0 &&
    wordsOf(found) === wordsOf(target) && countUnsent(found) <= unsent;
}

/** The deliveries in a recorded log that no step of it has sent. Other logs do not show what is sent. */
function countUnsent({ findings: { log: { native } }, group }: Target): number {
  if (!native?.isRecorded) return 0;
  const { actions } = scenarioOf(() => eventsOfLog(group.events, native.disk));
  return actions.filter((one) => one.type === "input" ? isFromPeer(one.message) : !wasSent(one)).length;
}

function wordsOf({ findings, hint, violation }: Target): string {
  return findings.story.names.inText(violation === null ? hint?.message ?? "" : describeViolation(violation.facts));
}
