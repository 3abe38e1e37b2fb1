/**
 * Reads, checks and replays a whole message log in any supported format.
 *
 * @module
 */
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { TextLines, type TextLinesOptions } from "../../runtime/input/text_lines.ts";
import { attemptNow, type Problem } from "../../runtime/problem.ts";
import { ForeignReader } from "../foreign/foreign_reader.ts";
import { ClusterReplay, MAX_VIOLATIONS, type ReplayHooks, type Results } from "./cluster_replay.ts";
import { MAX_LINE_CHARS } from "./log_event.ts";
import { LogReader } from "./log_reader.ts";
import type { Node } from "./node.ts";
import { noMessagesError, outlineLog, type Pass, readEvents } from "./outline.ts";
import type { LogReport, LogViolation } from "./report.ts";

/** The lines of a text, in batches. */
export type LineBatches = AsyncIterable<readonly string[]> | Iterable<readonly string[]>;

/** Opens a log from its start. Called once per pass. */
export type OpenLines = (options: TextLinesOptions) => LineBatches;

export interface ReplayedLog {
  readonly report: LogReport;
  /** The states after the last line. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

const MAX_EXCERPT_CHARS = 240;

/**
 * Runs every message of a log through the reducer and returns the final states. The log may be a string, the bytes of a
 * file, or lines. A `Left` names the first invalid line.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { foldLog } from "./read_log.ts";
 *
 * const nodes = foldLog(`{"nodes":[1]}
 * {"type":"Campaign"}
 * {"type":"Propose","entries":["a","b"]}`);
 * assertEquals(E.isRight(nodes) && nodes.right.get(1)?.commit, 3); // including the leader's no-op entry
 * ```
 */
export function foldLog(log: string | Bytes | Iterable<string>): Either<Problem, ReadonlyMap<NodeId, Node>> {
  return attemptNow(() => replayText(log).nodes);
}

/**
 * Checks a raftfold, TinyKV or etcd message log for violations of Raft's safety rules. The log may be a string, the
 * bytes of a file, or lines. Returns a `Left` if it is unreadable or has no messages.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { checkLog } from "./read_log.ts";
 *
 * const report = checkLog(`msg_type:MsgHeartbeat to:2 from:1 term:4
 * msg_type:MsgHeartbeat to:2 from:3 term:4`);
 * assertEquals(E.isRight(report) && report.right.violations[0].rule, "two-leaders");
 * ```
 */
export function checkLog(log: string | Bytes | Iterable<string>): Either<Problem, LogReport> {
  return attemptNow(() => requireMessages(replayText(log)).report);
}

/** Checks and replays a log without holding its text in memory. Throws a `RecordingError`. */
export async function replayLog(file: string, open: OpenLines, hooks: ReplayHooks = {}): Promise<ReplayedLog> {
  const passes = passesOver(file, hooks);
  for (let next = passes.next();; next = passes.next()) {
    if (next.done) return requireMessages(next.value);
    for await (const lines of open(decodingFor(next.value))) if (!lines.every(next.value.take)) break;
  }
}

function replayText(log: string | Bytes | Iterable<string>): ReplayedLog {
  const source = typeof log === "string"
    ? log.replace(/^\ufeff/, "").split(/\r?\n/)
    : log instanceof Uint8Array
    ? log
    : [...log];
  const passes = passesOver("log", {});
  for (let next = passes.next();; next = passes.next()) {
    if (next.done) return next.value;
    (Array.isArray(source) ? source : decodeLines(source, next.value)).every(next.value.take);
  }
}

function decodingFor({ isStrict }: Pass): TextLinesOptions {
  return isStrict ? {} : { fatal: false, longest: MAX_LINE_CHARS };
}

function decodeLines(bytes: Bytes, pass: Pass): readonly string[] {
  const text = new TextLines(decodingFor(pass));
  try {
    return [...text.push(bytes), ...text.end()];
  } catch {
    throw new BadInput("log: the bytes are not valid text. Save the file as UTF-8.");
  }
}

function requireMessages(replayed: ReplayedLog): ReplayedLog {
  const { file, messages, violations } = replayed.report;
  if (messages + violations.length === 0) throw noMessagesError(file);
  return replayed;
}

function* passesOver(file: string, hooks: ReplayHooks): Generator<Pass, ReplayedLog> {
  const outline = yield* outlineLog(file);
  const { format, isIllustration, surveys } = outline;
  const results: Results = { violations: [], leaders: [], skippedRules: [], notes: [...outline.notes] };
  const reader = format === "raftfold" ? new LogReader(file) : new ForeignReader();
  let cluster = new ClusterReplay(outline, surveys[0], results, hooks);
  let [clusters, hasMessages] = [1, false];
  yield* readEvents(reader, (event) => {
    const { happened } = event;
    hasMessages ||= "message" in happened;
    if (!("marker" in happened)) cluster.take(event);
    else if (happened.marker === "newCluster" && hasMessages && surveys[clusters]?.nodes.size > 0) {
      cluster = new ClusterReplay(outline, surveys[clusters++], results, hooks);
      hasMessages = false;
    }
  });
  cluster.finish();
  const { messages, skippedLines } = reader;
  if (cluster.nodes.size + results.violations.length === 0) throw noMessagesError(file);
  if (results.violations.length === MAX_VIOLATIONS) {
    results.notes.push(`Checking stopped after ${MAX_VIOLATIONS} violations.`);
  }
  const violations = yield* addExcerpts(results.violations);
  return {
    report: { file, format, isIllustration, messages, skippedLines, ...results, violations },
    nodes: cluster.nodes,
  };
}

function* addExcerpts(violations: Results["violations"]): Generator<Pass, readonly LogViolation[]> {
  if (violations.length === 0) return [];
  const wanted = new Set(violations.flatMap((violation) => [violation, ...violation.evidence]).map(({ line }) => line));
  const excerpts = new Map<number, string>();
  let line = 0;
  yield {
    isStrict: false,
    take: (text) => {
      if (wanted.has(++line)) excerpts.set(line, excerptOf(text.trim()));
      return excerpts.size < wanted.size;
    },
  };
  const withText = <A extends { readonly line: number }>(one: A): A & { readonly text: string } => ({
    ...one,
    text: excerpts.get(one.line) ?? "",
  });
  return violations.map((violation) => ({ ...withText(violation), evidence: violation.evidence.map(withText) }));
}

/** Replaces control characters, so that a log cannot send escape sequences to the terminal. */
function excerptOf(text: string): string {
  return text.slice(0, MAX_EXCERPT_CHARS).replace(/\p{C}/gu, " ") + (text.length > MAX_EXCERPT_CHARS ? "…" : "");
}
