// Records what one node has written in one life, which lasts from a start to the next, and which of those writes are
// proven durable. `restarts.ts` feeds it.
//
// A `Persist` effect lists in `then` the messages that must wait for its write. A host therefore declares that write
// durable, and all earlier ones, by delivering one of them. Such a delivery is called a "proof".
import * as O from "fp-ts/lib/Option.js";
import { type Entry, type EntryId, sameId } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import type { Node } from "../../../../core/node.ts";
import type { Persist } from "../../../../core/outbox.ts";
import { isSameEntry } from "../../../checks/entries.ts";

/** What is on the disk after a write with `sync`, or at a start. */
interface Stored {
  readonly life: Life;
  readonly line: number;
  readonly term: number;
  readonly vote: Node["vote"];
  readonly commit: number;
  readonly lastIndex: number;
  readonly writtenAt: WriteLines;
}

/** For each part of a node's state, the line whose write has last changed it, or else the line of the node's start. */
type WriteLines = Readonly<Record<"commit" | "log" | "term" | "vote", number>>;

/** A message that waits for a write. Its delivery shows that the host took the write for durable. */
export interface Proof {
  readonly stored: Stored;
  /** The line that delivers it, or 0. */
  line: number;
  /** Whether the delivered message may be an equal one that the node sent after its restart. */
  isAmbiguous: boolean;
}

/** The latest proof usually suffices. The others stand in for it if it turns out to be ambiguous. */
const MAX_PEER_PROOFS = 64;

/** One node between two starts. It keeps no log, because a long run may have many restarts. */
export class Life {
  readonly start: Pick<Node, "commit" | "id" | "term" | "vote"> & { readonly lastIndex: number };
  /** The first entry at the start whose term differs from that in the previous life. */
  readonly changed: EntryId | null;
  /** The first entry at the start whose term is lower than that of the entry before it. */
  readonly misplaced: EntryId | null;
  /** The first entry at the start that has the term which it had in the previous life, but other data. */
  readonly altered: EntryId | null;
  /** What the latest write with `sync` has stored. */
  latest: Stored;
  writtenAt: WriteLines;
  /** The latest write that was reported to the node itself, and the later ones whose messages have reached peers. */
  ownProof: Proof;
  peerProofs: Proof[] = [];
  /** The writes that replace entries, each with the highest index that it keeps. */
  readonly overwrites: { readonly line: number; readonly kept: number }[] = [];
  /** Whether the host has reported that it repaired the log before this start. */
  isRepaired = false;
  /** The highest index that steps which are missing before this start cannot have replaced. */
  keptByLostSteps = Infinity;

  constructor(node: Node, previous: Log | undefined, readonly line: number, readonly isResumed: boolean) {
    const { commit, id, log, term, vote } = node;
    this.start = { commit, id, term, vote, lastIndex: log.lastIndex };
    this.changed = previous === undefined ? null : firstEntry(log, (entry) => hasOtherTerm(previous, entry));
    this.misplaced = firstEntry(log, ({ index, term }) => term < log.termAt(index - 1));
    this.altered = previous === undefined ? null : firstEntry(log, (entry) => hasOtherData(previous, entry));
    this.writtenAt = { commit: line, log: line, term: line, vote: line };
    this.latest = storedIn(this, node, line);
    this.ownProof = { stored: this.latest, line: 0, isAmbiguous: false };
  }

  /** The step on `line` asks for a write, and takes the node from `before` to `after`. */
  addWrite({ entries, snapshot, sync }: Persist, before: Node, after: Node, line: number): void {
    const { commit, log, term, vote } = this.writtenAt;
    const hasSameTerm = after.term === before.term;
    this.writtenAt = {
      commit: after.commit === before.commit ? commit : line,
      log: entries.length === 0 && O.isNone(snapshot) ? log : line,
      term: hasSameTerm ? term : line,
      vote: hasSameTerm && sameId(after.vote, before.vote) ? vote : line,
    };
    if (sync) this.latest = storedIn(this, after, line);
    // A snapshot may replace any uncommitted entry.
    const kept = O.isSome(snapshot) ? before.commit : (entries.at(0)?.index ?? Infinity) - 1;
    if (kept < before.log.lastIndex) this.overwrites.push({ line, kept });
  }

  /** `isOwn` means that the message was delivered to the node itself. */
  addProof(proof: Proof, isOwn: boolean): void {
    const { line } = proof.stored;
    if (line <= this.ownProof.stored.line) return;
    if (isOwn) {
      this.ownProof = proof;
      if (this.peerProofs.length > 0) this.peerProofs = this.peerProofs.filter(({ stored }) => stored.line > line);
    } else {
      this.peerProofs.push(proof);
      if (this.peerProofs.length > MAX_PEER_PROOFS) this.peerProofs.shift();
    }
  }

  /** The proof of the latest write that is certainly durable. */
  get bestProof(): Proof {
    return this.peerProofs.reduce(
      (best, other) => !other.isAmbiguous && other.stored.line > best.stored.line ? other : best,
      this.ownProof,
    );
  }
}

function storedIn(life: Life, { commit, log, term, vote }: Node, line: number): Stored {
  return { life, line, term, vote, commit, lastIndex: log.lastIndex, writtenAt: life.writtenAt };
}

function hasOtherTerm(log: Log, { index, term }: EntryId): boolean {
  return log.knows(index) && !log.matches(index, term);
}

function hasOtherData(log: Log, entry: Entry): boolean {
  const { index, term } = entry;
  return index >= log.first && log.matches(index, term) && !isSameEntry(log.at(index), entry);
}

function firstEntry(log: Log, test: (entry: Entry) => boolean): EntryId | null {
  for (let index = log.first; index <= log.lastIndex; index++) if (test(log.at(index))) return log.idAt(index);
  return null;
}
