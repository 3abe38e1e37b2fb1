// Summarizes each process's log as an `Outline`: what its nodes stored, and which other processes sent the messages
// that it received. `find_clusters.ts` uses these to decide which processes belong to one run.
//
// A log has only the received messages. So a sample of those is taken first. Then each log is folded through the
// reducer on its own, and every message that the reducer sends is looked up among the samples.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { groupBy } from "../../base/group_by.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { MessageKeys } from "../../wire/message_keys.ts";
import { peerMessageOf } from "../events/log_event.ts";
import { LogFold, type LogStep } from "../fold/log_fold.ts";
import { confirmsWrite, dataDigestOf, EVENTS_PER_CALL, type JoinHooks, type ProcessLog } from "../parse/process_log.ts";

/** One node between a start and the end of its process. */
export class Life {
  end: Node;
  /** Whether the host has reported a write as durable. */
  hasWritten = false;
  /** The highest term, and the highest committed index, that are known to be on its disk. */
  storedTerm: number;
  storedIndex: number;
  /** The highest term in which its vote for itself is known to be on its disk, or 0. */
  ownVoteTerm = 0;

  constructor(readonly outline: Outline, readonly start: Node) {
    this.end = start;
    this.storedTerm = outline.log.isResumed ? 0 : start.term;
    this.storedIndex = outline.log.isResumed ? 0 : start.commit;
  }

  /** Sorts the lives of a correct node from oldest to newest, if compared lexicographically. */
  get rank(): readonly number[] {
    const { commit, log: { last }, term, vote } = this.start;
    return [term, Number(O.isSome(vote)), commit, last.term, last.index];
  }

  take({ after, message }: LogStep): void {
    this.end = after;
    this.storedIndex = Math.max(this.storedIndex, Math.min(after.commit, after.stable));
    if (!confirmsWrite(message)) return;
    this.hasWritten = true;
    this.storedTerm = Math.max(this.storedTerm, message.term);
    if (message.type === "RequestVoteResponse") this.ownVoteTerm = Math.max(this.ownVoteTerm, message.term);
  }
}

export class Outline {
  readonly lives = new Map<NodeId, Life>();
  /** A sample of the messages that it received from other processes, in order. */
  readonly received: Sample[] = [];

  constructor(readonly log: ProcessLog) {
    for (const [id, start] of log.starts) this.lives.set(id, new Life(this, start));
  }
}

/** A received message, and the processes whose reducers sent one like it. */
export interface Sample {
  readonly from: NodeId;
  readonly senders: Set<Outline>;
}

/** This many events are sampled at the start of each log, and as many again at even distances. */
const SAMPLED_EVENTS = 2_000;

/** If no node has two logs, a sender's fold ends once this many samples of each receiver are confirmed. */
const SUFFICIENT_SAMPLES = 100;

export function outlinesOf(logs: readonly ProcessLog[], hooks: JoinHooks): readonly Outline[] {
  const outlines = logs.map((log) => new Outline(log));
  const samples = new Samples();
  for (const outline of outlines) samples.takeFrom(outline);

  // If a node has several logs, each must be folded to its end, to compare that state with the next start.
  const nodes = logs.flatMap(({ starts }) => [...starts.keys()]);
  const mayStopEarly = new Set(nodes).size === nodes.length;
  for (const outline of outlines) {
    foldOutline(outline, samples, hooks, () => mayStopEarly && samples.areConfirmedFrom(outline));
  }
  return outlines;
}

/** Folds the log, until `isDone`. Updates its lives, and marks the samples that its reducers send. */
function foldOutline(outline: Outline, samples: Samples, { onMerged, step }: JoinHooks, isDone: () => boolean): void {
  const { events, starts } = outline.log;
  const fold = new LogFold("logged", step);
  for (let i = 0; i < events.length; i++) {
    if (i % EVENTS_PER_CALL === 0) {
      if (isDone()) return;
      onMerged(0);
    }
    for (const stepped of fold.take(events.get(i))) {
      outline.lives.get(stepped.after.id)?.take(stepped);
      forEachSent(stepped.outbox, (message) => {
        if (isFromPeer(message) && !starts.has(message.to)) samples.find(message)?.senders.add(outline);
      });
    }
  }
}

/** The sampled messages of all logs. */
class Samples {
  readonly #keys = new MessageKeys();
  readonly #byKey = new Map<number, Sample>();
  /** For each sending node, one list of samples per receiving process. */
  readonly #bySender = new Map<NodeId, (readonly Sample[])[]>();

  /** Fills `received` with samples of the messages from other processes. */
  takeFrom({ log: { events, starts }, received }: Outline): void {
    // An odd stride does not keep hitting the same one of two alternating kinds of event.
    const stride = Math.ceil(events.length / SAMPLED_EVENTS) | 1;
    for (let i = 0; i < events.length; i += i < SAMPLED_EVENTS ? 1 : stride) {
      const message = peerMessageOf(events.get(i));
      if (message === null || starts.has(message.from)) continue;
      received.push(entryOf(this.#byKey, this.#keyOf(message), () => ({ from: message.from, senders: new Set() })));
    }
    for (const [sender, samples] of groupBy(received, ({ from }) => from)) pushTo(this.#bySender, sender, samples);
  }

  find(message: PeerMessage): Sample | undefined {
    return this.#byKey.get(this.#keyOf(message));
  }

  /** Whether each receiver has enough samples from this process's nodes that are known to have been sent. */
  areConfirmedFrom({ log }: Outline): boolean {
    return [...log.starts.keys()].flatMap((id) => this.#bySender.get(id) ?? []).every((samples) => {
      const confirmed = samples.filter(({ senders }) => senders.size > 0);
      return confirmed.length >= Math.min(samples.length, SUFFICIENT_SAMPLES);
    });
  }

  #keyOf(message: PeerMessage): number {
    return this.#keys.hashOf(message, message.to) + dataDigestOf(message);
  }
}
