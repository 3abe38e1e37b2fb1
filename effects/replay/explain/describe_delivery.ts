/**
 * Describes why a message was not received.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Fate, Timeline } from "../timeline/timeline.ts";

/** The receiver of a message and its delivery outcome. */
export interface DeliveryOutcome {
  readonly to: NodeId;
  readonly fate: Fate;
}

/** Why a message has no recorded receipt, as a clause: `it never arrived`. */
export function whyNotReceived({ nodes }: Timeline, { fate, to }: DeliveryOutcome): string {
  if (fate === "down") return `node ${to} was down`;
  if (fate !== "unknown") return "it never arrived";
  return nodes.includes(to)
    ? `the recording of node ${to} does not cover that time`
    : `the recording of node ${to} is missing`;
}

/** Why several messages to one node have no recorded receipt. Claims a loss only if every outcome is known. */
export function whyNoneReceived(timeline: Timeline, sent: readonly DeliveryOutcome[]): string {
  const unknown = sent.find(({ fate }) => fate === "unknown");
  if (unknown !== undefined) return whyNotReceived(timeline, unknown);
  const lost = sent.find(({ fate }) => fate === "lost");
  const known = lost ?? sent[0];
  return sent.length > 1 && lost !== undefined ? "none of the messages arrived" : whyNotReceived(timeline, known);
}
