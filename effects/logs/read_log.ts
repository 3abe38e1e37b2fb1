// Reads, checks and replays whole message logs in any supported format.
//
// Each line is parsed once, into events that are kept in memory in a packed form. The text is not kept: a last pass
// fetches the lines that the report quotes.
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../core/entry.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { describeOtherCompression, gunzipped } from "../base/input/gzip.ts";
import { MixedEncodings } from "../base/input/text_decoder.ts";
import { decodeLines, splitLines } from "../base/input/text_lines.ts";
import { attemptNow, type Problem, reasonOf } from "../base/problem.ts";
import { isInstance } from "../base/realm.ts";
import type { Findings } from "./report/findings.ts";
import type { HooksFor, ReplayedLog } from "./replay_files.ts";
import type { LogReport } from "./report/report.ts";
import { type FilePass, type LogSource, runPasses } from "./lines/saved_log.ts";
import { passesOver, type ReadLogOptions, requireMessages } from "./stages.ts";

export type { LineBatches, LogSource, OpenLines } from "./lines/saved_log.ts";

/** The total size of the commands that a check keeps whole. A report rarely shows one, so later ones become hashes. */
export const MAX_PAYLOAD_BYTES: number = 2 ** 20;

/**
 * Checks a message log of any supported format for violations of Raft's safety rules. The log may be a string, the
 * bytes of a file, or lines. Returns a `Left` if it is unreadable or has no messages.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { checkLog } from "@raftfold/raftfold/log";
 *
 * const report = checkLog(`msg_type:MsgHeartbeat to:2 from:1 term:4
 * msg_type:MsgHeartbeat to:2 from:3 term:4`);
 * assertEquals(E.isRight(report) && report.right.violations[0].rule, "two-leaders");
 * ```
 */
export function checkLog(log: string | Bytes | Iterable<string>): Either<Problem, LogReport> {
  return attemptNow(() => requireMessages(replayText(log, { maxPayloadBytes: MAX_PAYLOAD_BYTES })).report);
}

/** Like {@linkcode checkLog}, but returns the findings as data, and without the causes of violations. */
export function findingsIn(lines: readonly string[]): Either<Problem, Findings> {
  return attemptNow(() =>
    requireMessages(replayText(lines, { maxPayloadBytes: MAX_PAYLOAD_BYTES }, () => ({ defersCauses: true }))).findings
  );
}

/**
 * Checks and replays files. The logs of one cluster's nodes are merged into one, and any other file is a log of its own.
 * `hooksFor` is called once for each resulting log. Throws a `RecordingError`.
 */
export async function replayLogs(
  sources: readonly LogSource[],
  hooksFor: HooksFor = () => ({}),
  options: ReadLogOptions = {},
): Promise<readonly ReplayedLog[]> {
  const passes = passesOver(sources.map(({ name }) => name), hooksFor, options, sources.at(0)?.maxLineChars);
  return (await runPasses(passes, sources, () => options.onProgress?.(0))).map(requireMessages);
}

export function replayText(
  log: string | Bytes | Iterable<string>,
  options: ReadLogOptions = {},
  hooksFor: HooksFor = () => ({}),
): ReplayedLog {
  const linesFor = lineSourceOf(log);
  const passes = passesOver(["log"], hooksFor, options);
  let next = passes.next();
  while (!next.done) {
    const pass = next.value;
    for (const line of linesFor(pass)) {
      const wantsMore = pass.take(line);
      if (!wantsMore) break;
    }
    next = passes.next();
  }
  return next.value[0];
}

/** Bytes are decoded anew for each pass, because the pass says how. */
function lineSourceOf(log: string | Bytes | Iterable<string>): (pass: FilePass) => readonly string[] {
  if (isInstance(log, Uint8Array)) {
    const bytes = decompressed(log);
    return (pass) => linesOf(bytes, pass);
  }
  const lines = typeof log === "string" ? splitLines(log) : [...log];
  return () => lines;
}

function decompressed(bytes: Bytes): Bytes {
  const otherFormat = describeOtherCompression(bytes);
  if (otherFormat !== null) throw new BadInput(`log: the bytes cannot be decompressed: ${otherFormat}.`);
  try {
    return gunzipped(bytes);
  } catch (error) {
    throw new BadInput(`log: the bytes cannot be decompressed: ${reasonOf(error)}.`);
  }
}

function linesOf(bytes: Bytes, { decoding }: FilePass): readonly string[] {
  try {
    return decodeLines(bytes, decoding);
  } catch (error) {
    if (error instanceof MixedEncodings) throw new BadInput(`log: ${error.message}.`);
    throw new BadInput("log: the bytes are not valid text. Save the file as UTF-8.");
  }
}
