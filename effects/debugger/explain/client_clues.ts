// Extracts the time, node, key and outcome of a failed request from a client's error message or log line. The text may come
// from any client library, so every clue is optional, and `client_error.ts` checks each one against the recordings.
import type { NodeId } from "../../../core/entry.ts";
import { clueIn } from "../../runtime/findings/clue.ts";
import { type ParsedTime, parseTimes } from "./parse_time.ts";

/** The details found in an error message. */
export interface ClientClues {
  /** The log index of the command, if the error includes it. */
  readonly index: number | null;
  /** The node that replied. */
  readonly node: NodeId | null;
  /** When the request failed. */
  readonly time: ParsedTime | null;
  /** The request's duration in milliseconds. */
  readonly tookMs: number | null;
  /** Likely keys: words after a command name or `key`, URL path segments, and identifiers such as `k41`. */
  readonly keys: readonly string[];
  /** All words of the text, tried as keys if none of `keys` was written. */
  readonly words: readonly string[];
  /** Whether the request was executed according to the error; null if the error does not say. */
  readonly executed: "no" | "perhaps" | null;
  /** The rejection reason, as in `REJECTED NoLeader`. */
  readonly reason: string | null;
  /** Whether the request was read-only. */
  readonly isRead: boolean;
}

export function extractClues(text: string): ClientClues {
  const { index = null, node = null } = clueIn(text);
  const words = splitWords(text);
  return {
    index,
    node,
    time: parseTimes(text)[0] ?? null,
    tookMs: parseDuration(text),
    keys: candidateKeys(text, words),
    words: words.filter((word) => !/^[\d.:,-]*$/.test(word)),
    executed: OUTCOME_PATTERNS.find(([, pattern]) => pattern.test(text))?.[0] ?? null,
    reason: /\b(?:REJECTED |reason"?\s*[:=]\s*"?)(\w+)/.exec(text)?.[1] ?? null,
    isRead: READ_PATTERN.test(text) && !WRITE_PATTERN.test(text),
  };
}

/** Patterns for RaftKV errors and client-side network errors. The first match wins. */
const OUTCOME_PATTERNS: readonly (readonly ["no" | "perhaps", RegExp])[] = [
  ["perhaps", /perhaps executed|executed"?\s*[:=]\s*"?perhaps|\b(?:UNKNOWN|TIMEOUT)\b/],
  [
    "no",
    /not executed|executed"?\s*[:=]\s*"?no\b|\b(?:REJECTED|NOTLEADER|OVERLOADED|TRYAGAIN|EXECABORT|NOAUTH|WRONGPASS|NOPROTO)\b/,
  ],
  ["no", /\bERR |ECONNREFUSED|ENOTFOUND|connection refused|cannot connect/i],
  [
    "perhaps",
    /time[sd]?[- ]?out|ETIMEDOUT|ECONNRESET|EPIPE|did not answer|hang up|broke|connection (?:is )?(?:closed|lost|reset)/i,
  ],
];

const READ_PATTERN =
  /\b(?:GET|HEAD|MGET|STRLEN|EXISTS|TTL|PTTL|GETRANGE|GETBIT|BITCOUNT|SCAN|KEYS|TYPE)\b|not answered|"get"|'get'/;
const WRITE_PATTERN =
  /\b(?:SET|PUT|POST|DELETE|DEL|MSET|INCR|DECR|INCRBY|DECRBY|APPEND|EXPIRE|EVAL|EVALSHA|EXEC)\b|perhaps executed/;

/** The first duration in the text, in milliseconds: `1507 ms`, `1.5 s`, `"ms":1507`. */
function parseDuration(text: string): number | null {
  const [, number, unit] = /(?<![\d.:])(\d+(?:\.\d+)?)\s*(ms|msec|milliseconds?|s|secs?|seconds?)\b/i.exec(text) ?? [];
  const inMs = /\b(?:ms|\w*(?:_ms|Ms|Millis)|elapsed|duration|took)"?\s*[:=]\s*(\d+(?:\.\d+)?)(?![\d.]*\s*s)/.exec(text)
    ?.[1];
  if (number === undefined) return inMs === undefined ? null : Number(inMs);
  return Number(number) * (unit.toLowerCase().startsWith("m") ? 1 : 1000);
}

/** Splits text into words. A quoted phrase yields both the whole phrase and its words. */
function splitWords(text: string): readonly string[] {
  const words = text.match(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^\s"'()[\]{},;]+/g) ?? [];
  const all = words.flatMap((word) => {
    const inner = /^(["'])(.*)\1$/s.exec(word)?.[2];
    if (inner !== undefined) {
      if (inner === "") return [];
      return /\s/.test(inner) ? [word, ...splitWords(inner)] : [inner];
    }
    return withAndWithoutPunctuation(word);
  });
  return [...new Set(all.filter((word) => word !== ""))];
}

/** Returns the word with and without trailing punctuation, which may be part of a key. */
function withAndWithoutPunctuation(word: string): readonly string[] {
  const bare = word.replace(/[.:]+$/, "");
  return bare === word ? [word] : [word, bare];
}

function candidateKeys(text: string, words: readonly string[]): readonly string[] {
  const paths = [...text.matchAll(/\/(?:kv|raw\/[^/\s]+)\/([^\s?#"'<>]+)/g)].map(([, key]) => key);
  const named = [...text.matchAll(/\bkey"?\s*[:=]?\s*("(?:[^"\\]|\\.)*"|'[^']*'|[^\s,;)}]+)/gi)].flatMap(([, key]) =>
    withAndWithoutPunctuation(key)
  );
  const afterCommand = words.filter((word, i) =>
    i > 0 && COMMAND_PATTERN.test(words[i - 1]) && !COMMAND_PATTERN.test(word)
  );
  const likeNames = words.filter((word) => /^(?=.*\d)(?=.*\p{L})[^\s/]+$/u.test(word));
  return [...new Set([...paths, ...afterCommand, ...named, ...likeNames])];
}

/** An upper-case command name, such as SET. */
const COMMAND_PATTERN = /^[A-Z]{3,12}$/;
