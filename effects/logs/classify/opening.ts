// Reads the first lines of a file, to learn what it holds and whether it continues another file.
import type { NodeId } from "../../../core/entry.ts";
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import { isDamagedMessage, MAX_LINE_CHARS } from "../events/log_event.ts";
import {
  EMBEDDED_HEADER,
  endsLikeRecordedHeader,
  isHeaderLine,
  PROGRAM_STEP,
  RECORDED_STEP,
  recordedHeaderStart,
} from "../native/log_line.ts";
import { isRecordedStep } from "../native/log_reader.ts";
import { isEndOfObject } from "../lines/restore_lines.ts";
import type { SavedLine } from "../lines/saved_line.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { LineScanner } from "../lines/line_scanner.ts";
import { orNull } from "../../base/or_null.ts";

export interface Opening {
  /**
   * - `header`: a native header comes first, at most after a banner.
   * - `steps`: lines of `recordLog` that may continue an earlier file. A collector's records always may.
   * - `foreign`: any other messages, or numbered lines, which need no file before them.
   * - `damaged`: only lines that look like messages.
   */
  readonly kind: "header" | "steps" | "foreign" | "damaged" | "text" | "empty";
  /** Whether its lines have the form of `recordLog`. */
  readonly isRecorded: boolean;
  /** Whether they also show that a program wrote them. Steps without a header may be handwritten in that form. */
  readonly isProgramOutput: boolean;
  /** Whether a header of `recordLog` comes first, and its nodes have stored nothing yet. */
  readonly isFirstStart: boolean;
  /** Whether its first line is the end of a line that began in an earlier file. */
  readonly beginsWithinLine: boolean;
  /** The nodes of the first steps of `recordLog`. */
  readonly nodes: readonly NodeId[];
  /** The time of the first message in milliseconds, if it has one. */
  readonly at: number | null;
  /** The container or process whose clock that time is from, if a collector names it. */
  readonly clock: string | null;
}

/** The number of steps that show whose file it is. */
const OPENING_STEPS = 200;

/** Two fields of the header of `recordLog`, if it is spread over several lines. */
const NODES_FIELD = /"nodes": ?\[/;
const DISK_FIELD = /^\s*"disk": ?"logged"/;

export function* openingOf(log: SavedLog): Passes<Opening> {
  const reader = new OpeningReader();
  yield* log.read((line) => reader.take(line));
  const { at, beginsWithinLine, clock, isFirstStart, isProgramOutput, isRecorded, kind, nodes } = reader;
  return { kind, isRecorded, isProgramOutput, isFirstStart, beginsWithinLine, nodes: [...nodes], at, clock };
}

export function opensAsNative({ kind }: Opening): boolean {
  return kind === "header" || kind === "steps";
}

export function opensWithMessages(opening: Opening): boolean {
  return opensAsNative(opening) || opening.kind === "foreign";
}

class OpeningReader {
  kind: Opening["kind"] = "empty";
  isRecorded = false;
  isProgramOutput = false;
  isFirstStart = false;
  at: number | null = null;
  clock: string | null = null;
  readonly nodes = new Set<NodeId>();
  readonly #foreign = new ForeignReader();
  #isNumbered = false;
  readonly #scanner = new LineScanner({
    intact: () => {
      this.#isNumbered = true;
    },
  }, MAX_LINE_CHARS);
  beginsWithinLine = false;
  /** Whether the first line lists nodes. It is a header only if a message follows, and may be a configuration otherwise. */
  #listsNodes = false;
  #hasNodesField = false;
  #steps = 0;

  /** Returns whether it needs more lines. */
  take(line: SavedLine): boolean {
    const { interruption, source, text } = line;
    if (this.isRecorded) return this.#takeStep(line);
    this.#scanner.take(line);
    if (this.#isNumbered) {
      this.kind = "foreign";
      return false;
    }
    if (text.trim() === "" && interruption?.isCertain !== true) return true;
    if (this.kind === "empty") {
      this.beginsWithinLine = isEndOfObject(text);
      this.#listsNodes = isHeaderLine(text);
    }
    const header = text.startsWith("{") && endsLikeRecordedHeader(text) ? recordedHeaderStart(text) : -1;
    if (header < 0 && !isRecordedStep(text)) return this.#takeOther(line);
    const isAtStart = header === 0 && !this.beginsWithinLine;
    this.kind = (isAtStart && source === null) || (header < 0 && this.#listsNodes) ? "header" : "steps";
    this.isRecorded = header >= 0 || !this.#listsNodes;
    this.isFirstStart = isAtStart && listsOnlyNewNodes(text);
    return this.isRecorded && this.#takeStep(line);
  }

  #takeStep({ at, source, text }: SavedLine): boolean {
    const [, node, time] = RECORDED_STEP.exec(text) ?? [];
    this.isProgramOutput ||= source !== null || endsLikeRecordedHeader(text) || PROGRAM_STEP.test(text);
    if (node !== undefined) this.nodes.add(Number(node));
    // A header has only its collector's time, and that clock may differ from the host's.
    if (node !== undefined && this.at === null) {
      this.at = time === undefined ? at : Number(time);
      this.clock = source;
    }
    return this.nodes.size === 0 || ++this.#steps < OPENING_STEPS;
  }

  #takeOther(line: SavedLine): boolean {
    const events = this.#foreign.take(line.text, line);
    this.#hasNodesField ||= NODES_FIELD.test(line.text);
    const isHeader = EMBEDDED_HEADER.test(line.text) || (this.#hasNodesField && DISK_FIELD.test(line.text));
    if ((events.length > 0 && this.#foreign.messages > 0) || isHeader) {
      this.kind = this.#listsNodes ? "header" : "foreign";
      this.at = events.at(0)?.at ?? null;
      return false;
    }
    if (this.kind !== "damaged") this.kind = events.some(isDamagedMessage) ? "damaged" : "text";
    return true;
  }
}

/** A header gives a new node as its id, or as a state in term 0. */
function listsOnlyNewNodes(header: string): boolean {
  const isNew = (node: number | { readonly term: number }): boolean => typeof node === "number" || node.term === 0;
  return orNull(() => JSON.parse(header).nodes.every(isNew)) === true;
}
