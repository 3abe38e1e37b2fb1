// Checks that reads are linearizable (§8, thesis §6.4).
//
// A write is acknowledged only after some node commits it. A read index must therefore be at least the highest commit
// index of any node when the read was requested, and at most the highest when it completes.
//
// Lease-based reads guarantee this only if clocks advance at similar rates, and a test may stop any clock. For them,
// the lower bound is the requesting node's own commit index. The same holds for a `WitnessedRead`, which was requested
// on a follower at an earlier, unknown time.
import { isSingleton } from "../../../core/configuration.ts";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import { checksEveryRead } from "../../../core/etcd_quirks.ts";
import type { Effect } from "../../../core/outbox.ts";
import type { Node } from "../../../core/node.ts";
import { type Check, type HostView, type Stepped, violated } from "./check.ts";
import { CommittedEntries } from "./committed.ts";

/** Options for {@linkcode readsAreLinearizable}. */
export interface ReadOptions {
  /**
   * Whether to check the reads of a single voter also in a replay of release 0.16.0 or older, in which they could be
   * stale. Default: false.
   */
  readonly loneVoters?: boolean;
  /** A commit tracker to share with other checks. Default: a new one. */
  readonly committed?: CommittedEntries;
}

/** The floor of each requested read, which is the lowest index at which it may be served, by the read's key. */
type Floors = Map<string, number>;

interface ServedRead {
  /** A local read is identified by its ticket, and a forwarded read by its context. */
  readonly key: string;
  readonly index: number;
}

/** The name of {@linkcode readsAreLinearizable}. */
export const LINEARIZABLE_READS = "Reads are linearizable";

/** A read sees every entry that was committed when the read was requested. */
export function readsAreLinearizable(
  { loneVoters = false, committed = new CommittedEntries() }: ReadOptions = {},
): Check {
  const floors: Floors = new Map();
  return {
    name: LINEARIZABLE_READS,
    started: (_host, node) => committed.learnStart(node),
    stepped(step) {
      recordRequest(floors, step, committed.highest);
      committed.learn(step);
      for (let i = 0; i < step.outbox.length; i++) {
        const served = servedReadIn(step.outbox[i], step.host);
        if (served === null) continue;
        if (!loneVoters && mayServeStaleReads(step.after)) floors.set(served.key, 0);
        checkServedRead(step.after.id, served, floors, committed.highest);
      }
    },
  };
}

/** If the step requests a read, records the read's floor. `highestCommit` is that of all nodes before the step. */
function recordRequest(floors: Floors, { host, before, message }: Stepped, highestCommit: number): void {
  if (message.type === "ReadIndex") {
    const floor = before.options.readOnlyOption === "safe" ? highestCommit : before.commit;
    floors.set(ticketKey(host, message.ticket), floor);
    floors.set(contextKey(message.context), floor);
  } else if (message.type === "LeaseRead" || message.type === "WitnessedRead") {
    floors.set(ticketKey(host, message.ticket), before.commit);
  }
}

function servedReadIn(effect: Effect, host: HostView): ServedRead | null {
  if (effect.type === "ReadReady") return { key: ticketKey(host, effect.ticket), index: effect.index };
  if (effect.type === "ForwardedReadReady") return { key: contextKey(effect.context), index: effect.index };
  if (effect.type !== "Send" || effect.message.type !== "ReadIndexResponse") return null;
  return { key: contextKey(effect.message.context), index: effect.message.index };
}

/** Whether the node is a single voter that behaves as in release 0.16.0 or older. See {@linkcode ReadOptions}. */
function mayServeStaleReads(node: Node): boolean {
  return node.role === "leader" && isSingleton(node.configuration) && !checksEveryRead(node.options);
}

function checkServedRead(id: NodeId, { key, index }: ServedRead, floors: Floors, highestCommit: number): void {
  const floor = floors.get(key);
  if (floor === undefined) violated(LINEARIZABLE_READS, `node ${id} served a read that was never requested: ${key}`);
  assertFreshRead(id, index, floor);
  if (index > highestCommit) violated(LINEARIZABLE_READS, `node ${id} served a read at uncommitted index ${index}`);
}

/** Asserts that a read index is at least `floor`, the commit index when the read was requested. */
export function assertFreshRead(id: NodeId, index: number, floor: number): void {
  if (index >= floor) return;
  violated(
    LINEARIZABLE_READS,
    `node ${id} served a read at index ${index}, but index ${floor} was committed before the request`,
  );
}

function ticketKey({ id, incarnation }: HostView, ticket: number): string {
  return `ticket ${ticket} of node ${id} (start ${incarnation})`;
}

function contextKey(context: Bytes): string {
  return `context ${context}`;
}
