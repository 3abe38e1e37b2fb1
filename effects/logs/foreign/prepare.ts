// Prepares the logs of another Raft for the check. They may count terms and entries from 0, and may contain tests.
import { LazyList } from "../../base/collections/lazy_list.ts";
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
  // The parser takes term 0 for "no term", and only all files together show that it is a real one.
  const shifted: ParsedFile[] = [];
  for (const { choice, log } of files) shifted.push(yield* parseForeign(log, choice, names, 1));
  reviewStatements(shifted, names);
  return prepareParsed(shifted, names, [TERMS_FROM_ZERO]);
}

function prepareParsed(files: readonly ParsedFile[], names: NodeNames, termNotes: readonly string[]): PreparedLog {
  const { base, gap, hasInexactTerms, ignored, placeOf, sections } = combineFiles(files);
  const places = placesIn(files, placeOf);
  const { output, reader: { format } } = leadingFile(files);
  const withMessages = files.filter(({ reader }) => reader.messages > 0);
  const gaps = (withMessages.length > 0 ? withMessages : files).flatMap(({ reader }) =>
    FORMATS[reader.format].gap ?? reader.gap ?? []
  );
  const exactTerms = !hasInexactTerms && !withMessages.some(({ reader }) => FORMATS[reader.format].hasInexactTerms);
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
      gap: gaps.at(0) ?? (gap === null ? null : { kind: gap }),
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
