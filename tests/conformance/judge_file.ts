// Checks a reducer against an etcd-io/raft recording: every start, transition and `Ready`.
import * as E from "fp-ts/lib/Either.js";
import type { Effect, Outbox } from "../../core/mod.ts";
import { BadInput } from "../../effects/base/input/bad_input.ts";
import { parseLine } from "./parse_line.ts";
import type { ReadCount } from "../../effects/base/input/read_count.ts";
import { readLines } from "../../effects/base/input/reader.ts";
import { isBlank } from "../../effects/base/input/text_lines.ts";
import { RunCache } from "./entries.ts";
import type { HeaderLine, Line, LoadLine, ReadyLine, TransitionLine } from "./recorded.ts";
import {
  type Disagreement,
  emptyReport,
  incrementCount,
  MAX_SAMPLES,
  type Report,
  type Tally,
  tallyOf,
} from "./report.ts";
import { type LineResult, type StepFunction, TrackedNode } from "./tracked_node.ts";

/**
 * Options for {@linkcode judgeFile}.
 *
 * @ignore
 */
export interface JudgeFileOptions {
  /** The reducer to check. Default: `step`. */
  readonly step?: StepFunction | undefined;
  /** Accumulates the number of bytes read. */
  readonly count?: ReadCount;
  /** Called with the partial report after each batch of lines. */
  readonly tell?: (report: Report) => Promise<void>;
}

/**
 * Checks a reducer against the etcd-io/raft recording at `path`. Throws {@linkcode BadInput} for an invalid file.
 *
 * @ignore
 */
export async function judgeFile(path: string, { count, step, tell }: JudgeFileOptions = {}): Promise<Report> {
  const judge = new Judge(path, step);
  for await (const lines of readLines(path, count)) {
    for (let i = 0; i < lines.length; i++) judge.line(lines[i]);
    if (tell !== undefined) await tell(judge.report);
  }
  return judge.finish();
}

/**
 * Checks a reducer against an etcd-io/raft recording, line by line.
 *
 * @ignore
 */
export class Judge {
  /** The results so far. */
  readonly report: Report = emptyReport();
  readonly #file: string;
  readonly #step: StepFunction | undefined;
  #number = 0;
  #header: HeaderLine | undefined;
  #subjects = new Map<string, TrackedNode>();
  #cache = new RunCache();
  #tally: Tally = { total: 0, agree: 0, excluded: 0, disagree: 0 };

  /** `file` names the input in reports. `step` defaults to the core reducer. */
  constructor(file: string, step?: StepFunction) {
    this.#file = file;
    this.#step = step;
  }

  /** The number of the last line. */
  get number(): number {
    return this.#number;
  }

  /** The name of the current run. */
  get run(): string {
    return this.#header?.run ?? "";
  }

  /** Checks the next line. */
  line(text: string): void {
    this.#number++;
    if (isBlank(text)) return;
    const line = parseLine(text);
    if (E.isLeft(line)) throw this.#bad(line.left);
    this.#dispatch(line.right);
  }

  /** Returns the final report. Throws if the file had no transitions. */
  finish(): Report {
    if (this.report.transitions.total === 0) {
      throw new BadInput(`${this.#file}: the file has no transitions. Pass a file with recorded runs.`);
    }
    return this.report;
  }

  #dispatch(line: Line): void {
    if ("step" in line || "tick" in line || "conf" in line) return this.#transition(line);
    if ("ready" in line) return this.#ready(line);
    if ("poke" in line) return this.#subject(line.node).poke(line);
    if ("load" in line) return this.#load(line);
    this.#header = line;
    this.#subjects = new Map();
    this.#cache = new RunCache();
    this.#tally = tallyOf(this.report, line.kind);
    this.report.summary.runs++;
  }

  #load(line: LoadLine): void {
    if (this.#header === undefined) {
      throw this.#bad("a run must begin with a header line. Add one, or copy the whole file.");
    }
    const subject = new TrackedNode(line, this.#header.kind, this.#cache, this.#step);
    this.#subjects.set(line.node, subject);
    this.report.summary.nodes++;
    if (subject.init !== undefined) this.#count(this.report.init, subject.init, "init", line.node, line.init);
  }

  #transition(line: TransitionLine): void {
    const subject = this.#subject(line.node);
    const verdict = subject.transition(line);
    const { transitions, summary } = this.report;
    this.#count(transitions, verdict, "transition", line.node, line);
    this.#tally.total++;
    this.#tally[verdict.type]++;
    if (line.panic !== undefined) summary.refused++;
    this.#summarize(subject.outbox);
    summary.committed += subject.committed;
  }

  #ready(line: ReadyLine): void {
    this.#count(this.report.ready, this.#subject(line.node).ready(line), "ready", line.node, line);
  }

  #count(tally: Tally, verdict: LineResult, what: Disagreement["what"], node: string, input: unknown): void {
    tally.total++;
    tally[verdict.type]++;
    if (verdict.type === "agree") return;
    const { exclusions, samples } = this.report;
    if (verdict.type === "excluded") return incrementCount(exclusions, verdict.rule.name);
    if (samples.length >= MAX_SAMPLES) return;
    samples.push({
      file: this.#file,
      line: this.#number,
      run: this.run,
      node,
      what,
      input: inputOf(input),
      differences: verdict.differences,
    });
  }

  #summarize(outbox: Outbox): void {
    const { summary } = this.report;
    for (let i = 0; i < outbox.length; i++) {
      const effect: Effect = outbox[i];
      if (effect.type === "RestoreSnapshot") summary.snapshotsInstalled++;
      if (effect.type === "Send" && effect.message.type === "InstallSnapshot") summary.snapshotsSent++;
      if (effect.type !== "RoleChanged") continue;
      const { to, reason } = effect;
      if (to === "leader") summary.elected++;
      else incrementCount(to === "follower" ? summary.followings : summary.campaigns, reason.type);
    }
  }

  #subject(node: string): TrackedNode {
    const subject = this.#subjects.get(node);
    if (subject !== undefined) return subject;
    throw this.#bad(`nothing was loaded for node "${node}" in this run. A load line must come first.`);
  }

  #bad(what: string): BadInput {
    return new BadInput(`${this.#file}:${this.#number}: ${what}`);
  }
}

function inputOf(line: unknown): unknown {
  if (typeof line !== "object" || line === null) return line;
  if ("step" in line) return line.step;
  if ("conf" in line) return { conf: line.conf };
  if ("tick" in line) return "tick";
  return "ready" in line ? line.ready : line;
}
