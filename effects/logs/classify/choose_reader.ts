// Detects whether a message log is in this library's format or in another implementation's.
//
// `facts.ts` gives each line to every reader, and records as a `Fact` which of them accept it. The rules here decide
// from those facts, and reading stops as soon as they can. "Native" is raftfold's own format, which `recordLog` writes and
// people may also type.
//
// The unclear cases are decided as follows:
// - If only RPCs follow a line that looks like a header, the log is another implementation's. Several such files that
//   each belong to another node are checked as one run.
// - A file without a header is checked by itself if each of its lines is valid in the native format.
// - An invalid line is an error, unless the log starts with `raftfold: test NAME`, or with a message that has
//   `candidateId` or `leaderId`. The whole log is then read as RPCs.
import { BadInput } from "../../base/input/bad_input.ts";
import { SUPPORTED_FORMATS } from "../events/format_traits.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { type Fact, FactCollector, type Facts, hasForeignContent } from "./facts.ts";
import { type RecordedLines, surveyRecordedLines } from "./recorded_lines.ts";

export type ReaderChoice =
  | {
    readonly kind: "native";
    /** Whether `recordLog` wrote it, so that a killed process may have left half a line. */
    readonly isRecorded: boolean;
    /** Whether other programs' lines are among those of `recordLog`, or its header may be missing. */
    readonly skipsText: boolean;
  }
  | {
    readonly kind: "foreign";
    /** Why the log is not read as a native one, although it resembles one. */
    readonly note: string | null;
    /** Whether it has lines of `recordLog`, most of which this reader skips. */
    readonly hasRecordedLines: boolean;
  };

/** The error for a file without messages. */
export class NoMessages extends BadInput {
  constructor(message: string, readonly hasDamagedMessage: boolean) {
    super(message);
  }
}

/** `cause` says in a sentence why the messages that the file seems to have cannot be read. */
export function noMessagesError(file: string, cause = "", hasDamagedMessage = false): BadInput {
  return new NoMessages(
    `${file}: no Raft messages found. ${cause}${cause && " "}${SUPPORTED_FORMATS}.`,
    hasDamagedMessage,
  );
}

/**
 * The first message decides the format. A log that is meant to be native stays native even if it is invalid, because the
 * other readers would skip the lines that they do not know and report a clean run.
 *
 * With `isStrict`, it is not enough for a native log to be valid once remarks and quoted ids are allowed.
 */
export function* chooseReader(log: SavedLog, isStrict: boolean): Passes<ReaderChoice> {
  if (log.isMixed) return { kind: "native", isRecorded: true, skipsText: true };
  const facts = new FactCollector(log.name, isStrict);
  const { seen } = facts;
  yield* log.read((line) => {
    facts.take(line);
    return !isDecided(facts);
  });
  const isRecorded = seen.has("recordedHeader");
  const isCollected = seen.has("collected");
  const mayHaveOtherText = seen.has("recordedStep") || (isRecorded && (isCollected || log.isRotated));
  const choice = mayHaveOtherText ? chooseForRecordedLines(log, facts, yield* surveyRecordedLines(log)) : null;
  if (choice !== null) return choice;

  // A collector's output is rarely handwritten, so messages between peers alone do not make it a native log.
  const isNative = isCollected ? hasNativeInputs(facts) : isValidNative(facts) || isMistypedNative(facts);
  if (seen.has("diskField") || isNative) return { kind: "native", isRecorded, skipsText: false };
  if (hasForeignContent(facts)) return foreignChoice(log, facts, { isRecorded: false });
  if (resemblesNative(facts)) return { kind: "native", isRecorded, skipsText: false };
  throw noMessagesError(log.name, facts.describeUnread(), seen.has("damagedMessage"));
}

/** Decides for a log that has lines of `recordLog`, perhaps among others. Null if the general rules must decide. */
function chooseForRecordedLines(log: SavedLog, facts: Facts, lines: RecordedLines): ReaderChoice | null {
  const { seen } = facts;
  const isRecorded = seen.has("recordedHeader");
  if (!lines.hasStableSources) return foreignChoice(log, facts, { isRecorded });
  if (lines.mixedLine !== null) {
    return { kind: "foreign", note: `${log.describe(lines.mixedLine)} ${MIXED_RECORDERS}`, hasRecordedLines: true };
  }
  if (lines.hasOnlyUnrelatedText && lines.isProgramOutput) return { kind: "native", isRecorded: true, skipsText: true };
  const isHeaderAmongOtherText = isRecorded && (seen.has("collected") || !seen.has("diskField"));
  return isHeaderAmongOtherText ? foreignChoice(log, facts, { isRecorded }) : null;
}

const MIXED_RECORDERS = "shows that the lines of several recorders are mixed, so only the messages between peers " +
  "are checked. For the whole check, record with `numbered: true`, or save a file for each node.";

/** Only the messages between peers are read then, so a native log gets a much weaker check. */
function foreignChoice(log: SavedLog, { seen }: Facts, { isRecorded }: { readonly isRecorded: boolean }): ReaderChoice {
  const weakerCheck = "so the log is read as another implementation's, without ticks, disk writes and restarts.";
  const ownFile = "For the whole check, write it to a file of its own, or record with `numbered: true`.";
  const noteAt = (fact: Fact, text: string): string => `${log.describe(seen.get(fact) ?? 1)} ${text}`;
  if (seen.has("lenientHeader") && !seen.has("invalidLenient") && !isRecorded) {
    const remedy = 'If it is meant to be a message log of raftfold, add "disk":"instant" to its header.';
    const note = noteAt("lenientHeader", `lists the nodes, but only RPCs follow, ${weakerCheck} ${remedy}`);
    return { kind: "foreign", note, hasRecordedLines: false };
  }
  if (isRecorded || seen.has("embeddedHeader")) {
    const fact = isRecorded ? "recordedHeader" : "embeddedHeader";
    const note = noteAt(fact, `has the header of recordLog, but other text precedes it, ${weakerCheck} ${ownFile}`);
    return { kind: "foreign", note, hasRecordedLines: true };
  }
  if (seen.has("localInput")) {
    const remedy = "If it is meant to be one, correct that line.";
    const note = noteAt("invalidLenient", `is not valid in a message log of raftfold, ${weakerCheck} ${remedy}`);
    return { kind: "foreign", note, hasRecordedLines: false };
  }
  if (seen.has("embeddedInput")) {
    const note = noteAt(
      "embeddedInput",
      `has a step of recordLog, but other text surrounds it, ${weakerCheck} ${ownFile}`,
    );
    return { kind: "foreign", note, hasRecordedLines: true };
  }
  return { kind: "foreign", note: null, hasRecordedLines: false };
}

/** Whether further lines cannot change the choice. */
function isDecided(facts: Facts): boolean {
  const { seen } = facts;
  if (seen.has("diskField") || (seen.has("recordedHeader") && seen.has("recordedStep"))) return true;
  // Another implementation may list its nodes too, so only the whole log can tell.
  const isOnlyLenientlyValid = seen.has("lenientHeader") && !seen.has("invalidLenient") && !seen.has("header");
  if (isOnlyLenientlyValid) return isMistypedNative(facts);
  if (!seen.has("invalidNative")) return isDecidedWhileValid(facts);
  return seen.has("header") || seen.has("foreignMessage") || seen.has("trace") || isMistypedNative(facts);
}

/** For a log whose lines so far are all valid in the native format. */
function isDecidedWhileValid({ seen }: Facts): boolean {
  if (seen.has("collected")) return seen.has("localInput") || (seen.has("foreignMessage") && !seen.has("header"));
  // Without a header, the paper's RPCs are another implementation's, unless the whole log is valid as a native one.
  return seen.has("nativeMessage") && !seen.has("paperRpc");
}

function isValidNative(facts: Facts): boolean {
  return (facts.seen.has("text") && !facts.seen.has("invalidNative")) || hasNativeInputs(facts);
}

/** Any implementation may log a list of its nodes and then RPCs, so the log must have more than that. */
function hasNativeInputs({ seen }: Facts): boolean {
  return (seen.has("localInput") || seen.has("storedState")) && !seen.has("invalidLenient");
}

function isMistypedNative(facts: Facts): boolean {
  const { seen } = facts;
  const beganAsRpcs = seen.has("paperRpc") && seen.has("header");
  if (!seen.has("invalidNative") || seen.has("marker") || beganAsRpcs) return false;
  return followsHeader(facts) || followsLooseHeader(facts) || isReadableOnlyAsNative(facts);
}

/** After a header, a line with the paper's fields is a typing error. Only protobuf messages cannot be one. */
function followsHeader({ latest, seen }: Facts): boolean {
  return seen.has("header") && !latest.has("protobuf");
}

function followsLooseHeader({ latest, seen }: Facts): boolean {
  return seen.has("looseHeader") && !seen.has("foreignMessage") && latest.has("looseMessage");
}

function isReadableOnlyAsNative({ latest, seen }: Facts): boolean {
  return !seen.has("header") && latest.has("nativeType") &&
    (seen.has("nodeList") || latest.has("unreadable") || latest.has("nativeDefaults"));
}

function resemblesNative({ seen }: Facts): boolean {
  return seen.has("nativeStart") && !seen.has("marker");
}
