// `explain --logs`: reads the nodes' text logs (their warnings and errors, not their messages). It attaches each line to a
// finding of the recordings, or lists the lines alone if there are no recordings.
import { many } from "../../describe/describe.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import {
  formatNote,
  isDated,
  type KnownElsewhere,
  type LogIncident,
  type LogNote,
  LogNotes,
  type Timeline,
  type TimeRange,
  timeRangeOf,
} from "../../debugger/mod.ts";
import { findLogs, isPipe, readLogLines } from "../../debugger/open/mod.ts";
import { nodesOf } from "../../runtime/findings/affected_nodes.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { nextSteps } from "../../runtime/findings/next_steps.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { hasTimeOption, resolveTimeRangeIn, type TimeOptions } from "./time_options.ts";

const ALL_TIME: TimeRange = { from: -Infinity, to: Infinity };

interface LogEvidence {
  /** What the logs add to the explanation of the findings. */
  readonly elsewhere: KnownElsewhere;
  /** Errors that match no finding, and the line counts. */
  readonly rest: readonly Sentence[];
}

/** The maximum number of log lines shown per finding. */
const MAX_LISTED = 5;
/** Log lines up to this long before or after the recordings are included. */
const MARGIN_MS = 60_000;

/** Reads the logs at `paths` and matches their lines to `findings`. A null `range` means the whole timeline. */
export async function readLogs(
  timeline: Timeline,
  paths: readonly string[],
  { findings, range }: { readonly findings: readonly Finding[]; readonly range: TimeRange | null },
): Promise<LogEvidence> {
  const extent = timeRangeOf(timeline);
  if (extent === null || !isDated(extent)) {
    const { files, notes } = await collectNotes(paths, new LogNotes([], ALL_TIME));
    // Lines without a time are matched to nothing anyway.
    if (notes.undated > 0 || notes.alarms.length > 0) return buildLogEvidence(notes, files.length, notes.extent);
    throw new BadInput("--logs: these recordings have no dates, so log lines cannot be matched to them.");
  }
  const whole = range ?? { from: extent.from - MARGIN_MS, to: extent.to + MARGIN_MS };
  const incidents = findings.map((finding) => toIncident(finding, extent));
  const { files, notes } = await collectNotes(paths, new LogNotes(incidents, whole));
  return buildLogEvidence(notes, files.length, extent);
}

/** Lists the incidents, errors and warnings in the logs at `paths`, for when there is no recording. */
export async function explainLogsOnly(paths: readonly string[], options: TimeOptions): Promise<readonly Sentence[]> {
  const range = hasTimeOption(options) ? await resolveRangeInLogs(paths, options) : ALL_TIME;
  const { files, notes } = await collectNotes(paths, new LogNotes([], range));
  const { alarms, elsewhere, extent, fullDisks, known } = notes;
  const narrator = new Narrator();
  if (alarms.length + elsewhere.length === 0) narrator.say(0, "The logs contain no warnings or errors.");
  for (const { text } of alarms) narrator.say(0, text);
  for (const note of elsewhere) narrator.say(0, formatNote(note, extent));
  const ongoing = [...alarms.map(({ finding }) => finding), ...fullDisks];
  for (const step of nextSteps(ongoing, { voters: [], hasLeader: true })) narrator.say(0, `Next: ${step}`);
  narrator.say(
    0,
    `Read ${many(known, "line")} in ${many(files.length, "file")}. ` +
      "Recordings (serve --record, or the option recorder of startNode) would also show elections and messages.",
  );
  return narrator.sentences;
}

/** A time without a date can only be resolved once the logs' extent is known, which takes a pass of its own. */
async function resolveRangeInLogs(paths: readonly string[], options: TimeOptions): Promise<TimeRange> {
  await refusePipes(paths);
  const { notes } = await collectNotes(paths, new LogNotes([], ALL_TIME));
  if (notes.undated < notes.known) return resolveTimeRangeIn(notes.extent, options);
  throw new BadInput("--logs: these lines have no times, so --at, --from and --to cannot select any.");
}

async function refusePipes(paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    if (await isPipe(path)) {
      throw new BadInput(`--logs: ${path} is a pipe, but a time option reads the log twice. Save it to a file first.`);
    }
  }
}

async function collectNotes(
  paths: readonly string[],
  notes: LogNotes,
): Promise<{ readonly files: readonly string[]; readonly notes: LogNotes }> {
  const files = await findLogs(paths);
  for (const file of files) await notes.read(readLogLines(file), file);
  if (notes.known === 0) {
    throw new BadInput(
      `--logs: ${paths.join(", ")}: no node log lines found. serve and startNode log to standard error, and ` +
        "start to <data>/<node>/node.log. The default logger of startNode writes only warnings and errors.",
    );
  }
  return { files, notes };
}

function buildLogEvidence(notes: LogNotes, files: number, extent: TimeRange | null): LogEvidence {
  const { elsewhere, foreign, known } = notes;
  const incidents = elsewhere.filter(({ finding }) => finding !== null);
  const errors = elsewhere.filter(({ finding, level }) => finding === null && level === "error");
  const narrator = new Narrator();
  for (const line of formatNotes(errors, extent)) narrator.say(0, line);
  const skipped = foreign === 0 ? "" : ` Skipped: ${many(foreign, "line")} in an unrecognized format.`;
  narrator.say(0, `Read: ${many(known, "node log line")} in ${many(files, "file")}.${skipped}`);
  return {
    elsewhere: {
      findings: notes.fullDisks,
      alarms: notes.alarms,
      incidents: incidents.map(({ node, text }) =>
        `${text} This appears only in ${node === null ? "a node's log" : `the log of node ${node}`}.`
      ),
      of: (finding) => formatNotes(notes.of(finding), extent),
    },
    rest: narrator.sentences,
  };
}

function formatNotes(notes: readonly LogNote[], extent: TimeRange | null): readonly string[] {
  const lines = notes.slice(0, MAX_LISTED).map((note) => formatNote(note, extent));
  const more = notes.slice(MAX_LISTED).reduce((sum, { count }) => sum + count, 0);
  return more === 0 ? lines : [...lines, `And ${many(more, "other log line")}.`];
}

function toIncident({ cause, from, to }: Finding, extent: TimeRange): LogIncident {
  return { from, to: to ?? extent.to, nodes: nodesOf(cause), finding: cause.type };
}
