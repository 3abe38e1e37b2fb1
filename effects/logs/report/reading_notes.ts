// Words the notes of a report about reading its files: lines that were lost, ignored, or only partly understood.
// `prepare/` picks the notes that apply to its kind of log.
import { previewJson } from "../../json/struct.ts";
import { groupBy } from "../../base/group_by.ts";
import { many } from "../../describe/describe.ts";
import type { ParsedLog } from "../check/checked_log.ts";
import { describeCut } from "../classify/facts.ts";
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import { FORMATS, LINE_TO_ADD } from "../events/format_traits.ts";
import type { GroupResult } from "../check/group_options.ts";
import type { Hole } from "../join/symptoms.ts";
import { isUnreadable } from "../events/log_event.ts";
import { LogReader } from "../native/log_reader.ts";
import type { ParsedFile } from "../parse/parse_log.ts";
import type { Note } from "../events/notes.ts";
import { omissionOfUnreadable } from "./omissions.ts";

const MAX_LINES_LISTED = 5;

const ONLY_MESSAGES = "only for the rules that need no state";

const IF_ROTATED = "If that part is in another file, concatenate each node's files, the oldest first, " +
  "because only some names of rotated files are recognized. With `numbered: true` in recordLog, names do not matter.";

type DescribePlace = (place: { readonly file: string; readonly line: number }) => string;

/** Says where the saved files have lost lines. */
export function describeLosses(files: readonly ParsedFile[], holes: readonly Hole[]): readonly string[] {
  const notes = [
    ...files.flatMap(({ numbered }) => numbered?.losses ?? []),
    ...files.flatMap(describeMissingHeader),
    ...files.flatMap(describeInterruptions),
    ...holes.map((hole) => describeHole(hole, files)),
  ];
  return [...new Set(notes)];
}

/** A hole is a loss that is only inferred, from a symptom in the steps after a place where lines can get lost. */
function describeHole({ end, file, line, seam, symptom }: Hole, files: readonly ParsedFile[]): string {
  const log = files.find(({ log }) => log.index === file)?.log;
  const suspicion = seam.isEverywhere
    ? `The log has passed ${seam.cause}.`
    : `At ${log?.describe(seam.line)}, ${seam.cause}, and copytruncate can lose lines.`;
  const remedy = seam.isEverywhere
    ? "save the lines of each node in a file of its own, without prefixes"
    : "concatenate the files";
  return `Lines seem to be lost or repeated before ${log?.describe(line)}: ${symptom}. ${suspicion} ` +
    `From ${log?.describe(end.line)} to the next header, the steps are checked ${ONLY_MESSAGES}. ` +
    `A mistake of the host can look the same. If the log is intact, ${remedy}.`;
}

/** The hints that a missing or repeated report of the host can cause. */
const REPORT_HINTS: readonly string[] = ["host-rule-2", "host-rule-3", "host-rule-4", "host-rule-5", "host-rule-7"];

/** Adds a caveat if undetected damage to a log of `recordLog` could have caused the same findings. */
export function describeLookalikes(results: readonly GroupResult[]): readonly Note[] {
  const hasLookalike = results.some(({ hasObjection, hostHints, violations }) =>
    hasObjection || hostHints.some(({ kind }) => REPORT_HINTS.includes(kind)) ||
    violations.some(({ rule }) => rule === "contradicts-reducer" || rule === "invariant")
  );
  const text = "This report assumes that the log has every step once. " +
    "Lines that were lost or repeated can look the same as a mistake of the host.";
  return hasLookalike ? [{ text }] : [];
}

function describeInterruptions({ choice, log, losses }: ParsedFile): readonly string[] {
  const effect = choice.kind === "native" ? ` Up to the next header, the steps are checked ${ONLY_MESSAGES}.` : "";
  return [...groupBy(losses, ({ cause }) => cause)].map(([cause, [{ line }, ...others]]) => {
    const more = others.length === 0 ? "" : ` and in ${many(others.length, "more place")}`;
    return `At ${log.describe(line)}${more}, ${cause}.${effect}`;
  });
}

function describeMissingHeader({ log, reader }: ParsedFile): readonly string[] {
  if (!(reader instanceof LogReader) || !reader.skipsText) return [];
  const { firstMessageLine, headers: [header], interruptions, lacksHeader } = reader;
  const hasMessageBeforeHeader = firstMessageLine > 0 && (header === undefined || firstMessageLine < header.line);
  if (!hasMessageBeforeHeader) return [];

  const effect = lacksHeader
    ? `No header remains, so its steps are checked ${ONLY_MESSAGES}.`
    : `The steps are replayed from ${log.describe(header.line)} on.`;
  const fact = `No header of recordLog precedes ${log.describe(firstMessageLine)}`;
  const loss = interruptions.find(({ isCertain, line }) => isCertain && line < firstMessageLine);
  return [
    loss === undefined
      ? `${fact}, so the oldest part of that log is missing. ${effect} ${IF_ROTATED}`
      : `At ${log.describe(loss.line)}, ${loss.cause}. ${fact}, so it may have been there. ${effect}`,
  ];
}

/** The notes about what the readers ignored or could not read. */
export function describeReading(
  files: readonly ParsedFile[],
  checked: ParsedLog,
  describePlace: DescribePlace,
): readonly Note[] {
  const notes = files.flatMap((file) => describeFile(file, describePlace));
  return checked.origin.kind === "foreign" ? [...notes, ...describeUnreadable(files, checked)] : notes;
}

function describeFile({ choice, log, output, reader }: ParsedFile, describePlace: DescribePlace): readonly Note[] {
  const describeLine = (line: number): string => describePlace(log.locate(line));
  const notes: Note[] = [];
  if (choice.kind === "foreign" && choice.note !== null) {
    const note = { text: choice.note, namesFile: true };
    notes.push(choice.hasRecordedLines ? { ...note, omission: "unchecked-lines" } : note);
  }
  if (reader instanceof LogReader) notes.push(...describeIgnored(reader, describeLine));
  for (const [i, text] of output.statements.notes(describeLine).entries()) {
    // If statements were ignored, the first note says so.
    notes.push({ text, omission: i === 0 && output.statements.hasIgnored ? "unreadable-lines" : undefined });
  }
  return notes;
}

function describeIgnored(
  { halfLines, ignoredFields }: LogReader,
  describeLine: (line: number) => string,
): readonly Note[] {
  const notes = [...ignoredFields].map(([name, line]) =>
    `The unknown field ${previewJson(name)} is ignored, first on ${describeLine(line)}.`
  );
  if (halfLines.length > 0) {
    const where = halfLines.slice(0, MAX_LINES_LISTED).map(describeLine).join(", ");
    const more = halfLines.length > MAX_LINES_LISTED ? ", …" : "";
    const count = many(halfLines.length, "unfinished line");
    notes.push(`Ignored ${count} (${where}${more}): a process was killed, or the file is truncated.`);
  }
  return notes.map((text) => ({ text }));
}

function describeUnreadable(
  files: readonly ParsedFile[],
  { describeLine, events, format, isReordered }: ParsedLog,
): readonly Note[] {
  const lines = events.filter(isUnreadable).map(({ line }) => line);
  // Each lost line is also an unreadable event, but already has a note.
  const lostLines = files.reduce((sum, { losses }) => sum + losses.length, 0);
  if (lines.length <= lostLines) return [];

  const hasNames = isReordered || files[0].log.isRotated;
  const listed = [...lines.slice(0, MAX_LINES_LISTED)].map((line) => hasNames ? describeLine(line) : line).join(", ");
  const where = `${lines.length === 1 ? "line" : "lines"} ${listed}${lines.length > MAX_LINES_LISTED ? ", …" : ""}`;
  const advice = adviseOnUnreadable(files, format);
  const messages = many(lines.length, "message");
  const text = `${messages} could be read only in part (${where}), so no hint argues from a missing one.`;
  return [{ text: text + advice, omission: omissionOfUnreadable(events) }];
}

function adviseOnUnreadable(files: readonly ParsedFile[], format: ParsedLog["format"]): string {
  for (const { reader } of files) {
    if (reader instanceof ForeignReader && reader.cutWidth !== null) return ` ${describeCut(reader.cutWidth)}`;
  }
  return FORMATS[format].hasWholeCalls ? ` ${LINE_TO_ADD}.` : "";
}
