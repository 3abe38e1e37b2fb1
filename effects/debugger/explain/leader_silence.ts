// Explains why a follower heard nothing from its leader before an election timeout: the leader's messages were lost, late or
// ignored, or the leader had stopped, had stalled or sent nothing.
import { unrecordedDuring } from "../timeline/index/unrecorded.ts";
import type { NodeId } from "../../../core/entry.ts";
import { many, whyIgnored } from "../../describe/describe.ts";
import type { Delivery, Timeline } from "../timeline/timeline.ts";
import { formatSteps, type Narrator } from "../../describe/sentence.ts";
import { latestRun } from "../timeline/index/runs.ts";
import { stepsWhere, timeAt } from "../timeline/index/steps.ts";
import { describeAbsence, describeRunEnd } from "./describe_delivery.ts";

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

export function narrateLeaderActivity(timeline: Timeline, silence: Silence, narrator: Narrator): void {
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
