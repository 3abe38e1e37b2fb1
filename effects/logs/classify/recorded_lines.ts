// Examines a log that has lines of `recordLog` among other text, for `choose_reader.ts`. The native reader can be used
// only if it loses nothing by skipping that text, and if it can tell the recorders apart.
//
// A collector such as Docker Compose puts a prefix before each line. That prefix is the line's "source".
import { ForeignReader } from "../foreign/formats/foreign_reader.ts";
import { statementOf } from "../events/statements.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { endsLikeRecordedHeader, isRecordedLine, PROGRAM_STEP, RECORDED_STEP } from "../native/log_line.ts";
import { LogReader } from "../native/log_reader.ts";
import { MixedRecorders } from "./mixed_recorders.ts";
import type { SavedLine } from "../lines/saved_line.ts";
import type { Passes, SavedLog } from "../lines/saved_log.ts";
import { orNull } from "../../base/or_null.ts";
import { RECORDED_INPUT, startsLikeNative } from "./facts.ts";

export interface RecordedLines {
  /** The first line that shows that several recorders share a prefix. */
  readonly mixedLine: number | null;
  /** Whether the lines that `recordLog` did not write can be skipped without losing a message or a statement. */
  readonly hasOnlyUnrelatedText: boolean;
  /** Whether `recordLog` wrote the others. Without a header, they may also be handwritten in the same form. */
  readonly isProgramOutput: boolean;
  /** Whether the prefixes or records can name processes. They cannot if they contain a counter, for example. */
  readonly hasStableSources: boolean;
}

/** Each process of a node begins with a header, and a collector rarely loses more of them than this. */
const MAX_SOURCES_WITHOUT_HEADER = 2;

const PEER_MESSAGE = /"from":(\d+),"to":(?!\1,)/;

/** A line that shows how far its node has come: a state, or a report about a write or an apply. */
const OUTCOME = /"state":\{|"type":"(?:Persisted|Applied|\w+Response)"/;

/** Reads the log up to its first line that is neither from `recordLog` nor unrelated text. */
export function* surveyRecordedLines(log: SavedLog): Passes<RecordedLines> {
  const survey = new RecordedLineSurvey(log);
  yield* log.read((line) => {
    survey.take(line);
    return survey.hasOnlyUnrelatedText;
  });
  return survey;
}

class RecordedLineSurvey implements RecordedLines {
  hasOnlyUnrelatedText = true;
  readonly #native: LogReader;
  readonly #foreign = new ForeignReader();
  readonly #mixed = new MixedRecorders();
  /** The sources that have written a header. */
  readonly #headerSources = new Set<string | null>();
  /** By node, the sources that have written its steps without a header. */
  readonly #headerlessSources = new Map<string, Set<string | null>>();
  /** Whether some step has an input that only a program logs, such as a tick with its random number. */
  #hasProgramInput: boolean;
  /** Whether the steps cannot be a whole log by themselves, so that a header must have been lost. */
  #lacksHeader: boolean;
  /** Whether some other line looks like a handwritten message. */
  #hasShorthand = false;
  #firstOutcome: string | undefined;

  constructor(log: SavedLog) {
    this.#native = new LogReader(log.name, { skipsText: true });
    // Nobody rotates a handwritten log, and rotation may have removed the header.
    this.#hasProgramInput = log.isRotated;
    this.#lacksHeader = log.isRotated;
  }

  get mixedLine(): number | null {
    return this.#mixed.firstLine;
  }

  get hasStableSources(): boolean {
    return [...this.#headerlessSources.values()].every(({ size }) => size <= MAX_SOURCES_WITHOUT_HEADER);
  }

  get isProgramOutput(): boolean {
    return this.#headerSources.size > 0 || (this.#hasProgramInput && this.#lacksHeader && !this.#hasShorthand);
  }

  take(line: SavedLine): void {
    this.#mixed.take(line);
    if (!this.hasOnlyUnrelatedText) return;
    if (isRecordedLine(line.text)) this.#takeRecordedLine(line);
    else this.#takeOtherLine(line.text);
  }

  #takeRecordedLine({ source, text }: SavedLine): void {
    if (endsLikeRecordedHeader(text)) this.#headerSources.add(source);
    const node = this.#headerSources.has(source) ? undefined : RECORDED_STEP.exec(text)?.[1];
    if (node !== undefined) entryOf(this.#headerlessSources, node, () => new Set()).add(source);

    const isCollected = source !== null;
    this.#hasProgramInput ||= RECORDED_INPUT.test(text) && (isCollected || PROGRAM_STEP.test(text));
    this.#firstOutcome ??= OUTCOME.test(text) ? text : undefined;
    // The log of a single node needs no header if it begins with that node's start.
    this.#lacksHeader ||= isCollected || PEER_MESSAGE.test(text) || (text === this.#firstOutcome && isMidRun(text));
  }

  #takeOtherLine(text: string): void {
    this.#hasShorthand ||= startsLikeNative(text) && text.endsWith("}") && text.includes("type");
    if (statementOf(text, Number) !== null) {
      // The native reader uses a valid statement, so none is lost.
      this.hasOnlyUnrelatedText = orNull(() => this.#native.take(text).length > 0) === true;
    } else {
      this.#foreign.take(text);
      this.hasOnlyUnrelatedText = this.#foreign.messages === 0;
    }
  }
}

/** Whether a program has logged this outcome, which cannot be the first of a new node. */
function isMidRun(outcome: string): boolean {
  return /^\{"node":\d+,"at":\d{12}/.test(outcome) && !/"state":\{|VoteResponse".*"term":1,|"index":1\b/.test(outcome);
}
