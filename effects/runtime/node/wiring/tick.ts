/**
 * The periodic work of a node's components.
 *
 * @module
 */
import type { NodeParts } from "./parts.ts";

export function tickComponents<Command, Reply, Query, Answer>(parts: NodeParts<Command, Reply, Query, Answer>): void {
  // Measurements come first, so that the decisions below use current values.
  parts.pauseDetector.awakeMs();
  parts.persistence.tick();
  parts.health.tick();
  parts.clocks.tick();
  parts.time.tick();

  const now = parts.settings.clock.now();
  parts.defaultTimeout.tick();
  parts.proposals.expire(now);
  parts.reads.expire(now);
  parts.leadership.tick(now);
  parts.leaderClient.expire(now);

  parts.splitVote.tick();
  parts.voteGuard.tick();
  parts.stamping.tick();
  parts.expiry.poll();
  parts.succession.tick();
  parts.compaction.compactIfDue();
  parts.integrity.tick();

  parts.clients.tick();
  void parts.addressChanges.replicate();
  void parts.membership.promoteLearners();
  parts.cluster.tick();

  parts.selfWatch.tick();
  parts.failedRequests.tick();
  parts.journal.tick();
}
