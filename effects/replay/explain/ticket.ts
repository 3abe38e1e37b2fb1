// Finds and explains requests by ticket, the id that the host assigns to each request.
import type { NodeId } from "../../../core/entry.ts";
import type { Ticket } from "../../../core/message.ts";
import { MESSAGE_TYPES } from "../../runtime/wire/message_table.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { many } from "../common/describe.ts";
import type { DescribeOptions } from "./describe_entry.ts";
import { Narrator, type Sentence } from "../common/sentence.ts";
import { describeStep, explainStep } from "./step.ts";

const MAX_LISTED = 20;

const TICKETED_TYPES: ReadonlySet<number> = new Set([
  MESSAGE_TYPES.code("Propose"),
  MESSAGE_TYPES.code("ReadIndex"),
  MESSAGE_TYPES.code("LeaseRead"),
  MESSAGE_TYPES.code("WitnessedRead"),
  MESSAGE_TYPES.code("TransferLeader"),
]);

/** The steps that submitted a request with `ticket`, on node `asked` or, by default, on any node. */
export function stepsWithTicket(timeline: Timeline, ticket: Ticket, asked: NodeId | null = null): readonly number[] {
  const { message: types, node: nodes } = timeline.columns;
  const position = asked === null ? null : timeline.nodes.indexOf(asked);
  const steps: number[] = [];
  for (let number = 1; number <= timeline.length; number++) {
    if (!TICKETED_TYPES.has(types[number - 1]) || (position !== null && nodes[number - 1] !== position)) continue;
    const { message } = timeline.step(number);
    if ("ticket" in message && message.ticket === ticket) steps.push(number);
  }
  return steps;
}

/** Explains a single step in full, or lists several. */
export function explainTicket(
  timeline: Timeline,
  steps: readonly number[],
  options: DescribeOptions = {},
): readonly Sentence[] {
  if (steps.length === 1) return explainStep(timeline, steps[0], options);
  const narrator = new Narrator();
  narrator.say(0, `${many(steps.length, "request has", "requests have")} this ticket (use --step for details):`);
  for (const step of steps.slice(0, MAX_LISTED)) narrator.say(1, describeStep(timeline, step), [step]);
  if (steps.length > MAX_LISTED) {
    narrator.say(1, `And ${steps.length - MAX_LISTED} more, up to step ${steps[steps.length - 1]}.`);
  }
  return narrator.sentences;
}
