// Folds the log of each process on its own, to learn what it stored and which other logs received its messages.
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

  constructor(readonly outline: Outline, readonly start: Node) {
    this.end = start;
    this.storedTerm = outline.log.isResumed ? 0 : start.term;
    this.storedIndex = outline.log.isResumed ? 0 : start.commit;
  }

  /** Orders the lives of a correct node, because none of these values falls while the earlier ones stay equal. */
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

export function outlinesOf(logs: readonly ProcessLog[], { onMerged, step }: JoinHooks): readonly Outline[] {
  const outlines = logs.map((log) => new Outline(log));
  const keys = new MessageKeys();
  const keyOf = (message: PeerMessage): number => keys.hashOf(message, message.to) + dataDigestOf(message);
  const samples = new Map<number, Sample>();
  for (const { log: { events, starts }, received } of outlines) {
    const stride = Math.ceil(events.length / SAMPLED_EVENTS) | 1;
    for (let i = 0; i < events.length; i += i < SAMPLED_EVENTS ? 1 : stride) {
      const message = peerMessageOf(events.get(i));
      if (message === null || starts.has(message.from)) continue;
      received.push(entryOf(samples, keyOf(message), () => ({ from: message.from, senders: new Set() })));
    }
  }
  const nodes = logs.flatMap(({ starts }) => [...starts.keys()]);
  const hasOneLogPerNode = new Set(nodes).size === nodes.length;
  /** By sender, the samples of each receiver. */
  const samplesFrom = new Map<NodeId, (readonly Sample[])[]>();
  for (const { received } of outlines) {
    for (const [id, some] of groupBy(received, ({ from }) => from)) pushTo(samplesFrom, id, some);
  }
  for (const outline of outlines) {
    const { events, starts } = outline.log;
    const expected = hasOneLogPerNode ? [...starts.keys()].flatMap((id) => samplesFrom.get(id) ?? []) : [];
    const isConfirmed = (some: readonly Sample[]): boolean =>
      some.filter(({ senders }) => senders.size > 0).length >= Math.min(some.length, SUFFICIENT_SAMPLES);
    const fold = new LogFold("logged", step);
    for (let i = 0; i < events.length; i++) {
      if (i % EVENTS_PER_CALL === 0) {
        if (hasOneLogPerNode && expected.every(isConfirmed)) break;
        onMerged(0);
      }
      for (const stepped of fold.take(events.get(i))) {
        outline.lives.get(stepped.after.id)?.take(stepped);
        forEachSent(stepped.outbox, (message) => {
          if (isFromPeer(message) && !starts.has(message.to)) samples.get(keyOf(message))?.senders.add(outline);
        });
      }
    }
  }
  return outlines;
}
