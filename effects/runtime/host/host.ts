/**
 * The contract for hosts (docs/core.md) as code. A host is a value; what happens to it makes the next one, and messages.
 *
 * {@linkcode runHost} lets its disk and its state machine finish at once. Whoever wants them to take their time, to crash or
 * to be looked at in between, calls the functions behind it one by one.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Apply, Effect, Outbox, Persist, RestoreSnapshot, Send } from "../../../core/outbox.ts";
import { step } from "../../../core/step.ts";
import { type DurableState, written } from "./durable_state.ts";
import { advanced, type Machine, machineOf, type Work } from "./applied_state.ts";

/** A node with its disk and its state machine. */
export interface Host {
  /** The number of its node. */
  readonly id: NodeId;
  /** Its node. */
  readonly node: Node;
  /** What is durable. */
  readonly disk: DurableState;
  /** What was asked to be written and is not durable yet, oldest first. */
  readonly queue: readonly Persist[];
  /** Its state machine. */
  readonly machine: Machine;
  /** What was committed and is not applied yet, oldest first. */
  readonly pending: readonly Work[];
}

/** What a node says to its host alone: what became of requests, what it needs, and what is wrong. */
export type Notice = Exclude<Effect, Persist | Send | Apply | RestoreSnapshot>;

/** A host after something has happened to it, the messages that come of it, for peers or for its own node, and notices. */
export type HostStep = readonly [after: Host, messages: readonly Message[], notices: readonly Notice[]];

/** Steps the node and finishes all resulting disk and state machine work. The returned messages are for peers. */
export function runHost(host: Host, message: Message): HostStep {
  return drainHost(tell(host, message));
}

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

/** Carries out an outbox, in order. */
export function runEffects(host: Host, outbox: Outbox): HostStep {
  let { queue, pending } = host;
  const messages: PeerMessage[] = [];
  const notices: Notice[] = [];
  for (const effect of outbox) {
    switch (effect.type) {
      case "Persist": // (2) its `then` waits until it is flushed
        queue = [...queue, effect];
        if (O.isSome(effect.snapshot)) pending = []; // the snapshot stands for all of it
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

/** The oldest write becomes durable (2): only now its `then` is delivered, to peers and to the node itself. */
export function flush(host: Host): HostStep {
  const [write, ...queue] = host.queue;
  return write === undefined ? [host, [], []] : [{ ...host, queue, disk: written(host.disk, write) }, write.then, []];
}

/** The state machine does the oldest `count` pieces of its work (4, 5); the messages tell the node. */
export function apply(host: Host, count: number = host.pending.length): HostStep {
  let { machine } = host;
  const reports: Message[] = [];
  let applied = 0;
  for (const work of host.pending.slice(0, count)) {
    if ("snapshot" in work) {
      machine = machineOf(work.snapshot);
      reports.push({ type: "SnapshotAvailable", ...work.snapshot });
    } else {
      const [next, change] = advanced(machine, work.entry);
      machine = next;
      applied = next.index;
      if (change !== null) reports.push({ type: "ApplyConfChange", change });
    }
  }
  if (applied > 0) reports.push({ type: "Applied", index: applied });
  return [{ ...host, machine, pending: host.pending.slice(count) }, reports, []];
}

/** Whether a message is for another node than `id`. */
export function isForPeer(message: Message, id: NodeId): message is PeerMessage {
  return "to" in message && message.to !== id;
}
