// Finds the proposals that write a key, for `raftfold explain --key`.
//
// A user may type or paste a key with quotes, escapes or URL encoding. So the input has several possible "readings"
// (`key_readings.ts`), and the likeliest reading that was ever written wins. RaftKV commands are matched by their keys, and
// other payloads by searching their text.
import type { Bytes, EntryId } from "../../../core/entry.ts";
import type { KvCommand } from "../../kv/machine/command.ts";
import { LeftOut } from "../../wire/left_out.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { whyNotAppended } from "./attempts.ts";
import type { DescribeOptions, Describer } from "./describe_entry.ts";
import { quoted } from "../../describe/quoted.ts";
import { decodeKvEntry, describeKvCommand } from "./kv_data.ts";
import { findWrites } from "../timeline/index/requests.ts";
import { keyInterpretations, keyText } from "./key_readings.ts";
import { keysChangedBy, partAffectingKey } from "./kv_keys.ts";

const UTF_8 = new TextEncoder();
const LATIN_1 = new TextDecoder("latin1");
/** Our output truncates long keys with an ellipsis, and users paste them back. */
const ELLIPSIS = keyText(UTF_8.encode("…"));

export interface KeyWrite {
  /** A short description of the command. */
  readonly what: string;
  /** The log position; null if the proposal was never appended. */
  readonly id: EntryId | null;
  /** The step that proposed or first received the write; null if a run started with it in the log. */
  readonly step: number | null;
  /** The time of that step, if known. */
  readonly at: number | null;
  /** Why the proposal was never appended; null if it was appended or the reason is unknown. */
  readonly failure: string | null;
}

export interface KeyWrites {
  /** The quoted key as stored in the log, or as typed if nothing writes it. */
  readonly key: string;
  /** Newest first. */
  readonly writes: readonly KeyWrite[];
  /** The number of commands whose payload was not recorded. Any of them could write the key. */
  readonly leftOut: number;
}

const ALL_KEYS = Infinity;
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

/**
 * Finds the recorded writes to a key as a user typed it. If the input has several interpretations, the first one that
 * was written is used.
 */
export function findKeyWrites(
  timeline: Timeline,
  typed: string | readonly string[],
  options: KeyOptions = {},
): KeyWrites {
  const texts = typeof typed === "string" ? [typed] : typed;
  const matcher = new KeyMatcher(texts, options);
  let leftOut = 0;
  const found = findWrites(timeline, ({ data, type }) => {
    if (type !== "normal" || data.length === 0) return null;
    if (!(data instanceof LeftOut)) return matcher.match(data);
    leftOut++;
    return null;
  });
  const likeliest = found.reduce((min, { match }) => Math.min(min, match.reading), ALL_KEYS);
  const named = found.find(({ match }) => match.reading === likeliest && likeliest !== ALL_KEYS);
  // A command that affects every key is listed only if some other command names this one.
  const matching = named === undefined
    ? []
    : found.filter(({ match }) => [likeliest, ALL_KEYS].includes(match.reading));
  const writes = matching.map(({ id, match: { what }, outcome, step }): KeyWrite => {
    const failure = id === null && outcome !== null ? whyNotAppended(outcome) : null;
    return { what, id, step, at: step === null ? null : timeline.step(step).at, failure };
  }).sort(newestFirst);
  return { key: named?.match.key ?? quoted(UTF_8.encode(texts[0] ?? "")), writes, leftOut };
}

function newestFirst(a: KeyWrite, b: KeyWrite): number {
  return (b.step ?? 0) - (a.step ?? 0) || (b.id?.index ?? 0) - (a.id?.index ?? 0);
}

/** Returns up to `limit` recorded keys that resemble `typed`. */
export function similarKeys(timeline: Timeline, typed: string, limit: number): readonly string[] {
  const wanted = keyInterpretations(typed).map((key) => key.toLowerCase());
  const isSimilar = (key: Bytes): boolean => {
    const text = keyText(key).toLowerCase();
    return wanted.some((reading) =>
      text.includes(reading) || (reading.includes(text) && text.length > reading.length / 2)
    );
  };
  const similar = new Set<string>();
  // Only the keys matter, so no write is traced.
  findWrites(timeline, ({ data, type }) => {
    const command = type !== "normal" || data instanceof LeftOut || similar.size >= limit ? null : decodeKvEntry(data);
    for (const key of command === null ? [] : keysChangedBy(command)) if (isSimilar(key)) similar.add(quoted(key));
    return null;
  });
  return [...similar].slice(0, limit);
}

/** Finds the typed keys in RaftKV commands, in `describe` output, or in text payloads. */
class KeyMatcher {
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
    let best = { reading: ALL_KEYS, key: "" };
    const part = partAffectingKey(command, (key) => {
      const text = keyText(key);
      const reading = this.#readings.findIndex((candidate) => isReadingOf(candidate, text));
      if (reading >= 0 && reading < best.reading) best = { reading, key: quoted(key) };
      return reading >= 0;
    });
    return part === null ? null : { ...best, what: describePart(part, command) };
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

const WORD_PATTERN = /[\p{L}\p{N}_]/u;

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

/** The maximum number of characters shown of a payload that is not a RaftKV command. */
const MAX_SHOWN_CHARS = 120;
