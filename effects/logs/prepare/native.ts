// Builds the `PreparedLog` of files in raftfold's own ("native") format. `numbered.ts` and `unnumbered.ts` call this,
// and add what differs between the two. Most of the work is to decide the log's origin (recorded, joined from several
// processes, or handwritten), which determines how strictly it is replayed.
import { LazyList } from "../../base/collections/lazy_list.ts";
import type { ParsedLog } from "../check/checked_log.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";
import type { Note } from "../events/notes.ts";
import { LogReader } from "../native/log_reader.ts";
import type { CombinedFiles, FileSet } from "../join/combine_files.ts";
import type { MergedFiles } from "../join/join_logs.ts";
import { describeLookalikes, describeLosses, describeReading } from "../report/reading_notes.ts";
import type { LogReport } from "../report/report.ts";
import { describeMarkedRuns } from "../report/test_notes.ts";
import { asLossNote, asNote, type CheckResult, placesIn, type PreparedLog } from "./prepared_log.ts";
import { isFromRecorder } from "../check/log_origin.ts";

/** A native log counts its entries from 1, and has no output of a test runner. */
const NATIVE_TRAITS = {
  format: "raftfold",
  indexOffset: 0,
  isCommitAmbiguous: false,
  hasSkippedMatches: false,
  isInterleaved: false,
  tests: [],
  causes: [],
  hasTestOutput: false,
  isGo: false,
} as const satisfies Partial<ParsedLog>;

const CREATED_AGAIN = "Most nodes begin anew in these files, so the cluster was created again. " +
  "Each run is checked separately. If the nodes were only restarted, their host has lost what they stored.";

const MAY_BE_CREATED_AGAIN = "These files seem to have several runs, or the missing lines hide that they have one. " +
  "Each part is checked separately.";

const INFERRED_DISK = "The log has Persisted messages, so it must also list each node's own votes and " +
  'acknowledgements. Put "disk":"instant" in the header to have them added.';

export function prepareNative(
  { files, holes = [], merged = null, uncheckedMessages = 0 }: FileSet,
  { placeOf, sections }: CombinedFiles,
  known: Pick<ParsedLog, "gap" | "hasLostNumbers" | "isNumbered" | "names">,
): Omit<PreparedLog, "isRenumbered"> {
  const isJoined = merged !== null;
  const runs = merged?.runs ?? [];
  const places = placesIn(files, placeOf);
  const events = LazyList.concat(sections.map(({ events }) => events));
  const readers = files.flatMap(({ reader }) => reader instanceof LogReader ? reader : []);
  const { notes, origin } = inferOrigin(readers, events, isJoined);
  const losses = describeLosses(files, holes);
  return {
    files,
    places,
    isJoined,
    losses,
    log: {
      ...NATIVE_TRAITS,
      ...known,
      name: places.fileNames.join(", "),
      describeLine: places.describeLine,
      origin,
      events,
      sections,
      isReordered: isJoined || files.length > 1,
    },
    reading: {
      messages: readers.reduce((sum, { messages }) => sum + messages, 0) - uncheckedMessages,
      skippedLines: readers.reduce((sum, { skippedLines }) => sum + skippedLines, 0),
      numbering: [],
    },
    describe: ({ checked, log, remarks }) => [
      ...remarks,
      ...describeMarkedRuns(runs, checked.groups),
      ...describeUnmarkedRuns(runs, log).map(asNote),
      ...notes.map(asNote),
      ...losses.map(asLossNote),
      ...describeReading(files, log, places.describePlace),
    ],
  };
}

/** Says if lines that `recordLog` wrote without numbers, and that were then lost, could explain the findings. */
export function describeUnnoticedLoss({ checked, log }: CheckResult): readonly Note[] {
  return isFromRecorder(log.origin) ? describeLookalikes(checked.groups.map(({ result }) => result)) : [];
}

/** Says if the files have more runs than the lines `raftfold: test NAME` account for. */
function describeUnmarkedRuns(runs: MergedFiles["runs"], { hasLostNumbers }: ParsedLog): readonly string[] {
  if (runs.length === new Set(runs.map(({ marked }) => marked)).size) return [];
  return [hasLostNumbers ? MAY_BE_CREATED_AGAIN : CREATED_AGAIN];
}

/** How to replay a log in this library's format, and remarks on what its author may have forgotten. */
function inferOrigin(
  readers: readonly LogReader[],
  events: Events,
  isJoined: boolean,
): Pick<ParsedLog, "origin"> & Pick<LogReport, "notes"> {
  const reader = readers.find(({ isRecorded, lacksHeader }) => isRecorded && !lacksHeader) ?? readers[0];
  if (reader.lacksHeader) {
    const note = 'The log has no header such as {"nodes":[1,2,3]}, so its nodes and their states are inferred. ' +
      "Add one to see the reducer's replies to each line.";
    return { origin: { kind: "foreign", exactTerms: true }, notes: reader.skipsText ? [] : [note] };
  }
  const disk = reader.disk ?? (hasMessage(events, ["Persisted"]) ? "logged" : "instant");
  const notes = describeMissingCampaign(events);
  if (disk === "logged" && reader.disk === null) notes.push(INFERRED_DISK);

  const hasStatements = readers.some(({ hasStatements }) => hasStatements);
  const isPartial = readers.every(({ isPartial }) => isPartial);
  const nodes = readers.flatMap(({ nodes }) => [...nodes]);
  const hasMalformed = readers.some(({ hasMalformed }) => hasMalformed);
  const details = { disk, isPartial, hasStatements, hasMalformed, nodes };
  if (reader.isRecorded) return { origin: { ...details, kind: isJoined ? "joined" : "recorded" }, notes };
  return { origin: { ...details, kind: "handwritten", isStartAssumed: reader.isStartAssumed }, notes };
}

/** A person who writes an election by hand often forgets the timeout that starts it. */
function describeMissingCampaign(events: Events): string[] {
  if (hasMessage(events, ["Campaign", "Tick"])) return [];
  const vote = events.map(peerMessageOf).find((message) => message?.type === "RequestVoteResponse");
  if (vote === undefined) return [];
  return [
    "No line starts an election, so the reducer elects no leader. " +
    `Add {"node":${vote.to},"type":"Campaign"} before the votes for node ${vote.to}.`,
  ];
}

function hasMessage(events: Events, types: readonly string[]): boolean {
  return events.some(({ happened }) => happened.kind === "message" && types.includes(happened.message.type));
}
