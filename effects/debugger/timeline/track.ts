// A track is one node's steps, as they are read from its recording and before they are merged with those of other nodes.
//
// It stores them in columns, with one element for each step or for each sent message. A "key" is a number that stands for
// the content of a message (`MessageKeys`), by which `sends.ts` later matches receipts to sends. The messages themselves are
// kept in blocks (`block.ts`), from which any step can be replayed.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage, Persisted } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { MessageKeys } from "../../wire/message_keys.ts";
import type { Place, ReplayedStep } from "../../recording/mod.ts";
import { recordUpdateIn } from "../../runtime/node/state/record_codec.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import { ROLE_NAMES } from "../../wire/names.ts";
import { forEachSent } from "../../../core/message_origin.ts";
import type { RunEnd } from "./timeline.ts";
import { type Block, BlockWriter } from "./block.ts";
import { shellOf } from "../../json/shell_tags.ts";
import { Repetitions } from "./withheld.ts";
import {
  type GrowableBytes,
  growableBytes,
  type GrowableNumbers,
  growableNumbers,
  type GrowableWords,
  growableWords,
} from "./growable_array.ts";
import { flagsOf } from "./step_flags.ts";
import type { TrackRun } from "./track_run.ts";

/** The message key of a step whose input came from the host. */
export const NO_KEY: number = -1;

export type TrackStep = Omit<ReplayedStep, "run" | "number">;

/** The parts of a track that are still needed after merging. */
export interface PackedTrack {
  readonly node: NodeId;
  readonly blocks: readonly Block[];
  readonly runs: readonly TrackRun[];
  /** For each step, the number of messages sent before it. */
  readonly sendsBefore: Int32Array<ArrayBuffer>;
  /** The track position of each record's first step. */
  readonly recordFirsts: readonly number[];
  /** The file position of each record. */
  readonly places: readonly Place[];
}

const STEP_COLUMNS = [
  "receives",
  "senders",
  "unapplied",
  "unappliedKib",
  "tags",
  "roles",
  "flags",
  "terms",
  "commits",
  "times",
] as const;
const SEND_COLUMNS = ["sends", "receivers", "waits", "appendKinds", "repeats"] as const;

export const APPEND_KINDS = { none: 0, empty: 1, withEntries: 2 } as const;

/** The steps of one node, or of one of several nodes that had the same id. */
export class Track {
  readonly blocks: Block[] = [];
  readonly runs: TrackRun[] = [];
  /** The key of the message that each step received. */
  readonly receives: GrowableWords = growableWords();
  /** For each step, the peer that sent its message; 0 for local input. */
  readonly senders: GrowableWords = growableWords();
  /** The number of unapplied log entries after each step. */
  readonly unapplied: GrowableWords = growableWords();
  readonly unappliedKib: GrowableWords = growableWords();
  /** The type tag of each step's message. */
  readonly tags: GrowableBytes = growableBytes();
  /** The role after each step: 0 follower, 1 pre-candidate, 2 candidate, 3 leader. */
  readonly roles: GrowableBytes = growableBytes();
  /** For each step, a bit set of {@linkcode STEP_FLAGS}. */
  readonly flags: GrowableBytes = growableBytes();
  /** The term after each step. */
  readonly terms: GrowableNumbers = growableNumbers();
  /** The commit index after each step. */
  readonly commits: GrowableNumbers = growableNumbers();
  /** The recorded time of each step. */
  readonly times: GrowableNumbers = growableNumbers();
  /** For each step, the number of messages sent before it. */
  readonly sendsBefore: GrowableWords = growableWords();
  /** The key of each sent message. */
  readonly sends: GrowableWords = growableWords();
  /** The receiver of each sent message; 0 for `Persisted`. */
  readonly receivers: GrowableWords = growableWords();
  /** 1 for each sent message that was held until a disk write completed. */
  readonly waits: GrowableBytes = growableBytes();
  /** For each sent message, one of {@linkcode APPEND_KINDS}. */
  readonly appendKinds: GrowableBytes = growableBytes();
  /** 1 for each sent message that its host may have withheld (`withheld.ts`). */
  readonly repeats: GrowableBytes = growableBytes();
  readonly #repetitions = new Repetitions();
  /** The track position of each record's first step. */
  readonly recordFirsts: number[] = [];
  /** The file position of each record. */
  readonly places: Place[] = [];
  readonly #writer = new BlockWriter();
  #isJump = false;

  readonly #keys: MessageKeys;
  readonly #keepEvery: number;

  /** Stores a state every `keepEvery` steps. */
  constructor(readonly node: NodeId, keys: MessageKeys, keepEvery: number) {
    this.#keys = keys;
    this.#keepEvery = keepEvery;
  }

  get length(): number {
    return this.tags.length;
  }

  /** Starts a run, or resumes one after a gap. */
  begin(run: Omit<TrackRun, "first" | "afterLast" | "end" | "leftOut" | "clusterIds">): void {
    this.#endBlock();
    this.runs.push({ ...run, first: this.length, afterLast: this.length, end: "cut", leftOut: 0, clusterIds: [] });
    this.#writer.begin(this.length, run.state, run.payloads);
  }

  /** Starts a new block from the state `node`. `isJump` means that the host has replaced the node's state by it. */
  set(node: Node, isJump = false): void {
    this.#endBlock();
    this.#isJump = isJump;
    this.#writer.begin(this.length, node, this.runs[this.runs.length - 1].payloads);
  }

  /** Records how the current run ended. */
  end(end: RunEnd, { leftOut = 0, why }: { readonly leftOut?: number; readonly why?: string | undefined } = {}): void {
    const run = this.runs[this.runs.length - 1];
    if (run === undefined) return;
    run.end = end;
    run.why = why;
    run.leftOut = leftOut;
  }

  add({ ms, before, message, after, outbox, place }: TrackStep): void {
    if (this.#writer.length >= this.#keepEvery) this.set(before);
    if (place !== this.places[this.places.length - 1]) {
      this.recordFirsts.push(this.length);
      this.places.push(place);
    }
    const run = this.runs[this.runs.length - 1];
    this.#noteClusterIdentity(run, before, message, after);
    this.#writer.add(message);
    const arrived = message.type === "MessageIgnored" ? message.message : message;
    this.receives.push(isSent(arrived) ? this.#keys.of(arrived, this.node) : NO_KEY);
    this.sendsBefore.push(this.sends.length);
    this.#addSends(outbox, after, run);
    this.senders.push("from" in arrived && arrived.from !== this.node ? arrived.from : 0);
    this.unapplied.push(after.log.last.index - after.applied);
    this.unappliedKib.push(unappliedKibOf(after));
    this.tags.push(MESSAGE_TYPES.code(message.type));
    this.roles.push(ROLE_NAMES.code(after.role));
    this.flags.push(flagsOf(before, message, after, outbox));
    this.terms.push(after.term);
    this.commits.push(after.commit);
    this.times.push(ms);
    run.afterLast = this.length;
  }

  /** Collects the evidence by which `clusters.ts` tells clusters apart. */
  #noteClusterIdentity(run: TrackRun, before: Node, message: Message, after: Node): void {
    if (after.role === "leader" && before.log.last.index === 0) run.founding = this.length;
    const clusterId = message.type === "ApplyConfChange" ? recordUpdateIn(message.change.context).lineage?.id : null;
    if (typeof clusterId === "string") run.clusterIds.push(clusterId);
  }

  #addSends(outbox: Outbox, sender: Node, run: TrackRun): void {
    const shell = shellOf(run.state);
    forEachSent(outbox, (sent, waits) => {
      this.repeats.push(this.#repetitions.mayWithhold(shell, sender, sent) ? 1 : 0);
      this.sends.push(this.#keys.of(sent, this.node));
      this.receivers.push("to" in sent ? sent.to : 0);
      this.waits.push(waits ? 1 : 0);
      this.appendKinds.push(appendKindOf(sent));
    });
  }

  /** The positions of the steps before which the node may have taken unrecorded ones. */
  get resumptions(): readonly number[] {
    const withSteps = this.runs.filter(({ afterLast, first }) => afterLast > first);
    return withSteps.filter(({ before, followsMissing }) => followsMissing || before > 0).map(({ first }) => first);
  }

  /** Whether a receipt with this key may belong to a send with another one. */
  isAmbiguous(key: number): boolean {
    return this.#keys.ambiguous.has(key);
  }

  /** The number of messages sent before a step, which may be the one after the last. */
  sentBefore(step: number): number {
    return step < this.length ? this.sendsBefore.at(step) : this.sends.length;
  }

  /** A new track of this node, from runs of finished tracks. Runs are renumbered if their numbers would repeat. */
  joined(parts: readonly { readonly track: Track; readonly run: TrackRun }[]): Track {
    const joined = new Track(this.node, this.#keys, this.#keepEvery);
    let offset = 0;
    parts.forEach(({ run, track }, i) => {
      if (i > 0 && parts[i - 1].track !== track) offset = Math.max(0, joined.runs[i - 1].run + 1 - run.run);
      joined.#copy(track, { ...run, run: run.run + offset });
    });
    return joined;
  }

  /** Appends one run of another track. */
  #copy(source: Track, run: TrackRun): void {
    const { afterLast, first } = run;
    const shift = this.length - first;
    const isInRun = (step: number): boolean => step >= first && step < afterLast;
    this.runs.push({ ...run, first: first + shift, afterLast: afterLast + shift, founding: undefined });
    for (const block of source.blocks) {
      if (isInRun(block.first)) this.blocks.push({ ...block, first: block.first + shift });
    }
    source.recordFirsts.forEach((step, i) => {
      if (!isInRun(step)) return;
      this.recordFirsts.push(step + shift);
      this.places.push(source.places[i]);
    });
    for (let step = first; step < afterLast; step++) this.#copyStep(source, step);
  }

  #copyStep(source: Track, step: number): void {
    this.sendsBefore.push(this.sends.length);
    for (const column of STEP_COLUMNS) this[column].push(source[column].at(step));
    for (let sent = source.sentBefore(step); sent < source.sentBefore(step + 1); sent++) {
      for (const column of SEND_COLUMNS) this[column].push(source[column].at(sent));
    }
  }

  /** Call after the last step. */
  finish(): void {
    this.#endBlock();
  }

  packed(): PackedTrack {
    const { blocks, node, places, recordFirsts, runs, sendsBefore } = this;
    return { node, blocks, runs, sendsBefore: sendsBefore.finish(), recordFirsts, places };
  }

  #endBlock(): void {
    const block = this.#writer.end();
    if (block !== null) this.blocks.push(this.#isJump ? { ...block, isJump: true } : block);
    this.#isJump = false;
  }
}

function appendKindOf(message: Message): number {
  if (message.type !== "Append") return APPEND_KINDS.none;
  return message.entries.length === 0 ? APPEND_KINDS.empty : APPEND_KINDS.withEntries;
}

/** Whether a message originates from an outbox rather than from the host. */
function isSent(message: Message): message is PeerMessage | Persisted {
  return "from" in message || message.type === "Persisted";
}

/** The size of a leader's unapplied proposals in KiB. Other nodes do not track it. */
export function unappliedKibOf(node: Node): number {
  return node.role === "leader" ? Math.floor(node.own.uncommittedSize / 1_024) : 0;
}
