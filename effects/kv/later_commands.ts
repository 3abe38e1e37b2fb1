// The version gate for the typed commands that need log time.
import type { RaftNode } from "../runtime/node/raft_node.ts";
import type { KvCommand, KvReply } from "./machine/command.ts";

/** Caches positive results, because support is never withdrawn. */
const UNDERSTOOD = new WeakSet<object>();

/**
 * Whether every member can decode these commands. A log without timestamps either has an old member or no command yet,
 * so a no-op is proposed to find out which.
 */
export async function areUnderstood(
  node: Pick<RaftNode<KvCommand, KvReply, never, never>, "propose" | "status">,
): Promise<boolean> {
  if (UNDERSTOOD.has(node)) return true;
  if (node.status().time === undefined) await node.propose({ type: "Delete", cf: "default", keys: [] });
  if (node.status().time === undefined) return false;
  UNDERSTOOD.add(node);
  return true;
}
