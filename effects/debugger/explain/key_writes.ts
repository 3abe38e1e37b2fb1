// Finds the proposals that write a key.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, EntryId } from "../../../core/entry.ts";
import { COMMANDS_WITHOUT_SCRIPTS } from "../../kv/commands/without_scripts.ts";
import { CommandTable, fitsArity, keysIn } from "../../kv/engine/command_table.ts";
import { asLatin1 } from "../../kv/engine/words.ts";
import type { KvCommand } from "../../kv/machine/command.ts";
import { isQuery } from "../../kv/machine/transaction_codec.ts";
import { LeftOut } from "../../wire/left_out.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { whyNotAppended } from "./attempts.ts";
import type { DescribeOptions, Describer } from "./describe_entry.ts";
import { quoted } from "../../describe/quoted.ts";
import { decodeKvEntry, describeKvCommand } from "./kv_data.ts";
import { splitInline } from "../../kv/redis/inline.ts";
import { findWrites } from "../timeline/index/requests.ts";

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

/** A match between an entry and the requested key. */
interface KeyMatch {
  /**
   * The rank of the matching interpretation of the typed key (0 is the likeliest); `Infinity` for commands that affect
   * all keys.
   */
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
  const mentionIn = keyMatcher(texts, options);
  let leftOut = 0;
  const found = findWrites(timeline, ({ data, type }) => {
    if (type !== "normal" || data.length === 0) return null;
    if (!(data instanceof LeftOut)) return mentionIn(data);
    leftOut++;
    return null;
  });
  const likeliest = found.reduce((min, { match }) => Math.min(min, match.reading), Infinity);
  const named = found.find(({ match }) => match.reading === likeliest && likeliest < Infinity);
  const meant = named === undefined ? [] : found.filter(({ match }) => [likeliest, Infinity].includes(match.reading));
  const writes = meant.map(({ id, match: { what }, outcome, step }): KeyWrite => {
    const failure = id === null && outcome !== null ? whyNotAppended(outcome) : null;
    return { what, id, step, at: step === null ? null : timeline.step(step).at, failure };
  }).sort((a, b) => (b.step ?? 0) - (a.step ?? 0) || (b.id?.index ?? 0) - (a.id?.index ?? 0));
  return { key: named?.match.key ?? quoted(UTF_8.encode(texts[0] ?? "")), writes, leftOut };
}

/** Returns up to `limit` recorded keys that resemble `typed`. */
export function similarKeys(timeline: Timeline, typed: string, limit: number): readonly string[] {
  const wanted = keyInterpretations(typed).map((key) => key.toLowerCase());
  const isSimilar = (key: Bytes): boolean => {
    const text = keyText(key).toLowerCase();
    return wanted.some((one) => text.includes(one) || (one.includes(text) && text.length > one.length / 2));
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

/** Returns a matcher that finds the keys in RaftKV commands, in `describe` output, or in text payloads. */
function keyMatcher(
  typed: readonly string[],
  { describe, fullText = describe, onlyKeys = false }: KeyOptions,
): (data: Bytes) => KeyMatch | null {
  const readings = typed.flatMap(keyInterpretations);
  const firstReadings = typed.map((text) => readings.indexOf(keyInterpretations(text)[0]));
  const readingOf = (key: Bytes): number => {
    const text = keyText(key);
    return readings.findIndex((one) =>
      one === text || (one.endsWith(ELLIPSIS) && text.startsWith(one.slice(0, -ELLIPSIS.length)))
    );
  };
  // A Latin-1 substring search is a cheap filter before the slower UTF-8 validation.
  const needles = typed.map((text) => LATIN_1.decode(UTF_8.encode(text)));
  const mayName = (data: Bytes): boolean => {
    const text = onlyKeys ? "" : LATIN_1.decode(data);
    return needles.some((needle) => text.includes(needle));
  };
  const inWords = (words: string | null): KeyMatch | null => {
    const at = words === null || onlyKeys ? -1 : typed.findIndex((text) => hasWord(words, text));
    return words === null || at < 0
      ? null
      : { reading: firstReadings[at], key: quoted(UTF_8.encode(typed[at])), what: truncate(words) };
  };
  return (data) => {
    const command = decodeKvEntry(data);
    if (command === null) return inWords(fullText?.(data) ?? (mayName(data) ? printableText(data) : null));
    let reading = Infinity;
    let key = "";
    const part = partAffectingKey(command, (one) => {
      const found = readingOf(one);
      if (found >= 0 && found < reading) {
        reading = found;
        key = quoted(one);
      }
      return found >= 0;
    });
    if (part === null) return inWords(fullText?.(data) ?? null);
    const others = new Set(keysChangedBy(command).map(keyText)).size - new Set(keysChangedBy(part).map(keyText)).size;
    const along = others > 0 ? `, along with ${others} other ${others === 1 ? "key" : "keys"}` : "";
    const onlyIf = part.type === "Transaction" && part.expected.length > 0
      ? ", if the keys it read were unchanged"
      : "";
    return { reading, key, what: `${describeKvCommand(part)}${along}${onlyIf}` };
  };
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

// ---- Kv keys ----
// Finds the keys that a RaftKV command writes.

const COMMANDS = new CommandTable(COMMANDS_WITHOUT_SCRIPTS);

/** Returns the part of `command` that may change a key accepted by `meant`, or null. */
function partAffectingKey(command: KvCommand, meant: (key: Bytes) => boolean): KvCommand | null {
  switch (command.type) {
    case "SetMany":
    case "SetNew": {
      const pairs = command.pairs.filter(({ key }) => meant(key));
      return pairs.length === 0 ? null : { ...command, pairs };
    }
    case "Delete": {
      const keys = command.keys.filter(meant);
      return keys.length === 0 ? null : { ...command, keys };
    }
    case "Transaction": {
      const steps = command.steps.flatMap((step) => {
        const part = isQuery(step) ? null : partAffectingKey(step, meant);
        return part === null || part.type === "Transaction" || part.type === "Run" ? [] : [part];
      });
      return steps.length === 0 ? null : { ...command, steps };
    }
    case "Run": {
      const calls = command.calls
        .map((call) => ({ ...call, requests: call.requests.filter((request) => mayWrite(request, meant)) }))
        .filter(({ requests }) => requests.length > 0);
      return calls.length === 0 ? null : { ...command, calls };
    }
    case "Copy":
      return meant(command.to) || (command.remove && meant(command.key)) ? command : null;
    case "Publish":
      return null;
    case "Clear":
      return command;
    default:
      return meant(command.key) ? command : null;
  }
}

/** The keys that `command` may change. */
function keysChangedBy(command: KvCommand): readonly Bytes[] {
  const keys: Bytes[] = [];
  partAffectingKey(command, (key) => keys.push(key) === 0);
  return keys;
}

/** For a script, only the keys that it declares are known. */
function mayWrite(request: readonly Bytes[], meant: (key: Bytes) => boolean): boolean {
  if (request.length > 2 && /^eval(sha)?$/i.test(asLatin1(request[0]))) {
    return request.slice(3, 3 + Math.max(0, Number(asLatin1(request[2])) || 0)).some((key) => meant(key));
  }
  const spec = request.length === 0 ? undefined : O.toUndefined(COMMANDS.commandOf(request))?.spec;
  if (!spec?.isWrite || spec.name === "watch" || !fitsArity(spec, request.length)) return false;
  return /^flush(db|all)$/.test(spec.name) || keysIn(spec, request).some((key) => meant(key));
}

/** The possible interpretations of `typed` as Latin-1 strings, likeliest first. */
export function keyInterpretations(typed: string): readonly string[] {
  const trimmed = typed.trim();
  const inner = /^(["'`“„«‘‚])(.*)["'`”“»’‘]$/su.exec(trimmed)?.[2];
  const readings = [
    typed,
    parseQuoted(trimmed),
    ...(inner === undefined ? [] : [parseQuoted(`"${inner}"`), inner]),
    trimmed,
  ];
  readings.push(...[typed, trimmed].flatMap((text) => [text.normalize("NFC"), text.normalize("NFD"), urlDecode(text)]));
  readings.push(parseQuoted(`"${trimmed}"`));
  return [...new Set(readings.flatMap((key) => key === null || key.length === 0 ? [] : [toLatin1(key)]))];
}

/** Converts a key to a Latin-1 string, for comparison and lookup. */
export function keyText(key: Bytes): string {
  return asLatin1(key);
}

function toLatin1(key: string | Bytes): string {
  return keyText(typeof key === "string" ? UTF_8.encode(key) : key);
}

/**
 * Parses one quoted word as `redis-cli` does. Also accepts `\u{…}`, which `explain` prints for invisible characters.
 */
function parseQuoted(text: string): Bytes | null {
  if (!text.startsWith('"')) return null;
  const line = text.replaceAll(/\\u\{([0-9a-f]{1,6})\}/gi, (escape, code) => {
    const point = parseInt(code, 16);
    return point > 0x10ffff ? escape : String.fromCodePoint(point);
  });
  const words = splitInline(UTF_8.encode(line));
  return O.isSome(words) && words.value.length === 1 ? words.value[0] : null;
}

function urlDecode(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}
