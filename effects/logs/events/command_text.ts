// Decides whether two printed commands are the same. The entries in the messages overrule any guess about the text.
import type { Entry, NodeId } from "../../../core/entry.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { type AppliedCommand, type Events, type LogEvent, peerMessageOf } from "./log_event.ts";
import { trailingFields, withoutFields } from "./statements.ts";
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
  #facts: Facts | null = null;

  constructor(events: Events, nameOf: (id: NodeId) => string) {
    this.#events = events;
    this.#nameOf = nameOf;
  }

  /** Most logs print equal commands alike, and never need this pass. */
  get #known(): Facts {
    return this.#facts ??= factsOf(this.#events);
  }

  /** Whether a message has `text` as the entry at `index`, apart from punctuation and a struct's field names. */
  isEntry(index: number, text: string, { needsNames = false } = {}): boolean {
    const words = wordsOf(text);
    return words !== "" && (this.#known.entries.get(index) ?? []).some(({ data }) => {
      const payload = UTF_8.decode(data);
      return wordsOf(payload) === words || (!needsNames && wordsOf(payload.replace(/\w{1,64}:/g, "")) === words);
    });
  }

  /** The digest of the latest entry that a message has at `index`, if its payload is known. */
  digestAt(index: number): number | null {
    const entry = this.#known.entries.get(index)?.at(-1);
    return entry === undefined ? null : digestOf(entry.data);
  }

  /** The text without a logger's fields and without memory addresses. */
  commandOf({ index, loggerKeys, text }: AppliedCommand): string {
    if (loggerKeys === undefined) return text;
    const isLoggerKey = (key: string): boolean => loggerKeys.has(key) || this.#known.loggerKeys.has(key);
    // The second field with a logger's key may be the command's own, unless the entry ends before it.
    const command = withoutFields(
      ` ${text}`,
      ({ before, field, key }) =>
        isLoggerKey(key)
          ? !this.isEntry(index, before + field, { needsNames: true })
          : isLoggerKey(key.replace(/'+$/, "")) && this.isEntry(index, before),
    ).text.trim();
    const masked = command.replace(ADDRESS, "…");
    return masked === command || this.isEntry(index, command) ? command : masked;
  }

  /** Both commands must have the same index. */
  compare(a: AppliedCommand, b: AppliedCommand): "same" | "sameWithoutFields" | "different" {
    if (a.text === b.text) return "same";
    if ((a.mayBeTruncated && b.text.startsWith(a.text)) || (b.mayBeTruncated && a.text.startsWith(b.text))) {
      return "same";
    }
    const [first, second] = [a, b].map((one) => ({ ...one, text: this.commandOf(one) }));
    if (first.text !== second.text && !this.#differInOwnNames(first, second)) return "different";
    return a.text.replace(ADDRESS, "") === b.text.replace(ADDRESS, "") ? "same" : "sameWithoutFields";
  }

  /** Whether the texts differ only in their nodes' names, in fields that follow the entry or repeat a logger's key. */
  #differInOwnNames(a: AppliedCommand, b: AppliedCommand): boolean {
    if (this.isEntry(a.index, a.text) || this.isEntry(b.index, b.text)) return false;
    const others = [...trailingFields(b.text)];
    let areFromLogger = true;
    for (const { before, field, key } of trailingFields(a.text)) {
      const other = others.shift();
      const renamed = field.split(this.#nameOf(a.node)).join(this.#nameOf(b.node));
      if (other === undefined || (other.field !== field && other.field !== renamed)) return false;
      areFromLogger &&= this.#known.loggerKeys.has(key);
      if (before === other.before && (areFromLogger || this.isEntry(a.index, before))) return true;
    }
    return false;
  }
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

/** The parser of messages normalizes the names and the order of a struct's fields. */
function wordsOf(text: string): string {
  return text.toLowerCase().replaceAll("_", "").match(/[\p{L}\p{N}]+/gu)?.sort().join(" ") ?? "";
}
