// Checks Log Matching (§5.3) across all nodes and over the whole run, by remembering every entry that any log has had.
import type { Entry, NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import { typeCode } from "../../wire/entry.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { Hasher } from "../../wire/hash.ts";
import { payloadHash } from "../../wire/left_out.ts";
import { type Check, violated } from "./check.ts";
import { footprintOf, isSameEntry, position, quoteEntry } from "../entries.ts";
import { IndexWords } from "./index_words.ts";

const NAME = "Log Matching";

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
  const seen = new SeenEntries(maxBytes);
  return {
    name: NAME,
    started: ({ id }, { log }) => seen.verify(id, log, log.slice(log.first, log.last.index)),
    stepped: ({ host, before, after }) => seen.verify(host.id, after.log, after.log.entriesSince(before.log)),
  };
}

class SeenEntries {
  /** By index, a linked list with one entry for each term. */
  readonly #entries = new Map<number, SeenEntry>();
  #bytes = 0;
  /** By term and index, the digests of the entries that were dropped from `#entries`. */
  readonly #digests = new Map<number, IndexWords>();

  constructor(readonly maxBytes: number) {}

  /** Checks consecutive `entries` that are new in the `log` of a node. */
  verify(node: NodeId, log: Log, entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    let previousTerm = log.termAt(entries[0].index - 1);
    for (const entry of entries) {
      this.#verifyEntry(node, entry, previousTerm);
      previousTerm = entry.term;
    }
  }

  #verifyEntry(by: NodeId, entry: Entry, previousTerm: number): void {
    const first = this.#entries.get(entry.index);
    let known = first;
    while (known !== undefined && known.entry.term !== entry.term) known = known.next;
    if (known !== undefined) return assertSameEntry(known, by, entry, previousTerm);

    const digest = this.#digests.get(entry.term)?.get(entry.index) ?? 0;
    if (digest !== 0) return assertSameDigest(digest, by, entry, previousTerm);

    this.#entries.set(entry.index, { entry, previousTerm, by, next: first });
    this.#bytes += footprintOf(entry);
    if (this.#bytes > this.maxBytes) this.#keepOnlyDigests();
  }

  #keepOnlyDigests(): void {
    for (const first of this.#entries.values()) {
      for (let seen: SeenEntry | undefined = first; seen !== undefined; seen = seen.next) {
        const { entry, previousTerm } = seen;
        entryOf(this.#digests, entry.term, () => new IndexWords()).set(entry.index, digestOf(entry, previousTerm));
      }
    }
    this.#entries.clear();
    this.#bytes = 0;
  }
}

function assertSameEntry(known: SeenEntry, by: NodeId, entry: Entry, previousTerm: number): void {
  if (known.previousTerm === previousTerm && isSameEntry(known.entry, entry)) return;
  const isSameNode = known.by === by;
  const first = `node ${known.by} ${isSameNode ? "had" : "has"} entry ${quoteEntry(known.entry)}`;
  const second = `${isSameNode ? "now has" : `node ${by} has`} ${quoteEntry(entry)}`;
  violated(NAME, `${first} after term ${known.previousTerm}, but ${second} after term ${previousTerm}`);
}

function assertSameDigest(digest: number, by: NodeId, entry: Entry, previousTerm: number): void {
  if (digest === digestOf(entry, previousTerm)) return;
  const first = `an earlier log had another entry or predecessor at ${position(entry)}`;
  violated(NAME, `${first}, but node ${by} has ${quoteEntry(entry)} after term ${previousTerm}`);
}

/** Never 0. A collision can hide a violation but not invent one. */
function digestOf({ data, type }: Entry, previousTerm: number): number {
  const hasher = new Hasher();
  hasher.word(payloadHash(data).low);
  hasher.word(typeCode(type));
  hasher.number(previousTerm);
  return hasher.low() || 1;
}
