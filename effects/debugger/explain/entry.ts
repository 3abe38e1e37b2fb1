// Explains the life of a log entry: proposal, replication, commit and apply.
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { describeRejection, position } from "../../describe/describe.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import { narrateAttempts } from "./attempts.ts";
import { narrateApplied, narrateCommit } from "./commitment.ts";
import { DESCRIBE_OPTIONS, describeEntry, type DescribeOptions } from "./describe_entry.ts";
import { type EntryCopy, type EntryHistory, type IndexHistory, indexHistory } from "../timeline/index/entry_history.ts";
import { proposalAt, type ProposalHistory, type ProposalOutcome } from "../timeline/index/requests.ts";
import { narrateReplication } from "./replication.ts";
import { Narrator, type Sentence } from "../../describe/sentence.ts";
import { isOver, lastRunPart } from "../timeline/index/runs.ts";
import { describeRoute } from "./describe_delivery.ts";
import { formatStepTime } from "./format_time.ts";

/** Explains every entry that any node held at `index`: its origin, replication, commit and application. */
export function explainIndex(timeline: Timeline, index: number, given: DescribeOptions = {}): readonly Sentence[] {
  const options = decodeOrThrow(given, DESCRIBE_OPTIONS);
  const history = indexHistory(timeline, index);
  const narrator = new Narrator();
  if (history.entries.length === 0) narrateMissingIndex(timeline, index, history, narrator);
  for (const entry of history.entries) narrateEntry(timeline, entry, history, { options, narrator });
  for (const { node, step } of history.covered) {
    narrator.say(
      0,
      `Node ${node} never held it: it installed a snapshot that covers index ${index}, in step ${step}.`,
      [
        step,
      ],
    );
  }
  return narrator.sentences;
}

/** Whether any node held an entry at `index`, or a snapshot that covers it. */
export function knowsIndex(timeline: Timeline, index: number): boolean {
  const reaches = ({ log }: Node): boolean => log.last.index >= index;
  const ends = [...timeline.state(0).values(), ...timeline.state(timeline.length).values()];
  if (ends.some(reaches)) return true;
  const { covered, entries } = indexHistory(timeline, index);
  return entries.length + covered.length > 0;
}

function narrateMissingIndex(timeline: Timeline, index: number, { covered }: IndexHistory, narrator: Narrator): void {
  if (covered.length > 0) return;
  const ends = [...timeline.state(timeline.length)].map(([node, { log }]) => `node ${node} to ${position(log.last)}`);
  const wasCompacted = [...timeline.state(0).values()].some(({ log }) => log.snapshot.index >= index);
  const text = wasCompacted
    ? `No node holds index ${index} in these recordings: it was compacted before they begin, so it was committed.`
    : `No recorded node held an entry at index ${index}. The logs end as follows: ${ends.join(", ")}.`;
  narrator.say(0, text);
}

function narrateEntry(
  timeline: Timeline,
  entry: EntryHistory,
  all: IndexHistory,
  { options, narrator }: { readonly options: DescribeOptions; readonly narrator: Narrator },
): void {
  const { index, term } = entry.entry;
  const before = entry.appended === null ? undefined : timeline.before(entry.appended.step).configuration;
  narrator.say(0, `Entry ${index} of term ${term}: ${describeEntry(entry.entry, options, before)}.`);
  const origin = narrateOrigin(timeline, entry, narrator, options);
  narrateOutcome(timeline, { all, entry, origin }, narrator);
}

interface TracedEntry {
  readonly entry: EntryHistory;
  /** All entries at the same index. */
  readonly all: IndexHistory;
  /** Null if the entry has no recorded proposal. */
  readonly origin: EntryOrigin | null;
}

/** Reports an entry's replication, commit and application, and the reply to its client. */
export function narrateOutcome(
  timeline: Timeline,
  { all, entry, origin }: TracedEntry,
  narrator: Narrator,
): void {
  narrateReplication(timeline, entry, narrator);
  narrateCommit(timeline, entry, all, narrator);
  narrateApplied(timeline, entry, narrator);
  if (origin !== null) narrateClientReply(timeline, origin, { all, entry }, narrator);
}

// ---- Origin ----
// Explains the origin of an entry: who proposed, forwarded and appended it, and whether the request was retried.

/** The proposal that produced an entry. */
interface EntryOrigin {
  readonly proposal: ProposalHistory;
  /** The proposal's outcome on the leader that appended the entry. */
  readonly end: ProposalOutcome;
}

/** The proposal appended in `step`; null if the leader created the entry itself. */
function findOrigin(timeline: Timeline, step: number): EntryOrigin | null {
  const proposal = proposalAt(timeline, step);
  const end = proposal?.ends.find((one) => one.step === step);
  return proposal === null || end === undefined ? null : { proposal, end };
}

/** Reports the origin of an entry, and returns its proposal if it had one. */
function narrateOrigin(
  timeline: Timeline,
  { appended, entry }: EntryHistory,
  narrator: Narrator,
  options: DescribeOptions,
): EntryOrigin | null {
  if (appended === null) {
    narrator.say(1, "The step in which the leader appended the entry is not recorded.");
    return null;
  }
  const { leader, step } = appended;
  const origin = findOrigin(timeline, step);
  const at = `in step ${step}${formatStepTime(timeline, step)}`;
  if (origin === null) {
    const how = timeline.step(step).message.type === "RequestVoteResponse" || entry.type === "normal"
      ? `Leader ${leader} appended it as the no-op entry of term ${entry.term} ${at}: a leader commits an entry of its own term first.`
      : `Leader ${leader} created the entry itself ${at}.`;
    narrator.say(1, how, [step]);
    return null;
  }
  const { end, proposal } = origin;
  const batch = describeBatch(origin);
  if (end.hops.length === 0) {
    narrator.say(1, `The host of leader ${leader} proposed it ${at}, with ticket ${proposal.ticket}${batch}.`, [step]);
  } else {
    const asked = proposal.asked === null ? "" : ` in step ${proposal.asked}, with ticket ${proposal.ticket}`;
    const route = describeRoute(end.hops);
    narrator.say(
      1,
      `The host of node ${proposal.node} proposed it${asked}${batch}; ${route}, which appended it ${at}.`,
      [proposal.asked, step],
    );
  }
  narrateReplaced(timeline, origin, entry, narrator, options);
  narrateDuplicates(origin, entry, narrator);
  narrateAttempts(timeline, entry, { firstStep: proposal.first, id: entry }, narrator);
  return origin;
}

function describeBatch({ end: { appended }, proposal: { entries } }: EntryOrigin): string {
  if (entries.length < 2 || appended === null) return "";
  return `, as one of ${entries.length} entries, ${appended.first} to ${appended.first + entries.length - 1}`;
}

/** A rejected configuration change leaves an empty entry in the log. */
function narrateReplaced(
  timeline: Timeline,
  { end, proposal }: EntryOrigin,
  entry: Entry,
  narrator: Narrator,
  options: DescribeOptions,
): void {
  if (entry.type !== "empty" || end.appended === null || end.rejected === null) return;
  const asked = proposal.entries[entry.index - end.appended.first];
  if (asked === undefined) return;
  const what = describeEntry(asked, options, timeline.before(end.step).configuration);
  narrator.say(1, `It replaces ${what}, which was rejected: ${describeRejection(end.rejected)}.`);
}

/** A forwarded proposal that the network duplicated is appended twice. */
function narrateDuplicates({ end, proposal: { ends } }: EntryOrigin, { index }: EntryId, narrator: Narrator): void {
  for (const other of ends) {
    if (other === end || other.appended === null || end.appended === null) continue;
    const twin = { index: other.appended.first + index - end.appended.first, term: other.appended.term };
    const twinPosition = position(twin);
    narrator.say(
      1,
      `The message that forwarded it was duplicated: its content is at ${twinPosition} too, since step ${other.step}.`,
      [other.step],
    );
  }
}

// ---- Client reply ----
// Explains whether the node that received a proposal could reply to its client.

/** Reports whether the client of `proposal`, which was appended as `entry`, could get a reply. */
function narrateClientReply(
  timeline: Timeline,
  { proposal, end }: EntryOrigin,
  { all, entry }: Omit<TracedEntry, "origin">,
  narrator: Narrator,
): void {
  const { asked, node, ticket } = proposal;
  if (asked === null) return;
  if (entry.entry.type === "empty" && end.rejected !== null) return narrateRejected(proposal, end, narrator);
  const { run } = timeline.step(asked);
  const applied = appliedStep(timeline, entry, node, run);
  const host = `The host of node ${node}`;
  const forwarded = end.hops.length > 0;
  if (applied !== null) {
    const at = position(entry.entry);
    const how = forwarded
      ? `its node reported ${at} as applied in step ${applied}. ${NO_TICKET}: the host recognizes the entry by its content`
      : `ticket ${ticket} was assigned to entry ${at}, which its node reported as applied in step ${applied}`;
    return narrator.say(1, `${host} could answer its client: ${how}.`, [applied]);
  }
  const other = appliedInstead(timeline, all, entry, { node, run });
  if (other !== null) {
    const learned = forwarded
      ? `${host} is not notified that the entry was discarded. ${NO_TICKET}, so the request times out.`
      : `${host} could report the failure to its client: its node applied entry ${other.what} instead, in step ${other.step}.`;
    return narrator.say(1, learned, forwarded ? [] : [other.step]);
  }
  const covered = all.covered.find((one) => one.node === node && timeline.step(one.step).run === run);
  if (covered !== undefined) {
    return narrator.say(
      1,
      `${host} does not know the outcome: a snapshot covered the index in step ${covered.step}.`,
      [covered.step],
    );
  }
  const part = lastRunPart(timeline, asked);
  if (isOver(timeline, part)) {
    return narrator.say(1, `${host} stopped after step ${part.last}, before it could answer its client.`, [part.last]);
  }
  narrator.say(
    1,
    `${host} could not answer its client in these recordings: its node did not report the entry as applied.`,
  );
}

/** A rejected configuration change is replaced by an empty entry. */
function narrateRejected({ node, ticket }: ProposalHistory, { hops, step }: ProposalOutcome, narrator: Narrator): void {
  const how = hops.length === 0
    ? `was notified in step ${step} (ticket ${ticket}) that its configuration change was rejected.`
    : `is not notified that its configuration change was rejected. ${NO_TICKET}, so the request times out.`;
  narrator.say(1, `The host of node ${node} ${how}`, [step]);
}

const NO_TICKET = "Forwarded proposals carry no ticket";

/** The step in which `node` reported the entry as applied during `run`, or null. */
function appliedStep(timeline: Timeline, { copies }: EntryHistory, node: NodeId, run: number): number | null {
  const isHere = (copy: EntryCopy): copy is EntryCopy & { applied: number } =>
    copy.node === node && copy.applied !== null && copy.applied > 0 && timeline.step(copy.applied).run === run;
  return copies.find(isHere)?.applied ?? null;
}

/** The different entry that `node` applied at the same index, or null. */
function appliedInstead(
  timeline: Timeline,
  { entries }: IndexHistory,
  history: EntryHistory,
  { node, run }: Pick<TimelineRun, "node" | "run">,
): { readonly what: string; readonly step: number } | null {
  for (const other of entries) {
    const step = other === history ? null : appliedStep(timeline, other, node, run);
    if (step !== null) return { what: position(other.entry), step };
  }
  return null;
}
