// Explains the requests that have a given ticket, for `raftfold explain --ticket`. A ticket is the number with which a host
// identifies a proposal or a read to its reducer. It is unique only within one run of one node.
import type { Ticket } from "../../../core/message.ts";
import { many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { type DescribeOptions, onlyDescriber } from "./describe_entry.ts";
import type { Sentence } from "../../describe/sentence.ts";
import type { NodeId } from "../../../core/entry.ts";
import { stepsWhere } from "../timeline/index/steps.ts";
import { TICKETED_TYPES } from "../timeline/index/step_contents.ts";
import { explainStep, listSteps } from "./step.ts";

const MAX_TICKET_STEPS = 20;

/** The steps that submitted a request with `ticket`, on node `node` or, by default, on any node. */
export function stepsWithTicket(timeline: Timeline, ticket: Ticket, node: NodeId | null = null): readonly number[] {
  return [...stepsWhere(timeline, { types: TICKETED_TYPES, node: node ?? undefined })].filter((step) => {
    const { message } = timeline.step(step);
    return "ticket" in message && message.ticket === ticket;
  });
}

/** Explains a single step in full, or lists several. */
export function explainTicket(
  timeline: Timeline,
  steps: readonly number[],
  options: DescribeOptions = {},
): readonly Sentence[] {
  if (steps.length === 1) return explainStep(timeline, steps[0], onlyDescriber(options));
  const title = `${many(steps.length, "request has", "requests have")} this ticket (use --step for details):`;
  return listSteps(timeline, title, steps, MAX_TICKET_STEPS);
}
