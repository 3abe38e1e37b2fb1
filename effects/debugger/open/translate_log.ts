// Translates a message log into one recording per node, so that the other replay tools handle a single kind of input.
//
// While the log is checked, `run_parts.ts` collects each node's states and inputs. This file chooses and names the nodes, and
// `log_records.ts` writes their parts as the records that a recorder would have written.
import type { NodeId } from "../../../core/entry.ts";
import { tagShell } from "../../json/shell_tags.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import type { OrderedPlace, PlacedRecord } from "../../recording/mod.ts";
import type { Node } from "../../recorder/mod.ts";
import {
  type Findings,
  isHostHint,
  type LogReport,
  type LogSource,
  type LogStory,
  noMessagesError,
  replayLogs,
} from "../../logs/mod.ts";
import { type RunPart, RunParts } from "./run_parts.ts";
import { assignRuns, inBatches, recordsWithPositions } from "./log_records.ts";

/** The recording of one node in a log. */
export interface LoggedNode {
  /** The file, followed by the node if there are several. */
  readonly name: string;
  /** Whether line order is the order of events. The times of joined logs come from clocks that must be aligned first. */
  readonly sequenced: boolean;
  /** Whether the log has timestamps. */
  readonly timed: boolean;
  /** The result of checking the whole log. */
  readonly report: LogReport;
  readonly story: LogStory;
  /** The same result as data. */
  readonly findings: Findings;
  records(): Iterable<readonly PlacedRecord[]>;
}

/** What the checks have found in the message logs that `recordings` come from. */
export function findingsBehind(recordings: readonly object[]): readonly Findings[] {
  const isLogged = (recording: object): recording is LoggedNode => "findings" in recording;
  return [...new Set(recordings.filter(isLogged).map(({ findings }) => findings))];
}

const EVENTS_PER_CHECK = 4_096;

/**
 * Returns the recordings of the nodes in the logs of one cluster. Throws a `RecordingError`. They keep every step in
 * memory, so `checkMemory` is called regularly, also while they are read.
 */
export async function translateLogs(
  sources: readonly LogSource[],
  test?: string,
  checkMemory: () => void = () => {},
): Promise<readonly LoggedNode[]> {
  const collected: RunParts[] = [];
  const logs = await replayLogs(sources, () => {
    const parts = new RunParts();
    collected.push(parts);
    return {
      test,
      onEvent: (event, steps) => {
        if (parts.take(event, steps) % EVENTS_PER_CHECK === 0) checkMemory();
      },
    };
  }, { onProgress: checkMemory });
  return logs.flatMap((log, i) => recordingsOfLog(log, collected[i], { checkMemory, test }));
}

type CheckedLog = Pick<LoggedNode, "findings" | "report" | "story">;
type NodeParts = readonly [id: NodeId, parts: readonly RunPart[]];

function recordingsOfLog(
  log: CheckedLog,
  { moments, nodes }: RunParts,
  { checkMemory, test }: { readonly checkMemory: () => void; readonly test: string | undefined },
): readonly LoggedNode[] {
  const { findings, report, story } = log;
  const listed = nodesToList(log, [...nodes], test);
  const timed = moments.firstTime !== null;
  const sequenced = !story.isJoined || !timed;
  const times = { moments, needsAlignment: !sequenced };
  const stepsOldStates = findings.hints.some((hint) => isHostHint(hint) && hint.finding.mistake.kind === "old-state");

  const placeOf = (line: number): OrderedPlace => placeInLog(log, line);
  const fileOf = ([first]: readonly RunPart[]): string => placeOf(first?.line ?? 0).file;
  const nameOf = ([id, parts]: NodeParts): string => {
    if (nodes.size === 1) return report.file;
    const file = fileOf(parts);
    const isAloneInFile = story.joining.isJoined && !impliesPeers(parts[0].node) &&
      listed.every(([, other]) => other === parts || fileOf(other) !== file);
    return isAloneInFile ? file : `${file}/node-${id}`;
  };

  // The order of the nodes determines the numbers of concurrent steps, so it follows the order of the given files.
  const fileIndexOf = ([, parts]: NodeParts): number => story.joining.files.indexOf(fileOf(parts));
  return listed.toSorted((a, b) => fileIndexOf(a) - fileIndexOf(b)).map(([id, parts]) => ({
    name: nameOf([id, parts]),
    sequenced,
    timed,
    report,
    story,
    findings,
    records: () => {
      const runs = assignRuns(withShell(parts, story), { stepsOldStates });
      return inBatches(recordsWithPositions(placeOf, runs, times), checkMemory);
    },
  }));
}

/** The nodes that get a recording. Throws if there are none. */
function nodesToList({ report, story }: CheckedLog, all: readonly NodeParts[], test?: string): readonly NodeParts[] {
  const active = all.filter(([, parts]) => parts.some(({ inputs }) => inputs.length > 0));
  // The log of a whole run has every node, even one that has taken no step.
  const isWholeRun = story.disruptions !== undefined;
  // A log of role changes gives the reducer nothing to do, but it still has a report and a story.
  const hasOnlyRoles = active.length === 0 && report.isIllustration;
  // Likewise, a host may have given its nodes nothing but malformed messages.
  const hasOnlyMistakes = active.length === 0 && report.verdict === "failed";
  const listed = isWholeRun || hasOnlyRoles || hasOnlyMistakes ? all : active;
  if (listed.length > 0) return listed;

  if (!report.isIllustration) throw noMessagesError(report.file);
  const scope = test === undefined ? "" : ` in ${test}`;
  throw new BadInput([`${report.file}: no messages to explain${scope}.`, ...report.notes].join(" "));
}

function placeInLog({ report, story }: CheckedLog, line: number): OrderedPlace {
  const isMoved = story.isJoined || (story.isRenumbered && report.format === "raftfold");
  const place = isMoved ? story.locate(line) : { file: report.file, line };
  return { file: place.file, at: place.line, unit: "line" };
}

/** Tags every state with the log's shell. Only a header names the shell, and a restart may have just a state line. */
function withShell(parts: readonly RunPart[], { groups }: LogStory): readonly RunPart[] {
  const shell = groups.map(({ result }) => result.shell).find((name) => name !== undefined);
  if (shell === undefined) return parts;
  return parts.map((part) => ({
    ...part,
    node: { ...part.node, options: tagShell({ ...part.node.options }, shell) },
  }));
}

/** Whether `recordLog` writes this first state as a list of voters, which gives a state to each of them. */
function impliesPeers({ configuration: { voters }, id, log, term }: Node): boolean {
  return term === 0 && log.lastIndex === 0 && voters.length > 1 && voters.includes(id);
}
