// Lets a leader compare the result of its final trial of `migrate` with those of its followers (`core/releases/switching.ts`).
import { compareResults, type TrialComparison, type TrialResult } from "../../../../core/releases/switching.ts";
import { wait } from "../../../base/clock/clock.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { NodeContext } from "../state/engine.ts";

export interface ResultsParts extends NodeContext {
  readonly cluster: ClusterGuard;
  readonly network: Pick<PeerNetwork, "isConnected">;
}

const POLL_MS = 10;

const CAUSE = "It must not use a value that differs between processes, such as the time of their start.";

interface OwnTrial {
  /** When the leader began it. */
  readonly began: number;
  /** False once commands have resumed, after which a follower may have migrated a later state. */
  readonly isCurrent: () => boolean;
}

/**
 * Rejects if a follower has migrated to another state. Writes are paused, so a slow follower gets only as long again as the
 * leader's own trial has taken, and an election timeout.
 */
export async function requireSameResults(
  parts: ResultsParts,
  own: Required<TrialResult>,
  { began, isCurrent }: OwnTrial,
): Promise<void> {
  const { clock, settings, signal } = parts;
  const deadline = clock.now() + (clock.now() - began) + settings.electionMs;
  while (isCurrent()) {
    const { differing, isComplete } = compareWithFollowers(parts, own);
    if (differing.length > 0) {
      throw new Error(`\`migrate\` gives another state on ${nodeList(differing)} than on the leader. ${CAUSE}`);
    }
    if (isComplete || clock.now() >= deadline) return;
    await wait(POLL_MS, clock, signal);
    signal.throwIfAborted();
  }
}

function compareWithFollowers(parts: ResultsParts, own: Required<TrialResult>): TrialComparison {
  const { cluster, engine: { node }, network } = parts;
  const followers = node.configuration.members.filter((id) =>
    id !== node.id && network.isConnected(id) && cluster.machineOf(id) !== undefined
  );
  return compareResults(own, new Map(followers.map((id) => [id, cluster.machineOf(id)?.result])));
}
