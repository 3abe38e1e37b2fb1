// Says what the readers have left out of a run's files, or have read only in part.
import { previewJson } from "../../json/struct.ts";
import { groupBy } from "../../base/group_by.ts";
import { many } from "../../describe/describe.ts";
import type { ParsedLog } from "../check/checked_log.ts";
import { describeCut } from "../classify/choose_reader.ts";
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import { FORMATS, LINE_TO_ADD } from "../events/format_traits.ts";
import type { GroupResult } from "../check/group_options.ts";
import type { Hole } from "../join/holes.ts";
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
  const ofHoles = holes.map(({ end, file, line, seam, symptom }) => {
    const describe = (line: number): string | undefined =>
      files.find(({ log }) => log.index === file)?.log.describe(line);
    const [suspicion, remedy] = seam.isEverywhere
      ? [`The log has passed ${seam.cause}.`, "save the lines of each node in a file of its own, without prefixes"]
      : [`At ${describe(seam.line)}, ${seam.cause}, and copytruncate can lose lines.`, "concatenate the files"];
    return `Lines seem to be lost or repeated before ${describe(line)}: ${symptom}. ${suspicion} ` +
      `From ${describe(end.line)} to the next header, the steps are checked ${ONLY_MESSAGES}. ` +
      `A mistake of the host can look the same. If the log is intact, ${remedy}.`;
  });
  const ofNumbers = files.flatMap(({ numbered }) => numbered?.losses ?? []);
  return [
    ...new Set([
      ...ofNumbers,
      ...files.flatMap(describeMissingHeader),
      ...files.flatMap(describeInterruptions),
      ...ofHoles,
    ]),
  ];
}

/** The hints that a missing or repeated report of the host can cause. */
const REPORT_HINTS: readonly string[] = ["host-rule-2", "host-rule-3", "host-rule-4", "host-rule-5", "host-rule-7"];

/** Says if a log of `recordLog` that was damaged without a trace could have the same results. */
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
  if (firstMessageLine === 0 || firstMessageLine >= (header?.line ?? Infinity)) return [];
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

/** The remarks of the readers. */
export function describeReading(
  files: readonly ParsedFile[],
  checked: ParsedLog,
  describePlace: DescribePlace,
): readonly Note[] {
  const remarks = files.flatMap(({ choice, log, output: { statements }, reader }): readonly Note[] => {
    const describeLine = (line: number): string => describePlace(log.locate(line));
    return [
      ...choice.kind === "foreign" && choice.note !== null
        ? [{
          text: choice.note,
          namesFile: true,
          ...choice.hasRecordedLines && { omission: "unchecked-lines" as const },
        }]
        : [],
      ...reader instanceof LogReader ? describeIgnored(reader, describeLine) : [],
      ...statements.notes(describeLine).map((text, i): Note => ({
        text,
        omission: i === 0 && statements.hasIgnored ? "unreadable-lines" : undefined,
      })),
    ];
  });
  return [...remarks, ...checked.origin.kind === "foreign" ? describeUnreadable(files, checked) : []];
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
  if (lines.length <= files.reduce((sum, { losses }) => sum + losses.length, 0)) return [];
  const hasNames = isReordered || files[0].log.isRotated;
  const listed = [...lines.slice(0, MAX_LINES_LISTED)].map((line) => hasNames ? describeLine(line) : line).join(", ");
  const where = `${lines.length === 1 ? "line" : "lines"} ${listed}${lines.length > MAX_LINES_LISTED ? ", …" : ""}`;
  const [width] = files.flatMap(({ reader }) => (reader instanceof ForeignReader ? reader.cutWidth : null) ?? []);
  const advice = width !== undefined
    ? ` ${describeCut(width)}`
    : FORMATS[format].hasWholeCalls
    ? ` ${LINE_TO_ADD}.`
    : "";
  const messages = many(lines.length, "message");
  const text = `${messages} could be read only in part (${where}), so no hint argues from a missing one.`;
  return [{ text: text + advice, omission: omissionOfUnreadable(events) }];
}
