// Classifies a file by its first lines, its "opening". The search of a directory uses that to skip files that are not
// logs, and `runs/rotation.ts` to decide whether a file continues another one. "Native" means raftfold's own format,
// and "foreign" that of another Raft implementation.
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

/** The number of steps that are read to learn which nodes wrote the file. */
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
  beginsWithinLine = false;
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
  /** Whether the first line lists nodes. It is a header only if a message follows, and may be a configuration otherwise. */
  #listsNodes = false;
  #hasNodesField = false;
  #steps = 0;

  /** Returns whether it needs more lines. */
  take(line: SavedLine): boolean {
    const { interruption, text } = line;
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
    const headerStart = text.startsWith("{") && endsLikeRecordedHeader(text) ? recordedHeaderStart(text) : -1;
    if (headerStart >= 0) return this.#takeHeader(line, headerStart);
    if (!isRecordedStep(text)) return this.#takeOther(line);

    // A step follows a list of nodes that `recordLog` did not write, so that list was a handwritten header.
    if (this.#listsNodes) {
      this.kind = "header";
      return false;
    }
    this.kind = "steps";
    this.isRecorded = true;
    return this.#takeStep(line);
  }

  /** Takes the first line of `recordLog`, which has a header at the offset `start`. */
  #takeHeader(line: SavedLine, start: number): boolean {
    const opensFile = start === 0 && !this.beginsWithinLine;
    this.kind = opensFile && line.source === null ? "header" : "steps";
    this.isRecorded = true;
    this.isFirstStart = opensFile && listsOnlyNewNodes(line.text);
    return this.#takeStep(line);
  }

  /** Collects the nodes and the first time from the lines of `recordLog`. */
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

  /** Takes a line that `recordLog` did not write as it is: plain text, a foreign message or a reformatted header. */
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
