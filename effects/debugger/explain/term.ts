// Explains one term: its campaigns and its leader, in the order in which they happened. `leadership.ts` says what recorded and
// inferred leaders are.
import { many } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { type Campaign, campaignsOf } from "../timeline/index/elections.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { type Leadership, leadersOf } from "../timeline/index/leaders.ts";
import { describeMove } from "../../runtime/findings/move_reasons.ts";
import { narrateCampaign } from "./campaigns.ts";
import type { Detail } from "./vote_rounds.ts";
import { narrateInferredLeader, narrateLeadership } from "./describe_leadership.ts";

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
  const leaderships = leaders.leaderships.filter((leadership) => leadership.term === term);
  // A pre-candidate does not enter the term that it asks for, so possibly no node did.
  const entered = leaderships.length > 0 || timeline.columns.term.includes(term) || !leaders.isComplete;
  narrator.say(0, entered ? `Term ${term}` : `Term ${term}, which no node entered`);
  const move = leaders.changes.find((change) => change.term === term);
  if (move?.moveReason !== undefined) narrator.say(1, describeMove(move.node, move.moveReason));
  const isAbridged = detail === "overview" && campaigns.length > MAX_CAMPAIGNS;
  const listed = isAbridged ? campaigns.filter(({ end }) => end.how === "won") : campaigns;
  const unlisted = campaigns.length - listed.length;
  if (unlisted > 0) narrator.say(1, `${many(unlisted, "campaign")} failed (use --term ${term} for details).`);
  narrateInOrder(timeline, listed, leaderships, narrator, detail);

  const inferred = leaders.inferred.find((leader) => leader.term === term);
  if (inferred !== undefined) narrateInferredLeader(timeline, inferred, narrator);
  else if (leaderships.length === 0 && campaigns.some(({ preVote }) => !preVote)) {
    narrator.say(1, leaders.isComplete ? `No node led term ${term}.` : `No leader of term ${term} is known.`);
  }
}

/** A leadership that began before its recording comes first. */
function narrateInOrder(
  timeline: Timeline,
  campaigns: readonly Campaign[],
  leaderships: readonly Leadership[],
  narrator: Narrator,
  detail: Detail,
): void {
  const events = [
    ...campaigns.map((campaign) => ({ step: campaign.step, campaign })),
    ...leaderships.map((leadership) => ({ step: leadership.from ?? 0, leadership })),
  ];
  for (const event of events.sort((a, b) => a.step - b.step)) {
    if ("campaign" in event) narrateCampaign(timeline, event.campaign, narrator, detail);
    else narrateLeadership(timeline, event.leadership, narrator);
  }
}
