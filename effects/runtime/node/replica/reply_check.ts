// Compares a node's replies with those of its peers, so that a changed or nondeterministic `apply` is noticed within a round trip.
//
// Replies that differ prove nothing, because a release may reword one. So the nodes then compare their states, and this class holds
// the replies of local callers back until the guard has decided. A machine whose results are confirmed (`result_check.ts`)
// needs only the comparisons of the states, after an edit or a copy. docs/maintainers/integrity.md defines the terms.
import * as E from "fp-ts/lib/Either.js";
import type { NodeId } from "../../../../core/entry.ts";
import { majorityAt } from "../../../../core/marks/replies.ts";
import type { ForwardedReadIndex, PeerMessage } from "../../../../core/message.ts";
import { managedOf } from "../../../machine/abilities.ts";
import type { ManagedMachine } from "../../../machine/managed.ts";
import { ReplyExchange } from "../../../machine/marks/reply_exchange.ts";
import type { Note } from "../../../machine/marks/note.ts";
import type { ReplyTrail } from "../../../machine/marks/reply_trail.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { decode, type Reader } from "../../../wire/reader.ts";
import { Slab } from "../../../wire/slab.ts";
import { Writer } from "../../../wire/writer.ts";
import { supports } from "../state/cluster_versions.ts";
import type { AnyApplier } from "./apply.ts";
import type { ApplyBatch } from "./apply_batch.ts";
import type { PeerParts } from "./integrity_requests.ts";
import type { Marks } from "./marks.ts";
import type { ReplicaCheck } from "./replica_check.ts";

/** A database that was only copied or touched looks edited too, so the wait for its digest is no alarm for this long. */
const QUIET_EDIT_MS = 5_000;

/** What happens to the replies of local callers. */
export interface HeldReplies {
  hold(): void;
  /** With a `failure`, the callers get that in place of their replies. */
  release(failure: string | null): void;
  /** Call when the gate (`result_gate.ts`) has opened further. */
  releaseConfirmed(): void;
  failUnconfirmed(failure: string): void;
}

export interface ReplyCheckParts extends PeerParts {
  readonly machine: Pick<StateMachine<never, never>, "digest">;
  readonly applier: Pick<
    AnyApplier,
    "batchEnd" | "corruption" | "dequeued" | "dispute" | "index" | "isChecking" | "setUndecided"
  >;
  readonly check: ReplicaCheck;
  readonly marks: Marks | null;
  readonly trail: ReplyTrail;
  readonly heldReplies: () => HeldReplies;
}

/** A difference that no comparison of the states can settle. */
export interface ReplyDifference {
  readonly index: number;
  readonly peers: readonly NodeId[];
  /** The voters that have this node's replies, if they are a majority. */
  readonly majority: readonly NodeId[];
}

const WRONG_STATE =
  "The command is committed, but this node's state differs from that of its peers, so its reply may be wrong.";

export class ReplyCheck {
  readonly #parts: ReplyCheckParts;
  readonly #managed: ManagedMachine | null;
  readonly #exchange: ReplyExchange;
  /** What can compare the states, or null. */
  readonly #states: Marks | ReplicaCheck | null;
  /** A `digest` and the replies of a handwritten machine may change with `appVersion`. */
  readonly #needsSameAppVersion: boolean;
  readonly #writer = new Writer(64);
  readonly #slab = new Slab();
  /** The last index at which the state was hashed for a comparison, and whether it was edited since. */
  #hashed = { index: 0, isOutdated: false };
  #quietUntil = -Infinity;
  #isHolding = false;

  constructor(parts: ReplyCheckParts) {
    const { abilities: { machine: { hasOwnDigest } }, check, clock, engine, machine, marks, settings, trail } = parts;
    this.#parts = parts;
    this.#managed = managedOf(machine);
    this.#states = marks ?? (settings.strictReplay && machine.digest !== undefined ? check : null);
    this.#needsSameAppVersion = marks === null ? !hasOwnDigest : machine.digest !== undefined;
    trail.readsInstances = this.#states !== null;
    this.#exchange = new ReplyExchange(trail, engine.node.commit, {
      node: () => engine.node,
      now: () => clock.now(),
      waitMs: () => this.#states === null ? 0 : settings.electionMs,
      ignoresReplies: this.#managed?.rows !== undefined,
      hashMs: () => marks?.hashMs ?? Infinity, // A digest may take minutes.
      onDifference: (peer, isFirst) => this.#differs(peer, isFirst),
    });
    if (check.awaitsPeers) this.#exchange.want(Math.max(1, engine.node.commit));
  }

  /** Null if there is none, or if the states will decide. */
  get difference(): ReplyDifference | null {
    if (this.#states !== null || !this.#exchange.isUnsettled) return null;
    const { configuration: { voters }, id } = this.#parts.engine.node;
    const { agreements } = this.#exchange;
    const differing = [...agreements].flatMap(([peer, one]) => one.type === "Different" ? [{ ...one, peer }] : []);
    const index = Math.min(...differing.map(({ index }) => index));
    const peers = differing.map(({ peer }) => peer).sort((a, b) => a - b);
    return { index, peers, majority: majorityAt(index, agreements, { id, voters }) };
  }

  /** Whether this database may have other rows than a peer, and answers nothing until the digests have decided. */
  get awaitsDigests(): boolean {
    return this.#isHolding && this.#parts.check.awaitsPeers && this.#parts.clock.now() >= this.#quietUntil;
  }

  /** Call before the batch's replies leave. */
  batchApplied<Command, Reply>(batch: ApplyBatch<Command, Reply>): void {
    const { trail } = this.#parts;
    const indexes = this.#managed?.rows === undefined ? batch.indexes : [];
    for (let position = this.#firstExactReply(batch); position < indexes.length; position++) {
      trail.add(indexes[position], batch.replyAt(position));
    }
    this.#exchange.compare(batch.index);
    if (this.#noticeEdit()) this.review();
  }

  /** Call between batches. */
  appliedUpTo(index: number): void {
    if (index !== this.#exchange.hashAt || index === 0 || this.#parts.applier.isChecking) return;
    this.#exchange.hashed();
    this.#hashNow(index);
  }

  /** Call when a snapshot has replaced the state. */
  restored(index: number): void {
    this.#exchange.restored(index);
    // A comparison that is already named then suffices. By the next tick, later entries would need another one.
    if (this.#hashed.index < index && this.#wantsComparison()) this.#exchange.want(index);
    this.#setHolding(false, WRONG_STATE);
  }

  /** Call before `message` is sent. Both are flushed together. */
  sendNoteBefore(message: PeerMessage): void {
    const { engine, network } = this.#parts;
    const mayHold = this.#states !== null && (engine.node.role !== "leader" || network.timing.followersHaveClients);
    const note = this.#exchange.noteFor(message, mayHold);
    if (note === null || !this.#comparesWith(message.to)) return;
    const { from, term, to } = message;
    this.#writer.reset();
    for (const field of note) this.#writer.varint(field);
    const context = this.#slab.copy(this.#writer.view());
    // A transport carries only the reducer's messages. Nodes forward no reads in that way, so this type is free.
    network.transport?.send({ type: "ForwardedReadIndex", from, to, term, context });
  }

  hear(from: NodeId, note: Note): void {
    const { applier, cluster } = this.#parts;
    if (!cluster.isConfirmed(from) || cluster.isRefused(from) || !this.#comparesWith(from)) return;
    this.#exchange.hear(from, note);
    this.#exchange.compare(applier.index);
    this.#followLeader();
  }

  tick(): void {
    if (this.#wantsComparison()) this.#exchange.want(this.#parts.applier.index);
    this.#exchange.tick();
    const { applier, check } = this.#parts;
    // The peers hash each index once, so in an idle cluster only this node repeats its digest.
    const { index, isOutdated } = this.#hashed;
    if (isOutdated && index === applier.dequeued && !check.isHashing && applier.corruption === null) {
      this.#hashNow(index);
    }
    if (this.#states === check && (this.#exchange.isUnsettled || check.awaitsPeers)) void check.compareNow();
    this.review();
  }

  /** Holds or releases the replies. Call when the guard or the digests have news. */
  review(): void {
    const { applier, marks } = this.#parts;
    this.#exchange.want(marks?.wantedIndex ?? 0);
    this.#noticeEdit();
    // A digest may take minutes, which a release that only rewords a reply must not cost. So only a mark extends the wait.
    const isContested = this.#exchange.review(
      applier.index,
      () => this.#states?.comparisons() ?? [],
      marks?.isHashing ?? false,
    );
    const isWrong = applier.dispute !== null || applier.corruption !== null;
    const mustHold = isContested || (this.#states?.awaitsPeers ?? false);
    this.#setHolding(mustHold && !isWrong, isWrong ? WRONG_STATE : null);
    this.#followLeader();
  }

  /** Until a copy has matched every voter, it cannot help to outvote an edited replica. */
  #wantsComparison(): boolean {
    return (this.#managed?.wasReplaced?.() ?? false) && this.#parts.check.isCopy;
  }

  #hashNow(index: number): void {
    this.#hashed = { index, isOutdated: false };
    this.#states?.hashNow();
  }

  /** Returns whether another program has written to the state, which is then withheld until a majority has its digest. */
  #noticeEdit(): boolean {
    if (!this.#managed?.wasEdited?.()) return false;
    const { applier, check, clock, logger } = this.#parts;
    const wasAwaiting = check.awaitsPeers;
    check.edited();
    this.#hashed.isOutdated = this.#hashed.index > 0;
    this.#exchange.want(Math.max(1, applier.dequeued));
    if (wasAwaiting || this.#states === null) return true;
    const consequence = check.awaitsPeers
      ? "This node answers again when a majority has its rows"
      : "No other voter can check it";
    logger.log("warn", `Another program has written or copied the database. ${consequence}`);
    this.#quietUntil = clock.now() + QUIET_EDIT_MS;
    return true;
  }

  /** Makes the applier stop at the index that the leader has named for a comparison, and hashes the state if it is there. */
  #followLeader(): void {
    const { applier } = this.#parts;
    applier.batchEnd = this.#exchange.hashAt;
    if (applier.index === applier.dequeued && applier.corruption === null) this.appliedUpTo(applier.index);
  }

  #differs(peer: NodeId, isFirst: boolean): void {
    if (this.#states === null) return;
    if (isFirst) this.#parts.logger.log("info", "A peer has given other replies, so the states are compared", { peer });
    this.review();
  }

  #setHolding(isHolding: boolean, failure: string | null): void {
    if (isHolding === this.#isHolding) return;
    const { applier, heldReplies } = this.#parts;
    this.#isHolding = isHolding;
    applier.setUndecided(isHolding);
    if (isHolding) heldReplies().hold();
    else heldReplies().release(failure);
  }

  /**
   * An earlier reply of a handwritten machine may share objects with the state, which later commands of the batch have
   * changed, and nodes batch differently. Without a comparison of the states, that would raise a false alarm.
   */
  #firstExactReply<Command, Reply>(batch: ApplyBatch<Command, Reply>): number {
    if (this.#states !== null || this.#managed !== null) return 0;
    const { indexes } = batch;
    let first = Math.max(0, indexes.length - 1);
    while (first > 0 && Object(batch.replyAt(first - 1)) !== batch.replyAt(first - 1)) first--;
    if (first > 0) this.#parts.trail.skipTo(indexes[first - 1]);
    return first;
  }

  #comparesWith(peer: NodeId): boolean {
    const { cluster, settings } = this.#parts;
    const versions = cluster.versionsOf(peer);
    return versions !== undefined && supports(versions.version, "replyNotes") &&
      (!this.#needsSameAppVersion || versions.appVersion === settings.appVersion);
  }
}

/** Returns false if the message is no note. A node without a `check` drops notes. */
export function receiveNote(check: ReplyCheck | null, from: NodeId, { context }: ForwardedReadIndex): boolean {
  const note = decode(context, readNote);
  if (E.isRight(note)) check?.hear(from, note.right);
  return E.isRight(note);
}

function readNote(reader: Reader): Note {
  return [reader.varint(), reader.varint(), reader.varint(), reader.varint(), reader.varint(), reader.varint()];
}
