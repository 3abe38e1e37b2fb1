// Explains what a step did and why, for `raftfold explain --step` and for the viewer.
import type { Node } from "../../../core/node.ts";
import { nodesInWords } from "../../base/words.ts";
import { changesOf, describeChanged, type Difference } from "../../describe/difference.ts";
import { addressed, describeEffect, describeMessage, describeNode, position } from "../../describe/describe.ts";
import type { Timeline, TimelineStep } from "../timeline/timeline.ts";
import { whyNotReceived } from "./describe_delivery.ts";
import { DESCRIBE_OPTIONS, describeEntry, type DescribeOptions } from "./describe_entry.ts";
import { narrateReadOrigin, narrateReadOutcome } from "./describe_read.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { formatStepTime } from "./format_time.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { type SentDelivery, sentIn } from "../timeline/index/step_contents.ts";
import { narrateProposalOrigin, narrateProposalOutcome } from "./describe_proposal.ts";
import { narrateReasons } from "./step_reasons.ts";

/** Explains a step: its input, the state changes, the effects, and the delivery of its messages. */
export function explainStep(timeline: Timeline, number: number, given: DescribeOptions = {}): readonly Sentence[] {
  const options = decodeOrThrow(given, DESCRIBE_OPTIONS);
  const narrator = new Narrator();
  const step = timeline.step(number);
  const before = timeline.before(number);
  const after = timeline.after(number);
  narrator.say(0, describeStep(timeline, number), [number]);
  narrateSender(timeline, step, narrator);
  narrateProposalOrigin(timeline, number, narrator, options);
  narrateReadOrigin(timeline, number, narrator);
  narrator.say(1, `Before this step, the node was ${describeNode(before)}.`);
  narrateReasons(step, before, after, narrator);
  narrateChanges(before, after, narrator, options);
  narrateEffects(timeline, step, narrator);
  narrateProposalOutcome(timeline, number, narrator);
  narrateReadOutcome(timeline, number, narrator);
  return narrator.sentences;
}

/** One sentence that identifies a step and its input. */
export function describeStep(timeline: Timeline, number: number): string {
  const { message, node, run, step } = timeline.step(number);
  const input = describeMessage(message);
  return `Step ${number}${formatStepTime(timeline, number)} is step ${step} in run ${run} of node ${node}: ${input}.`;
}

function narrateSender(timeline: Timeline, { cause, message, node, number }: TimelineStep, narrator: Narrator): void {
  if (cause !== null) {
    const { deliveries, node: sender } = timeline.step(cause);
    const who = sender === node ? "The node itself" : `Node ${sender}`;
    narrator.say(1, `${who} sent it in step ${cause}${describeArrival(deliveries, number)}.`, [cause]);
    return;
  }
  if (!("from" in message) || message.from === node) return;
  const { from } = message;
  if (timeline.nodes.includes(from)) narrator.say(1, `No recorded step of node ${from} sent it.`);
  else narrator.say(1, `The recording of node ${from} is missing.`);
}

/** A clause that says whether the message of step `number` was overtaken or a duplicate. */
function describeArrival(deliveries: TimelineStep["deliveries"], number: number): string {
  const delivery = deliveries.find(({ duplicates, received }) => received === number || duplicates.includes(number));
  const late = delivery?.fate === "late" && delivery.received === number ? "; it was overtaken by a later one" : "";
  return delivery?.duplicates.includes(number) ? `${late}; it had arrived once before` : late;
}

function narrateChanges(before: Node, after: Node, narrator: Narrator, options: DescribeOptions): void {
  const changes = changesOf(before, after);
  if (changes.length === 0) return;
  narrator.say(1, "State changes:");
  const inFlightPeers = new Set<string>();
  for (const change of changes) {
    const [, peer] = /^own\.progress\.(\d+)\.inflights/.exec(change.path) ?? [];
    if (peer !== undefined) inFlightPeers.add(peer);
    else narrator.say(2, describeEntryChange(change, before, after, options) ?? describeChanged(change));
  }
  if (inFlightPeers.size > 0) {
    narrator.say(2, `own.progress: in-flight appends to ${nodesInWords([...inFlightPeers].map(Number))}`);
  }
}

/** Describes an added or removed entry by its command instead of its bytes. Returns null for other changes. */
function describeEntryChange({ path }: Difference, before: Node, after: Node, options: DescribeOptions): string | null {
  const [, text] = /^log\.(\d+)$/.exec(path) ?? [];
  if (text === undefined) return null;
  const show = ({ configuration, log }: Node): string => {
    const index = Number(text);
    if (index < log.first || index > log.last.index) return "nothing";
    const entry = log.at(index);
    return `${position(entry)}, ${describeEntry(entry, options, configuration)}`;
  };
  return `${path}: ${show(before)} → ${show(after)}`;
}

function narrateEffects(timeline: Timeline, step: TimelineStep, narrator: Narrator): void {
  const { outbox } = step;
  if (outbox.length === 0) return;
  narrator.say(1, "Effects:");
  for (const effect of outbox) narrator.say(2, describeEffect(effect));
  const messages = sentIn(step).filter(({ message }) => message.type !== "Persisted");
  if (messages.length === 0) return;
  narrator.say(1, "Delivery of its messages:");
  for (const delivery of messages) {
    narrator.say(2, describeDelivery(timeline, delivery), [
      delivery.ignored?.step ?? delivery.received,
      ...delivery.duplicates,
    ]);
  }
}

function describeDelivery(timeline: Timeline, delivery: SentDelivery): string {
  const { duplicates, fate, message, received } = delivery;
  const what = "to" in message ? addressed(message) : describeMessage(message);
  if (delivery.ignored !== undefined) return `${what}: ${whyNotReceived(timeline, delivery)}`;
  switch (fate) {
    case "received":
    case "late": {
      const again = duplicates.length === 0 ? "" : `, and once more in step ${duplicates.join(", ")}`;
      return `${what}: received in step ${received}${fate === "late" ? ", after a later one" : ""}${again}`;
    }
    case "lost":
      return `${what}: never arrived`;
    case "down":
    case "unknown":
      return `${what}: ${whyNotReceived(timeline, delivery)}`;
  }
}

/** Lists the first `max` steps below a title. */
export function listSteps(
  timeline: Timeline,
  title: string,
  steps: readonly number[],
  max: number,
): readonly Sentence[] {
  const narrator = new Narrator();
  narrator.say(0, title);
  for (const step of steps.slice(0, max)) narrator.say(1, describeStep(timeline, step), [step]);
  if (steps.length > max) narrator.say(1, `And ${steps.length - max} more, up to step ${steps[steps.length - 1]}.`);
  return narrator.sentences;
}
