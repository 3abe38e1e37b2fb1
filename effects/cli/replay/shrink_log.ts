// `shrink` without a property: turns a failing message log into a small one, tells its steps, and says how to test the fix.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { describeMessage, many, position, roleInWords } from "../../describe/describe.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { linesOfSentences } from "../../describe/sentence.ts";
import {
  eventsOfLog,
  type ExcerptContext,
  type LogFile,
  type RunEvent,
  shrinkByPlaying,
  shrinkToExcerpt,
  type Target,
  targetOf,
} from "../../debugger/mod.ts";
import { Tries } from "../../base/collections/minimize.ts";
import { describeReport, type Findings, foldLine, isEmpty, replayLogs } from "../../logs/mod.ts";
import type { FoundRecording } from "../../debugger/open/mod.ts";
import { COMPLETE_LOG_RULES } from "../../checks/mod.ts";
import { groupBy } from "../../base/group_by.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attempt, orThrow, type Problem } from "../../base/problem.ts";
import { listInWords } from "../../base/words.ts";
import type { Output } from "../terminal/output.ts";
import { type CheckedFiles, checkLogFiles } from "./check_log_files.ts";
import { HeapFull, heapGuard } from "./heap_limit.ts";
import { describeInput, NotFound } from "./input.ts";
import type { ShrinkOptions } from "./options.ts";
import { prepareOutputPath, writeFile } from "./output_files.ts";
import { adviceOn, FOR_START_NODE, GUIDE } from "./shrink_advice.ts";
import { withTries } from "./shrink_progress.ts";

/** A result that is still longer is left to `explain` and `view`. */
const MAX_TOLD_LINES = 200;

/** Returns the output lines. */
export function shrinkLog(
  found: readonly FoundRecording[],
  options: ShrinkOptions,
  output: Output,
): TaskEither<Problem, readonly string[]> {
  const { json } = options;
  const out = options.out.replace(/\.(jsonl|log)$/, "");
  return attempt(async () => {
    const { logs, sources } = await readLogs(found, output);
    const target = chooseTarget(logs.map(({ findings }) => findings));
    const { findings } = target;
    const extension = findings.log.format === "raftfold" && findings.log.native !== null ? "jsonl" : "log";
    const nameOf = (i: number, count: number): string => `${out}${count > 1 ? `-${i + 1}` : ""}.${extension}`;
    const saved = logs.flatMap((log) => log.findings === findings ? log.saved : []);
    const context = { saved, sources, nameOf, checkMemory: heapGuard() };
    // Validate the output path first, so that a long search is not wasted.
    orThrow(await prepareOutputPath(nameOf(0, 1), found)());
    const { excerptBecause, files, tries } = orThrow(
      await withTries(
        output,
        options.tries,
        (tried) => attempt(() => search(target, context, new Tries({ tries: options.tries, tried }))),
      )(),
    );
    for (const { lines, name } of files) orThrow(await writeFile(name, lines, found)());

    const [result] = await replayLogs(files.map(({ lines, name }) => ({ name, open: () => [lines] })));
    const { report } = result;
    const lines = files.reduce((sum, file) => sum + file.lines.length, 0);
    const story = excerptBecause === null ? tell(result.findings) : quote(files);
    const { test, text: advice } = adviceOn(target, result.findings);
    const names = files.map(({ name }) => name);
    if (json) {
      const { hints, violations } = report;
      const facts = { lines, originalMessages: findings.messages, tries: tries.count, isMinimal: !tries.over };
      return [JSON.stringify({ files: names, ...facts, story, violations, hints, test, advice })];
    }
    return [
      `${listInWords(names)}: ${many(lines, "line")}, from ${many(findings.messages, "message")}, after ${
        many(tries.count, "try", "tries")
      }.`,
      ...tries.over ? ["That is the limit of tries, so this is the best result so far. --tries raises the limit."] : [],
      ...excerptBecause === null ? [] : describeExcerpt(target, excerptBecause),
      ...story.slice(0, MAX_TOLD_LINES).map((text) => `  ${text}`),
      ...story.length > MAX_TOLD_LINES ? [`  … and ${many(story.length - MAX_TOLD_LINES, "more line")}`] : [],
      "",
      ...linesOfSentences(describeReport(report)),
      "",
      advice,
    ];
  });
}

async function readLogs(found: readonly FoundRecording[], output: Output): Promise<CheckedFiles> {
  const files = found.flatMap(({ files, format }) => format === "log" ? files : []);
  if (files.length === 0) {
    throw new BadInput(
      "Pass a property with --check, or another reducer version with --with. Only message logs need neither. " +
        `To shrink a safety violation in recordings, convert them with export --to log. ${FOR_START_NODE}`,
    );
  }
  // The result must have the real commands. They are kept outside the heap.
  const options = { hooksFor: () => ({ test: found[0].run }), maxPayloadBytes: Infinity };
  const checked = orThrow(await checkLogFiles(files, output, options)());
  for (const line of describeInput(found, checked.logs.map(({ story }) => story))) output.err(`note: ${line}`);
  return checked;
}

/** The first log with a violation, or else with a hint about its host. */
function chooseTarget(logs: readonly Findings[]): Target {
  const targets = logs.flatMap((findings) => targetOf(findings) ?? []);
  const target = targets.find(({ violation }) => violation !== null) ?? targets.at(0);
  if (target !== undefined) return target;
  const kinds = [...new Set(logs.flatMap(({ hints }) => hints.map(({ kind }) => kind)))];
  const others = kinds.length === 0
    ? ""
    : ` Its other hints (${kinds.join(", ")}) prove no bug, and explain describes them.`;
  throw new NotFound(
    `There is nothing to shrink: replay finds no violation and no hint about the host.${others} ` +
      `A log does not show every mistake, so test your storage with checkStorage, your state machine with checkMachine, ` +
      `and a handwritten host with rerun and the whole log (${GUIDE}). ` +
      `${FOR_START_NODE} To keep a property of your own, pass it with --check.`,
  );
}

interface SearchResult {
  readonly files: readonly LogFile[];
  /** Why it consists of lines of the original, as a clause. Null if it is a new run. */
  readonly excerptBecause: string | null;
  readonly tries: Tries;
}

async function search(target: Target, context: ExcerptContext, tries: Tries): Promise<SearchResult> {
  let excerptBecause = "the reducer cannot repeat this run";
  try {
    const lines = shrinkByPlaying(target, tries, context.checkMemory);
    if (lines !== null) return { files: [{ name: context.nameOf(0, 1), lines }], excerptBecause: null, tries };
  } catch (error) {
    if (!(error instanceof HeapFull)) throw error;
    excerptBecause = "repeating this run needs a larger heap, which DENO_V8_FLAGS=--max-old-space-size=MIB sets";
  }
  const files = await shrinkToExcerpt(target, context, tries);
  if (files !== null) return { files, excerptBecause, tries };
  throw new NotFound(
    "No plain log with the same findings was found. They depend on how these files were saved, such as where they " +
      "may have lost lines. replay quotes the lines that prove them.",
  );
}

// ---- The story ----

function describeExcerpt({ violation }: Target, reason: string): readonly string[] {
  const arguesFromAbsence = violation !== null && COMPLETE_LOG_RULES.includes(violation.rule);
  return [
    `They are lines of the original, because ${reason}.` +
    (arguesFromAbsence ? " Only the whole log proves that the missing messages were never received." : ""),
  ];
}

const MAX_QUOTED_CHARS = 200;

function quote(files: readonly LogFile[]): readonly string[] {
  return files.flatMap(({ lines, name }) =>
    lines.map((text, i) => {
      const shown = text.replace(/\p{C}/gu, " ").trim();
      const place = files.length > 1 ? `${name}:${i + 1}` : `line ${i + 1}`;
      return `${place}: ${shown.slice(0, MAX_QUOTED_CHARS)}${shown.length > MAX_QUOTED_CHARS ? "…" : ""}`;
    })
  );
}

/** One sentence for each line, in the order of events. */
function tell({ story: { groups, locate } }: Findings): readonly string[] {
  const events = groups.flatMap(({ events }) => [...eventsOfLog(events, "logged")]);
  return [...groupBy(events, ({ line }) => line)].flatMap(([line, own]) => {
    const text = describeEvents(own);
    return text === null ? [] : [`line ${locate(line).line}: ${text}`];
  });
}

/** Null for the start of a cluster. */
function describeEvents(events: readonly RunEvent[]): string | null {
  const [first] = events;
  if (first.type === "applied") {
    return `node ${first.applied.node} states what it has applied at index ${first.applied.index}`;
  }
  if (first.type === "step") {
    const { changes, node } = foldLine(events.filter((event) => event.type === "step"));
    const { message } = first;
    const input = events.length > 1
      ? `${events.length} ticks`
      : "from" in message && !isFromPeer(message)
      ? describeMessage(message).replace(/ from \d+/, " from itself")
      : describeMessage(message);
    return `node ${node} gets ${input}${changes.length === 0 ? "" : `: ${changes.join(", ")}`}`;
  }
  const { commit, configuration: { voters }, id, log, role, term, vote } = first.state;
  const members = `voters ${listInWords(voters)}`;
  if (first.type === "start" && isEmpty(first.state)) {
    const ids = events.flatMap((event) => "state" in event ? [event.state.id] : []);
    return `${ids.length === 1 ? `node ${id} starts` : `nodes ${listInWords(ids)} start`} empty, with ${members}`;
  }
  const verb = { start: "starts", restart: "restarts", jump: "continues in another state," }[first.type];
  const voted = vote._tag === "Some" ? `a vote for ${vote.value}` : "no vote";
  return `node ${id} ${verb} as a ${roleInWords(role)} in term ${term}, with ${voted}, last entry ${
    position(log.last)
  }, commit ${commit} and ${members}`;
}
