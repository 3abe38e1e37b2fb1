// Lists a timeline's notable events: elections, crashes, partitions, overwritten entries, leadership transfers,
// refusals and membership changes.
import type { NodeId } from "../../../core/entry.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { firstReplaced } from "../../checks/invariants/mod.ts";
import { describeConfiguration, positions } from "../../describe/describe.ts";
import { isVoteRequest } from "../../describe/describe_vote.ts";
import { ROLE_NAMES } from "../../wire/names.ts";
import { leadersOf } from "../timeline/index/leaders.ts";
import { roleChangesOf, type TakeoverRequest, takeoverRequestAt } from "../timeline/index/role_changes.ts";
import { nodeAt, stepsWhere } from "../timeline/index/steps.ts";
import { STEP_FLAGS, type Timeline } from "../timeline/timeline.ts";
import { type EventKind, OFFSETS, type OrderedEvent, singleEvent, type TimelineEvent } from "./timeline_event.ts";
import { dropsIn } from "./forked_view.ts";
import { eventsOfDisruptions, eventsOfRuns } from "./outage_events.ts";

/** Repetitions are listed under the time of the first one, so a later one gets an entry of its own. */
const MAX_MERGED_MS = 5_000;

/** All events in order. */
export function eventsOf(timeline: Timeline): readonly TimelineEvent[] {
  const all = [
    ...timeline.disruptions === undefined ? eventsOfRuns(timeline) : eventsOfDisruptions(timeline),
    ...eventsOfTakeovers(timeline),
    ...eventsOfRoleChanges(timeline),
    ...eventsOfRepeatedCampaigns(timeline),
    ...eventsOfDrops(timeline),
    ...eventsOfLeaders(timeline),
    ...eventsOfFlags(timeline),
    ...eventsOfOverwrites(timeline),
  ].sort((a, b) => a.position - b.position);
  const { at } = timeline.columns;
  const events: TimelineEvent[] = [];
  for (const { position: _, ...event } of all) {
    const last = events[events.length - 1];
    // Without times, the difference is NaN.
    const isLater = last !== undefined && at[event.number - 1] - at[last.number - 1] > MAX_MERGED_MS;
    if (last?.text === event.text && !isLater) events[events.length - 1] = { ...last, times: last.times + 1 };
    else events.push(event);
  }
  return events;
}

function* eventsOfTakeovers(timeline: Timeline): Generator<OrderedEvent> {
  for (const number of stepsWhere(timeline, { types: ["TimeoutNow"] })) {
    const { message, node } = timeline.step(number);
    const what = describeTakeover(takeoverRequestAt(timeline, number)?.purpose, node);
    if ("from" in message) yield singleEvent("handovers", number, `Leader ${message.from} ${what}`);
  }
}

/** The later phases of a campaign are not listed. */
function* eventsOfRoleChanges(timeline: Timeline): Generator<OrderedEvent> {
  for (const { from, node, step, to } of roleChangesOf(timeline)) {
    if (from === to || to === "leader") continue;
    if (from === "follower") yield singleEvent("elections", step, `Node ${node} asks for votes`);
    if (from === "leader") yield singleEvent("elections", step, `Node ${node} steps down`);
  }
}

/** A candidate that times out begins again, and a repeated pre-vote changes neither its role nor its term. */
function* eventsOfRepeatedCampaigns(timeline: Timeline): Generator<OrderedEvent> {
  const { node, role, term } = timeline.columns;
  /** The position of each node's previous step. */
  const previous = new Map<number, number>();
  for (let i = 0; i < timeline.length; i++) {
    const before = previous.get(node[i]);
    previous.set(node[i], i);
    if (before === undefined || !CAMPAIGNING.includes(role[before]) || !CAMPAIGNING.includes(role[i])) continue;
    // A candidate's term rises when it campaigns again, but also when it has won its pre-vote.
    const isAgain = role[i] === PRE_CANDIDATE
      ? asksForVotes(timeline, i + 1)
      : role[before] !== PRE_CANDIDATE && term[i] > term[before];
    if (isAgain) yield singleEvent("elections", i + 1, `Node ${nodeAt(timeline, i + 1)} asks for votes again`);
  }
}

const PRE_CANDIDATE = ROLE_NAMES.code("preCandidate");
const CAMPAIGNING: readonly number[] = [PRE_CANDIDATE, ROLE_NAMES.code("candidate")];

function asksForVotes(timeline: Timeline, number: number): boolean {
  return timeline.step(number).deliveries.some(({ message }) => isVoteRequest(message));
}

/** A log that states its losses lists a dropped message among them. */
function* eventsOfDrops(timeline: Timeline): Generator<OrderedEvent> {
  for (const { after, message, node } of dropsIn(timeline)) {
    if (timeline.disruptions !== undefined && isFromPeer(message)) continue;
    const text = `${message.type} ${isFromPeer(message) ? `from ${message.from} to` : "of node"} ${node} is dropped`;
    yield singleEvent("network", Math.max(1, Math.min(after + 1, timeline.length)), text, after + OFFSETS.disruption);
  }
}

/** A leader without a recording is listed at the first step in which another node follows it. */
function* eventsOfLeaders(timeline: Timeline): Generator<OrderedEvent> {
  const { inferred, leaderships } = leadersOf(timeline);
  const elected = leaderships.map(({ from, node, run, term }) => ({ node, term, step: from ?? run.first }));
  const followed = inferred.map(({ followed, node, term }) => ({ node, term, step: followed.first }));
  for (const { node, step, term } of [...elected, ...followed]) {
    if (step > 0) yield singleEvent("elections", step, `Node ${node} leads term ${term}`);
  }
}

function describeTakeover(purpose: TakeoverRequest["purpose"] | undefined, node: NodeId): string {
  if (purpose === "transfer") return `transfers leadership to node ${node}`;
  return purpose === "nomination" ? `lost its quorum and nominates node ${node}` : `asks node ${node} to take over`;
}

function* eventsOfFlags(timeline: Timeline): Generator<OrderedEvent> {
  for (const [flag, kind, describe] of FLAGGED_EVENTS) {
    for (const number of stepsWhere(timeline, { flags: flag })) {
      if (kind === "members" && !changesMembers(timeline, number)) continue;
      yield singleEvent(kind, number, describe(nodeAt(timeline, number)));
    }
  }
}

const FLAGGED_EVENTS: readonly (readonly [flag: number, kind: EventKind, describe: (node: NodeId) => string])[] = [
  [STEP_FLAGS.fault, "refusals", (node) => `Node ${node} refuses an input`],
  [STEP_FLAGS.rejected, "refusals", (node) => `Node ${node} rejects a request`],
  [STEP_FLAGS.configuration, "members", (node) => `Members change on node ${node}`],
  [STEP_FLAGS.snapshot, "snapshots", (node) => `Snapshot on node ${node}`],
];

/** A leader overwrites a follower's entries with the first append that changes its log, so later ones need no replay. */
function* eventsOfOverwrites(timeline: Timeline): Generator<OrderedEvent> {
  const settledTerms = new Map<NodeId, number>();
  for (const number of stepsWhere(timeline, { types: ["Append"] })) {
    const node = nodeAt(timeline, number);
    const term = timeline.columns.term[number - 1];
    if (settledTerms.get(node) === term) continue;
    const before = timeline.before(number).log;
    const after = timeline.after(number).log;
    if (before === after) continue;
    settledTerms.set(node, term);
    const index = firstReplaced(before, after);
    if (index === 0) continue;
    const entries = before.slice(index, before.lastIndex);
    yield singleEvent(
      "entries",
      number,
      `Node ${node} overwrites ${entries.length === 1 ? "entry" : "entries"} ${positions(entries)}`,
    );
  }
}

/** Whether the step changes the membership, and not only an address. */
function changesMembers(timeline: Timeline, number: number): boolean {
  const [before, after] = [timeline.before(number), timeline.after(number)].map(({ configuration }) => configuration);
  return describeConfiguration(before) !== describeConfiguration(after);
}
