// Reviews the statements of a file (`raftfold: voters …` and `raftfold: applied …`) once the whole file is read.
//
// `statements.ts` parses one line at a time, and has to leave some questions open: whether a trailing `key=value` is
// the logger's, whether a word is a node or a label, whether the program prints the index before the node, and whether
// a command continues on the next line. This review answers them from the other lines, and writes notes about the
// statements that it cannot use in full.
import { many } from "../../../describe/describe.ts";
import { ADDRESS } from "../../events/command_text.ts";
import { depthOf } from "../formats/line_joiner.ts";
import { namedNodesOf } from "../../events/event_nodes.ts";
import type { Events, LogEvent, NodeNames } from "../../events/log_event.ts";
import { loggerKeysAfterMessage, loggerKeysAfterText } from "../../events/trailing_fields.ts";
import { isStatement, type Statement, STATEMENT_FORMS, votersOf } from "../../events/statements.ts";
import { findSwap, type Swap } from "./swapped_statements.ts";
import { runnerLineOf } from "./test_runners.ts";

/** The number of lines from which a logger's fields are learned. */
const MAX_SAMPLES = 50;
const MAX_LINES_LISTED = 5;

/** A command that continues on the next line, or whose printer has left out a part. */
const INCOMPLETE = /[{[(]$|^[{[(].*,$|\[(?:object )?(?:Object|Array)\]/;

/** Lines that continue no command: blank ones, comments, markers, Go's test output and the start of a message. */
const SEPARATE_LINE = /^\s*(?:$|#|---|===|(?:PASS|FAIL|ok)\b|\S+\.go:\d)|raftfold|term\b|[{(]$/i;

const PADDED_BASE64 = /^(?:[\w+/-]{4})*[\w+/-]{2}[\w+/=-]=$/;

const SWAPPED = "because the index seems to come before the node. Write `raftfold: applied NODE INDEX TEXT`.";

/** Add every line of the file in order, then call `finish`, then read `notes`. */
export class StatementReview {
  /** The lines of the malformed statements. */
  readonly #refused: number[] = [];
  /** The lines of the applied commands that are not printed in full. */
  readonly #incomplete: number[] = [];
  /** By line, the lists of voters that seem to end with fields. */
  readonly #unclearLists = new Map<number, string>();
  /** The lines of the applied commands whose first word may be a label. */
  readonly #labelled = new Set<number>();
  /** The trailing keys of the first lines with a message, and of the first lines without one. */
  readonly #messageFields: (readonly string[])[] = [];
  readonly #otherFields: (readonly string[])[] = [];
  /** Whether the index comes before the node, and the lines of the applied commands if it may. */
  #swap: Swap = "none";
  #swapped: readonly number[] = [];
  /** The applied commands that are followed by an unrelated line, and those of them where that line is indented. */
  readonly #followed: number[] = [];
  readonly #followedByIndent: number[] = [];
  /** The number of messages that are followed by an unrelated line, which shows that the program has debug output. */
  #followedMessages = 0;
  #lastCommand = { line: -1, indent: 0 };
  #lastMessageLine = -1;
  #hasStatements = false;
  #isNative = false;

  addStatement({ fields = [], happened, list = "", mayBeLabelled, prefix }: Statement, line: number): void {
    if (happened === null) {
      this.#refused.push(line);
      return;
    }
    this.#hasStatements = true;
    if (fields.length > 0) this.#unclearLists.set(line, list);
    if (mayBeLabelled) this.#labelled.add(line);
    if (happened.kind !== "applied") return;
    const { text } = happened.applied;
    if (INCOMPLETE.test(text) || depthOf(text) > 0 || text.search(ADDRESS) >= 0) this.#incomplete.push(line);
    else this.#lastCommand = { line, indent: indentOf(prefix) };
  }

  /** The reader of native logs refuses malformed lines itself, but cannot see a swap. */
  addNativeStatement(): void {
    this.#hasStatements = true;
    this.#isNative = true;
  }

  addMessageLine(text: string, line: number): void {
    this.#lastMessageLine = line;
    if (needsSample(this.#messageFields, text)) this.#messageFields.push(loggerKeysAfterMessage(text));
  }

  /** Adds a line that has neither a statement nor a message. */
  addOtherLine(text: string, line: number): void {
    const previous = line - 1;
    if (previous === this.#lastMessageLine && mayContinue(text)) {
      this.#followedMessages++;
    } else if (previous === this.#lastCommand.line && mayContinue(text)) {
      this.#followed.push(previous);
      if (indentOf(text) > this.#lastCommand.indent) this.#followedByIndent.push(previous);
    }
    if (needsSample(this.#otherFields, text)) this.#otherFields.push(loggerKeysAfterText(text));
  }

  /** Call once, with the events of this file and of `all` files. Returns the former without the refused statements. */
  finish(logged: Events, all: Events, testLines: readonly number[], names: NodeNames): Events {
    if (!this.#hasStatements) return logged;
    const events = this.#isNative ? logged : this.#resolve(logged, all, names);
    // A leader that handles no RPC has only statements in its file.
    const evidence = events.every(isStatement) && all.length > logged.length ? all : events;
    this.#swap = findSwap(events, evidence, testLines, names.nameOf);
    if (this.#swap === "none") return events;
    this.#swapped = [...events.filter(({ happened }) => happened.kind === "applied").map(({ line }) => line)];
    return this.#swap === "confirmed" ? events.filter(({ happened }) => happened.kind !== "applied") : events;
  }

  /** The keys of the trailing fields that most sampled lines have. */
  #loggerKeys(): ReadonlySet<string> {
    // Debug output may end with a command such as `x=1`, so lines with messages are the better sample.
    const samples = this.#messageFields.length > 0 ? this.#messageFields : this.#otherFields;
    const isUsual = (key: string): boolean => 2 * samples.filter((keys) => keys.includes(key)).length > samples.length;
    return new Set(samples.flat().filter(isUsual));
  }

  /** Decides which words are nodes, and removes the statements that have a label or an unknown field. */
  #resolve(events: Events, all: Events, { idOf, nameOf }: NodeNames): Events {
    const loggerKeys = this.#loggerKeys();
    const nodes = this.#unclearLists.size + this.#labelled.size > 0 ? nodeNamesIn(all, nameOf) : new Set<string>();
    // A voter that is down appears in no message.
    const usesBase64 = [...nodes].some((name) => PADDED_BASE64.test(name));
    const isNode = (word: string): boolean => nodes.has(word) || (usesBase64 && PADDED_BASE64.test(word));
    const resolved = (event: LogEvent): LogEvent | null => {
      if (event.happened.kind === "applied") {
        const { applied } = event.happened;
        if (this.#labelled.has(event.line) && !isNode(nameOf(applied.node))) return null;
        return { ...event, happened: { kind: "applied", applied: { ...applied, loggerKeys } } };
      }
      const list = this.#unclearLists.get(event.line);
      if (list === undefined || event.happened.kind !== "voters") return event;
      const { fields = [], happened } = votersOf(list, idOf, isNode);
      return happened !== null && fields.every((key) => loggerKeys.has(key)) ? { ...event, happened } : null;
    };
    for (const event of events) if (resolved(event) === null) this.#refused.push(event.line);
    this.#refused.sort((a, b) => a - b);
    return events.map(resolved).filter((event) => event !== null);
  }

  /** Whether the applied commands were ignored, because their index seems to come before their node. */
  get isSwapped(): boolean {
    return this.#swap === "confirmed";
  }

  /** Whether some statements are not used. The first notes say which. */
  get hasIgnored(): boolean {
    return this.#refused.length > 0 || this.isSwapped;
  }

  notes(describeLine: (line: number) => string): readonly string[] {
    const where = (lines: readonly number[]): string => listLines(lines, describeLine);
    const notes: string[] = [];
    if (this.#refused.length > 0) {
      const count = many(this.#refused.length, "malformed statement");
      notes.push(`Ignored ${count}, ${where(this.#refused)}. Write ${STATEMENT_FORMS}.`);
    }
    if (this.#swap === "suspected") {
      notes.push(
        `The index may come before the node, ${where(this.#swapped)}. ` +
          "The lines were read as `raftfold: applied NODE INDEX TEXT`.",
      );
    }
    if (this.#swap === "confirmed") {
      const count = many(this.#swapped.length, "applied command");
      return [...notes, `Ignored ${count}, ${where(this.#swapped)}, ${SWAPPED}`];
    }

    // If messages are as often followed by debug output, only an indented line suggests that a command continues.
    const continued = this.#followed.length > this.#followedMessages ? this.#followed : this.#followedByIndent;
    // Only the commands of two nodes can differ, so a single one needs no note.
    if (continued.length > 1) {
      notes.push(
        `Compared only one line of ${many(continued.length, "applied command")}, ${where(continued)}. ` +
          "If the next line belongs to the command, print it on one line, for example as JSON.",
      );
    }
    if (this.#incomplete.length > 0) {
      notes.push(
        `Compared only a part of ${many(this.#incomplete.length, "applied command")}, ${where(this.#incomplete)}. ` +
          "Print each command whole, on one line and without memory addresses, for example as JSON.",
      );
    }
    return notes;
  }
}

/** The nodes that messages or lists of voters name, or else those that apply commands. */
function nodeNamesIn(events: Events, nameOf: NodeNames["nameOf"]): ReadonlySet<string> {
  const named = new Set<string>();
  const appliers = new Set<string>();
  for (const event of events) {
    for (const id of namedNodesOf(event)) named.add(nameOf(id));
    if (event.happened.kind === "applied") appliers.add(nameOf(event.happened.applied.node));
  }
  // A label is the same on every line, or stands among numbered nodes.
  const areNames = appliers.size > 1 && ![...appliers].some((name) => /^\d+$/.test(name));
  return named.size === 0 && areNames ? appliers : named;
}

function listLines([first, ...later]: readonly number[], describeLine: (line: number) => string): string {
  const listed = later.slice(0, MAX_LINES_LISTED).map(describeLine);
  if (later.length > listed.length) listed.push("…");
  const then = listed.length === 0 ? "" : `, then ${listed.join(", ")}`;
  return `first on ${describeLine(first)}${then}`;
}

function needsSample(samples: readonly unknown[], text: string): boolean {
  return samples.length < MAX_SAMPLES && text.trim() !== "";
}

/** Whether a line can be the continuation of the one before it. */
function mayContinue(text: string): boolean {
  const plain = text.trimEnd();
  return !SEPARATE_LINE.test(plain) && runnerLineOf(plain) === null;
}

function indentOf(text: string): number {
  return text.length - text.trimStart().length;
}
