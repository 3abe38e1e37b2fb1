// Records a message log for a program that calls `step` directly.
import type { NodeId } from "../../core/entry.ts";
import type { Node } from "../../core/node.ts";
import { type Step, step as coreStep } from "../../core/step.ts";
import { decodeOrThrow, type OptionTable } from "../base/options/decode.ts";
import { FUNCTION } from "../base/options/types.ts";
import { Message } from "./message.ts";
import { isSameState, LogWriter } from "./log_writer.ts";
import { type Numbering, numberingFor } from "./numbering.ts";

/** Options for {@linkcode recordLog}. */
export interface RecordLogOptions {
  /** Returns the timestamp for each message in milliseconds, like `Date.now`. Default: no timestamps. */
  readonly now?: () => number;
  /** Receives each line as it is produced. Default: lines are kept in memory. */
  readonly write?: (line: string) => void;
  /** The reducer to wrap. Default: the core's `step`. */
  readonly step?: (node: Node, message: Message) => Step;
  /**
   * Begins each line with the recorder's id, the line's number and a checksum, and repeats the nodes' states after each
   * megabyte. `replay` then finds the lines in any logger's output, and knows which are missing. With `true`, the id is
   * random. A given `id` must differ for each call of `recordLog`, also after a restart, and must have 1 to 64 ASCII
   * letters, digits, `.`, `_` or `-`. Default: false.
   */
  readonly numbered?: boolean | { readonly id: string };
}

const RECORD_LOG_OPTIONS: OptionTable<RecordLogOptions> = {
  now: FUNCTION,
  write: FUNCTION,
  step: FUNCTION,
  numbered: { name: "true, false or { id }", is: (value) => typeof value === "boolean" || "id" in Object(value) },
};

/** A log that is being recorded. */
export interface RecordedLog {
  /** The reducer, wrapped to log each message. Use it for all nodes of this process. */
  readonly step: (node: Node, message: Message) => Step;
  /** The lines so far; empty if the `write` option is set. */
  readonly lines: readonly string[];
  /** The log as the text of a file. */
  text(): string;
}

/**
 * Creates a message log. Call its `step` instead of the core's. If the nodes are separate processes, give each its own
 * log, and append it to one file per node. `replay` checks a directory of such files as one run. With
 * `numbered: true`, the lines may also pass through any logger.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import { bootstrap, DEFAULT_OPTIONS as options } from "@raftfold/raftfold/core";
 * import { recordLog } from "@raftfold/raftfold/host";
 *
 * const log = recordLog();
 * const node = bootstrap({ id: 1, options }, [1, 2, 3]);
 * if (E.isRight(node)) log.step(node.right, { type: "Campaign" });
 * assertEquals(log.lines, [
 *   '{"version":"1.8","nodes":[1,2,3],"disk":"logged"}',
 *   '{"node":1,"message":{"type":"Campaign"}}',
 * ]);
 * ```
 */
export function recordLog(given: RecordLogOptions = {}): RecordedLog {
  const { numbered, ...options } = decodeOrThrow(given, RECORD_LOG_OPTIONS);
  return recordWith(numberingFor(numbered), options);
}

export function recordWith(
  numbering: Numbering | null,
  { now, step = coreStep, write }: RecordLogOptions,
): RecordedLog {
  const writer = new LogWriter();
  /** The state of each node after its latest step. */
  const nodes = new Map<NodeId, Node>();
  const lines: string[] = [];
  const emit = write ?? ((line: string): void => void lines.push(line));
  const add = (json: string): void => emit(numbering?.mark(json) ?? json);

  function repeatStatesIfDue(): void {
    if (!numbering?.isRepeatDue || nodes.size === 0) return;
    const header = numbering.repeat(() => writer.repeat([...nodes.values()]));
    if (header !== null) emit(header);
  }

  function recordedStep(before: Node, message: Message): Step {
    const at = now?.() ?? null;
    repeatStatesIfDue();
    // Log the state if it is not the result of the previous step, as after a restart.
    const last = nodes.get(before.id);
    if (last === undefined || !isSameState(last, before)) writer.begin(before, at).forEach(add);

    const isMessage = Message.is(message); // untyped callers may pass anything, which the reducer refuses
    if (isMessage) add(writer.message(before.id, message, at));
    const stepped = step(before, message);
    nodes.set(before.id, isMessage ? stepped[0] : before);
    return stepped;
  }

  return { lines, text: () => lines.map((line) => `${line}\n`).join(""), step: recordedStep };
}
