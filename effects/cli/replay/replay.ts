// The `replay` command: replays and checks recordings or message logs.
import { findAll, type FoundRecording } from "../../debugger/open/mod.ts";
import type { Reducer } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import type { ExitCode } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { loadReducer } from "./load_module.ts";
import type { FoundInput, ReplayOptions } from "./options.ts";
import { replayNodes } from "./replay_nodes.ts";
import { replayLogs } from "./replay_logs.ts";

/** The replay function for one input format. */
type ReplayFiles = (options: FoundInput, output: Output, step?: Reducer) => Promise<ExitCode>;

const REPLAY_BY_FORMAT: { readonly [F in FoundRecording["format"]]: ReplayFiles } = {
  segments: replayNodes,
  lines: replayNodes,
  log: replayLogs,
};

const NO_FILES = "No files were given. Pass message logs, recordings, or a directory that has them.";

/**
 * Runs `replay`. Exits with 1 for a divergence, a safety violation, a broken
 * contract, an unfinished run or missing lines, and with 2 if the input is unreadable.
 */
export async function replay(options: ReplayOptions, output: Output): Promise<ExitCode> {
  if (options.files.length === 0) throw new BadInput(NO_FILES);
  const found = await findAll(options.files);
  const replayFiles = selectReplay(found);
  const step = options.with === undefined ? undefined : await loadReducer(options.with);
  const files = found.flatMap(({ files }) => files);
  const skipped = found.flatMap(({ skipped = [] }) => skipped);
  for (const { file, reason } of skipped.filter(({ mayHoldMessages }) => mayHoldMessages)) {
    output.err(escapeControls(`warning: ${file} was not checked: ${reason}.`));
  }
  return await replayFiles({ ...options, files, skipped }, output, step);
}

function selectReplay(found: readonly FoundRecording[]): ReplayFiles {
  const [first, ...others] = new Set(found.map(({ format }) => REPLAY_BY_FORMAT[format]));
  if (others.length === 0) return first;
  throw new BadInput(
    "Cannot replay node recordings and message logs together: name files of one kind.",
  );
}
