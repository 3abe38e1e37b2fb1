// Provides the columns that diagnosis needs (`TimelineEvidence`) for any timeline. A timeline of recordings already has them,
// but a fork does not. In the columns, 0 stands for no node, or for no step.
import { forEachSent } from "../../../core/message_origin.ts";
import type { Timeline, TimelineEvidence } from "../timeline/timeline.ts";
import { unappliedKibOf } from "../timeline/track.ts";

/** Returns the timeline's precomputed data, or computes it by replaying every step. */
export function evidenceIn(timeline: Timeline): TimelineEvidence {
  if (timeline.evidence !== undefined) return timeline.evidence;
  const { length } = timeline;
  const [from, unapplied, unappliedKib] = Array.from({ length: 3 }, () => new Int32Array(length));
  const sent: number[] = [];
  const to: number[] = [];
  const received: number[] = [];
  const waits: number[] = [];
  for (let number = 1; number <= length; number++) {
    const { deliveries, message, node, outbox } = timeline.step(number);
    const after = timeline.after(number);
    from[number - 1] = "from" in message && message.from !== node ? message.from : 0;
    unapplied[number - 1] = after.log.last.index - after.applied;
    unappliedKib[number - 1] = unappliedKibOf(after);
    const waiting = new Set<unknown>();
    forEachSent(outbox, (message, waits) => waits && waiting.add(message));
    for (const delivery of deliveries.filter(({ isSuperseded }) => !isSuperseded)) {
      sent.push(number);
      to.push(delivery.message.type === "Persisted" ? 0 : delivery.to);
      received.push(delivery.received ?? 0);
      waits.push(waiting.has(delivery.message) ? 1 : 0);
    }
  }
  const messages = {
    sent: Int32Array.from(sent),
    to: Int32Array.from(to),
    received: Int32Array.from(received),
    waits: Uint8Array.from(waits),
  };
  return { from, unapplied, unappliedKib, messages };
}
