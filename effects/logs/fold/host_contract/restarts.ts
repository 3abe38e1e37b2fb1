// Compares the state in which a node restarts with the writes that its host had declared durable (rules 2 and 10 of the
// host's contract).
//
// A `Persist` effect lists in `then` the messages that must wait for its write. A host therefore declares that write
// durable, and all earlier ones, by delivering one of them. Such a delivery is called a "proof". For example, once a
// peer gets a node's vote, the node must restart with that vote. Any later write may or may not have survived.
import * as O from "fp-ts/lib/Option.js";
import { type EntryId, type NodeId, sameId } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import type { Message } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import type { Persist } from "../../../../core/outbox.ts";
import { MESSAGE_TYPES } from "../../../wire/message_table.ts";
import { isSameEntry } from "../../../checks/entries.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { isSelfAddressed } from "../../../../core/message_origin.ts";
import { Hasher, hashHeader } from "../../../wire/hash.ts";
import type { Observation } from "./mistake_facts.ts";
import type { Finding, HostStep, Watcher } from "./watcher.ts";
import type { LostSteps } from "./lost_steps.ts";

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
interface Proof {
  readonly stored: Stored;
  /** The line that delivers it, or 0. */
  line: number;
  /** Whether the delivered message may be an equal one that the node sent after its restart. */
  isAmbiguous: boolean;
}

/** The latest proof usually suffices. The others stand in for it if it turns out to be ambiguous. */
const MAX_PEER_PROOFS = 64;

/** At least this many of the latest messages are remembered with the write that they wait for. */
const MIN_AWAITED = 10_000;

/** One node between two starts. It keeps no log, because a long run may have many restarts. */
class Life {
  readonly start: Pick<Node, "commit" | "id" | "term" | "vote"> & { readonly lastIndex: number };
  /** The first entry at the start whose term differs from that in the previous life, and the first whose term falls. */
  readonly changed: EntryId | null;
  readonly misplaced: EntryId | null;
  /** The first entry at the start that has the term which it had in the previous life, but other data. */
  readonly altered: EntryId | null;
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
    this.changed = firstEntry(
      log,
      ({ index, term }) => previous?.knows(index) === true && !previous.matches(index, term),
    );
    this.misplaced = firstEntry(log, ({ index, term }) => term < log.termAt(index - 1));
    this.altered = firstEntry(
      log,
      ({ index, term }) =>
        previous !== undefined && index >= previous.first && previous.matches(index, term) &&
        !isSameEntry(previous.at(index), log.at(index)),
    );
    this.writtenAt = { commit: line, log: line, term: line, vote: line };
    this.latest = storedIn(this, node, line);
    this.ownProof = { stored: this.latest, line: 0, isAmbiguous: false };
  }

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

/**
 * The messages that wait for a write, by kind and index. Null if equal messages from before and after a restart may be
 * confused, or if the message may have been forgotten.
 */
class AwaitedWrites {
  #latest = new Map<number, Map<number, Proof | null>>();
  #earlier = new Map<number, Map<number, Proof | null>>();
  #updates = 0;
  /** By kind, the highest index that was forgotten. */
  readonly #forgotten = new Map<number, number>();

  get(kind: number, index: number): Proof | null | undefined {
    const latest = this.#latest.get(kind)?.get(index);
    const known = latest === undefined ? this.#earlier.get(kind)?.get(index) : latest;
    return known === undefined && index <= (this.#forgotten.get(kind) ?? -1) ? null : known;
  }

  set(kind: number, index: number, proof: Proof | null): void {
    entryOf(this.#latest, kind, () => new Map()).set(index, proof);
    if (++this.#updates < MIN_AWAITED) return;
    for (const [kind, slots] of this.#earlier) {
      this.#forgotten.set(kind, Math.max(this.#forgotten.get(kind) ?? -1, ...slots.keys()));
    }
    this.#earlier = this.#latest;
    this.#latest = new Map();
    this.#updates = 0;
  }
}

/** Follows each node from start to start, and reports at the end what each restart has lost. */
export class Restarts implements Watcher {
  readonly #lives = new Map<NodeId, Life[]>();
  readonly #latest = new Map<NodeId, Node>();
  readonly #awaited = new AwaitedWrites();
  readonly #hasher = new Hasher();
  readonly #isJoined: boolean;

  /** In a joined run, a delivery may be placed before the step that really sent it, if an earlier one sent its like. */
  constructor(isJoined: boolean, readonly lostSteps: LostSteps | null = null) {
    this.#isJoined = isJoined;
  }

  started(node: Node, line: number, isResumed: boolean): void {
    const previous = this.#latest.get(node.id);
    const life = new Life(node, previous?.log, line, isResumed);
    if (previous !== undefined && this.lostSteps?.run.starts.has(node) && mayBeOverwritten(previous, node)) {
      life.keptByLostSteps = previous.commit;
    }
    entryOf(this.#lives, node.id, () => []).push(life);
    this.#latest.set(node.id, node);
  }

  stepped({ after, before, line, message, outbox }: HostStep): void {
    const life = this.#lives.get(after.id)?.at(-1);
    if (life === undefined) return;
    this.#latest.set(after.id, after);
    life.isRepaired ||= message.type === "EntriesLost";
    this.#withSlot(message, after.id, (proof) => {
      if (proof?.line !== 0) return proof;
      proof.line = line;
      proof.stored.life.addProof(proof, isSelfAddressed(message));
      return proof;
    });
    for (const effect of outbox) if (effect.type === "Persist") this.#takeWrite(life, effect, before, after, line);
  }

  finish(): readonly Finding[] {
    return [...this.#lives.values()].flatMap((lives) =>
      lives.flatMap((life, i) => i === 0 ? [] : lossBetween(lives[i - 1], life, this.#proofOf(lives[i - 1])) ?? [])
    );
  }

  /** A message to a peer may also come from a missing step of another life. */
  #proofOf({ bestProof, ownProof, start }: Life): Proof {
    return this.lostSteps?.areAfter(start.id, 0) ? ownProof : bestProof;
  }

  /** By the line of each restart, the line of the step whose write was certainly durable, or of the previous start. */
  durableLines(): ReadonlyMap<number, number> {
    return new Map(
      [...this.#lives.values()].flatMap((lives) =>
        lives.slice(1).map(({ line }, i) => [line, lives[i].bestProof.stored.line] as const)
      ),
    );
  }

  #takeWrite(life: Life, { entries, snapshot, sync, then }: Persist, before: Node, after: Node, line: number): void {
    const { commit, log, term, vote } = life.writtenAt;
    life.writtenAt = {
      commit: after.commit === before.commit ? commit : line,
      log: entries.length === 0 && O.isNone(snapshot) ? log : line,
      term: after.term === before.term ? term : line,
      vote: after.term === before.term && sameId(after.vote, before.vote) ? vote : line,
    };
    if (sync) life.latest = storedIn(life, after, line);
    const kept = O.isSome(snapshot) ? before.commit : (entries.at(0)?.index ?? Infinity) - 1;
    if (kept < before.log.lastIndex) life.overwrites.push({ line, kept });
    for (const message of then) {
      this.#withSlot(message, after.id, (known) => {
        if (this.lostSteps !== null && mayPrecede(message, life)) return null;
        if (known === undefined) return { stored: life.latest, line: 0, isAmbiguous: false };
        if (known === null || known.stored.life === life) return known;
        known.isAmbiguous = this.#isJoined;
        return null;
      });
    }
  }

  /** Updates the entry in `#awaited` of a message that makes a promise. `known` is undefined if it has none. */
  #withSlot(
    message: Message,
    node: NodeId,
    update: (known: Proof | null | undefined) => Proof | null | undefined,
  ): void {
    const index = promisedIndexOf(message);
    if (index === null) return;
    const kind = this.#kindOf(message, node);
    const known = this.#awaited.get(kind, index);
    const proof = update(known) ?? null;
    // A message that the log has not produced is in flight from before its first line, or from lost steps.
    if (proof !== known) this.#awaited.set(kind, index, proof);
  }

  /** Identifies a message apart from its index. Building a string would cost more than the reducer's step. */
  #kindOf(message: Message, node: NodeId): number {
    const hasher = this.#hasher;
    hasher.reset();
    if (message.type === "Persisted") {
      hasher.number(node);
      hasher.number(message.term);
      hasher.number(message.last.term);
    } else if ("from" in message) hashHeader(hasher, MESSAGE_TYPES.code(message.type), message);
    return hasher.low();
  }
}

/** Whether an equal message may be waiting for a write from before the state in which a life is resumed. */
function mayPrecede(message: Message, { isResumed, start }: Life): boolean {
  return isResumed && "term" in message && message.term <= start.term &&
    Number(promisedIndexOf(message)) <= start.lastIndex;
}

/** Whether a leader may have replaced entries between the last logged state of a node and its next start. */
function mayBeOverwritten({ log, term }: Node, start: Node): boolean {
  const { last } = start.log;
  return start.term > term ||
    (start.term > log.last.term && log.knows(Math.min(last.index, log.lastIndex)) &&
      !log.matches(last.index, last.term));
}

/** The index up to which a message promises that the log is durable: 0 for a vote, and null if it promises nothing. */
function promisedIndexOf(message: Message): number | null {
  switch (message.type) {
    case "Persisted":
    case "RequestVote":
      return message.last.index;
    case "RequestVoteResponse":
      return message.granted ? 0 : null;
    case "AppendResponse":
      return O.isNone(message.hint) ? message.index : null;
    default:
      return null;
  }
}

function firstEntry(log: Log, test: (entry: EntryId) => boolean): EntryId | null {
  for (let index = log.first; index <= log.lastIndex; index++) if (test(log.at(index))) return log.idAt(index);
  return null;
}

function storedIn(life: Life, { commit, log, term, vote }: Node, line: number): Stored {
  return { life, line, term, vote, commit, lastIndex: log.lastIndex, writtenAt: life.writtenAt };
}

/** Quotes the write that was lost, the message that proves it durable, and the restart. A line of 0 is not quoted. */
function quotesOf(previous: Life, life: Life, proof: Proof, writeLine: number): Finding["quotes"] {
  const isFromStart = writeLine === previous.line;
  const isProven = writeLine !== 0 && !isFromStart && writeLine <= proof.stored.line;
  return [
    [writeLine, isFromStart ? "the previous start" : "the outbox of this line has the write"],
    [isProven ? proof.line : 0, "this message waited for the write"],
    [life.line, "the restart"],
  ];
}

/** What `life` lacks of the state that `proof` shows to be durable in the `previous` life. Null if nothing. */
function lossBetween(previous: Life, life: Life, proof: Proof): Finding | null {
  const { line: proofLine, stored: durable } = proof;
  const { altered, changed, isRepaired, isResumed, misplaced, start } = life;
  if (isResumed || isRepaired || (previous.isResumed && proofLine === 0)) return null;
  const { commit, id: node, lastIndex, term, vote } = start;
  const finding = (mistake: Observation, writeLine: number = durable.writtenAt.log): Finding => (
    { mistake, lastWrite: durable.line, quotes: quotesOf(previous, life, proof, writeLine) }
  );

  // The entries up to this index were durable, and no later write can have replaced them.
  const kept = previous.overwrites.reduce(
    (lowest, other) => other.line > durable.line ? Math.min(lowest, other.kept) : lowest,
    Math.min(durable.lastIndex, life.keptByLostSteps),
  );
  const own = previous.ownProof.stored;
  // The host may have sent the acknowledgement before the write, so that nothing was ever stored.
  if (lastIndex < kept && lastIndex >= own.lastIndex && term >= own.term) {
    return finding({ kind: "acknowledged-entries-lost", node, lastIndex, acknowledged: kept });
  }
  if (term === 0 && lastIndex === 0 && kept > 0) {
    return finding({ kind: "restarts-empty", node, term: durable.term, lastIndex: kept });
  }
  if (term < durable.term) {
    return finding({ kind: "term-lost", node, term, stored: durable.term }, durable.writtenAt.term);
  }
  if (term === durable.term && O.isSome(durable.vote) && !sameId(vote, durable.vote)) {
    return finding({ kind: "vote-lost", node, term, candidate: durable.vote.value }, durable.writtenAt.vote);
  }
  if (lastIndex < kept) {
    return finding({ kind: "entries-lost", node, lastIndex, stored: kept });
  }

  // An entry that a write had replaced is back.
  const isChangedFirst = changed !== null && changed.index <= Math.min(kept, misplaced?.index ?? Infinity);
  const revived = isChangedFirst ? changed : misplaced;
  if (revived !== null) {
    const overwrites = previous.overwrites.filter(({ kept }) => kept < revived.index);
    const overwrite = overwrites.findLast((other) => other.line <= durable.line) ?? overwrites.at(0);
    return finding({ kind: "entry-revived", node, entry: revived }, overwrite?.line ?? previous.line);
  }
  if (altered !== null && altered.index <= kept) {
    return finding({ kind: "entry-changed", node, entry: altered }, 0);
  }
  // The commit index at a start may come from the state machine, which need not be durable.
  if (proofLine > 0 && commit < durable.commit && durable.commit > previous.start.commit) {
    return finding({ kind: "commit-lost", node, commit, stored: durable.commit }, durable.writtenAt.commit);
  }
  return null;
}
