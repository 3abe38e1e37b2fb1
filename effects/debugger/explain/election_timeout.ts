// Explains an election timeout: what the leader did in the meantime, and what happened to its messages.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { campaign } from "../../../core/campaign.ts";
import { unrecordedDuring } from "../timeline/index/unrecorded.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { describeObjection, many, whyIgnored } from "../../describe/describe.ts";
import type { Delivery, Timeline } from "../timeline/timeline.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { latestRun } from "../timeline/index/runs.ts";
import { findStep, nodeAt, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import { describeAbsence, describeRunEnd } from "./describe_delivery.ts";
import { formatStepDistance } from "./format_time.ts";

export function narrateElectionTimeout(timeline: Timeline, node: NodeId, step: number, narrator: Narrator): void {
  const before = timeline.before(step);
  const { electionElapsed, lead, timeout } = before;
  if (O.isSome(timeout) && isTimerExpired(before)) {
    const why = whyNoCampaign(previousTick(timeline, step) ?? before);
    const ticks = many(electionElapsed + 1 - timeout.value, "tick");
    narrator.say(2, `Its timer had expired ${ticks} earlier${why === null ? "" : `, but it had to wait: ${why}`}.`);
  }
  if (O.isNone(lead)) return narrator.say(2, "It knew of no leader.");
  const leader = lead.value;
  const heard = lastLeaderContact(timeline, node, leader, step);
  if (heard !== null) {
    narrator.say(
      2,
      `It had last heard from leader ${leader} in step ${heard}: ${formatStepDistance(timeline, heard, step)} before.`,
      [
        heard,
      ],
    );
  }
  if (!timeline.nodes.includes(leader)) {
    return narrator.say(2, `What leader ${leader} did meanwhile is not known: its recording is missing.`);
  }
  narrateLeaderActivity(timeline, { leader, node, from: heard ?? 0, to: step }, narrator);
}

/** Whether the node's election timer has run out, or does so within `ticks` more ticks. */
export function isTimerExpired(node: Node, ticks = 0): boolean {
  return node.role !== "leader" && O.isSome(node.timeout) && node.electionElapsed + ticks >= node.timeout.value;
}

/** Why a voter that is not the leader starts no campaign when its timer expires, as a clause. Null if it starts one. */
export function whyNoCampaign(node: Node): string | null {
  const result = campaign(node, "election");
  if (E.isRight(result)) {
    return node.election.status.stalled ? "it is stalled, and lets the healthy voters campaign first" : null;
  }
  switch (result.left.type) {
    case "AlreadyLeader":
    case "NotAVoter":
      return null;
    case "Promised":
      return "it promised at its last heartbeat or restart not to campaign for a time, which protects leases";
    default:
      return `it is not eligible (${describeObjection(result.left)})`;
  }
}

/** The node's state before its last tick before `step`. */
function previousTick(timeline: Timeline, step: number): Node | null {
  const tick = findStep(timeline, { node: nodeAt(timeline, step), types: ["Tick"], last: step - 1, backwards: true });
  return tick === null ? null : timeline.before(tick);
}

/** A range of steps in which a follower received nothing from its leader. */
interface Silence {
  readonly leader: NodeId;
  readonly node: NodeId;
  readonly from: number;
  readonly to: number;
}

/** What happened to the leader's messages to the follower. The numbers are those of the sending steps. */
interface MissedMessages {
  readonly lost: number[];
  readonly late: number[];
  /** Sent while the follower was not running. */
  readonly down: number[];
  readonly ignored: NonNullable<Delivery["ignored"]>[];
}

function narrateLeaderActivity(timeline: Timeline, silence: Silence, narrator: Narrator): void {
  const { leader, from, to } = silence;
  const leaderSteps = [...stepsWhere(timeline, { node: leader, first: from, last: to - 1 })];
  const missed = missedMessagesIn(timeline, leaderSteps, silence);
  narrateMissedMessages(timeline, missed, silence, narrator);

  if (unrecordedDuring(timeline, from, to).some((period) => period.node === leader)) {
    return narrator.say(2, `What leader ${leader} did meanwhile is not known: its recording does not cover that time.`);
  }
  const run = latestRun(timeline, leader, to);
  if (run !== undefined && run.last < to && run.end !== "gap") {
    return narrator.say(2, `Leader ${leader} ${describeRunEnd(timeline, run, ` after step ${run.last}`)}.`, [run.last]);
  }

  // Without timestamps, the steps of two nodes cannot be aligned.
  const hasTimePassed = timeAt(timeline, Math.max(from, 1)) < timeAt(timeline, to);
  if (!hasTimePassed) return;
  if (leaderSteps.length === 0) {
    narrator.say(2, `Leader ${leader} took no steps meanwhile: its process or clock stalled.`);
  } else if (Object.values(missed).every((messages) => messages.length === 0)) {
    narrator.say(2, `Leader ${leader} took ${many(leaderSteps.length, "step")} meanwhile, but sent it nothing.`);
  }
}

function missedMessagesIn(timeline: Timeline, leaderSteps: readonly number[], { node, to }: Silence): MissedMessages {
  const missed: MissedMessages = { lost: [], late: [], down: [], ignored: [] };
  for (const number of leaderSteps) {
    for (const delivery of timeline.step(number).deliveries) {
      if (delivery.to !== node || delivery.message.type === "Persisted") continue;
      if (delivery.ignored !== undefined) missed.ignored.push(delivery.ignored);
      else if (delivery.fate === "lost") missed.lost.push(number);
      else if (delivery.fate === "down") missed.down.push(number);
      else if (delivery.received !== null && delivery.received > to) missed.late.push(number);
    }
  }
  return missed;
}

function narrateMissedMessages(timeline: Timeline, missed: MissedMessages, silence: Silence, narrator: Narrator): void {
  const { down, ignored, late, lost } = missed;
  const { leader, node } = silence;
  if (lost.length > 0) {
    const steps = formatSteps(lost);
    narrator.say(
      2,
      `${many(lost.length, "message")} that leader ${leader} sent to it meanwhile never arrived (${steps}).`,
      lost,
    );
  }
  if (ignored.length > 0) {
    const steps = ignored.map(({ step }) => step);
    const what = `${many(steps.length, "message")} from leader ${leader} (${formatSteps(steps)})`;
    narrator.say(2, `It ignored ${what}, because ${whyIgnored(ignored[0])}.`, steps);
  }
  if (late.length > 0) {
    narrator.say(
      2,
      `${many(late.length, "message")} from leader ${leader} arrived too late (sent in ${formatSteps(late)}).`,
      late,
    );
  }
  if (down.length > 0) {
    const what = many(down.length, "message");
    const absence = describeAbsence(timeline, node, down[0]);
    narrator.say(
      2,
      `${what} from leader ${leader} could not arrive while the node ${absence} (sent in ${formatSteps(down)}).`,
      down,
    );
  }
}

/** The last step before `before` in which `node` received a message that only a leader sends. */
export function lastLeaderContact(timeline: Timeline, node: NodeId, leader: NodeId, before: number): number | null {
  const types = ["Append", "Heartbeat", "InstallSnapshot"] as const;
  return findStep(timeline, { node, types, last: before - 1, backwards: true }, (step) => {
    const { message } = timeline.step(step);
    return "from" in message && message.from === leader;
  });
}
