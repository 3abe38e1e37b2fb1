// Decides whether an entry's payload writes the key that a user has typed. The input has several possible readings
// (`key_readings.ts`), which are ranked by likelihood. RaftKV commands are matched by their keys, and other payloads by
// searching their text.
import type { Bytes } from "../../../core/entry.ts";
import type { KvCommand } from "../../kv/machine/command.ts";
import type { DescribeOptions, Describer } from "./describe_entry.ts";
import { quoted } from "../../describe/quoted.ts";
import { decodeKvEntry } from "./kv_data.ts";
import { describeKvCommand } from "./describe_kv_command.ts";
import { keyInterpretations, keyText } from "./key_readings.ts";
import { keysChangedBy, partAffectingKey } from "./kv_keys.ts";

export const UTF_8 = new TextEncoder();

const LATIN_1 = new TextDecoder("latin1");

/** Our output truncates long keys with an ellipsis, and users paste them back. */
const ELLIPSIS = keyText(UTF_8.encode("…"));

const WORD_PATTERN = /[\p{L}\p{N}_]/u;

/** The maximum number of characters shown of a payload that is not a RaftKV command. */
const MAX_SHOWN_CHARS = 120;

/** The rank of a match that names no key. It is below that of every reading. */
export const ALL_KEYS = Infinity;

/** A match between an entry and the requested key. */
interface KeyMatch {
  /** The rank of the reading that matches, where 0 is the likeliest. `ALL_KEYS` for a command that affects every key. */
  readonly reading: number;
  readonly key: string;
  readonly what: string;
}

export interface KeyOptions extends DescribeOptions {
  /** Match only keys of RaftKV commands, not words in other payloads. */
  readonly onlyKeys?: boolean;
  /** The text to search, if `describe` abridges it. */
  readonly fullText?: Describer;
}

/** Finds the typed keys in RaftKV commands, in `describe` output, or in text payloads. */
export class KeyMatcher {
  readonly #typed: readonly string[];
  /** All readings of the typed keys, the likeliest first. */
  readonly #readings: readonly string[];
  /** The typed keys as Latin-1, for a cheap substring search before the slower UTF-8 validation. */
  readonly #needles: readonly string[];
  readonly #fullText: Describer | undefined;
  readonly #onlyKeys: boolean;

  constructor(typed: readonly string[], { describe, fullText = describe, onlyKeys = false }: KeyOptions) {
    this.#typed = typed;
    this.#readings = typed.flatMap(keyInterpretations);
    this.#needles = typed.map((text) => LATIN_1.decode(UTF_8.encode(text)));
    this.#fullText = fullText;
    this.#onlyKeys = onlyKeys;
  }

  match(data: Bytes): KeyMatch | null {
    const command = decodeKvEntry(data);
    if (command === null) return this.#matchText(this.#fullText?.(data) ?? this.#textWithNeedle(data));
    return this.#matchCommand(command) ?? this.#matchText(this.#fullText?.(data) ?? null);
  }

  #matchCommand(command: KvCommand): KeyMatch | null {
    /** The matching keys that `partAffectingKey` comes across. It stops at the first one in each Redis request. */
    const matches: Omit<KeyMatch, "what">[] = [];
    const part = partAffectingKey(command, (key) => {
      const reading = this.#rankOf(key);
      if (reading !== null) matches.push({ reading, key: quoted(key) });
      return reading !== null;
    });
    if (part === null) return null;
    const [best = { reading: ALL_KEYS, key: "" }] = matches.sort((a, b) => a.reading - b.reading);
    return { ...best, what: describePart(part, command) };
  }

  /** The rank of the likeliest reading that denotes `key`, or null if none does. */
  #rankOf(key: Bytes): number | null {
    const text = keyText(key);
    const rank = this.#readings.findIndex((reading) => isReadingOf(reading, text));
    return rank === -1 ? null : rank;
  }

  #matchText(text: string | null): KeyMatch | null {
    if (text === null || this.#onlyKeys) return null;
    const key = this.#typed.find((word) => hasWord(text, word));
    if (key === undefined) return null;
    const reading = this.#readings.indexOf(keyInterpretations(key)[0]);
    return { reading, key: quoted(UTF_8.encode(key)), what: truncate(text) };
  }

  #textWithNeedle(data: Bytes): string | null {
    if (this.#onlyKeys) return null;
    const text = LATIN_1.decode(data);
    return this.#needles.some((needle) => text.includes(needle)) ? printableText(data) : null;
  }
}

function isReadingOf(reading: string, key: string): boolean {
  return reading === key || (reading.endsWith(ELLIPSIS) && key.startsWith(reading.slice(0, -ELLIPSIS.length)));
}

/** Describes the part of `command` that writes the key, and mentions the rest. */
function describePart(part: KvCommand, command: KvCommand): string {
  const countKeys = (command: KvCommand): number => new Set(keysChangedBy(command).map(keyText)).size;
  const others = countKeys(command) - countKeys(part);
  const along = others > 0 ? `, along with ${others} other ${others === 1 ? "key" : "keys"}` : "";
  const isConditional = part.type === "Transaction" && part.expected.length > 0;
  return `${describeKvCommand(part)}${along}${isConditional ? ", if the keys it read were unchanged" : ""}`;
}

/** Whether `text` contains `word` as a whole word. */
function hasWord(text: string, word: string): boolean {
  for (let at = text.indexOf(word); at >= 0; at = text.indexOf(word, at + 1)) {
    if (!WORD_PATTERN.test(text.charAt(at - 1)) && !WORD_PATTERN.test(text.charAt(at + word.length))) return true;
  }
  return false;
}

/** Returns the data as a quoted string, or null if it is not printable UTF-8. */
function printableText(data: Bytes): string | null {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(data);
    return /[^\P{Cc}\s]/u.test(text) ? null : `"${text.replaceAll(/\s+/g, " ")}"`;
  } catch {
    return null;
  }
}

function truncate(words: string): string {
  return words.length > MAX_SHOWN_CHARS ? `${words.slice(0, MAX_SHOWN_CHARS)}…` : words;
}
