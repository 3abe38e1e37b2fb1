// Traces a request from the node that received it to the node that handled it.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Delivery, Fate, Timeline, TimelineStep } from "../timeline/timeline.ts";

/** One forwarding of a request. */
export interface Hop {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sending step. */
  readonly sent: number;
  /** The receiving step, or null. */
  readonly received: number | null;
  readonly fate: Fate;
  readonly ignored?: Delivery["ignored"];
}

/** The end of a route: a step that handled the request, or whose forwarding message has no recorded receipt. */
export interface RouteEnd {
  /** The forwarding messages, in order. */
  readonly hops: readonly Hop[];
  /** The last step that received the request. */
  readonly step: number;
  /** Whether this route results from a duplicated message. */
  readonly again: boolean;
}

/** The message types that forward a request. */
export type ForwardedType = "ForwardedPropose" | "ForwardedReadIndex";

/** The ends of the routes of the request in step `first`. A duplicated message yields two. */
export function traceRoutes(timeline: Timeline, first: number, type: ForwardedType): readonly RouteEnd[] {
  const arrivals: RouteEnd[] = [];
  followRoute(timeline, { hops: [], step: first, again: false }, type, arrivals);
  return arrivals;
}

function followRoute(timeline: Timeline, here: RouteEnd, type: ForwardedType, arrivals: RouteEnd[]): void {
  const step = timeline.step(here.step);
  const passedOn = deliveriesOf(step, type);
  if (passedOn.length === 0) arrivals.push(here);
  for (const delivery of passedOn) {
    const hops = [...here.hops, hopOf(step, delivery)];
    if (delivery.received === null) arrivals.push({ ...here, hops });
    else {
      followRoute(timeline, { hops, step: delivery.received, again: here.again }, type, arrivals);
      for (const again of delivery.duplicates) {
        followRoute(
          timeline,
          { hops: [...here.hops, { ...hopOf(step, delivery), received: again }], step: again, again: true },
          type,
          arrivals,
        );
      }
    }
  }
}

function deliveriesOf({ deliveries }: TimelineStep, type: ForwardedType): readonly Delivery[] {
  return deliveries.filter(({ message }) => message.type === type);
}

function hopOf({ node, number }: TimelineStep, { fate, ignored, received, to }: Delivery): Hop {
  return { from: node, to, sent: number, received, fate, ignored };
}

/** The earliest recorded step on the route of the request in step `number`. */
export function firstStepOf(timeline: Timeline, number: number, type: ForwardedType): number {
  let first = timeline.step(number);
  while (first.message.type === type && first.cause !== null) first = timeline.step(first.cause);
  return first.number;
}

/** The node on which the request in `message` was submitted. */
export function submitterOf({ message, node }: { readonly message: Message; readonly node: NodeId }): NodeId {
  return "from" in message ? message.from : node;
}
