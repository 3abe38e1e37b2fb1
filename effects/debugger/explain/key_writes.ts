// Finds the proposals that write a key, for `raftfold explain --key`.
//
// A user may type or paste a key with quotes, escapes or URL encoding. So the input has several possible "readings"
// (`key_readings.ts`), and the likeliest reading that was ever written wins. `key_matcher.ts` examines each payload.
import type { Bytes, Entry, EntryId } from "../../../core/entry.ts";
import { LeftOut } from "../../wire/left_out.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { whyNotAppended } from "./attempts.ts";
import { quoted } from "../../describe/quoted.ts";
import { decodeKvEntry } from "./kv_data.ts";
import { findWrites } from "../timeline/index/writes.ts";
import { keyInterpretations, keyText } from "./key_readings.ts";
import { keysChangedBy } from "./kv_keys.ts";
import { ALL_KEYS, KeyMatcher, type KeyOptions, UTF_8 } from "./key_matcher.ts";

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
  // A command that affects every key is listed only if some other command names this one.
  const named = likeliest === ALL_KEYS ? undefined : found.find(({ match }) => match.reading === likeliest);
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
  const readings = keyInterpretations(typed).map((key) => key.toLowerCase());
  const similar = new Set<string>();
  // The callback only visits the entries. It matches none, so that no write is traced.
  findWrites(timeline, (entry) => {
    if (similar.size >= limit) return null;
    for (const key of keysWrittenBy(entry)) {
      const text = keyText(key).toLowerCase();
      if (readings.some((reading) => resembles(text, reading))) similar.add(quoted(key));
    }
    return null;
  });
  return [...similar].slice(0, limit);
}

function keysWrittenBy({ data, type }: Pick<Entry, "data" | "type">): readonly Bytes[] {
  const command = type !== "normal" || data instanceof LeftOut ? null : decodeKvEntry(data);
  return command === null ? [] : keysChangedBy(command);
}

/** Whether `key` contains what the user typed, or is the larger part of it. */
function resembles(key: string, typed: string): boolean {
  return key.includes(typed) || (typed.includes(key) && key.length > typed.length / 2);
}
