// Explains one term: its campaigns and its leader, in the order in which they happened. `leadership.ts` says what recorded and
// inferred leaders are.
import { describeReason, many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeRunEnd } from "./describe_delivery.ts";
import { campaignsOf } from "../timeline/index/elections.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { type Leadership, leadersOf } from "../timeline/index/leaders.ts";
import { latestRun } from "../timeline/index/runs.ts";
import { unrecordedDuring } from "../timeline/index/unrecorded.ts";
import { formatStepDistance, formatStepTime } from "./format_time.ts";
import { describeMove } from "../../runtime/findings/move_reasons.ts";
import { narrateCampaign } from "./campaigns.ts";
import type { Detail } from "./vote_rounds.ts";

/** If a term has more campaigns than this, the overview shows only the successful ones. */
const MAX_CAMPAIGNS = 4;

export function narrateTerm(
  timeline: Timeline,
  term: number,
  narrator: Narrator,
  detail: Detail,
): void {
  const leaders = leadersOf(timeline);
  const campaigns = campaignsOf(timeline).filter((campaign) => campaign.term === term);
  const listed = detail === "overview" && campaigns.length > MAX_CAMPAIGNS
    ? campaigns.filter(({ end }) => end.how === "won")
    : campaigns;
  const leaderships = leaders.leaderships.filter((leadership) => leadership.term === term);
  // A pre-candidate does not enter the term that it asks for, so possibly no node did.
  const entered = leaderships.length > 0 || timeline.columns.term.includes(term) || !leaders.isComplete;
  narrator.say(0, entered ? `Term ${term}` : `Term ${term}, which no node entered`);
  const move = leaders.changes.find((change) => change.term === term);
  if (move?.moveReason !== undefined) narrator.say(1, describeMove(move.node, move.moveReason));
  const unlisted = campaigns.length - listed.length;
  if (unlisted > 0) narrator.say(1, `${many(unlisted, "campaign")} failed (use --term ${term} for details).`);
  const events = [
    ...listed.map((campaign) => ({
      step: campaign.step,
      narrate: () => narrateCampaign(timeline, campaign, narrator, detail),
    })),
    ...leaderships.map((leadership) => ({
      step: leadership.from ?? 0,
      narrate: () => narrateLeadership(timeline, leadership, narrator),
    })),
  ].sort((a, b) => a.step - b.step);
  for (const { narrate } of events) narrate();
  const inferred = leaders.inferred.find((leader) => leader.term === term);
  if (inferred !== undefined) {
    const { follower, node, step } = inferred;
    const since = step === null ? "the start of its recording" : `step ${step}${formatStepTime(timeline, step)}`;
    narrator.say(
      1,
      `Node ${node} led term ${term}: node ${follower} followed it from ${since}. The election is not recorded.`,
      [step],
    );
  } else if (leaderships.length === 0 && campaigns.some(({ preVote }) => !preVote)) {
    narrator.say(1, leaders.isComplete ? `No node led term ${term}.` : `No leader of term ${term} is known.`);
  }
}

function narrateLeadership(timeline: Timeline, leadership: Leadership, narrator: Narrator): void {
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
