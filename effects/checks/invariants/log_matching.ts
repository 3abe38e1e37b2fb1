// Log Matching (§5.3).
import type { Entry, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { typeCode } from "../../wire/entry.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { Hasher } from "../../wire/hash.ts";
import { payloadHash } from "../../wire/left_out.ts";
import { type Check, violated } from "./check.ts";
import { footprintOf, isSameEntry, position, quoteEntry } from "../entries.ts";
import { IndexWords } from "./index_words.ts";

/** An entry that was observed in some node's log. */
interface SeenEntry {
  readonly entry: Entry;
  /** The term of the entry before it. */
  readonly previousTerm: number;
  /** The first node whose log contained the entry. */
  readonly by: NodeId;
  /** The next entry seen at the same index with a different term. */
  readonly next: SeenEntry | undefined;
}

/**
 * If two logs have an entry with the same index and term, they are identical up to there (§5.3).
 *
 * It is enough to check that an index and term always identify the same entry and the same preceding term; the rest
 * follows by induction. Each entry is therefore checked only when it is appended.
 */
export function logMatching(): Check {
  return logMatchingWithin(Infinity);
}

/** Like {@linkcode logMatching}, but replaces the entries by their digests whenever they take more than `maxBytes`. */
export function logMatchingWithin(maxBytes: number): Check {
  const name = "Log Matching";
  const seen = new Map<number, SeenEntry>();
  let bytes = 0;
  /** By term. */
  const digests = new Map<number, IndexWords>();
  return {
    name,
    started: ({ id }, { log }) => verify(id, log, log.slice(log.first, log.last.index)),
    stepped({ host, before, after }) {
      verify(host.id, after.log, after.log.entriesSince(before.log));
    },
  };

  function verify(by: NodeId, log: Log, entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    let previousTerm = log.termAt(entries[0].index - 1);
    for (const entry of entries) {
      const first = seen.get(entry.index);
      let known = first;
      while (known !== undefined && known.entry.term !== entry.term) known = known.next;
      const digest = known === undefined ? digests.get(entry.term)?.get(entry.index) ?? 0 : 0;
      if (digest !== 0) {
        if (digest !== digestOf(entry, previousTerm)) {
          const theirs = `an earlier log had another entry or predecessor at ${position(entry)}`;
          violated(name, `${theirs}, but node ${by} has ${quoteEntry(entry)} after term ${previousTerm}`);
        }
      } else if (known === undefined) {
        seen.set(entry.index, { entry, previousTerm, by, next: first });
        bytes += footprintOf(entry);
        if (bytes > maxBytes) keepOnlyDigests();
      } else if (known.previousTerm !== previousTerm || !isSameEntry(known.entry, entry)) {
        const [before, now] = known.by === by ? ["had", "now has"] : ["has", `node ${by} has`];
        const theirs = `node ${known.by} ${before} entry ${quoteEntry(known.entry)} after term ${known.previousTerm}`;
        violated(name, `${theirs}, but ${now} ${quoteEntry(entry)} after term ${previousTerm}`);
      }
      previousTerm = entry.term;
    }
  }

  function keepOnlyDigests(): void {
    for (const first of seen.values()) {
      for (let one: SeenEntry | undefined = first; one !== undefined; one = one.next) {
        const { entry, previousTerm } = one;
        entryOf(digests, entry.term, () => new IndexWords()).set(entry.index, digestOf(entry, previousTerm));
      }
    }
    seen.clear();
    bytes = 0;
  }
}

/** Never 0. A collision can hide a violation but not invent one. */
function digestOf({ data, type }: Entry, previousTerm: number): number {
  const hasher = new Hasher();
  hasher.word(payloadHash(data).low);
  hasher.word(typeCode(type));
  hasher.number(previousTerm);
  return hasher.low() || 1;
}
