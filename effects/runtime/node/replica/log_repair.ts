// Recovers log entries that were lost to corruption.
//
// A node whose log has lost entries cannot lead, and votes only for a candidate that has them. If that holds for a
// majority, there may be no leader to resend them, so the nodes fill each other's gaps. The *former log* is what
// could still be read of the damaged one: some intact entries, and the term of each lost one.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Entry, EntryId, NodeId } from "../../../../core/entry.ts";
import { readEntries } from "../../../wire/entry.ts";
import { decode } from "../../../wire/reader.ts";
import { ask, type PeerParts, RETRY_MS } from "./integrity_requests.ts";

const MAX_ENTRIES_BYTES = 1 << 20;
const MAX_ENTRIES = 4096;

export class LogRepair {
  readonly #parts: PeerParts;
  /** The earliest time for the next attempt. It is infinite while one is in progress. */
  #askAt = 0;

  constructor(parts: PeerParts) {
    this.#parts = parts;
  }

  /** Call on every tick while entries are lost. */
  tick(): void {
    const { clock, engine } = this.#parts;
    if (O.isSome(engine.node.lead) || clock.now() < this.#askAt) return;
    this.#askAt = Infinity;
    void this.#refill().then(() => this.#askAt = clock.now() + RETRY_MS);
  }

  /** Returns the entry `first` and some that follow it, from the log or from the intact rest of the former log. */
  entriesFrom(first: EntryId): readonly Entry[] {
    const { engine: { node: { log } }, storage: { found: { former } } } = this.#parts;
    const isInLog = first.index >= log.first && log.matches(first.index, first.term);
    const at = (index: number): Entry | undefined => {
      if (!isInLog) return former?.entries.get(index);
      return index <= log.last.index ? log.at(index) : undefined;
    };
    const entries: Entry[] = [];
    let bytes = 0;
    for (let next = at(first.index); next !== undefined; next = at(next.index + 1)) {
      bytes += next.data.length;
      if (entries.length === MAX_ENTRIES || (entries.length > 0 && bytes > MAX_ENTRIES_BYTES)) break;
      entries.push(next);
    }
    return entries[0]?.term === first.term ? entries : [];
  }

  /** Appends lost entries for as long as some node has the next one. */
  async #refill(): Promise<void> {
    const { engine, logger, signal, storage: { found: { former } } } = this.#parts;
    while (former !== undefined && !signal.aborted) {
      const previous = engine.node.log.idAt(engine.node.log.last.index);
      const term = former.termAt(previous.index + 1);
      // A leader may have replaced the end of the log with entries that the former log did not have.
      if (term === undefined || former.termAt(previous.index) !== previous.term) return;
      const [source, found] = await this.#find({ index: previous.index + 1, term });
      const end = found.findIndex((entry) => entry.term !== former.termAt(entry.index));
      const entries = end < 0 ? found : found.slice(0, end);
      if (entries.length === 0 || signal.aborted) return;
      engine.step({ type: "EntriesRecovered", previous, entries, commit: former.commit });
      const last = previous.index + entries.length;
      if (engine.node.log.last.index !== last) return;
      logger.log("warn", "Lost log entries were recovered", { first: previous.index + 1, last, from: source });
    }
  }

  /** Resolves with the first node that has the entry `first`, and its entries from there. */
  async #find(first: EntryId): Promise<readonly [NodeId, readonly Entry[]]> {
    const { cluster, engine: { node } } = this.#parts;
    const own = this.entriesFrom(first);
    if (own.length > 0) return [node.id, own];
    // With its log, the node may have lost the entries that added the current members.
    const known = new Set([...node.configuration.members, ...cluster.local.metadata.peers.keys()]);
    const peers = [...known].filter((id) => id !== node.id && cluster.hasConnected(id));
    const answers = peers.map(async (id) => {
      const response = await ask(this.#parts, id, { type: "Entries", first });
      const entries = response === null ? [] : E.getOrElse((): readonly Entry[] => [])(decode(response, readEntries));
      if (entries[0]?.index !== first.index) throw new Error("The peer lacks the entry.");
      return [id, entries] as const;
    });
    return await Promise.any(answers).catch(() => [node.id, []] as const);
  }
}
