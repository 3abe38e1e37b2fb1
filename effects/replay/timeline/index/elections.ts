// Extracts campaigns, votes and leaders from the role changes in a timeline.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { PeerMessage, RequestPreVote, RequestVote } from "../../../../core/message.ts";
import type { RoleChanged, RoleChangeReason } from "../../../../core/outbox.ts";
import { type WhyNoVote, whyNoVote } from "../../../../core/vote.ts";
import { groupBy } from "../../../runtime/group_by.ts";
import { MESSAGE_TYPES } from "../../../runtime/wire/message_table.ts";
import { countUpTo } from "../../common/binary_search.ts";
import { describeNoVote, position, whyVoteIgnored } from "../../common/describe.ts";
import { type Delivery, type Fate, MARKS, type Timeline, type TimelineRun } from "../timeline.ts";
import { hasStopped } from "../../explain/run_end.ts";
import { unrecordedMembers } from "../../explain/unrecorded.ts";

/** One voter's response to a vote request. */
export interface VoteResponse {
  readonly voter: NodeId;
  /** The step in which the voter received the request, or null. */
  readonly asked: number | null;
  /** Whether the vote was granted; null if there is no known response. */
  readonly granted: boolean | null;
  /** Why the voter refused or ignored the request. */
  readonly why: string;
  /** The type of that reason. Unlike `why`, it does not vary with timers and log positions. */
  readonly whyType?: WhyNoVote["type"] | undefined;
  /** The step in which the candidate received the response, or null. */
  readonly heard: number | null;
  /** Whether the response is known not to have reached the candidate. */
  readonly isResponseLost: boolean;
  /** Whether the voter's recording covers the request. */
  readonly known: boolean;
  /** The delivery outcome of the request. */
  readonly fate: Fate;
  /** Set if the request arrived, but the voter's host kept it from the reducer. */
  readonly ignored?: Delivery["ignored"];
  /** Set if the response arrived, but the candidate's host kept it from the reducer. */
  readonly responseIgnored?: Delivery["ignored"];
}

/** The outcome of a campaign. */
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

export interface Leadership {
  readonly node: NodeId;
  readonly term: number;
  /** The step in which the node was elected; null if it already led when the recordings begin. */
  readonly from: number | null;
  /** When and why the node stopped leading; null if it still leads at the end. */
  readonly until:
    | { readonly step: number; readonly why: RoleChangeReason | "stopped"; readonly run: TimelineRun }
    | null;
}

/** A leader whose election is not recorded, known from the state of a follower. */
export interface InferredLeader {
  readonly node: NodeId;
  readonly term: number;
  readonly follower: NodeId;
  /** The step in which the follower learned of the leader; null if that precedes its recording. */
  readonly step: number | null;
}

/** All campaigns and leaders of a timeline. */
export interface Elections {
  /** The campaigns, in start order. */
  readonly campaigns: readonly Campaign[];
  /** The leaderships, in election order. */
  readonly leaderships: readonly Leadership[];
  readonly inferred: readonly InferredLeader[];
  /** Whether every member has a recording, so that a term without a known leader had none. */
  readonly isComplete: boolean;
  /** The terms that at least one node entered. A failed pre-vote enters none. */
  readonly entered: ReadonlySet<number>;
}

/** A change of a node's role, term or leader. */
interface RoleChangeStep {
  readonly step: number;
  readonly node: NodeId;
  readonly change: RoleChanged;
}

export function collectElections(timeline: Timeline): Elections {
  const all = roleChangesOf(timeline);
  const roleChanges = groupBy(all, ({ node }) => node);
  const timerSends = preCandidateSends(timeline);
  const campaigns = all.filter(({ change }) => change.to === "candidate" || change.to === "preCandidate")
    .map((roleChange) => campaignOf(timeline, roleChange, roleChanges, timerSends.get(roleChange.node) ?? []));
  const leading = timeline.runs.filter(({ state, first }) => state.role === "leader" && first > 0);
  const elected = all.filter(({ change }) => change.to === "leader" && change.from !== "leader");
  const leaderships = [
    ...leading.map((run) => leadershipOf(timeline, run, { term: run.state.term, from: null }, roleChanges)),
    ...elected.map(({ step, change }) => {
      return leadershipOf(timeline, runAt(timeline, step), { term: change.term, from: step }, roleChanges);
    }),
  ];
  return {
    campaigns,
    leaderships,
    inferred: inferLeaders(timeline, all, leaderships),
    isComplete: unrecordedMembers(timeline).length === 0,
    entered: new Set(timeline.columns.term),
  };
}

function inferLeaders(
  { runs }: Timeline,
  roleChanges: readonly RoleChangeStep[],
  recorded: readonly Leadership[],
): readonly InferredLeader[] {
  const terms = new Set(recorded.map(({ term }) => term));
  const sightings = [
    ...runs.map(({ node, state }) => ({ node, step: null, change: state })),
    ...roleChanges,
  ];
  return sightings.flatMap(({ change: { lead, term }, node, step }) => {
    if (O.isNone(lead) || terms.has(term)) return [];
    terms.add(term);
    return [{ node: lead.value, term, follower: node, step }];
  });
}

/** The run that a step belongs to. */
export function runAt(timeline: Timeline, step: number): TimelineRun {
  const { node, run } = timeline.step(step);
  const found = timeline.runs.find((one) =>
    one.node === node && one.run === run && one.first <= step && step <= one.last
  );
  if (found === undefined) throw new RangeError(`Step ${step} belongs to no run.`);
  return found;
}

function roleChangesOf(timeline: Timeline): readonly RoleChangeStep[] {
  const roleChanges: RoleChangeStep[] = [];
  const { marks } = timeline.columns;
  for (let number = 1; number <= timeline.length; number++) {
    if ((marks[number - 1] & MARKS.role) === 0) continue;
    const { node, outbox } = timeline.step(number);
    for (const effect of outbox) {
      if (effect.type === "RoleChanged") roleChanges.push({ step: number, node, change: effect });
    }
  }
  return roleChanges;
}

/** The role changes of each node, in order. */
type RoleChangesByNode = ReadonlyMap<NodeId, readonly RoleChangeStep[]>;

/** The next role change of the node in the same run. */
function nextRoleChange(
  { node, last }: TimelineRun,
  roleChanges: RoleChangesByNode,
  after: number,
): RoleChangeStep | null {
  const own = roleChanges.get(node) ?? [];
  const roleChange = own[firstChangeAfter(own, after)];
  return roleChange !== undefined && roleChange.step <= last ? roleChange : null;
}

function firstChangeAfter(roleChanges: readonly RoleChangeStep[], after: number): number {
  return countUpTo(roleChanges.length, (i) => roleChanges[i].step, after);
}

/** For each node, the steps in which it sent messages as a pre-candidate, on a `Tick` or `Campaign`. */
function preCandidateSends({ columns, evidence, nodes }: Timeline): ReadonlyMap<NodeId, readonly number[]> {
  const triggers = [MESSAGE_TYPES.code("Tick"), MESSAGE_TYPES.code("Campaign")];
  const sent = evidence?.messages.sent.filter((step) =>
    columns.role[step - 1] === PRE_CANDIDATE && triggers.includes(columns.message[step - 1])
  );
  return groupBy([...new Set(sent)], (step) => nodes[columns.node[step - 1]]);
}

/** The value of the timeline's `role` column for a pre-candidate. */
const PRE_CANDIDATE = 1;

function campaignOf(
  timeline: Timeline,
  { node, step, change }: RoleChangeStep,
  roleChanges: RoleChangesByNode,
  sends: readonly number[],
): Campaign {
  const preVote = change.to === "preCandidate";
  const after = timeline.after(step);
  const type = preVote ? "RequestPreVote" : "RequestVote";
  const end = campaignOutcome(timeline, step, nextRoleChange(runAt(timeline, step), roleChanges, step));
  const last = end.how === "open" ? timeline.length : end.step;
  const sendsUpTo = (number: number): number => countUpTo(sends.length, (i) => sends[i], number);
  const steps = [step, ...preVote ? sends.slice(sendsUpTo(step), sendsUpTo(last)) : []];
  const [{ answers }, ...repeats] = steps.map((step, i): VoteRound => ({
    step,
    answers: answersOf(timeline, { node, type, step, last: steps[i + 1] ?? last }),
  }));
  return {
    node,
    term: preVote ? change.term + 1 : change.term,
    preVote,
    step,
    reason: change.reason,
    last: position(after.log.last),
    answers,
    repeats,
    end,
  };
}

/** A round of vote requests that `node` sent in `step`, and whose responses count up to step `last`. */
interface RoundSpan {
  readonly node: NodeId;
  readonly type: VoteRequest["message"]["type"];
  readonly step: number;
  readonly last: number;
}

function answersOf(timeline: Timeline, round: RoundSpan): readonly VoteResponse[] {
  const answers: VoteResponse[] = [];
  for (const { fate, ignored, message, received, to } of timeline.step(round.step).deliveries) {
    if (message.type !== round.type) continue;
    const request = { message, to, received, known: fate !== "unknown", fate, ignored };
    const answer = voteResponseOf(timeline, round.node, request);
    answers.push(answer.known ? answer : { ...answer, ...responseSeenByCandidate(timeline, round, to) });
  }
  return answers;
}

/** Finds a voter's response in the candidate's recording, for voters that have no recording. */
function responseSeenByCandidate(
  timeline: Timeline,
  { last, node, step, type }: RoundSpan,
  voter: NodeId,
): Pick<VoteResponse, "granted" | "heard"> {
  const { columns, nodes } = timeline;
  const [own, answer] = [nodes.indexOf(node), MESSAGE_TYPES.code(`${type}Response`)];
  for (let number = step + 1; number <= last; number++) {
    if (columns.message[number - 1] !== answer || columns.node[number - 1] !== own) continue;
    const { message } = timeline.step(number);
    if (isVoteResponse(message) && message.from === voter) return { granted: message.granted, heard: number };
  }
  return { granted: null, heard: null };
}

function campaignOutcome(timeline: Timeline, step: number, roleChange: RoleChangeStep | null): CampaignOutcome {
  if (roleChange === null) {
    const run = runAt(timeline, step);
    return hasStopped(timeline, run) ? { how: "stopped", step: run.last } : { how: "open" };
  }
  const { change: { reason, to }, step: at } = roleChange;
  if (to === "leader" || reason.type === "PreVoteWon") return { how: "won", step: at };
  if (to !== "follower") return { how: "again", step: at };
  return reason.type === "ElectionLost" ? { how: "lost", step: at } : { how: "gave way", step: at, reason };
}

function leadershipOf(
  timeline: Timeline,
  run: TimelineRun,
  { from, term }: Pick<Leadership, "from" | "term">,
  roleChanges: RoleChangesByNode,
): Leadership {
  const { node } = run;
  const roleChange = nextRoleChange(run, roleChanges, from ?? run.first - 1);
  if (roleChange !== null) {
    return { node, term, from, until: { step: roleChange.step, why: roleChange.change.reason, run } };
  }
  const stopped = hasStopped(timeline, run) || hasSuccessor(run, term, roleChanges);
  return { node, term, from, until: stopped ? { step: run.last, why: "stopped", run } : null };
}

/** Whether a leader of a later term was elected after the run ended. */
function hasSuccessor({ last }: TimelineRun, term: number, roleChanges: RoleChangesByNode): boolean {
  for (const own of roleChanges.values()) {
    for (const { change } of own.slice(firstChangeAfter(own, last))) {
      if (change.to === "leader" && change.term > term) return true;
    }
  }
  return false;
}

/** A vote request and its delivery outcome. */
interface VoteRequest {
  readonly message: RequestVote | RequestPreVote;
  readonly to: NodeId;
  readonly received: number | null;
  readonly known: boolean;
  readonly fate: Fate;
  readonly ignored?: Delivery["ignored"];
}

function voteResponseOf(
  timeline: Timeline,
  candidate: NodeId,
  { fate, ignored, known, message, received, to }: VoteRequest,
): VoteResponse {
  const nothing = { voter: to, asked: received, known, fate, granted: null, heard: null, isResponseLost: false };
  if (received === null) return { ...nothing, why: "", ...ignored && { ignored } };
  const before = timeline.before(received);
  const whyType = O.toUndefined(whyNoVote(before, message))?.type;
  const response = timeline.step(received).deliveries.find((delivery) => {
    return delivery.to === candidate && isVoteResponse(delivery.message);
  });
  if (response === undefined || !isVoteResponse(response.message)) {
    return { ...nothing, why: whyVoteIgnored(before, message), whyType };
  }
  const { granted } = response.message;
  const isResponseLost = response.ignored === undefined && (response.fate === "lost" || response.fate === "down");
  return {
    ...nothing,
    granted,
    isResponseLost,
    ...response.ignored && { responseIgnored: response.ignored },
    heard: response.received,
    why: granted ? "" : describeNoVote(before, message) ?? "",
    whyType,
  };
}

function isVoteResponse(
  message: { readonly type: string },
): message is Extract<PeerMessage, { readonly granted: boolean }> {
  return message.type === "RequestVoteResponse" || message.type === "RequestPreVoteResponse";
}
