// Compares the state in which a node restarts with the writes that its host had declared durable (rules 2 and 10).
//
// A host declares a write durable, and all earlier ones, by delivering a message of its `then`. Any later write may or
// may not have survived.
import * as O from "fp-ts/lib/Option.js";
import { type NodeId, sameId } from "../../../../../core/entry.ts";
import type { Log } from "../../../../../core/log.ts";
import type { Message } from "../../../../../core/message.ts";
import type { Node } from "../../../../../core/node.ts";
import type { Persist } from "../../../../../core/outbox.ts";
import { entryOf } from "../../../common/entry_of.ts";
import type { Breach } from "./contract.ts";
import type { Finding, HostStep, Watcher } from "./watcher.ts";

/** What is on the disk after a write with `sync`, or at a start. */
interface Stored {
  readonly life: Life;
  readonly line: number;
  readonly term: number;
  readonly vote: Node["vote"];
  readonly commit: number;
  readonly lastIndex: number;
}

/** One node between two starts. */
class Life {
  latest: Stored;
  durable: Stored;
  /** The line that shows that `durable` is. */
  proofLine = 0;
  log: Log;
  /** The writes that replace entries, each with the highest index that it keeps. */
  readonly overwrites: { readonly line: number; readonly kept: number }[] = [];
  /** Whether the host has reported that it repaired the log before this start. */
  isRepaired = false;

  constructor(readonly start: Node, readonly line: number, readonly isResumed: boolean) {
    this.log = start.log;
    this.latest = this.durable = storedIn(this, start, line);
  }
}

export class Restarts implements Watcher {
  readonly #lives = new Map<NodeId, Life[]>();
  /**
   * By kind and index, the write that each message waits for. Null once that is known to be durable, or if equal
   * messages from before and after a restart may be confused.
   */
  readonly #awaited = new Map<string, Map<number, Stored | null>>();

  started(node: Node, line: number, isResumed: boolean): void {
    entryOf(this.#lives, node.id, () => []).push(new Life(node, line, isResumed));
  }

  stepped({ after, before, line, message, outbox }: HostStep): void {
    const life = this.#lives.get(after.id)?.at(-1);
    if (life === undefined) return;
    life.log = after.log;
    life.isRepaired ||= message.type === "EntriesLost";
    this.#withSlot(message, after.id, (stored) => {
      if (stored === undefined || stored === null) return stored;
      if (stored.line > stored.life.durable.line) [stored.life.durable, stored.life.proofLine] = [stored, line];
      return null;
    });
    for (const effect of outbox) if (effect.type === "Persist") this.#takeWrite(life, effect, before, after, line);
  }

  finish(): readonly Finding[] {
    return [...this.#lives.values()].flatMap((lives) =>
      lives.flatMap((life, i) => i === 0 ? [] : lossBetween(lives[i - 1], life) ?? [])
    );
  }

  #takeWrite(life: Life, { entries, snapshot, sync, then }: Persist, before: Node, after: Node, line: number): void {
    if (sync) life.latest = storedIn(life, after, line);
    const kept = O.isSome(snapshot) ? before.commit : (entries.at(0)?.index ?? Infinity) - 1;
    if (kept < before.log.lastIndex) life.overwrites.push({ line, kept });
    for (const message of then) {
      this.#withSlot(
        message,
        after.id,
        (known) => known === undefined ? life.latest : known?.life === life ? known : null,
      );
    }
  }

  /** Updates the entry of a message that makes a promise. */
  #withSlot(
    message: Message,
    node: NodeId,
    update: (known: Stored | null | undefined) => Stored | null | undefined,
  ): void {
    const index = promisedIndexOf(message);
    if (index === null || !("term" in message)) return;
    const kind = message.type === "Persisted"
      ? `${node} ${message.term} ${message.last.term}`
      : "from" in message
      ? `${message.from} ${message.to} ${message.type} ${message.term}`
      : "";
    const slots = entryOf(this.#awaited, kind, () => new Map());
    const stored = update(slots.get(index));
    // A message that the log has not produced is in flight from before its first line, or from lost steps.
    slots.set(index, stored ?? null);
  }
}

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

function storedIn(life: Life, { commit, log, term, vote }: Node, line: number): Stored {
  return { life, line, term, vote, commit, lastIndex: log.lastIndex };
}

function lossBetween(previous: Life, { isRepaired, isResumed, line, start }: Life): Finding | null {
  const { durable, proofLine } = previous;
  if (isResumed || isRepaired || (previous.isResumed && proofLine === 0)) return null;
  const { commit, id, log, term, vote } = start;
  const finding = (breach: Breach, text: string): Finding => ({
    breach,
    message: `node ${id} restarts ${text}`,
    quotes: [
      [durable.line, proofLine === 0 ? "the previous start" : "the outbox of this line has the write"],
      [proofLine, "this message waited for the write"],
      [line, "the restart"],
    ],
  });
  const kept = previous.overwrites.reduce(
    (lowest, one) => one.line > durable.line ? Math.min(lowest, one.kept) : lowest,
    durable.lastIndex,
  );
  if (term === 0 && log.lastIndex === 0 && kept > 0) {
    return finding("restart", `empty, but had stored term ${durable.term} and entries up to index ${kept}`);
  }
  if (term < durable.term) return finding("hardState", `in term ${term}, but had stored term ${durable.term}`);
  if (term === durable.term && O.isSome(durable.vote) && !sameId(vote, durable.vote)) {
    return finding("hardState", `without the vote for node ${durable.vote.value} that it had stored in term ${term}`);
  }
  if (log.lastIndex < kept) {
    return finding("entries", `with a log that ends at index ${log.lastIndex}, but had stored index ${kept}`);
  }
  for (let index = log.first; index <= log.lastIndex; index++) {
    const isReplaced = index <= kept && previous.log.knows(index) && !previous.log.matches(index, log.termAt(index));
    if (isReplaced || log.termAt(index) < log.termAt(index - 1)) {
      return finding(
        "truncation",
        `with index ${index} of term ${log.termAt(index)}, which a later write had replaced`,
      );
    }
  }
  // The commit index at a start may come from the state machine, which need not be durable.
  if (proofLine > 0 && commit < durable.commit && durable.commit > previous.start.commit) {
    return finding("commit", `with commit index ${commit}, but had stored commit index ${durable.commit}`);
  }
  return null;
}
