// Describes why a message was not received.
import type { NodeId } from "../../../core/entry.ts";
import { WHY_IGNORED } from "../common/describe.ts";
import type { Delivery, Fate, Timeline } from "../timeline/timeline.ts";
import { describeAbsence } from "./run_end.ts";

/** The receiver of a message and its delivery outcome. */
export interface DeliveryOutcome {
  readonly to: NodeId;
  /** The sending step. */
  readonly sent: number;
  readonly fate: Fate;
  readonly ignored?: Delivery["ignored"];
}

/** Why a message has no recorded receipt, as a clause: `it never arrived`. */
export function whyNotReceived(timeline: Timeline, { fate, ignored, sent, to }: DeliveryOutcome): string {
  if (ignored !== undefined) {
    return `node ${to} ignored it in step ${ignored.step}, because ${WHY_IGNORED[ignored.reason]}`;
  }
  if (fate === "down") return `node ${to} ${describeAbsence(timeline, to, sent)}`;
  if (fate !== "unknown") return "it never arrived";
  return timeline.nodes.includes(to)
    ? `the recording of node ${to} does not cover that time`
    : `the recording of node ${to} is missing`;
}

/** Why several messages to one node have no recorded receipt. Claims a loss only if every outcome is known. */
export function whyNoneReceived(timeline: Timeline, sent: readonly DeliveryOutcome[]): string {
  const notLost = sent.find(({ fate }) => fate === "unknown") ?? sent.findLast(({ ignored }) => ignored !== undefined);
  if (notLost !== undefined) return whyNotReceived(timeline, notLost);
  const lost = sent.find(({ fate }) => fate === "lost");
  const known = lost ?? sent[0];
  return sent.length > 1 && lost !== undefined ? "none of the messages arrived" : whyNotReceived(timeline, known);
}
