// The last stages of reading a message log: checks a `PreparedLog`, collects the findings, and builds the report with
// the lines that it quotes. Every kind of log takes the same steps here. What depends on the kind is in `prepare/`.
import type { NodeId } from "../../core/entry.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { LazyList } from "../base/collections/lazy_list.ts";
import { checkEvents } from "./check/check_log.ts";
import type { LogLines, LogStory } from "./check/checked_log.ts";
import type { ReplayHooks } from "./check/group_options.ts";
import { noMessagesError } from "./classify/choose_reader.ts";
import type { Note } from "./events/notes.ts";
import { LogReader } from "./native/log_reader.ts";
import type { Node } from "../recorder/mod.ts";
import type { LoggedTest } from "./foreign/test_output/test_list.ts";
import type { Passes, SavedLog } from "./lines/saved_log.ts";
import type { PreparedLog } from "./prepare/prepared_log.ts";
import { withCauses } from "./report/causes.ts";
import { readExcerpts } from "./report/excerpts.ts";
import { citedLines, collectFindings, type Findings } from "./report/findings.ts";
import { type LogReport, reportOf } from "./report/report.ts";
import { isFromRecorder } from "./check/log_origin.ts";

/** Creates the callbacks with which a caller observes the check. Called once for each log, before it is checked. */
export type HooksFor = (lines: LogLines) => ReplayHooks;

export interface ReplayedLog {
  readonly findings: Findings;
  readonly report: LogReport;
  /** What the debugger needs to replay the log: its groups, the names of its nodes and the places of its lines. */
  readonly story: LogStory;
  /** The logs whose lines were checked. */
  readonly saved: readonly SavedLog[];
  /** Whether the log is a native one that a program wrote. */
  readonly isRecorded: boolean;
  /** Whether applied commands were ignored, because their index seems to come before their node. */
  readonly hasSwappedStatements: boolean;
  /** The reducer's states after the last line. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

interface ReplayOptions {
  /** What the report must say about the choice of its files. */
  readonly remarks: readonly Note[];
  /** Whether a part of the run may be in files that are checked separately. */
  readonly isApart: boolean;
}

export function* replayFiles(
  prepared: PreparedLog,
  hooksFor: HooksFor,
  { isApart, remarks }: ReplayOptions,
): Passes<ReplayedLog> {
  const { files, isJoined, isRenumbered, losses, places, reading } = prepared;
  const [{ reader }] = files;
  // Disruptions (crashes and partitions) are located by line number, which is meaningless after a merge.
  const disruptions = reader instanceof LogReader && !isRenumbered ? reader.disruptions ?? undefined : undefined;
  const lines = { locate: places.locate, describeLine: places.describeLine, isJoined, isRenumbered, disruptions };
  const hooks = hooksFor(lines);
  // The prepared log has every event that the check needs, so the others can be freed.
  for (const file of files) file.events = LazyList.of([]);

  const log = { ...prepared.log, tests: selectTests(prepared.log.tests, hooks.test) };
  const checked = checkEvents(log, hooks);
  if (checked.groups.length === 0 && log.origin.kind !== "foreign") throw noMessagesError(log.name);

  const { fileNames } = places;
  const joining = { files: fileNames, isJoined: fileNames.length > 1 && isRenumbered, isIncomplete: isApart };
  const story = { groups: checked.groups, names: log.names, joining, losses, ...lines };
  const notes = prepared.describe({ log, checked, hooks, remarks });
  const collected = collectFindings(log, checked, story, { ...reading, isApart, remarks: notes });
  const findings = hooks.defersCauses ? collected : withCauses(collected);

  const excerpts = yield* readExcerpts(citedLines(findings), places.placeOf, places.logOf);
  return {
    findings,
    report: reportOf(findings, (line) => excerpts.get(line)),
    story,
    saved: places.logs,
    hasSwappedStatements: files.some(({ output }) => output.statements.isSwapped),
    isRecorded: isFromRecorder(log.origin),
    nodes: checked.nodes,
  };
}

/** Applies `--run`, which selects a test with its subtests. */
function selectTests(tests: readonly LoggedTest[], wanted: string | undefined): readonly LoggedTest[] {
  if (wanted === undefined) return tests;
  const selected = tests.filter(({ name }) => name === wanted || name.startsWith(`${wanted}/`));
  if (selected.length > 0) return selected;
  throw new BadInput(`--run: the log has no test named ${wanted}. replay --json lists the names.`);
}
