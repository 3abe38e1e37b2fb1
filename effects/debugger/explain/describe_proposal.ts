// Explains the content and the outcome of a proposal, starting from any step that received it.
import { capital } from "../../base/words.ts";
import { describeObjection, describeRejection } from "../../describe/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import { describeRoute, HOST_NOT_NOTIFIED, narrateLost, narrateSubmitter } from "./describe_delivery.ts";
import { describeEntry, type DescribeOptions } from "./describe_entry.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { formatStepTime } from "./format_time.ts";
import { narrateAttempts } from "./attempts.ts";
import { narrateOutcome } from "./entry.ts";
import { indexHistory } from "../timeline/index/entry_history.ts";
import { proposalAt, type ProposalHistory, type ProposalOutcome } from "../timeline/index/requests.ts";

/** The maximum number of entries described per proposal. */
const MAX_LISTED = 3;

/** Reports the content and origin of the proposal in step `number`. Does nothing for other steps. */
export function narrateProposalOrigin(
  timeline: Timeline,
  number: number,
  narrator: Narrator,
  options: DescribeOptions,
): void {
  const proposal = proposalAt(timeline, number);
  if (proposal === null) return;
  const { entries } = proposal;
  narrateSubmitter(proposal, number, narrator);
  const { configuration } = timeline.before(number);
  const what = entries.slice(0, MAX_LISTED).map((entry) => describeEntry(entry, options, configuration));
  const more = entries.length > MAX_LISTED ? `; and ${entries.length - MAX_LISTED} more` : "";
  if (entries.length > 0) narrator.say(1, `The proposal contains ${what.join("; ")}${more}.`);
}

/** Reports the outcome of the proposal in step `number`. Does nothing for other steps. */
export function narrateProposalOutcome(timeline: Timeline, number: number, narrator: Narrator): void {
  const proposal = proposalAt(timeline, number);
  if (proposal === null) return;
  const { ends, entries: [entry], first } = proposal;
  narrator.say(1, "Outcome of the proposal:");
  for (const end of ends) narrateRouteOutcome(timeline, proposal, end, narrator.deeper(1));
  if (entry === undefined) return;
  const place = ends.find(({ appended }) => appended !== null)?.appended ?? null;
  const id = place === null ? null : { index: place.first, term: place.term };
  narrateAttempts(timeline, entry, { firstStep: first, id }, narrator.deeper(1));
}

function narrateRouteOutcome(
  timeline: Timeline,
  proposal: ProposalHistory,
  end: ProposalOutcome,
  narrator: Narrator,
): void {
  const { appended, hops, lost, node, refused, rejected, step } = end;
  if (appended !== null) return narrateAppended(timeline, proposal, end, narrator);
  if (lost !== null) return narrateLost(timeline, hops, lost, narrator);
  const subject = hops.length === 0 ? `node ${node}` : `${describeRoute(hops, "node")}, which`;
  const notification = hops.length > 0 ? HOST_NOT_NOTIFIED : "Its host is notified immediately and may retry.";
  const why = rejected !== null
    ? `rejected it in step ${step}, because ${describeRejection(rejected)}. ${notification}`
    : refused !== null
    ? `refused it in step ${step}: ${describeObjection(refused)}.`
    : `ignored it in step ${step}.`;
  narrator.say(1, capital(`${subject} ${why}`), [step]);
}

function narrateAppended(
  timeline: Timeline,
  proposal: ProposalHistory,
  end: ProposalOutcome,
  narrator: Narrator,
): void {
  const { again, appended, hops, node, rejected, step } = end;
  if (appended === null) return;
  const { first, term } = appended;
  const subject = hops.length === 0 ? `leader ${node}` : `${describeRoute(hops)}, which`;
  const count = proposal.entries.length;
  const where = count === 1 ? `entry ${first}` : `entries ${first} to ${first + count - 1}`;
  const reason = again ? ", since the message was duplicated" : "";
  const when = `in step ${step}${formatStepTime(timeline, step)}`;
  narrator.say(1, capital(`${subject} appended it ${when} as ${where} of term ${term}${reason}.`), [step]);
  if (rejected !== null) {
    const why = describeRejection(rejected);
    narrator.say(2, `Its configuration change was rejected: ${why}. An empty entry was appended instead.`);
  }
  const all = indexHistory(timeline, first);
  const entry = all.entries.find((history) => history.entry.term === term);
  if (entry === undefined) return;
  if (count > 1) narrator.say(2, `Entry ${first} (use --index for the others):`);
  narrateOutcome(timeline, { all, entry, origin: { proposal, end } }, narrator.deeper(count > 1 ? 2 : 1));
}
