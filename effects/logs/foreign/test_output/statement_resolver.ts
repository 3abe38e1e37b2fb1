// Resolves the ambiguous words in a file's statements (`raftfold: voters …` and `raftfold: applied …`), for
// `statement_review.ts`.
//
// One line alone does not show whether a trailing `key=value` is a voter or a field that the logger has appended. Nor
// does it show whether the first word of `applied` is a node or a label, such as `node`. The other lines do: they show
// the logger's usual fields, and the names of the nodes.
import { namedNodesOf } from "../../events/event_nodes.ts";
import type { Events, LogEvent, NodeNames } from "../../events/log_event.ts";
import { loggerKeysAfterMessage, loggerKeysAfterText } from "../../events/trailing_fields.ts";
import { type Statement, votersOf } from "../../events/statements.ts";

/** The number of lines from which a logger's fields are learned. */
const MAX_SAMPLES = 50;

const PADDED_BASE64 = /^(?:[\w+/-]{4})*[\w+/-]{2}[\w+/=-]=$/;

/** What the whole file shows about the words of its statements. */
interface Vocabulary {
  readonly names: NodeNames;
  /** The keys of the `key=value` fields that the logger appends to its lines. */
  readonly loggerKeys: ReadonlySet<string>;
  readonly isNode: (word: string) => boolean;
}

/** Add the lines of a file, then call `resolverFor`. */
export class StatementResolver {
  /** By line, the lists of voters that seem to end with fields. */
  readonly #unclearLists = new Map<number, string>();
  /** The lines of the applied commands whose first word may be a label. */
  readonly #labelled = new Set<number>();
  /** The trailing keys of the first lines with a message, and of the first lines without one. */
  readonly #messageFields: (readonly string[])[] = [];
  readonly #otherFields: (readonly string[])[] = [];

  addStatement({ fields = [], list = "", mayBeLabelled }: Statement, line: number): void {
    if (fields.length > 0) this.#unclearLists.set(line, list);
    if (mayBeLabelled) this.#labelled.add(line);
  }

  sampleMessageLine(text: string): void {
    if (needsSample(this.#messageFields, text)) this.#messageFields.push(loggerKeysAfterMessage(text));
  }

  sampleOtherLine(text: string): void {
    if (needsSample(this.#otherFields, text)) this.#otherFields.push(loggerKeysAfterText(text));
  }

  /**
   * Returns a function that gives an event its final form, or null for a statement that has a label or an unknown field.
   * `all` has the events of all files.
   */
  resolverFor(all: Events, names: NodeNames): (event: LogEvent) => LogEvent | null {
    const hasUnclearWords = this.#unclearLists.size > 0 || this.#labelled.size > 0;
    const nodes = hasUnclearWords ? nodeNamesIn(all, names.nameOf) : new Set<string>();
    // A voter that is down appears in no message, but a padded base64 name must not pass for a `key=` field.
    const usesBase64 = [...nodes].some((name) => PADDED_BASE64.test(name));
    const isNode = (word: string): boolean => nodes.has(word) || (usesBase64 && PADDED_BASE64.test(word));
    const vocabulary = { names, loggerKeys: this.#loggerKeys(), isNode };
    return (event) => this.#resolve(event, vocabulary);
  }

  #resolve(event: LogEvent, { isNode, loggerKeys, names }: Vocabulary): LogEvent | null {
    if (event.happened.kind === "applied") {
      const { applied } = event.happened;
      if (this.#labelled.has(event.line) && !isNode(names.nameOf(applied.node))) return null;
      return { ...event, happened: { kind: "applied", applied: { ...applied, loggerKeys } } };
    }
    const list = this.#unclearLists.get(event.line);
    if (list === undefined || event.happened.kind !== "voters") return event;
    const { fields = [], happened } = votersOf(list, names.idOf, isNode);
    return happened !== null && fields.every((key) => loggerKeys.has(key)) ? { ...event, happened } : null;
  }

  /** The keys of the trailing fields that most sampled lines have. */
  #loggerKeys(): ReadonlySet<string> {
    // Debug output may end with a command such as `x=1`, so lines with messages are the better sample.
    const samples = this.#messageFields.length > 0 ? this.#messageFields : this.#otherFields;
    const isUsual = (key: string): boolean => 2 * samples.filter((keys) => keys.includes(key)).length > samples.length;
    return new Set(samples.flat().filter(isUsual));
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

function needsSample(samples: readonly unknown[], text: string): boolean {
  return samples.length < MAX_SAMPLES && text.trim() !== "";
}
