/**
 * Explains whether the node that received a proposal could reply to its client.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import { position } from "../timeline/describe.ts";
import type { EntryCopy, EntryHistory, IndexHistory } from "./entry_history.ts";
import type { ProposalHistory, ProposalOutcome } from "./proposal.ts";
import type { Narrator } from "./sentence.ts";

/** Reports whether the client of `proposal`, which was appended as `entry`, could get a reply. */
export function narrateClientReply(
  timeline: Timeline,
  { proposal, end }: { readonly proposal: ProposalHistory; readonly end: ProposalOutcome },
  { all, entry }: { readonly all: IndexHistory; readonly entry: EntryHistory },
  narrator: Narrator,
): void {
  const { asked, node, ticket } = proposal;
  if (asked === null) return;
  if (entry.entry.type === "empty" && end.rejected !== null) return narrateRejected(proposal, end, narrator);
  const { run } = timeline.step(asked);
  const applied = appliedStep(timeline, entry, node, run);
  const whose = `The host of node ${node}`;
  const forwarded = end.hops.length > 0;
  if (applied !== null) {
    const at = position(entry.entry);
    const how = forwarded
      ? `its node reported ${at} as applied in step ${applied}. ${NO_TICKET}: the host recognizes the entry by its content`
      : `ticket ${ticket} was assigned to entry ${at}, which its node reported as applied in step ${applied}`;
    return narrator.say(1, `${whose} could answer its client: ${how}.`, [applied]);
  }
  const other = appliedInstead(timeline, all, entry, { node, run });
  if (other !== null) {
    const learned = forwarded
      ? `${whose} is not notified that the entry was discarded. ${NO_TICKET}, so the request times out.`
      : `${whose} could report the failure to its client: its node applied entry ${other.what} instead, in step ${other.step}.`;
    return narrator.say(1, learned, forwarded ? [] : [other.step]);
  }
  const covered = all.covered.find((one) => one.node === node && timeline.step(one.step).run === run);
  if (covered !== undefined) {
    return narrator.say(
      1,
      `${whose} does not know the outcome: a snapshot covered the index in step ${covered.step}.`,
      [covered.step],
    );
  }
  const stopped = endOfRun(timeline, node, run);
  if (stopped !== null) {
    return narrator.say(1, `${whose} stopped after step ${stopped}, before it could answer its client.`, [stopped]);
  }
  narrator.say(
    1,
    `${whose} could not answer its client in these recordings: its node did not report the entry as applied.`,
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
  own: EntryHistory,
  { node, run }: Pick<TimelineRun, "node" | "run">,
): { readonly what: string; readonly step: number } | null {
  for (const other of entries) {
    const step = other === own ? null : appliedStep(timeline, other, node, run);
    if (step !== null) return { what: position(other.entry), step };
  }
  return null;
}

/** The last step of a run that is known to have ended; null if the node may still be running. */
function endOfRun({ runs }: Timeline, node: NodeId, run: number): number | null {
  const mine = runs.filter((one) => one.node === node && one.first > 0);
  const last = mine.findLast((one) => one.run === run);
  if (last === undefined) return null;
  const isOver = last.end === "closed" || mine.some((one) => one.run !== run && one.first > last.last);
  return isOver ? last.last : null;
}
