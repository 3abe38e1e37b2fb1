// Records a message log for a program that calls `step` directly.
import { POSITIVE_INTEGER } from "../../core/arguments/option_check.ts";
import type { NodeId } from "../../core/entry.ts";
import type { Node } from "../../core/node.ts";
import { type Step, step as coreStep } from "../../core/step.ts";
import { decodeOrThrow, type OptionTable } from "../base/options/decode.ts";
import { FUNCTION } from "../base/options/types.ts";
import { orNull } from "../base/or_null.ts";
import { type Flaw, flawOfMessage, flawOfState } from "./malformed.ts";
import type { Message } from "./message.ts";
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
 *   '{"version":"1.9","nodes":[1,2,3],"disk":"logged"}',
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
  const add = (json: string): void => emit(numbering?.number(json) ?? json);

  /** Once an invalid argument has had an effect, any state may hold values that cannot be encoded. */
  let areStatesValid = true;

  function repeatStatesIfDue(): void {
    if (!numbering?.isRepeatDue || nodes.size === 0 || !areStatesValid) return;
    const header = numbering.repeat(() => writer.repeat([...nodes.values()]));
    if (header !== null) emit(header);
  }

  /** Logs the state if it is not the result of the previous step, as after a restart. Returns why it cannot. */
  function addStateIfNew(node: Node, at: number | null): Flaw | null {
    const last = nodes.get(node.id);
    if (last === node || (last !== undefined && !areStatesValid)) return null;
    const flaw = flawOfState(node);
    if (flaw !== null) return flaw;
    const stateLines = orNull(() => last !== undefined && isSameState(last, node) ? [] : writer.begin(node, at));
    if (stateLines === null) return { field: "", expected: "state", got: "another object" };
    stateLines.forEach(add);
    nodes.set(node.id, node);
    return null;
  }

  function recordedStep(before: Node, message: Message): Step {
    // Without an id, there is no node whose log could have a line. The reducer says what is wrong.
    if (!POSITIVE_INTEGER.is(before?.id)) return step(before, message);
    const { id } = before;
    const at = now?.() ?? null;
    repeatStatesIfDue();
    const stateFlaw = addStateIfNew(before, at);
    const flaw = stateFlaw ?? flawOfMessage(message);
    if (flaw === null) add(writer.message(id, message, at));

    let stepped: Step | undefined;
    try {
      stepped = step(before, message);
      nodes.set(id, stepped[0]);
      return stepped;
    } finally {
      // The reducer trusts the fields of a message, so it may have thrown.
      if (flaw !== null) {
        const hasEffect = stateFlaw !== null || (stepped !== undefined && !isInert(before, stepped));
        areStatesValid &&= !hasEffect;
        const argument = stateFlaw === null ? "message" : "state";
        writer.malformed(id, { argument, type: typeOf(message), ...flaw, hasEffect }, at).forEach(add);
      }
    }
  }

  return { lines, text: () => lines.map((line) => `${line}\n`).join(""), step: recordedStep };
}

/** Whether a step has neither changed the node nor asked for anything. */
function isInert(before: Node, [after, outbox]: Step): boolean {
  return after === before && outbox.every(({ type }) => type === "Refused" || type === "Fault" || type === "Rejected");
}

/** No type is this long, and the field may hold anything. */
const MAX_TYPE_CHARS = 40;

function typeOf(message: Message | undefined): string {
  return typeof message?.type === "string" ? message.type.slice(0, MAX_TYPE_CHARS) : "";
}
