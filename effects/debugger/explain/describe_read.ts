// Explains the outcome of a ReadIndex request, starting from any step that received it.
import type { NodeId } from "../../../core/entry.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeRejection, many } from "../../describe/describe.ts";
import {
  describeRoute,
  HOST_NOT_NOTIFIED,
  narrateLost,
  narrateSubmitter,
  whyNotReceived,
} from "./describe_delivery.ts";
import { readAt, type ReadHistory, type ReadOutcome } from "../timeline/index/reads.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { capital, nodesInWords } from "../../base/words.ts";
import { findLaterStep } from "../timeline/index/runs.ts";
import type { SentDelivery } from "../timeline/index/step_contents.ts";
import { formatStepTime } from "./format_time.ts";

/** Reports the origin of the read in step `number`. Does nothing for other steps. */
export function narrateReadOrigin(timeline: Timeline, number: number, narrator: Narrator): void {
  const read = readAt(timeline, number);
  if (read !== null) narrateSubmitter(read, number, narrator);
}

/** Reports the outcome of the read in step `number`. Does nothing for other steps. */
export function narrateReadOutcome(timeline: Timeline, number: number, narrator: Narrator): void {
  const read = readAt(timeline, number);
  if (read === null) return;
  narrator.say(1, "Outcome of the read:");
  for (const end of read.ends) narrateRouteOutcome(timeline, read, end, narrator.deeper(1));
}

function narrateRouteOutcome(timeline: Timeline, read: ReadHistory, end: ReadOutcome, narrator: Narrator): void {
  const { answered, dropped, hops, lost, node, rejected, step } = end;
  if (lost !== null) return narrateLost(timeline, hops, lost, narrator);
  if (hops.length > 0) {
    narrator.say(1, `${capital(describeRoute(hops, "node"))}, which received it in step ${step}.`, [step]);
  }
  narrateHeartbeatRound(timeline, end, narrator);
  if (answered !== null) return narrateAnswered(timeline, read, end, answered, narrator);
  if (rejected !== null) {
    const why = describeRejection(rejected.reason);
    return narrator.say(
      1,
      `Node ${node} rejected it in step ${rejected.step}, because ${why}. Its host may retry.`,
      [rejected.step],
    );
  }
  if (dropped !== null) {
    return narrator.say(
      1,
      `Leader ${node} stepped down in step ${dropped} and dropped the read. ${HOST_NOT_NOTIFIED}`,
      [
        dropped,
      ],
    );
  }
  const isPending = end.held || end.round !== null;
  if (isPending) return narrator.say(1, "There is no answer in these recordings.");
  narrator.say(1, `Node ${node} knew of no leader in step ${step}, and dropped the read. ${HOST_NOT_NOTIFIED}`, [step]);
}

function narrateHeartbeatRound(
  timeline: Timeline,
  { answered, confirmed, heartbeats, held, node, round }: ReadOutcome,
  narrator: Narrator,
): void {
  if (held) {
    const until = round === null ? "" : `, until step ${round}`;
    narrator.say(
      1,
      `Leader ${node} had not yet committed an entry from its own term, and deferred the read (§8)${until}.`,
      [
        round,
      ],
    );
  }
  if (round === null) return;
  const asked = [...new Set(heartbeats.filter(({ sent }) => sent === round).map(({ to }) => to))];
  const time = formatStepTime(timeline, round);
  narrator.say(
    1,
    `Leader ${node} sent heartbeats to ${nodesInWords(asked)} in step ${round}${time} to confirm its leadership.`,
    [round],
  );
  if (confirmed.length > 0) {
    const voters = capital(nodesInWords(confirmed.map(({ from }) => from)));
    const steps = confirmed.map(({ step }) => step);
    narrator.say(2, `${voters} confirmed the leadership (received in ${formatSteps(steps)}).`, steps);
  }
  if (answered !== null) return;
  for (const id of asked) {
    if (!confirmed.some(({ from }) => from === id)) narrateMissingResponse(id, heartbeats, narrator);
  }
}

/** Explains why the leader got no heartbeat response from node `id`. */
function narrateMissingResponse(id: NodeId, heartbeats: readonly SentDelivery[], narrator: Narrator): void {
  const toNode = heartbeats.filter(({ to }) => to === id);
  const steps = toNode.map(({ sent }) => sent);
  const arrived = toNode.find(({ received }) => received !== null);
  if (arrived === undefined && toNode.some(({ fate }) => fate === "unknown")) {
    return narrator.say(2, `The leader got no response from node ${id}, which has no recording of that time.`);
  }
  if (arrived === undefined) {
    const all = toNode.length === 1 ? "the heartbeat never" : `none of ${many(toNode.length, "heartbeat")}`;
    return narrator.say(2, `Node ${id} did not respond: ${all} arrived (sent in ${formatSteps(steps)}).`, steps);
  }
  narrator.say(2, `Node ${id} got the heartbeat in step ${arrived.received}, but no answer arrived.`, [
    arrived.received,
  ]);
}

function narrateAnswered(
  timeline: Timeline,
  { asked, node: origin, ticket }: ReadHistory,
  { back, hops, node, round }: ReadOutcome,
  { index, step }: { readonly index: number; readonly step: number },
  narrator: Narrator,
): void {
  const why = round === null ? whyNoHeartbeatRound(timeline, step) : "a majority confirmed its leadership";
  const at = `in step ${step}${formatStepTime(timeline, step)}`;
  narrator.say(1, `Leader ${node} answered ${at}: ${why}, and the read may be served once index ${index} is applied.`, [
    step,
  ]);
  if (hops.length === 0) return narrateServed(timeline, { node: origin, from: step, index, ticket }, narrator);
  if (back === null || asked === null) return;
  if (back.fate === "unknown") {
    return narrator.say(
      1,
      `Whether the answer arrived is unknown: ${whyNotReceived(timeline, back)}.`,
    );
  }
  if (back.received === null) {
    return narrator.say(
      1,
      `Node ${origin} got no answer: ${whyNotReceived(timeline, back)}. ${HOST_NOT_NOTIFIED}`,
    );
  }
  const ready = timeline.step(back.received).outbox.some(({ type }) => type === "ForwardedReadReady");
  if (!ready) {
    return narrator.say(
      1,
      `Node ${origin} got the answer in step ${back.received}, but was no longer a follower in that term. ${HOST_NOT_NOTIFIED}`,
      [back.received],
    );
  }
  narrator.say(1, `Node ${origin} got the answer in step ${back.received}.`, [back.received]);
  narrateServed(timeline, { node: origin, from: back.received, index, ticket }, narrator);
}

function whyNoHeartbeatRound(timeline: Timeline, step: number): string {
  const { configuration, options } = timeline.before(step);
  return configuration.voters.length === 1 ? "it is the only voter" : `it has a lease (${options.readOnlyOption})`;
}

/** A read whose read index has reached the node on which it was submitted. */
interface ReadyRead {
  readonly node: NodeId;
  /** The step in which the node learned the read index. */
  readonly from: number;
  readonly index: number;
  readonly ticket: number | null;
}

/** Reports when the read could be served, which requires the node to have applied the read index. */
function narrateServed(timeline: Timeline, { from, index, node, ticket }: ReadyRead, narrator: Narrator): void {
  const subject = `The host of node ${node} could answer the read with ticket ${ticket}`;
  if (timeline.after(from).applied >= index) {
    return narrator.say(1, `${subject} immediately: index ${index} was already applied.`, [from]);
  }
  const step = findLaterStep(timeline, from, (step) => timeline.after(step).applied >= index);
  if (step !== null) {
    return narrator.say(1, `${subject} in step ${step}, when index ${index} was reported as applied.`, [step]);
  }
  narrator.say(1, `The host of node ${node} could not answer the read: the node has not applied index ${index}.`);
}
