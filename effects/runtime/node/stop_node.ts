/**
 * Shuts down a node's components: client requests first, storage last.
 *
 * @module
 */
import type { NodeParts } from "./assemble.ts";
import { describeStop } from "./failures.ts";
import { saveMetadata } from "./metadata.ts";
import type { StopReason } from "./raft_node.ts";

/** Resolves when every component has stopped. */
export async function stopNode<Command, Reply, Query, Answer>(
  parts: NodeParts<Command, Reply, Query, Answer>,
  reason: StopReason,
): Promise<void> {
  const { applier, events, leadership, network, persistence, proposals, reads, replies, settings, storage } = parts;
  const why = reason.type === "Closed" ? undefined : reason.type === "Fault" ? describeStop(reason) : reason.message;
  if (why !== undefined) {
    settings.logger.log("error", "The node stopped", { reason: reason.type, why });
    parts.journal.add({ type: "Stopped", why });
  }
  const message = `The node has stopped: ${describeStop(reason)}`;
  replies.stopped(message);
  leadership.close(message);
  proposals.close(message);
  reads.close(message);
  parts.failedRequests.tick();
  parts.journal.close();
  parts.stopping.abort();
  await applier.stop();
  await network.transport?.close();
  await persistence.idle();
  try {
    const { metadata } = parts.cluster.local;
    if (reason.type === "Closed") saveMetadata(storage, { ...metadata, stoppedAt: parts.journal.now });
    if (reason.type === "Fault" && reason.reason.type === "CommitBeyondLog") {
      saveMetadata(storage, { ...metadata, rolledBack: true });
      await storage.sync();
    }
  } catch {
    // No acknowledged write depends on this metadata, so a disk failure here is ignored.
  }
  await storage.close().catch(() => {});
  await settings.recorder?.close(why);
  events.emit({ type: "Stopped", reason });
  events.end();
}
