// Decides whether two nodes have applied the same command, from the text that each has printed in a `raftfold: applied`
// line.
//
// Equal commands can print differently. A logger may append its own fields (`put x node=1`), a runtime may print a
// memory address, and a long text may be truncated. Such differences are removed before the comparison. If an append in
// the log carries the entry at that index, its payload decides which text belongs to the command.
import type { Entry, NodeId } from "../../../core/entry.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { type AppliedCommand, type Events, type LogEvent, peerMessageOf } from "./log_event.ts";
import { trailingFields, withoutFields } from "./trailing_fields.ts";
import { digestOf } from "../../checks/mod.ts";

/** How Python, Ruby, Go and Java print an object's address, which differs between nodes. */
export const ADDRESS = new RegExp(
  [
    /(?<= at )0x[\da-f]{8,16}(?=>)/,
    /(?<=#<\w{1,99}:)0x[\da-f]{8,16}\b/,
    /\b0x(?:c00|1400)[\da-f]{7}\b/,
    // After a word or a quote, `Name@1234567` is more likely data.
    /(?<=(?:^|[=[(.]|, )[A-Z][\w$;]{0,99})@[\da-f]{7,8}\b/,
  ].map(({ source }) => source).join("|"),
  "g",
);

const UTF_8 = new TextDecoder();

export class CommandTexts {
  readonly #events: Events;
  readonly #nameOf: (id: NodeId) => string;
  #cachedFacts: Facts | null = null;

  constructor(events: Events, nameOf: (id: NodeId) => string) {
    this.#events = events;
    this.#nameOf = nameOf;
  }

  /** Computed on demand, because most logs print equal commands alike and never need this pass over the events. */
  get #facts(): Facts {
    return this.#cachedFacts ??= factsOf(this.#events);
  }

  /** Whether a message has `text` as the entry at `index`, apart from punctuation and a struct's field names. */
  isEntry(index: number, text: string, { needsNames = false } = {}): boolean {
    const words = wordsOf(text);
    return words !== "" && (this.#facts.entries.get(index) ?? []).some(({ data }) => {
      const payload = UTF_8.decode(data);
      return wordsOf(payload) === words || (!needsNames && wordsOf(payload.replace(/\w{1,64}:/g, "")) === words);
    });
  }

  /** The digest of the latest entry that a message has at `index`, if its payload is known. */
  digestAt(index: number): number | null {
    const entry = this.#facts.entries.get(index)?.at(-1);
    return entry === undefined ? null : digestOf(entry.data);
  }

  /** The text without a logger's fields and without memory addresses. */
  commandOf({ index, loggerKeys, text }: AppliedCommand): string {
    if (loggerKeys === undefined) return text;
    const isLoggerKey = (key: string): boolean => loggerKeys.has(key) || this.#facts.loggerKeys.has(key);
    const { text: stripped } = withoutFields(` ${text}`, ({ before, field, key }) => {
      if (isLoggerKey(key)) return !this.isEntry(index, before + field, { needsNames: true });
      // A repeated key has primes appended. That field may be the command's own, unless the entry ends before it.
      return isLoggerKey(key.replace(/'+$/, "")) && this.isEntry(index, before);
    });
    const command = stripped.trim();
    const masked = command.replace(ADDRESS, "…");
    return masked === command || this.isEntry(index, command) ? command : masked;
  }

  /** Both commands must have the same index. */
  compare(a: AppliedCommand, b: AppliedCommand): "same" | "sameWithoutFields" | "different" {
    if (a.text === b.text) return "same";
    if (isTruncationOf(a, b) || isTruncationOf(b, a)) return "same";
    const first = { ...a, text: this.commandOf(a) };
    const second = { ...b, text: this.commandOf(b) };
    if (first.text !== second.text && !this.#differOnlyInNodeNames(first, second)) return "different";
    return a.text.replace(ADDRESS, "") === b.text.replace(ADDRESS, "") ? "same" : "sameWithoutFields";
  }

  /** Whether the texts differ only in their nodes' names, in fields that follow the entry or repeat a logger's key. */
  #differOnlyInNodeNames(a: AppliedCommand, b: AppliedCommand): boolean {
    if (this.isEntry(a.index, a.text) || this.isEntry(b.index, b.text)) return false;
    const others = [...trailingFields(b.text)];
    let areFromLogger = true;
    for (const { before, field, key } of trailingFields(a.text)) {
      const other = others.shift();
      const renamed = field.split(this.#nameOf(a.node)).join(this.#nameOf(b.node));
      if (other === undefined || (other.field !== field && other.field !== renamed)) return false;
      areFromLogger &&= this.#facts.loggerKeys.has(key);
      if (before === other.before && (areFromLogger || this.isEntry(a.index, before))) return true;
    }
    return false;
  }
}

function isTruncationOf(short: AppliedCommand, long: AppliedCommand): boolean {
  return short.mayBeTruncated === true && long.text.startsWith(short.text);
}

interface Facts {
  /** By index, one entry for each term. */
  readonly entries: ReadonlyMap<number, readonly Entry[]>;
  /** The keys of all files, because a leader's file may have no message to learn them from. */
  readonly loggerKeys: ReadonlySet<string>;
}

/** The entries of an append, also if its RPC is not resolved yet. */
export function entriesIn(event: LogEvent): readonly Entry[] {
  const message = event.happened.kind === "rpc" ? event.happened.rpc.request : peerMessageOf(event);
  return message?.type === "Append" ? message.entries : [];
}

function factsOf(events: Events): Facts {
  const entries = new Map<number, Entry[]>();
  const loggerKeys = new Set<string>();
  for (const event of events) {
    const { happened } = event;
    if (happened.kind === "applied") happened.applied.loggerKeys?.forEach((key) => loggerKeys.add(key));
    for (const entry of entriesIn(event)) {
      const copies = entryOf(entries, entry.index, () => []);
      if (!copies.some(({ term }) => term === entry.term)) copies.push(entry);
    }
  }
  return { entries, loggerKeys };
}

/**
 * The sorted, lowercase words of a text. The parser of messages changes the case and the order of a struct's fields.
 */
function wordsOf(text: string): string {
  return text.toLowerCase().replaceAll("_", "").match(/[\p{L}\p{N}]+/gu)?.sort().join(" ") ?? "";
}
