// Prepares the parsed files of another Raft for the check: combines them into one `ParsedLog`, and provides the notes
// that its report needs. The check counts terms and entries from 1, so a log that counts them from 0 is renumbered.
import { LazyList } from "../../base/collections/lazy_list.ts";
import type { ParsedLog } from "../check/checked_log.ts";
import { FORMATS } from "../events/format_traits.ts";
import type { Hint, NodeNames } from "../events/log_event.ts";
import type { IndexBase } from "./formats/index_base.ts";
import { countsTermsFromZero } from "./formats/resolve_rpcs.ts";
import { combineFiles, offsetsOf } from "../join/combine_files.ts";
import type { Passes } from "../lines/saved_log.ts";
import { reviewStatements } from "../parse/parse_files.ts";
import { type ParsedFile, parseForeign } from "../parse/parse_log.ts";
import { describeLosses, describeReading } from "../report/reading_notes.ts";
import { describeWrittenOrder } from "./written_order.ts";
import { asLossNote, asNote, leadingFile, placesIn, type PreparedLog } from "../prepare/prepared_log.ts";

const TERMS_FROM_ZERO = "This log counts terms from 0. The report counts from 1, so its terms are one higher.";
const INDEXES_FROM_ZERO = "This log counts entries from 0. The report counts from 1, so its indexes are one higher.";

export function* prepareForeign(files: readonly ParsedFile[], names: NodeNames): Passes<PreparedLog> {
  if (!countsTermsFromZero(files.map(({ events }) => events))) return prepareParsed(files, names, []);
  // The parser takes term 0 for "no term". The files show that it is a real one, so they are parsed again with an offset.
  const termOffset = 1;
  const shifted: ParsedFile[] = [];
  for (const { choice, log } of files) shifted.push(yield* parseForeign(log, choice, names, termOffset));
  reviewStatements(shifted, names);
  return prepareParsed(shifted, names, [TERMS_FROM_ZERO]);
}

function prepareParsed(files: readonly ParsedFile[], names: NodeNames, termNotes: readonly string[]): PreparedLog {
  const { base, gap, hasInexactTerms, ignored, placeOf, sections } = combineFiles(files);
  const places = placesIn(files, placeOf);
  const { output, reader: { format } } = leadingFile(files);
  const exactTerms = !hasInexactTerms && !files.some(hasFormatWithInexactTerms);
  const indexNotes = base.prev === 0 ? [] : [INDEXES_FROM_ZERO];
  const losses = describeLosses(files, []);
  return {
    files,
    places,
    isJoined: false,
    isRenumbered: files.some(({ log }) => log.isRotated),
    losses,
    log: {
      name: places.fileNames.join(", "),
      describeLine: places.describeLine,
      names,
      format,
      origin: { kind: "foreign", exactTerms },
      events: LazyList.concat(sections.map(({ events }) => events)),
      sections,
      gap: gapOfFormats(files) ?? (gap === null ? null : { kind: gap }),
      indexOffset: base.prev,
      isCommitAmbiguous: base.isCommitAmbiguous,
      hasLostNumbers: false,
      hasSkippedMatches: ignored.matches > 0,
      isReordered: files.length > 1,
      isInterleaved: files[0].isInterleaved,
      tests: files.length > 1 ? [...new Set(sections.flatMap(({ test }) => test ?? []))] : output.tests,
      causes: reportedCauses(files),
      hasTestOutput: output.hasOutput,
      isGo: output.isGo,
    },
    reading: {
      messages: files.reduce((sum, { output, reader }) => sum + reader.messages - output.sends, 0) - ignored.messages,
      skippedLines: files.reduce((sum, { reader }) => sum + reader.skippedLines, ignored.lines),
      numbering: [...termNotes, ...indexNotes],
    },
    describe: ({ checked, hooks, log, remarks }) => [
      ...remarks,
      ...termNotes.map(asNote),
      ...losses.map(asLossNote),
      ...files[0].mayBeOneProcess ? describeWrittenOrder(log, checked, hooks) : [],
      ...describeReading(files, log, places.describePlace),
      ...[...indexNotes, ...describeAmbiguousCommit(base)].map(asNote),
    ],
  };
}

function hasFormatWithInexactTerms({ reader }: ParsedFile): boolean {
  return reader.messages > 0 && FORMATS[reader.format].hasInexactTerms === true;
}

/** The first reason why a file's format cannot show every delivery. A file without messages has no certain format. */
function gapOfFormats(files: readonly ParsedFile[]): ParsedLog["gap"] {
  const withMessages = files.filter(({ reader }) => reader.messages > 0);
  for (const { reader } of withMessages.length > 0 ? withMessages : files) {
    const gap = FORMATS[reader.format].gap ?? reader.gap;
    if (gap) return gap;
  }
  return null;
}

/** The errors that the programs report outside of their tests, with lines that count through all files. */
function reportedCauses(files: readonly ParsedFile[]): readonly Hint[] {
  const offsets = offsetsOf(files);
  return files.flatMap(({ output }, i) =>
    output.causes.map((hint) => ({
      ...hint,
      evidence: hint.evidence.map((one) => ({ ...one, line: one.line + offsets[i] })),
    }))
  );
}

function describeAmbiguousCommit({ isCommitAmbiguous }: IndexBase): readonly string[] {
  const note = "The commit index may be an index or a number of entries, so the lower reading was checked. " +
    "Print the line `raftfold: commit=index` or `raftfold: commit=count` to settle it.";
  return isCommitAmbiguous ? [note] : [];
}
