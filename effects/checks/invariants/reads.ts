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
import type { ReadIndex } from "../../../core/message.ts";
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

/** The name of {@linkcode readsAreLinearizable}. */
export const LINEARIZABLE_READS = "Reads are linearizable";

/** A read sees every entry that was committed when the read was requested. */
export function readsAreLinearizable(
  { loneVoters = false, committed = new CommittedEntries() }: ReadOptions = {},
): Check {
  const name = LINEARIZABLE_READS;
  /** For each pending read, the lowest index at which it may be served. */
  const floors = new Map<string, number>();
  return {
    name,
    started: (_host, node) => committed.learnStart(node),
    stepped(step) {
      const { host, message, outbox } = step;
      if (message.type === "ReadIndex") recordRequest(step, message);
      if (message.type === "LeaseRead" || message.type === "WitnessedRead") {
        floors.set(ticketKey(host, message.ticket), step.before.commit);
      }
      committed.learn(step);
      for (let i = 0; i < outbox.length; i++) {
        const effect = outbox[i];
        if (effect.type === "ReadReady") verify(step.after, ticketKey(host, effect.ticket), effect.index);
        else if (effect.type === "ForwardedReadReady") verify(step.after, contextKey(effect.context), effect.index);
        else if (effect.type === "Send" && effect.message.type === "ReadIndexResponse") {
          verify(step.after, contextKey(effect.message.context), effect.message.index);
        }
      }
    },
  };

  function recordRequest({ host, before }: Stepped, { ticket, context }: ReadIndex): void {
    const floor = before.options.readOnlyOption === "safe" ? committed.highest : before.commit;
    floors.set(ticketKey(host, ticket), floor);
    floors.set(contextKey(context), floor);
  }

  function verify(node: Node, read: string, index: number): void {
    const wasUnchecked = node.role === "leader" && isSingleton(node.configuration) && !checksEveryRead(node.options);
    if (wasUnchecked && !loneVoters) floors.set(read, 0);
    const floor = floors.get(read);
    if (floor === undefined) return violated(name, `node ${node.id} served a read that was never requested: ${read}`);
    assertFreshRead(node.id, index, floor);
    if (index > committed.highest) violated(name, `node ${node.id} served a read at uncommitted index ${index}`);
  }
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
