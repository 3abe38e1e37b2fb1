// Reviews the statements of a file (`raftfold: voters …` and `raftfold: applied …`) once the whole file is read, and
// writes notes about those that cannot be used in full.
//
// `statements.ts` parses one line at a time, and has to leave questions open that only the other lines answer.
// `statement_resolver.ts` decides which words are nodes, and `swapped_statements.ts` whether the program prints the
// index before the node. This file runs both, and finds the commands that continue on the next line.
import { many } from "../../../describe/describe.ts";
import { ADDRESS } from "../../events/command_text.ts";
import { depthOf } from "../formats/line_joiner.ts";
import type { Events, NodeNames } from "../../events/log_event.ts";
import { isStatement, type Statement, STATEMENT_FORMS } from "../../events/statements.ts";
import { findSwap, type Swap } from "./swapped_statements.ts";
import { runnerLineOf } from "./test_runners.ts";
import { StatementResolver } from "./statement_resolver.ts";

const MAX_LINES_LISTED = 5;

/** A command that continues on the next line, or whose printer has left out a part. */
const INCOMPLETE = /[{[(]$|^[{[(].*,$|\[(?:object )?(?:Object|Array)\]/;

/** Lines that continue no command: blank ones, comments, markers, Go's test output and the start of a message. */
const SEPARATE_LINE = /^\s*(?:$|#|---|===|(?:PASS|FAIL|ok)\b|\S+\.go:\d)|raftfold|term\b|[{(]$/i;

const SWAPPED = "because the index seems to come before the node. Write `raftfold: applied NODE INDEX TEXT`.";

/** Add every line of the file in order, then call `finish`, then read `notes`. */
export class StatementReview {
  /** The lines of the malformed statements. */
  readonly #refused: number[] = [];
  /** The lines of the applied commands that are not printed in full. */
  readonly #incomplete: number[] = [];
  readonly #resolver = new StatementResolver();
  /** Whether the index comes before the node, and the lines of the applied commands if it may. */
  #swap: Swap = "none";
  #swapped: readonly number[] = [];
  /** The applied commands that are followed by an unrelated line, and those of them where that line is indented. */
  readonly #followed: number[] = [];
  readonly #followedByIndent: number[] = [];
  /** The number of messages that are followed by an unrelated line, which shows that the program has debug output. */
  #followedMessages = 0;
  #lastCommand: { readonly line: number; readonly indent: number } | null = null;
  #lastMessageLine: number | null = null;
  #hasStatements = false;
  #isNative = false;

  addStatement(statement: Statement, line: number): void {
    const { happened, prefix } = statement;
    if (happened === null) {
      this.#refused.push(line);
      return;
    }
    this.#hasStatements = true;
    this.#resolver.addStatement(statement, line);
    if (happened.kind !== "applied") return;
    const { text } = happened.applied;
    if (isIncomplete(text)) this.#incomplete.push(line);
    else this.#lastCommand = { line, indent: indentOf(prefix) };
  }

  /** The reader of native logs refuses malformed lines itself, but cannot see a swap. */
  addNativeStatement(): void {
    this.#hasStatements = true;
    this.#isNative = true;
  }

  addMessageLine(text: string, line: number): void {
    this.#lastMessageLine = line;
    this.#resolver.sampleMessageLine(text);
  }

  /** Adds a line that has neither a statement nor a message. */
  addOtherLine(text: string, line: number): void {
    const previous = line - 1;
    if (previous === this.#lastMessageLine && mayContinue(text)) {
      this.#followedMessages++;
    } else if (previous === this.#lastCommand?.line && mayContinue(text)) {
      this.#followed.push(previous);
      if (indentOf(text) > this.#lastCommand.indent) this.#followedByIndent.push(previous);
    }
    this.#resolver.sampleOtherLine(text);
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

  /** Removes the statements that turn out to be malformed, and resolves the others. */
  #resolve(events: Events, all: Events, names: NodeNames): Events {
    const resolve = this.#resolver.resolverFor(all, names);
    for (const event of events) {
      if (resolve(event) === null) this.#refused.push(event.line);
    }
    this.#refused.sort((a, b) => a - b);
    return events.map(resolve).filter((event) => event !== null);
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

/** Whether the command is truncated, has an open bracket, or has a memory address in place of a value. */
function isIncomplete(command: string): boolean {
  return INCOMPLETE.test(command) || depthOf(command) > 0 || command.search(ADDRESS) >= 0;
}

function listLines([first, ...later]: readonly number[], describeLine: (line: number) => string): string {
  const listed = later.slice(0, MAX_LINES_LISTED).map(describeLine);
  if (later.length > listed.length) listed.push("…");
  const then = listed.length === 0 ? "" : `, then ${listed.join(", ")}`;
  return `first on ${describeLine(first)}${then}`;
}

/** Whether a line can be the continuation of the one before it. */
function mayContinue(text: string): boolean {
  const plain = text.trimEnd();
  return !SEPARATE_LINE.test(plain) && runnerLineOf(plain) === null;
}

function indentOf(text: string): number {
  return text.length - text.trimStart().length;
}
