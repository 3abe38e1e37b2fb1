// The decisions of `startHost` about a follower that is far behind: when a snapshot or a probe is sent again, and from
// where the follower will continue. A message that is repeated too early competes with its own original for the link, so
// the host drops it. To the reducer that is a loss, after which it tries again.
//
// For example, an election timeout is 10 ticks, and a snapshot needs 25 ticks to cross the link:
//
// 1. The leader sends it at tick 0, and starts a wait of 10 ticks. If the reducer sends it again meanwhile, the host drops it.
// 2. The heartbeats queue up behind the snapshot, so the follower is silent. Those ticks do not count towards the wait, and no
//    copy is sent. They are noted as `skippedTicks`.
// 3. At tick 25, the follower answers a heartbeat. It may be storing the snapshot, or it may have been unreachable and have lost
//    it. To find out, the host reports the snapshot as arrived, so that the reducer sends the append that follows it.
// 4. If the follower accepts that append, it has the snapshot. If it rejects it, the skipped ticks count after all. The wait has
//    then ended, and a copy leaves at once, with a wait of 20 ticks.
import type { Option } from "fp-ts/lib/Option.js";
import { positionOf } from "../configuration.ts";
import { type NodeId, payloadSize } from "../entry.ts";
import { O } from "../fp_ts.ts";
import type { Append, PeerMessage } from "../message.ts";
import type { Node } from "../node.ts";
import type { Progress } from "../progress.ts";
import type { Snapshot } from "../snapshot.ts";

/** A message with at most this much data is cheap enough to repeat whenever it may be lost. */
export const MAX_SMALL_BYTES = 4_096;
/** Each copy of a snapshot or a probe multiplies the wait for the next copy by this. */
const BACKOFF_FACTOR = 2;
/** The longest wait before a snapshot is sent again, in election timeouts. */
const MAX_SNAPSHOT_TIMEOUTS = 32;
/** The longest wait before a probe is sent again, in election timeouts. */
const MAX_PROBE_TIMEOUTS = 4;

/** A follower that the leader has sent a snapshot, until it has caught up. */
export interface SnapshotTransfer {
  /** The indexes of the oldest snapshot that may still arrive and be continued from, and of the newest one. oldest <= newest. */
  readonly indexes: readonly [oldest: number, newest: number];
  /** The snapshots that were sent since the last acknowledgement. copies >= 1 while one is unacknowledged, and 0 otherwise. */
  readonly copies: number;
  /** The size of the newest one. */
  readonly bytes: number;
  /** Another copy may be sent once this is 0 or less. ticksLeft <= MAX_SNAPSHOT_TIMEOUTS * electionTick. */
  readonly ticksLeft: number;
  /** The ticks since the follower has last answered a heartbeat. */
  readonly silentTicks: number;
  /** The silent ticks that have not counted towards the wait. It is 0 if bytes <= MAX_SMALL_BYTES. */
  readonly skippedTicks: number;
}

/** Returns none if the snapshot must be dropped. The wait between copies starts at an election timeout, and doubles. */
export function afterSnapshot(
  { log, options }: Node,
  before: Option<SnapshotTransfer>,
  { data, index }: Snapshot,
): Option<SnapshotTransfer> {
  const unacknowledged = O.isSome(before) && before.value.copies > 0 ? before.value : undefined;
  if (unacknowledged !== undefined && unacknowledged.ticksLeft > 0) return O.none;
  const copies = unacknowledged?.copies ?? 0;
  const oldest = unacknowledged?.indexes.find((one) => log.knows(one)) ?? index;
  const ticksLeft = options.electionTick * Math.min(BACKOFF_FACTOR ** copies, MAX_SNAPSHOT_TIMEOUTS);
  return O.some({
    indexes: [oldest, index],
    copies: copies + 1,
    bytes: data.length,
    ticksLeft,
    silentTicks: 0,
    skippedTicks: 0,
  });
}

/**
 * Heartbeats queue up behind a large snapshot, and loading it blocks the follower. Silence is therefore no sign that it
 * is lost, so the last election timeout of the wait counts only while the follower answers heartbeats.
 */
export function afterTick({ options }: Node, before: SnapshotTransfer, hasAnswered: boolean): SnapshotTransfer {
  const { bytes, skippedTicks, ticksLeft } = before;
  const silentTicks = hasAnswered ? 0 : before.silentTicks + 1;
  const counts = silentTicks < options.heartbeatTick || bytes <= MAX_SMALL_BYTES || ticksLeft > options.electionTick;
  return counts
    ? { ...before, silentTicks, ticksLeft: ticksLeft - 1 }
    : { ...before, silentTicks, skippedTicks: skippedTicks + 1 };
}

/**
 * Whether to report that the snapshot has arrived, although `peer` has not acknowledged it. A follower that answers a heartbeat
 * after a silence either has the snapshot and is storing it, or was unreachable and has lost it. The report makes the reducer
 * ask: it sends an append that follows the snapshot, which only a follower without the snapshot rejects.
 */
export function shouldAsk(peer: NodeId, { skippedTicks }: SnapshotTransfer, received: PeerMessage | null): boolean {
  return skippedTicks > 0 && received?.type === "HeartbeatResponse" && received.from === peer;
}

/** Call if the follower rejects an append and still needs a snapshot. Its silence was then no delay, and counts after all. */
export function afterRejection(before: SnapshotTransfer): SnapshotTransfer {
  return { ...before, ticksLeft: before.ticksLeft - before.skippedTicks, skippedTicks: 0 };
}

/**
 * - `Over`: the follower has caught up or left, or the node no longer leads.
 * - `Acknowledged`: the follower has the newest snapshot.
 * - `Lost`: the wait for the acknowledgement has ended.
 */
export function statusOf(node: Node, peer: NodeId, { indexes, ticksLeft }: SnapshotTransfer): TransferStatus {
  const progress = progressOf(node, peer);
  if (O.isNone(progress)) return "Over";
  const { match, state } = progress.value;
  if (state !== "snapshot" && match >= node.applied) return "Over";
  if (match >= indexes[1]) return "Acknowledged";
  return ticksLeft <= 0 ? "Lost" : "InFlight";
}

export type TransferStatus = "Over" | "Acknowledged" | "Lost" | "InFlight";

/** The indexes from which the follower may continue. */
export function neededBy(node: Node, peer: NodeId, { indexes }: SnapshotTransfer): readonly number[] {
  const progress = progressOf(node, peer);
  return O.isNone(progress) ? [] : indexes.map((index) => Math.max(index, progress.value.match));
}

/** The last large `Append` with which the leader has searched for the end of a follower's log. */
export interface Probing {
  readonly term: number;
  /** The index before its entries. */
  readonly prev: number;
  /** The tick from which it may be sent again. */
  readonly repeatAt: number;
  /** The length of the current wait, in ticks. 1 <= wait <= MAX_PROBE_TIMEOUTS * electionTick. */
  readonly wait: number;
}

export function isProbe(node: Node, { to }: Append): boolean {
  const progress = progressOf(node, to);
  return O.isSome(progress) && progress.value.state === "probe";
}

/**
 * Whether a probe answers its own rejection. The reducer never searches below what a follower has acknowledged, so with one
 * that has lost its storage, the two would exchange these messages without a pause.
 */
export function repeatsRejected({ prev, to }: Append, cause: PeerMessage | null): boolean {
  return cause?.type === "AppendResponse" && O.isSome(cause.hint) && cause.from === to && cause.index === prev.index;
}

/**
 * Returns none if the large probe `append` must be dropped. The reducer repeats a probe for every response to a heartbeat. On a
 * congested link, the responses of many seconds arrive before the probe does, so its copies would add more to the queue than the
 * link can carry. The first wait is therefore a tick for each `MAX_SMALL_BYTES`, up to an election timeout, and each copy
 * doubles it.
 */
export function afterProbe(node: Node, before: Option<Probing>, append: Append, tick: number): Option<Probing> {
  const { prev: { index: prev }, term } = append;
  const isCopy = O.isSome(before) && before.value.term === term && before.value.prev === prev;
  if (isCopy && tick < before.value.repeatAt) return O.none;
  const { electionTick } = node.options;
  const wait = isCopy
    ? Math.min(BACKOFF_FACTOR * before.value.wait, MAX_PROBE_TIMEOUTS * electionTick)
    : Math.min(Math.ceil(payloadSize(append.entries) / MAX_SMALL_BYTES), electionTick);
  return O.some({ term, prev, repeatAt: tick + wait, wait });
}

/** None unless `node` leads and `peer` is a member. */
export function progressOf(node: Node, peer: NodeId): Option<Progress> {
  return node.role === "leader" ? O.fromNullable(node.own.progress[positionOf(node.configuration, peer)]) : O.none;
}
