// `shrink` without a property: turns a failing message log into a small one, tells its steps, and says how to test the fix.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { describeMessage, many, position, roleInWords } from "../../replay/common/describe.ts";
import { isFromPeer } from "../../replay/common/message_origin.ts";
import { linesOfSentences } from "../../replay/common/sentence.ts";
import { type LogFile, shrinkToExcerpt } from "../../replay/edit/excerpt.ts";
import { Tries } from "../../replay/edit/minimize.ts";
import { eventsOfLog, type RunEvent } from "../../replay/edit/run_events.ts";
import { shrinkByPlaying } from "../../replay/edit/scenario/keep_finding.ts";
import { type Target, targetOf } from "../../replay/edit/target.ts";
import type { Findings } from "../../replay/message_log/findings.ts";
import { isEmpty } from "../../replay/message_log/join/process_log.ts";
import { MAX_LINE_CHARS } from "../../replay/message_log/log_event.ts";
import { foldLine } from "../../replay/message_log/log_summary.ts";
import { replayLogs } from "../../replay/message_log/read_log.ts";
import { describeReport } from "../../replay/message_log/report.ts";
import { findingsBehind } from "../../replay/message_log/translate.ts";
import { readFileLines } from "../../replay/open/log_files.ts";
import { COMPLETE_LOG_RULES } from "../../replay/checks/safety/rules.ts";
import { groupBy } from "../../runtime/group_by.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { attempt, orThrow, type Problem } from "../../runtime/problem.ts";
import { isPeerType } from "../../runtime/wire/message_table.ts";
import { listInWords } from "../../runtime/words.ts";
import type { Output } from "../terminal/output.ts";
import { type CommandInput, NotFound } from "./input.ts";
import type { ShrinkOptions } from "./options.ts";
import { prepareOutputPath, writeFile } from "./output_files.ts";
import { withTries } from "./shrink_progress.ts";

/** A result that is still longer is left to `explain` and `view`. */
const MAX_TOLD_LINES = 200;

const GUIDE = "docs/guides/replay.md";

/** Returns the output lines. */
export function shrinkLog(
  input: CommandInput,
  options: ShrinkOptions,
  output: Output,
): TaskEither<Problem, readonly string[]> {
  const { json } = options;
  const out = options.out.replace(/\.(jsonl|log)$/, "");
  return attempt(async () => {
    const target = chooseTarget(findingsBehind(input.recordings));
    const { findings } = target;
    const extension = findings.log.format === "raftfold" && findings.log.native !== null ? "jsonl" : "log";
    // Validate the output path first, so that a long search is not wasted.
    orThrow(await prepareOutputPath(`${out}.${extension}`, input.recordings)());
    const { isExcerpt, shrunk, tries } = orThrow(
      await withTries(
        output,
        options.tries,
        (tried) => attempt(() => search(target, new Tries({ tries: options.tries, tried }))),
      )(),
    );
    const files = shrunk.map(({ lines }, i) => ({
      lines,
      name: `${out}${shrunk.length > 1 ? `-${i + 1}` : ""}.${extension}`,
    }));
    for (const { lines, name } of files) orThrow(await writeFile(name, lines, input.recordings)());

    const [result] = await replayLogs(files.map(({ lines, name }) => ({ name, open: () => [lines] })));
    const { report } = result;
    const lines = files.reduce((sum, file) => sum + file.lines.length, 0);
    const story = isExcerpt ? quote(files) : tell(result.findings);
    const { test, text: advice } = adviceOn(target, files[0].name);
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
      ...isExcerpt ? describeExcerpt(target) : [],
      ...story.slice(0, MAX_TOLD_LINES).map((text) => `  ${text}`),
      ...story.length > MAX_TOLD_LINES ? [`  … and ${many(story.length - MAX_TOLD_LINES, "more line")}`] : [],
      "",
      ...linesOfSentences(describeReport(report)),
      "",
      advice,
    ];
  });
}

/** The first log with a violation, or else with a hint about its host. */
function chooseTarget(logs: readonly Findings[]): Target {
  if (logs.length === 0) {
    throw new BadInput(
      "Pass a property with --check, or another reducer version with --with. Only message logs need neither. " +
        "To shrink a safety violation in recordings, convert them with export --to log.",
    );
  }
  const targets = logs.flatMap((findings) => targetOf(findings) ?? []);
  const target = targets.find(({ violation }) => violation !== null) ?? targets.at(0);
  if (target !== undefined) return target;
  const kinds = [...new Set(logs.flatMap(({ hints }) => hints.map(({ kind }) => kind)))];
  const others = kinds.length === 0
    ? ""
    : ` Its other hints (${kinds.join(", ")}) prove no bug, and explain describes them.`;
  throw new NotFound(
    `There is nothing to shrink: replay finds no violation and no hint about the host.${others} ` +
      `If your host has thrown an error, test it with the whole log (${GUIDE}). ` +
      "To keep a property of your own, pass it with --check.",
  );
}

interface SearchResult {
  readonly shrunk: readonly Pick<LogFile, "lines">[];
  /** Whether it consists of lines of the original. */
  readonly isExcerpt: boolean;
  readonly tries: Tries;
}

async function search(target: Target, tries: Tries): Promise<SearchResult> {
  const lines = shrinkByPlaying(target, tries);
  if (lines !== null) return { shrunk: [{ lines }], isExcerpt: false, tries };
  const files: LogFile[] = [];
  for (const name of target.findings.story.joining.files) {
    const batches = await Array.fromAsync(readFileLines(name, { longest: MAX_LINE_CHARS }));
    files.push({ name, lines: batches.flat() });
  }
  return { shrunk: await shrinkToExcerpt(target, files, tries), isExcerpt: true, tries };
}

// ---- The story ----

function describeExcerpt({ violation }: Target): readonly string[] {
  const arguesFromAbsence = violation !== null && COMPLETE_LOG_RULES.includes(violation.rule);
  return [
    "They are lines of the original, because the reducer cannot repeat this run." +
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

// ---- The next step ----

interface Advice {
  /** What can test the fix: the shrunk log, `fuzzRaft`, or nothing, because the code need not change. */
  readonly test: "log" | "fuzz" | "none";
  readonly text: string;
}

function adviceOn({ findings, group, hint }: Target, file: string): Advice {
  if (!findings.log.native?.isRecorded) {
    const text = "Next: a log cannot be fed to this implementation. To test a fix, run it under fuzzRaft or fuzz " +
      "(docs/guides/fuzz.md).";
    return { test: "fuzz", text };
  }
  const fuzz = (why: string): Advice => ({
    test: "fuzz",
    text: `Next: ${why} To test a fix, run your host under fuzzRaft with exerciseSnapshots: true, as ` +
      `docs/examples/host/fuzz.ts does (${GUIDE}).`,
  });
  if (hint === null) {
    return fuzz("no line of the log shows the host's mistake, so a test that feeds the log cannot either.");
  }
  const { mistake } = hint.finding;
  const logTest = `feed ${file} to your host with a copy of docs/examples/host/log_test.ts (${GUIDE}).`;
  switch (mistake.kind) {
    case "restarts-empty":
      return {
        test: "none",
        text:
          `Next: if node ${mistake.node} had lost its disk, this is an operator's mistake and needs no test: such a ` +
          `node must get a new id. If its disk was intact, ${logTest}`,
      };
    case "start-with-other-members":
      return {
        test: "none",
        text: "Next: this is an operator's mistake, and needs no test. Give every node the same list of first voters.",
      };
    case "constant-random":
    case "no-ticks-while-busy":
    case "no-ticks-for-long":
    case "no-ticks-while-leaderless":
      return fuzz("a test that feeds the log would repeat its ticks, whatever your timer does.");
    case "objection":
      if (mistake.input === "Tick") {
        return fuzz("a test that feeds the log would repeat its ticks, whatever your timer does.");
      }
      if (isPeerType(mistake.input)) return fuzz("the log shows the damage, but not the step that has caused it.");
  }
  const start = group.events.filter(({ node }) => node === mistake.node).find(({ happened }) => "state" in happened);
  if (start !== undefined && "state" in start.happened && !isEmpty(start.happened.state)) {
    return fuzz(`the log lacks the first start of node ${mistake.node}, from which a test would rebuild its disk.`);
  }
  const sends = hint.kind === "host-rule-3"
    ? " If the mistake follows a failed send, let that send fail in the test too."
    : "";
  return { test: "log", text: `Next: ${logTest} That test fails until the host is fixed.${sends}` };
}
