// Finds the proposals that write a key.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, EntryId, Proposal } from "../../../core/entry.ts";
import { COMMANDS_WITHOUT_SCRIPTS } from "../../kv/commands/without_scripts.ts";
import { CommandTable, fitsArity, keysIn } from "../../kv/engine/command_table.ts";
import { asLatin1 } from "../../kv/engine/words.ts";
import type { KvCommand } from "../../kv/machine/command.ts";
import { isQuery } from "../../kv/machine/transaction_codec.ts";
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import { LeftOut } from "../recording/payload.ts";
import { position } from "../common/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { whyNotAppended } from "./attempts.ts";
import type { DescribeOptions } from "./describe_entry.ts";
import { decodeKvEntry, describeKvCommand, quoted } from "./kv_data.ts";
import { keyInterpretations, keyText } from "./parse_key.ts";
import { isProposal, proposalAt } from "../timeline/index/requests.ts";

const UTF_8 = new TextEncoder();
const LATIN_1 = new TextDecoder("latin1");
/** Our output truncates long keys with an ellipsis, and users paste them back. */
const ELLIPSIS = keyText(UTF_8.encode("…"));

/** A proposal that writes a key. */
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

/** The writes to a key. */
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

/** Options for finding the writes to a key. */
export interface KeyOptions extends DescribeOptions {
  /** Match only keys of RaftKV commands, not words in other payloads. */
  readonly onlyKeys?: boolean;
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
  const found: { readonly mention: KeyMatch; readonly write: KeyWrite }[] = [];
  const known = new Set<string>();
  let leftOut = 0;
  for (const one of allProposedEntries(timeline)) {
    const { data, type } = one.entry;
    if (type !== "normal" || data.length === 0) continue;
    if (data instanceof LeftOut) {
      leftOut++;
      continue;
    }
    const mention = mentionIn(data);
    if (mention === null) continue;
    for (const write of proposalPositions(timeline, one, mention.what)) {
      const place = write.id === null ? null : position(write.id);
      if (place !== null && known.has(place)) continue;
      if (place !== null) known.add(place);
      found.push({ mention, write });
    }
  }
  const likeliest = Math.min(...found.map(({ mention }) => mention.reading));
  const named = found.find(({ mention }) => mention.reading === likeliest && likeliest < Infinity);
  const meant = named === undefined
    ? []
    : found.filter(({ mention: { reading } }) => [likeliest, Infinity].includes(reading));
  const writes = meant.map(({ write }) => write).sort((a, b) =>
    (b.step ?? 0) - (a.step ?? 0) || (b.id?.index ?? 0) - (a.id?.index ?? 0)
  );
  return { key: named?.mention.key ?? quoted(UTF_8.encode(texts[0] ?? "")), writes, leftOut };
}

/** Returns up to `limit` recorded keys that resemble `typed`. */
export function similarKeys(timeline: Timeline, typed: string, limit: number): readonly string[] {
  const wanted = keyInterpretations(typed).map((key) => key.toLowerCase());
  const similar = new Set<string>();
  for (const { entry: { data, type } } of allProposedEntries(timeline)) {
    const command = type !== "normal" || data instanceof LeftOut ? null : decodeKvEntry(data);
    for (const key of command === null ? [] : keysChangedBy(command)) {
      const text = keyText(key).toLowerCase();
      const isSimilar = (one: string): boolean =>
        text.includes(one) || (one.includes(text) && text.length > one.length / 2);
      if (wanted.some(isSimilar)) similar.add(quoted(key));
      if (similar.size >= limit) return [...similar];
    }
  }
  return [...similar];
}

/** The log positions of a proposal, or the reason why it was not appended. */
function proposalPositions(timeline: Timeline, { id, nth, step }: ProposedEntry, what: string): readonly KeyWrite[] {
  const at = step === null ? null : timeline.step(step).at;
  const proposal = step === null || id !== null ? null : proposalAt(timeline, step);
  if (proposal === null) return [{ what, id, step, at, failure: null }];
  return proposal.ends.map((end): KeyWrite => {
    const { appended } = end;
    return appended === null
      ? { what, id: null, step, at, failure: whyNotAppended(end) }
      : { what, id: { index: appended.first + nth, term: appended.term }, step, at, failure: null };
  });
}

/** Returns a matcher that finds the keys in RaftKV commands, in `describe` output, or in text payloads. */
function keyMatcher(
  typed: readonly string[],
  { describe, onlyKeys = false }: KeyOptions,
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
    if (command === null) return inWords(describe?.(data) ?? (mayName(data) ? printableText(data) : null));
    let [reading, key] = [Infinity, ""];
    const part = partAffectingKey(command, (one) => {
      const found = readingOf(one);
      if (found >= 0 && found < reading) [reading, key] = [found, quoted(one)];
      return found >= 0;
    });
    if (part === null) return inWords(describe?.(data) ?? null);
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

// ---- Proposed entries ----
// Enumerates all proposals in a timeline, including entries whose proposal was not recorded.

/** A proposal or an existing log entry. */
interface ProposedEntry {
  readonly entry: Proposal;
  /** The log position; null for a proposal, which must be traced to find it. */
  readonly id: EntryId | null;
  /** The step that received the entry; null if a run started with it in the log. */
  readonly step: number | null;
  /** The zero-based position within the proposal's batch. */
  readonly nth: number;
}

const PROPOSE = MESSAGE_TYPES.code("Propose");
const FORWARDED = MESSAGE_TYPES.code("ForwardedPropose");
const APPEND = MESSAGE_TYPES.code("Append");

/** Yields proposals in step order, then the initial logs. An entry that several logs hold is yielded once per log. */
function* allProposedEntries(timeline: Timeline): Generator<ProposedEntry> {
  const { cause, message: types } = timeline.columns;
  for (let number = 1; number <= timeline.length; number++) {
    const type = types[number - 1];
    // Skip messages from recorded nodes: their entries were already seen on the sender.
    if (type !== PROPOSE && (cause[number - 1] !== 0 || (type !== FORWARDED && type !== APPEND))) continue;
    const { message } = timeline.step(number);
    if (message.type === "Append") {
      for (const entry of message.entries) yield { entry, id: entry, step: number, nth: 0 };
    } else if (isProposal(message)) {
      for (const [nth, entry] of message.entries.entries()) yield { entry, id: null, step: number, nth };
    }
  }
  for (const { state: { log } } of timeline.runs) {
    for (const entry of log.slice(log.first, log.last.index)) yield { entry, id: entry, step: null, nth: 0 };
  }
}
