// Decides what only a whole file shows about its statements, and reports those that are not read in full.
//
// A trailing field is ignored if most lines with messages have it too, or if it names the node that applied the command
// and the text before it matches the entry in the messages.
import { many } from "../../../describe/describe.ts";
import { ADDRESS } from "../../events/command_text.ts";
import { depthOf } from "../formats/line_joiner.ts";
import { namedNodesOf } from "../../events/event_nodes.ts";
import type { Events, LogEvent, NodeNames } from "../../events/log_event.ts";
import { fieldsOf, isStatement, type Statement, STATEMENT_FORMS, votersOf } from "../../events/statements.ts";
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

export class StatementReview {
  readonly #refused: number[] = [];
  readonly #incomplete: number[] = [];
  /** By line, the lists of voters that seem to end with fields. */
  readonly #unclearLists = new Map<number, string>();
  /** The lines of the applied commands whose first word may be a label. */
  readonly #labelled = new Set<number>();
  /** The trailing keys of the first lines with a message, and of the first lines without one. */
  readonly #messageFields: (readonly string[])[] = [];
  readonly #otherFields: (readonly string[])[] = [];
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

  addOtherLine(text: string, line: number, hasMessage: boolean): void {
    if (hasMessage) this.#lastMessageLine = line;
    else if (line === this.#lastMessageLine + 1 && mayContinue(text)) this.#followedMessages++;
    else if (line === this.#lastCommand.line + 1 && mayContinue(text)) {
      this.#followed.push(line - 1);
      if (indentOf(text) > this.#lastCommand.indent) this.#followedByIndent.push(line - 1);
    }
    const samples = hasMessage ? this.#messageFields : this.#otherFields;
    if (samples.length < MAX_SAMPLES && text.trim() !== "") samples.push(fieldsOf(text, hasMessage));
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
    const where = ([first, ...later]: readonly number[]): string => {
      const listed = later.slice(0, MAX_LINES_LISTED).map(describeLine);
      const then = later.length === 0 ? "" : `, then ${listed.join(", ")}${later.length > listed.length ? ", …" : ""}`;
      return `first on ${describeLine(first)}${then}`;
    };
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
    // Only the commands of two nodes can differ, so a single one needs no note.
    const continued = this.#followed.length > this.#followedMessages ? this.#followed : this.#followedByIndent;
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

function mayContinue(text: string): boolean {
  const plain = text.trimEnd();
  return !SEPARATE_LINE.test(plain) && runnerLineOf(plain) === null;
}

function indentOf(text: string): number {
  return text.length - text.trimStart().length;
}
