// Accessors and assertions for a member or a cluster's node.
import { assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type {
  Entry,
  Leader,
  Node,
  NodeId,
  Outbox,
  PeerMessage,
  Progress,
  RejectReason,
  RoleName,
} from "../../../../core/mod.ts";
import type { TestCluster } from "../../../../effects/testing/cluster/mod.ts";
import type { Member } from "./member.ts";

/** The entries in the node's log. */
export function logOf(member: Member | Node): readonly Entry[] {
  const { log } = nodeOf(member);
  return log.slice(log.first, log.last.index);
}

/** All peer messages in `outbox`, including self-addressed ones and those in `Persist.then`. */
export function messagesIn(outbox: Outbox): readonly PeerMessage[] {
  const messages: PeerMessage[] = [];
  for (const effect of outbox) {
    if (effect.type === "Send") messages.push(effect.message);
    if (effect.type !== "Persist") continue;
    for (const then of effect.then) if (then.type !== "Persisted") messages.push(then);
  }
  return messages;
}

/** The reasons of the request rejections in `outbox`. */
export function rejectionsIn(outbox: Outbox): readonly RejectReason[] {
  return outbox.flatMap((effect) => effect.type === "Rejected" ? [effect.reason] : []);
}

/** Narrows the node to a leader, or throws. */
export function leading(member: Member | Node): Leader {
  const node = nodeOf(member);
  if (node.role !== "leader") throw new Error(`Node ${node.id} is not leader but ${node.role}.`);
  return node;
}

/** The leader's progress for peer `id`. */
export function progressOf(member: Member | Node, id: NodeId): Progress {
  const leader = leading(member);
  const position = leader.configuration.members.indexOf(id);
  if (position < 0) throw new Error(`Node ${id} is not a member.`);
  return leader.own.progress[position];
}

/** Asserts that `member` has this role in this term. */
export function assertRole(member: Member | Node, role: RoleName, term: number): void {
  assertEquals([nodeOf(member).role, nodeOf(member).term], [role, term], `role and term of node ${member.id}`);
}

/** Asserts the known leader; 0 means none. */
export function assertLead(member: Member | Node, lead: NodeId): void {
  assertEquals(nodeOf(member).lead, lead === 0 ? O.none : O.some(lead), `the leader that node ${member.id} knows`);
}

/** The fields that TinyKV compares between logs. */
export interface LogState {
  readonly commit: number;
  readonly applied: number;
  readonly entries: readonly Entry[];
}

export function logState(member: Member | Node): LogState {
  const { commit, applied } = nodeOf(member);
  return { commit, applied, entries: logOf(member) };
}

/** The reasons of all rejections in the run. */
export function rejections(cluster: TestCluster): readonly RejectReason[] {
  return cluster.events().flatMap((event) => event.type === "stepped" ? rejectionsIn(event.outbox) : []);
}

/** The types of all messages sent to node `id` in the run. */
export function sentTo(cluster: TestCluster, id: NodeId): readonly string[] {
  return cluster.events().flatMap((event) =>
    event.type === "sent" && event.message.to === id ? [event.message.type] : []
  );
}

function nodeOf(member: Member | Node): Node {
  return "node" in member ? member.node : member;
}
