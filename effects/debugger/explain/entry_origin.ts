// Explains the origin of a log entry: who proposed, forwarded and appended it, and whether the request was retried.
import type { Entry, EntryId } from "../../../core/entry.ts";
import { describeRejection, position } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { narrateAttempts } from "./attempts.ts";
import { describeEntry, type DescribeOptions } from "./describe_entry.ts";
import type { EntryHistory } from "../timeline/index/entry_history.ts";
import { proposalAt, type ProposalHistory, type ProposalOutcome } from "../timeline/index/requests.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { describeRoute } from "./describe_delivery.ts";
import { formatStepTime } from "./format_time.ts";

/** The proposal that produced an entry. */
export interface EntryOrigin {
  readonly proposal: ProposalHistory;
  /** The proposal's outcome on the leader that appended the entry. */
  readonly end: ProposalOutcome;
}

/** The proposal appended in `step`; null if the leader created the entry itself. */
function findOrigin(timeline: Timeline, step: number): EntryOrigin | null {
  const proposal = proposalAt(timeline, step);
  const end = proposal?.ends.find((candidate) => candidate.step === step);
  return proposal === null || end === undefined ? null : { proposal, end };
}

/** Reports the origin of an entry, and returns its proposal if it had one. */
export function narrateOrigin(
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
  const proposed = proposal.entries[entry.index - end.appended.first];
  if (proposed === undefined) return;
  const what = describeEntry(proposed, options, timeline.before(end.step).configuration);
  narrator.say(1, `It replaces ${what}, which was rejected: ${describeRejection(end.rejected)}.`);
}

/** A forwarded proposal that the network duplicated is appended twice. */
function narrateDuplicates({ end, proposal: { ends } }: EntryOrigin, { index }: EntryId, narrator: Narrator): void {
  for (const other of ends) {
    if (other === end || other.appended === null || end.appended === null) continue;
    const duplicate = position({ index: other.appended.first + index - end.appended.first, term: other.appended.term });
    narrator.say(
      1,
      `The message that forwarded it was duplicated: its content is at ${duplicate} too, since step ${other.step}.`,
      [other.step],
    );
  }
}
