// Collects what steps have rejected, refused, ignored or sent. Unlike `steps.ts`, this replays the steps that it examines.
import type { NodeId } from "../../../../core/entry.ts";
import type { Message, MessageIgnored } from "../../../../core/message.ts";
import type { Fault, Refused, RejectReason } from "../../../../core/outbox.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { type Delivery, STEP_FLAGS, type Timeline, type TimelineStep } from "../timeline.ts";
import { type StepRange, stepsWhere } from "./steps.ts";

/** The types of the requests that a host submits with a ticket. */
export const TICKETED_TYPES: readonly Message["type"][] = [
  "Propose",
  "ReadIndex",
  "LeaseRead",
  "WitnessedRead",
  "TransferLeader",
];

/** The steps that rejected a request, by reason. */
export function rejectionsIn(timeline: Timeline, range?: StepRange): ReadonlyMap<RejectReason, readonly number[]> {
  const byReason = new Map<RejectReason, number[]>();
  for (const step of stepsWhere(timeline, { ...range, flags: STEP_FLAGS.rejected })) {
    for (const effect of timeline.step(step).outbox) {
      if (effect.type === "Rejected") pushTo(byReason, effect.reason, step);
    }
  }
  return byReason;
}

/** Each `Refused` and `Fault` effect, with its step. */
export function* objectionsIn(timeline: Timeline): Generator<readonly [TimelineStep, Refused | Fault]> {
  for (const number of stepsWhere(timeline, { flags: STEP_FLAGS.fault })) {
    const step = timeline.step(number);
    for (const effect of step.outbox) if (effect.type === "Refused" || effect.type === "Fault") yield [step, effect];
  }
}

/** Each message that a host kept from its reducer, with the step that recorded it. */
export function* ignoredIn(timeline: Timeline): Generator<readonly [TimelineStep, MessageIgnored]> {
  for (const number of stepsWhere(timeline, { types: ["MessageIgnored"] })) {
    const step = timeline.step(number);
    if (step.message.type === "MessageIgnored") yield [step, step.message];
  }
}

/** A delivery together with its origin. */
export interface SentDelivery extends Delivery {
  readonly from: NodeId;
  /** The sending step. */
  readonly sent: number;
}

export function sentIn({ deliveries, node, number }: TimelineStep): readonly SentDelivery[] {
  return deliveries.map((delivery) => ({ ...delivery, from: node, sent: number }));
}

/** Whether a message is known not to have reached its receiver's host. */
export function neverArrived(delivery: Delivery | null): boolean {
  return delivery?.ignored === undefined && (delivery?.fate === "lost" || delivery?.fate === "down");
}
