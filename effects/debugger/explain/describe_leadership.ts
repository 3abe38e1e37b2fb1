// Explains the leader of one term, for `term.ts`: when it began to lead, how long the cluster had been without a leader, and
// why it stopped. A leader is inferred if its own recording is missing, and only its followers show that it led.
import { describeReason } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeRunEnd } from "./describe_delivery.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { type Leadership, leadersOf } from "../timeline/index/leaders.ts";
import { latestRun } from "../timeline/index/runs.ts";
import { unrecordedDuring } from "../timeline/index/unrecorded.ts";
import { formatStepDistance, formatStepTime } from "./format_time.ts";

export function narrateLeadership(timeline: Timeline, leadership: Leadership, narrator: Narrator): void {
  const { from, node, run, term, until } = leadership;
  if (from === null) {
    const when = run.first === 1
      ? "the recordings begin"
      : `its recording ${latestRun(timeline, node, run.first - 1) ? "resumes" : "begins"}`;
    narrator.say(1, `Node ${node} led term ${term} when ${when}.`);
  } else {
    narrator.say(1, `Node ${node} leads term ${term} from step ${from} on${formatStepTime(timeline, from)}.`, [from]);
    narrateLeaderlessTime(timeline, leadership, from, narrator);
  }
  if (until === null) return narrator.say(1, "It still leads at the end.");
  const { reason, step } = until;
  const recordingBreaksOff = reason === null && run.end !== "closed" &&
    unrecordedDuring(timeline, step, step + 1).some((period) => period.node === node);
  if (recordingBreaksOff) {
    return narrator.say(
      1,
      `It still leads in step ${step}${formatStepTime(timeline, step)}, where its recording breaks off.`,
      [step],
    );
  }
  const how = reason === null ? `it ${describeRunEnd(timeline, run)}` : describeReason(reason);
  narrator.say(1, `It leads until step ${step}${formatStepTime(timeline, step)}: ${how}.`, [step]);
}

/** Reports how long the cluster had no leader before `leadership`. */
function narrateLeaderlessTime(
  timeline: Timeline,
  leadership: Leadership,
  from: number,
  narrator: Narrator,
): void {
  const { inferred, isComplete, leaderships } = leadersOf(timeline);
  const before = leaderships.filter((other) => other.term < leadership.term && (other.from ?? 0) < from);
  const last = before.toSorted((a, b) => b.term - a.term).at(0);
  if (last === undefined) return;
  // An unrecorded node may have led one of the terms in between.
  if ((!isComplete || inferred.length > 0) && leadership.term > last.term + 1) return;
  if (last.until !== null && last.until.step < from) {
    const { step } = last.until;
    if (unrecordedDuring(timeline, step, from).some(({ mayHaveLed }) => mayHaveLed)) return;
    const distance = formatStepDistance(timeline, step, from);
    return narrator.say(
      2,
      `There had been no leader since step ${step}, when leader ${last.node} of term ${last.term} stopped leading: ${distance}.`,
      [step],
    );
  }
  if (unrecordedDuring(timeline, from, from).some(({ node }) => node === last.node)) return;
  const howLong = last.until === null ? "and still does so at the end" : `and did so until step ${last.until.step}`;
  narrator.say(2, `Node ${last.node} believed that it still led term ${last.term}, ${howLong}.`, [
    last.until?.step ?? null,
  ]);
}

export function narrateInferredLeader(
  timeline: Timeline,
  { follower, node, step, term }: ReturnType<typeof leadersOf>["inferred"][number],
  narrator: Narrator,
): void {
  const since = step === null ? "the start of its recording" : `step ${step}${formatStepTime(timeline, step)}`;
  const text =
    `Node ${node} led term ${term}: node ${follower} followed it from ${since}. The election is not recorded.`;
  narrator.say(1, text, [step]);
}
