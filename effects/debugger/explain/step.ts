// Explains what a step did and why, for `raftfold explain --step` and `--ticket`, and for the viewer.
import * as E from "fp-ts/lib/Either.js";
import { campaign } from "../../../core/campaign.ts";
import type { Message, Ticket } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { nodesInWords } from "../../base/words.ts";
import { changesOf, describeChanged, type Difference } from "../../describe/difference.ts";
import {
  addressed,
  describeEffect,
  describeMessage,
  describeNode,
  describeObjection,
  describeReason,
  many,
  position,
  roleInWords,
} from "../../describe/describe.ts";
import { describeVote, isVoteRequest } from "../../describe/describe_vote.ts";
import type { Timeline, TimelineStep } from "../timeline/timeline.ts";
import { whyNotReceived } from "./describe_delivery.ts";
import { DESCRIBE_OPTIONS, describeEntry, type DescribeOptions, onlyDescriber } from "./describe_entry.ts";
import { narrateReadOrigin, narrateReadOutcome } from "./describe_read.ts";
import { isTimerExpired, whyNoCampaign } from "./election_timeout.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { formatStepTime } from "./format_time.ts";
import type { NodeId } from "../../../core/entry.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { type SentDelivery, sentIn, stepsWhere, TICKETED_TYPES } from "../timeline/index/steps.ts";
import { narrateProposalOrigin, narrateProposalOutcome } from "./describe_proposal.ts";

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
    const sender = timeline.step(cause).node;
    const who = sender === node ? "The node itself" : `Node ${sender}`;
    const ofThisStep = timeline.step(cause).deliveries.find((delivery) =>
      delivery.received === number || delivery.duplicates.includes(number)
    );
    const late = ofThisStep?.fate === "late" && ofThisStep.received === number
      ? "; it was overtaken by a later one"
      : "";
    const again = ofThisStep?.duplicates.includes(number) ? "; it had arrived once before" : "";
    narrator.say(1, `${who} sent it in step ${cause}${late}${again}.`, [cause]);
  } else if ("from" in message && message.from !== node) {
    const known = timeline.nodes.includes(message.from);
    narrator.say(
      1,
      known ? `No recorded step of node ${message.from} sent it.` : `The recording of node ${message.from} is missing.`,
    );
  }
}

/** Reports the reasons that the state changes alone do not show. */
function narrateReasons({ message, outbox }: TimelineStep, before: Node, after: Node, narrator: Narrator): void {
  for (const effect of outbox) {
    if (effect.type !== "RoleChanged") continue;
    const transition = effect.from === effect.to
      ? `stays ${roleInWords(effect.to)}`
      : `becomes ${roleInWords(effect.to)}`;
    narrator.say(1, `It ${transition} in term ${effect.term}, because ${describeReason(effect.reason)}.`);
  }
  const why = isVoteRequest(message)
    ? `It ${describeVote(before, message, outbox)}.`
    : explainResponse(message, before, outbox);
  if (why !== "") narrator.say(1, why);
  if (before === after && outbox.length === 0 && why === "") narrator.say(1, "The state is unchanged.");
}

/** Why the node has not done what `message` asks for, or "" if there is nothing to explain. */
function explainResponse(message: Message, before: Node, outbox: TimelineStep["outbox"]): string {
  const hasNoEffect = outbox.length === 0;
  if (message.type === "TimeoutNow" && message.term === before.term && before.role === "follower") {
    const begun = campaign(before, "transfer");
    if (E.isLeft(begun)) return `It does not campaign now: ${describeObjection(begun.left)}.`;
  }
  if (message.type === "Campaign" || (message.type === "Tick" && isTimerExpired(before, 1))) {
    const why = hasNoEffect ? whyNoCampaign(before) : null;
    if (why !== null) return `It does not campaign, because ${why}.`;
  }
  if ((message.type === "LeaseRead" || message.type === "WitnessedRead") && hasNoEffect) {
    const proof = message.type === "LeaseRead" ? "a running lease" : "a quorum with the witness";
    return `The read needs a round of heartbeats: the node is not an established leader with ${proof}.`;
  }
  if ("from" in message && message.term !== 0 && message.term < before.term) {
    return `The message is from term ${message.term}, which is stale: the node is in term ${before.term}.`;
  }
  return message.type === "Append" ? explainMismatch(message, before) : "";
}

/** Why an append fails the consistency check, or "" if it passes or is not checked. */
function explainMismatch({ prev, term }: Extract<Message, { readonly type: "Append" }>, node: Node): string {
  const { commit, log } = node;
  if (term < node.term || prev.index < commit || log.matches(prev.index, prev.term)) return "";
  const ours = log.knows(prev.index) ? `term ${log.termAt(prev.index)}` : "no entry";
  return `The consistency check fails: the leader's log has ${position(prev)} before the new entries, ` +
    `but this node's log has ${ours} at ${prev.index}.`;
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

const MAX_TICKET_STEPS = 20;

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
