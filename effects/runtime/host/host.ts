/**
 * A pure, in-memory host. Numbers in comments refer to the host contract in docs/reference/reducer.md.
 *
 * {@linkcode drainHost} finishes all writes and applies immediately. To model a slow disk or a crash between them, call
 * {@linkcode flush} and {@linkcode apply} individually.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Apply, Effect, Outbox, Persist, RestoreSnapshot, Send } from "../../../core/outbox.ts";
import { step } from "../../../core/step.ts";
import { afterWrite, type DurableState } from "./durable_state.ts";
import { applyEntry, type Machine, machineOf, type Work } from "./applied_state.ts";

/** A node with its disk and its state machine. */
export interface Host {
  /** The node's ID. */
  readonly id: NodeId;
  /** The reducer state. */
  readonly node: Node;
  /** The durable state. */
  readonly disk: DurableState;
  /** Writes that are not durable yet, oldest first. */
  readonly queue: readonly Persist[];
  /** The state machine's position. */
  readonly machine: Machine;
  /** Entries and snapshots that are not applied yet, oldest first. */
  readonly pending: readonly Work[];
}

/** An effect that only informs the host, such as a request's outcome or a fault. */
export type Notice = Exclude<Effect, Persist | Send | Apply | RestoreSnapshot>;

/** The next host, the messages to deliver to peers or to its own node, and any notices. */
export type HostStep = readonly [after: Host, messages: readonly Message[], notices: readonly Notice[]];

/** Continues a step until the node's own messages, its writes and its applies are all done. */
export function drainHost(first: HostStep, reducer: typeof step = step): HostStep {
  const inbox: Message[] = [];
  const sent: Message[] = [];
  const notices: Notice[] = [];
  for (let current = first;;) {
    const [host, messages, newNotices] = current;
    for (const message of messages) (isForPeer(message, host.id) ? sent : inbox).push(message);
    notices.push(...newNotices);
    const next = inbox.shift();
    if (next !== undefined) current = tell(host, next, reducer);
    else if (host.queue.length > 0) current = flush(host);
    else if (host.pending.length > 0) current = apply(host);
    else return [host, sent, notices];
  }
}

/** Steps the node with one message (1). */
export function tell(host: Host, message: Message, reducer: typeof step = step): HostStep {
  const [node, outbox] = reducer(host.node, message);
  return runEffects({ ...host, node }, outbox);
}

/** Executes an outbox in order. */
export function runEffects(host: Host, outbox: Outbox): HostStep {
  let { queue, pending } = host;
  const messages: PeerMessage[] = [];
  const notices: Notice[] = [];
  for (const effect of outbox) {
    switch (effect.type) {
      case "Persist": // (2) its `then` waits until it is flushed
        queue = [...queue, effect];
        if (O.isSome(effect.snapshot)) pending = []; // the snapshot supersedes unapplied entries
        break;
      case "Send": // (3)
        messages.push(effect.message);
        break;
      case "Apply": // (4)
        pending = [...pending, ...effect.entries.map((entry) => ({ entry }))];
        break;
      case "RestoreSnapshot": // (5)
        pending = [{ snapshot: effect.snapshot }];
        break;
      case "SnapshotWanted": // (7)
      case "Appended": // (8)
      case "ReadReady":
      case "ForwardedReadReady":
      case "Rejected":
      case "RoleChanged":
      case "Refused": // (9)
      case "Fault":
        notices.push(effect);
        break;
    }
  }
  return [{ ...host, queue, pending }, messages, notices];
}

/** Makes the oldest write durable, and only then releases its `then` messages (2). */
export function flush(host: Host): HostStep {
  const [write, ...queue] = host.queue;
  return write === undefined
    ? [host, [], []]
    : [{ ...host, queue, disk: afterWrite(host.disk, write) }, write.then, []];
}

/** Applies the oldest `count` entries or snapshots (4, 5), and returns the reports for the node. */
export function apply(host: Host, count: number = host.pending.length): HostStep {
  let { machine } = host;
  const reports: Message[] = [];
  let applied = 0;
  for (const work of host.pending.slice(0, count)) {
    if ("snapshot" in work) {
      machine = machineOf(work.snapshot);
      reports.push({ type: "SnapshotAvailable", ...work.snapshot });
    } else {
      const [next, change] = applyEntry(machine, work.entry);
      machine = next;
      applied = next.index;
      if (change !== null) reports.push({ type: "ApplyConfChange", change });
    }
  }
  if (applied > 0) reports.push({ type: "Applied", index: applied });
  return [{ ...host, machine, pending: host.pending.slice(count) }, reports, []];
}

/** Whether a message is addressed to a node other than `id`. */
export function isForPeer(message: Message, id: NodeId): message is PeerMessage {
  return "to" in message && message.to !== id;
}
