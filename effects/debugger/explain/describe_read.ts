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
import type { SentDelivery } from "../timeline/index/steps.ts";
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
  const waits = end.held || end.round !== null;
  if (!waits) {
    narrator.say(1, `Node ${node} knew of no leader in step ${step}, and dropped the read. ${HOST_NOT_NOTIFIED}`, [
      step,
    ]);
  } else narrator.say(1, "There is no answer in these recordings.");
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
    const who = nodesInWords(confirmed.map(({ from }) => from));
    narrator.say(
      2,
      `${capital(who)} confirmed the leadership (received in ${formatSteps(confirmed.map((one) => one.step))}).`,
      confirmed.map((one) => one.step),
    );
  }
  if (answered !== null) return;
  for (const id of asked) {
    if (!confirmed.some(({ from }) => from === id)) narrateMissingResponse(id, heartbeats, narrator);
  }
}

/** Explains why the leader got no heartbeat response from node `id`. */
function narrateMissingResponse(id: NodeId, heartbeats: readonly SentDelivery[], narrator: Narrator): void {
  const mine = heartbeats.filter(({ to }) => to === id);
  const steps = mine.map(({ sent }) => sent);
  const arrived = mine.find(({ received }) => received !== null);
  if (arrived === undefined && mine.some(({ fate }) => fate === "unknown")) {
    return narrator.say(2, `The leader got no response from node ${id}, which has no recording of that time.`);
  }
  if (arrived === undefined) {
    const all = mine.length === 1 ? "the heartbeat never" : `none of ${many(mine.length, "heartbeat")}`;
    return narrator.say(2, `Node ${id} did not respond: ${all} arrived (sent in ${formatSteps(steps)}).`, steps);
  }
  narrator.say(2, `Node ${id} got the heartbeat in step ${arrived.received}, but no answer arrived.`, [
    arrived.received,
  ]);
}

function narrateAnswered(
  timeline: Timeline,
  { asked, node: asker, ticket }: ReadHistory,
  { back, hops, node, round }: ReadOutcome,
  { index, step }: { readonly index: number; readonly step: number },
  narrator: Narrator,
): void {
  const why = round === null ? whyNoHeartbeatRound(timeline, step) : "a majority confirmed its leadership";
  const at = `in step ${step}${formatStepTime(timeline, step)}`;
  narrator.say(1, `Leader ${node} answered ${at}: ${why}, and the read may be served once index ${index} is applied.`, [
    step,
  ]);
  if (hops.length === 0) return narrateServed(timeline, { node: asker, from: step, index, ticket }, narrator);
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
      `Node ${asker} got no answer: ${whyNotReceived(timeline, back)}. ${HOST_NOT_NOTIFIED}`,
    );
  }
  const ready = timeline.step(back.received).outbox.some(({ type }) => type === "ForwardedReadReady");
  if (!ready) {
    return narrator.say(
      1,
      `Node ${asker} got the answer in step ${back.received}, but was no longer a follower in that term. ${HOST_NOT_NOTIFIED}`,
      [back.received],
    );
  }
  narrator.say(1, `Node ${asker} got the answer in step ${back.received}.`, [back.received]);
  narrateServed(timeline, { node: asker, from: back.received, index, ticket }, narrator);
}

function whyNoHeartbeatRound(timeline: Timeline, step: number): string {
  const { configuration, options } = timeline.before(step);
  return configuration.voters.length === 1 ? "it is the only voter" : `it has a lease (${options.readOnlyOption})`;
}

/** Reports when the read could be served, which requires the node to have applied the read index. */
function narrateServed(
  timeline: Timeline,
  { from, index, node, ticket }: {
    readonly node: NodeId;
    readonly from: number;
    readonly index: number;
    readonly ticket: number | null;
  },
  narrator: Narrator,
): void {
  const whose = `The host of node ${node} could answer the read with ticket ${ticket}`;
  if (timeline.after(from).applied >= index) {
    return narrator.say(1, `${whose} immediately: index ${index} was already applied.`, [from]);
  }
  const step = findLaterStep(timeline, from, (step) => timeline.after(step).applied >= index);
  if (step !== null) {
    return narrator.say(1, `${whose} in step ${step}, when index ${index} was reported as applied.`, [step]);
  }
  narrator.say(1, `The host of node ${node} could not answer the read: the node has not applied index ${index}.`);
}
