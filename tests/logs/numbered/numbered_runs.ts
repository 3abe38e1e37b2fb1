// Records simulated runs with numbered lines, and says what the checks find in them.
import type { Message } from "../../../core/mod.ts";
import { type RecordedLog, type RecordLogOptions, recordWith } from "../../../effects/recorder/record_log.ts";
import { withMarker } from "../../../effects/recorder/marker.ts";
import { Numbering } from "../../../effects/recorder/numbering.ts";
import type { LogReport } from "../../../effects/logs/report/report.ts";
import { groupBy } from "../../../effects/base/group_by.ts";
import { randomName, seededRandom } from "../../../effects/base/random/random.ts";
import { type Files, type Mistake, type RecordedRun, recordRun } from "../recorded_runs.ts";
import type { Lines, Random } from "../saved/forms.ts";
import { entryOf } from "../../../effects/base/collections/entry_of.ts";

export function randomFrom(seed: number): Random {
  const { next } = seededRandom(seed);
  return (limit) => Math.floor(next() * limit);
}

export interface RunOptions {
  readonly mistake?: Mistake | undefined;
  readonly hasDates?: boolean;
  readonly isShared?: boolean;
  /** A later run has other ids and later dates. */
  readonly position?: number;
  /** Whether the recorder with this number numbers its lines. Default: all do. */
  readonly isNumbered?: (recorder: number) => boolean;
}

/** The runs are short, so their states are repeated after this many bytes. */
const REPEAT_BYTES = 2_500;

const RECENT_RUNS = new Map<string, RecordedRun>();

export type Processes = RecordedRun["processes"];

/** With `isShared`, there is one process, with the node 0. */
export function numberedRun(seed: number, options: RunOptions = {}): Processes {
  const { hasDates, isNumbered = () => true, isShared, mistake, position = 0 } = options;
  const ids = seededRandom(seed + 1_000_000 * position);
  let [time, count] = [Date.UTC(2027, 0, 1 + position), 0];
  const recordLog = (given: RecordLogOptions = {}): RecordedLog => {
    const numbering = new Numbering(randomName(ids, 6), (bytes) => Math.max(REPEAT_BYTES, bytes));
    const log = recordWith(isNumbered(count++) ? numbering : null, hasDates ? { ...given, now: () => time++ } : given);
    let ticks = 0;
    // The simulator repeats its random numbers, which is a mistake in a host.
    const varied = (message: Message): Message =>
      message.type === "Tick" ? { ...message, random: message.random * 0.999 + (1 + ++ticks % 2) * 1e-9 } : message;
    return { ...log, step: (node, message) => log.step(node, varied(message)) };
  };
  const record = (): RecordedRun => recordRun(seed, mistake, 0, recordLog);
  if (RECENT_RUNS.size > 8) RECENT_RUNS.clear();
  const key = [seed, hasDates, position, mistake?.receive, mistake?.restart].join();
  const { processes, shared } = options.isNumbered ? record() : entryOf(RECENT_RUNS, key, record);
  return isShared ? [{ node: 0, lines: shared, sharedLines: shared.map((_, i) => i), rest: "" }] : processes;
}

/** The numbered lines of each process. The recorders are p0, p1 and so on. */
export function numbered(files: Files, prefix = "p"): readonly Lines[] {
  return [...files.values()].join("").trim().split(/\n(?=\{"version")/).map((text, i) =>
    text.split("\n").map((line, at) => withMarker({ id: prefix + i, number: at + 1 }, line))
  );
}

export function perNode(processes: Processes): ReadonlyMap<number, Lines> {
  return new Map(
    [...groupBy(processes, ({ node }) => node)].map(([id, own]) => [id, own.flatMap(({ lines }) => lines)]),
  );
}

/** The lines of all processes, in the order in which they were written. */
export function oneStream(processes: Processes): Lines {
  return processes.flatMap(({ lines, sharedLines }) => lines.map((text, i) => ({ text, at: sharedLines[i] })))
    .sort((a, b) => a.at - b.at).map(({ text }) => text);
}

export function shuffled<A>(values: readonly A[], random: Random): readonly A[] {
  return values.map((value) => ({ value, key: random(1e9) })).sort((a, b) => a.key - b.key).map(({ value }) => value);
}

export interface Result {
  readonly verdict: string;
  /** The broken rules and the kinds of all hints. */
  readonly findings: readonly string[];
}

export function resultOf(reports: readonly Pick<LogReport, "hints" | "verdict" | "violations">[]): Result {
  const names = reports.flatMap(({ hints, violations }) => [
    ...violations.map(({ rule }) => rule),
    ...hints.map(({ kind }) => kind),
  ]);
  const verdict = ["failed", "incomplete"].find((one) => reports.some(({ verdict }) => verdict === one)) ?? "passed";
  return { verdict, findings: [...new Set(names)].sort() };
}
