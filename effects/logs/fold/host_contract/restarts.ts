// Compares the state in which a node restarts with the writes that its host had declared durable (rules 2 and 10 of the
// host's contract).
//
// A `Persist` effect lists in `then` the messages that must wait for its write. A host therefore declares that write
// durable, and all earlier ones, by delivering one of them. Such a delivery is called a "proof". For example, once a
// peer gets a node's vote, the node must restart with that vote. Any later write may or may not have survived.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { MESSAGE_TYPES } from "../../../wire/message_table.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { isSelfAddressed } from "../../../../core/message_origin.ts";
import { Hasher, hashHeader } from "../../../wire/hash.ts";
import type { Finding, HostStep, Watcher } from "./watcher.ts";
import type { LostSteps } from "./lost_steps.ts";
import { Life, type Proof } from "./durable_writes.ts";
import { lossBetween } from "./restart_losses.ts";

/** At least this many of the latest messages are remembered with the write that they wait for. */
const MIN_AWAITED = 10_000;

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
    this.#updates++;
    if (this.#updates < MIN_AWAITED) return;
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
    this.#takeDelivery(message, life, line);
    for (const effect of outbox) {
      if (effect.type !== "Persist") continue;
      life.addWrite(effect, before, after, line);
      for (const waiting of effect.then) this.#takeWaitingMessage(waiting, life);
    }
  }

  /** The first delivery of a message that has waited for a write proves that write durable. */
  #takeDelivery(message: Message, life: Life, line: number): void {
    const index = promisedIndexOf(message);
    if (index === null) return;
    const kind = this.#kindOf(message, life.start.id);
    const proof = this.#awaited.get(kind, index);
    // A message that the log has not produced is in flight from before its first line, or from lost steps.
    if (proof === undefined) return this.#awaited.set(kind, index, null);
    if (proof === null || proof.line !== 0) return;
    const isOwn = isSelfAddressed(message);
    // After its restart, a node may have sent itself an equal message in a missing step.
    if (isOwn && this.lostSteps !== null && proof.stored.life !== life) return;
    proof.line = line;
    proof.stored.life.addProof(proof, isOwn);
  }

  /** Remembers which write the message waits for, unless an equal message could be mistaken for it. */
  #takeWaitingMessage(message: Message, life: Life): void {
    const index = promisedIndexOf(message);
    if (index === null) return;
    const kind = this.#kindOf(message, life.start.id);
    const known = this.#awaited.get(kind, index);
    if (known === null) return;
    if (this.lostSteps !== null && mayPrecede(message, life)) {
      this.#awaited.set(kind, index, null);
    } else if (known === undefined) {
      this.#awaited.set(kind, index, { stored: life.latest, line: 0, isAmbiguous: false });
    } else if (known.stored.life !== life) {
      known.isAmbiguous = this.#isJoined;
      this.#awaited.set(kind, index, null);
    }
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
  if (start.term > term) return true;
  // In the same term, its leader may have reached the node only in the lost steps.
  const endsDifferently = log.knows(Math.min(last.index, log.lastIndex)) && !log.matches(last.index, last.term);
  return start.term > log.last.term && endsDifferently;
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
