// Rebuilds the log from its records.
//
// Compacted segments are deleted, so the first remaining segment may start in the middle of the log. Replay starts from
// that segment's base and expects a later compaction record to account for the missing entries.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { type Entry, type EntryId, type NodeId, ORIGIN } from "../../../../core/entry.ts";
import { Log } from "../../../../core/log.ts";
import type { HardState } from "../../../../core/outbox.ts";
import { Reader } from "../../../wire/reader.ts";
import { WireError } from "../../../wire/wire_error.ts";
import { type Base, type PartVisitor, readParts } from "./record_parts.ts";
import type { FoundRecord } from "./record.ts";
import type { Identity, Incarnation } from "../storage.ts";
import { stillLost } from "./log_metadata.ts";

/** The state accumulated from the records replayed so far. */
export class Replay implements PartVisitor {
  owner: Option<Identity> = O.none;
  hard: Option<HardState> = O.none;
  readonly peers = new Map<NodeId, Incarnation>();
  log: Log = Log.after();
  /** The last installed snapshot. */
  replacedBy: EntryId | null = null;
  /** See `Found.lost`. */
  lost: EntryId | null = null;
  #compactedTo: EntryId = ORIGIN;
  #coveredBy: EntryId = ORIGIN;
  #hasBase = false;
  /** Consecutive entries that are not in `log` yet. */
  #run: Entry[] = [];

  get position(): Base {
    return { compacted: this.#compactedTo, covered: this.#coveredBy, last: this.log.last };
  }

  /** Replays a record. Throws {@linkcode WireError} if it is malformed or contradicts earlier records. */
  take(record: FoundRecord): void {
    readParts(new Reader(record.parts), this);
    this.#append();
    this.lost = stillLost(this.lost, this.log.last);
  }

  /** Returns the recovered log, or none if uncompacted entries are missing. */
  finish(): Option<Log> {
    const { log } = this;
    const compactedTo = this.#compactedTo;
    if (log.snapshot.index > compactedTo.index) return O.none;
    if (log.snapshot.term === compactedTo.term) return O.some(log);
    return O.some(Log.of(compactedTo, log.slice(log.first, log.last.index)));
  }

  /** Buffers consecutive entries so that they are appended in one call. */
  entry(entry: Entry): void {
    const run = this.#run;
    if (run.length > 0 && entry.index !== run[run.length - 1].index + 1) this.#append();
    this.#run.push(entry);
  }

  hardState(hardState: HardState): void {
    this.hard = O.some(hardState);
  }

  installed(at: EntryId): void {
    this.#append();
    this.log = Log.after(at);
    this.#compactedTo = at;
    this.#coveredBy = at;
    this.replacedBy = at;
  }

  compacted(to: EntryId, covered: EntryId): void {
    this.#append();
    if (to.index > this.log.last.index) throw new WireError("the log is compacted beyond its end");
    this.#compactedTo = to;
    this.#coveredBy = covered;
    if (to.index <= this.log.snapshot.index) return;
    if (!this.log.matches(to.index, to.term)) throw new WireError("the compacted entry's term does not match the log");
    this.log = this.log.compact(to.index);
  }

  peer(peer: NodeId, incarnation: Option<Incarnation>): void {
    if (O.isNone(incarnation)) this.peers.delete(peer);
    else this.peers.set(peer, incarnation.value);
  }

  identity(identity: Identity): void {
    this.owner = O.some(identity);
  }

  lostUpTo(last: EntryId): void {
    this.lost = last;
  }

  /** The first base initializes the log. Later ones must match the replayed state. */
  base(base: Base): void {
    this.#append();
    if (this.#hasBase) {
      const { compacted, last } = this.position;
      if (isSame(base.compacted, compacted) && isSame(base.last, last)) return;
      throw new WireError("the segment's base does not match the log");
    }
    this.#hasBase = true;
    this.log = Log.after(base.last);
    this.#compactedTo = base.compacted;
    this.#coveredBy = base.covered;
  }

  #append(): void {
    const run = this.#run;
    if (run.length === 0) return;
    const first = run[0].index;
    if (first > this.log.last.index + 1) throw new WireError("there is a gap in the log");
    if (first <= this.#compactedTo.index) throw new WireError("an entry overwrites the compacted part of the log");
    if (first <= this.log.snapshot.index) this.log = Log.after({ index: first - 1, term: 0 });
    this.log = this.log.append(run);
    this.#run = [];
  }
}

function isSame(a: EntryId, b: EntryId): boolean {
  return a.index === b.index && a.term === b.term;
}
