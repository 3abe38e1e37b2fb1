// The campaigns of a timeline, with the answer of each voter.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestPreVote, RequestVote } from "../../../../core/message.ts";
import type { RoleChangeReason } from "../../../../core/outbox.ts";
import { type WhyNoVote, whyNoVote } from "../../../../core/vote.ts";
import { groupBy } from "../../../base/group_by.ts";
import { position } from "../../../describe/describe.ts";
import { reasonForVote } from "../../../describe/describe_vote.ts";
import type { Delivery, Timeline } from "../timeline.ts";
import { nextRoleChange, type RoleChange, roleChangesOf } from "./role_changes.ts";
import { hasStopped, runAt } from "./runs.ts";
import { nodeAt, oncePerTimeline, roleAfter, stepsWhere, typeAt } from "./steps.ts";
import { type SentDelivery, sentIn } from "./step_contents.ts";
import { countUpTo } from "../../../base/collections/binary_search.ts";

/** A vote request, and the voter's response. */
export interface VoteResponse {
  readonly request: SentDelivery;
  /** Null if the voter's recording shows none. */
  readonly response: Delivery | null;
  /** Whether the vote was granted; null if there is no known response. */
  readonly granted: boolean | null;
  /** The step in which the candidate received the response, or null. */
  readonly heard: number | null;
  /** Why the voter refused or ignored the request. */
  readonly why: string;
  /** The type of that reason. Unlike `why`, it does not vary with timers and log positions. */
  readonly whyType?: WhyNoVote["type"] | undefined;
}

export type CampaignOutcome =
  | { readonly how: "won"; readonly step: number }
  | { readonly how: "lost"; readonly step: number }
  | { readonly how: "again"; readonly step: number }
  | { readonly how: "gave way"; readonly step: number; readonly reason: RoleChangeReason }
  | { readonly how: "stopped"; readonly step: number }
  | { readonly how: "open" };

/** The vote requests that a candidate sent in one step. */
export interface VoteRound {
  readonly step: number;
  readonly answers: readonly VoteResponse[];
}

/** One election or pre-vote of one candidate. */
export interface Campaign {
  readonly node: NodeId;
  /** The term that the candidate campaigns for. */
  readonly term: number;
  readonly preVote: boolean;
  /** The step in which the campaign started. */
  readonly step: number;
  readonly reason: RoleChangeReason;
  /** The candidate's last log position, as `index/term`. */
  readonly last: string;
  readonly answers: readonly VoteResponse[];
  /** The later rounds of a pre-vote. They change neither role nor term, so they are not campaigns of their own. */
  readonly repeats: readonly VoteRound[];
  readonly end: CampaignOutcome;
}

/** All campaigns, in start order. */
export const campaignsOf: (timeline: Timeline) => readonly Campaign[] = oncePerTimeline((timeline) => {
  const timerSteps = timeline.evidence?.messages.sent.filter((step) =>
    roleAfter(timeline, step) === "preCandidate" && ["Tick", "Campaign"].includes(typeAt(timeline, step) ?? "")
  );
  const repeats = groupBy([...new Set(timerSteps)], (step) => nodeAt(timeline, step));
  return roleChangesOf(timeline).flatMap(({ reason, ...change }) =>
    reason === null || change.to === "follower" || change.to === "leader"
      ? []
      : [campaignOf(timeline, { ...change, reason }, repeats.get(change.node) ?? [])]
  );
});

/** `sends` are the steps in which the node's timer made it send messages as a pre-candidate. */
function campaignOf(
  timeline: Timeline,
  { node, reason, step, term, to }: RoleChange & { readonly reason: RoleChangeReason },
  sends: readonly number[],
): Campaign {
  const preVote = to === "preCandidate";
  const type = preVote ? "RequestPreVote" : "RequestVote";
  const end = campaignOutcome(timeline, step);
  const last = end.how === "open" ? timeline.length : end.step;
  // A pre-candidate repeats its requests without changing its role, and each repetition is a round.
  const sendsUpTo = (number: number): number => countUpTo(sends.length, (i) => sends[i], number);
  const roundSteps = preVote ? [step, ...sends.slice(sendsUpTo(step), sendsUpTo(last))] : [step];
  const [{ answers }, ...repeats] = roundSteps.map((roundStep, i): VoteRound => {
    const roundEnd = roundSteps[i + 1] ?? last;
    const answers = sentIn(timeline.step(roundStep)).flatMap((request) =>
      request.message.type === type ? [responseTo(timeline, request, request.message, roundEnd)] : []
    );
    return { step: roundStep, answers };
  });
  const log = position(timeline.after(step).log.last);
  return { node, term: preVote ? term + 1 : term, preVote, step, reason, last: log, answers, repeats, end };
}

/** Without the voter's recording, looks for its response in the candidate's steps up to `last`. */
function responseTo(
  timeline: Timeline,
  request: SentDelivery,
  message: RequestVote | RequestPreVote,
  last: number,
): VoteResponse {
  const { fate, from, received, sent, to } = request;
  const unanswered = { request, response: null, granted: null, heard: null, why: "" };
  if (fate === "unknown") {
    const types = [`${message.type}Response`] as const;
    for (const heard of stepsWhere(timeline, { node: from, types, first: sent + 1, last })) {
      const answer = timeline.step(heard).message;
      if (isVoteResponse(answer) && answer.from === to) return { ...unanswered, granted: answer.granted, heard };
    }
  }
  if (received === null) return unanswered;
  const before = timeline.before(received);
  const why = reasonForVote(before, message);
  const whyType = O.toUndefined(whyNoVote(before, message))?.type;
  const response = timeline.step(received).deliveries.find((delivery) =>
    delivery.to === from && isVoteResponse(delivery.message)
  );
  if (response === undefined || !isVoteResponse(response.message)) {
    return { ...unanswered, why, whyType };
  }
  const { granted } = response.message;
  return { request, response, granted, heard: response.received, why, whyType };
}

function campaignOutcome(timeline: Timeline, start: number): CampaignOutcome {
  const run = runAt(timeline, start);
  const change = nextRoleChange(timeline, run, start);
  if (!change?.reason) return hasStopped(timeline, run) ? { how: "stopped", step: run.last } : { how: "open" };
  const { reason, step, to } = change;
  if (to === "leader" || reason.type === "PreVoteWon") return { how: "won", step };
  if (to !== "follower") return { how: "again", step };
  return reason.type === "ElectionLost" ? { how: "lost", step } : { how: "gave way", step, reason };
}

function isVoteResponse(
  message: { readonly type: string },
): message is Extract<PeerMessage, { readonly granted: boolean }> {
  return message.type === "RequestVoteResponse" || message.type === "RequestPreVoteResponse";
}
