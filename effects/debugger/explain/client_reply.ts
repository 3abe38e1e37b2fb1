// Explains whether the host that proposed an entry could answer its client. The host knows a proposal by its "ticket", a
// number that it passes to the reducer, and answers once its node has applied the entry.
import type { NodeId } from "../../../core/entry.ts";
import { position } from "../../describe/describe.ts";
import type { Timeline, TimelineRun } from "../timeline/timeline.ts";
import type { EntryHistory, IndexHistory } from "../timeline/index/entry_history.ts";
import type { EntryCopy } from "../timeline/index/entry_copy.ts";
import type { ProposalHistory, ProposalOutcome } from "../timeline/index/requests.ts";
import type { Narrator } from "../../describe/sentence.ts";
import { isOver, lastRunPart } from "../timeline/index/runs.ts";
import type { EntryOrigin } from "./entry_origin.ts";

/** Reports whether the client of `proposal`, which was appended as `entry`, could get a reply. */
export function narrateClientReply(
  timeline: Timeline,
  { proposal, end }: EntryOrigin,
  { all, entry }: { readonly all: IndexHistory; readonly entry: EntryHistory },
  narrator: Narrator,
): void {
  const { asked: proposedIn, node, ticket } = proposal;
  if (proposedIn === null) return;
  if (entry.entry.type === "empty" && end.rejected !== null) return narrateRejected(proposal, end, narrator);
  const client = { node, run: timeline.step(proposedIn).run, ticket, proposedIn, isForwarded: end.hops.length > 0 };
  const [predicate, steps] = describeSuccess(timeline, entry, client) ??
    describeFailure(timeline, all, entry, client) ??
    describeNoAnswer(timeline, all, client);
  narrator.say(1, `The host of node ${node} ${predicate}`, steps);
}

/** Where the client's request was submitted. */
interface Client extends Pick<TimelineRun, "node" | "run">, Pick<ProposalHistory, "ticket"> {
  readonly proposedIn: number;
  readonly isForwarded: boolean;
}

/** The rest of a sentence about the host, and the steps that it cites. */
type Statement = readonly [predicate: string, steps?: readonly number[]];

function describeSuccess(
  timeline: Timeline,
  entry: EntryHistory,
  { isForwarded, node, run, ticket }: Client,
): Statement | null {
  const applied = appliedStep(timeline, entry, node, run);
  if (applied === null) return null;
  const at = position(entry.entry);
  const how = isForwarded
    ? `its node reported ${at} as applied in step ${applied}. ${NO_TICKET}: the host recognizes the entry by its content`
    : `ticket ${ticket} was assigned to entry ${at}, which its node reported as applied in step ${applied}`;
  return [`could answer its client: ${how}.`, [applied]];
}

function describeFailure(timeline: Timeline, all: IndexHistory, entry: EntryHistory, client: Client): Statement | null {
  const other = appliedInstead(timeline, all, entry, client);
  if (other === null) return null;
  if (client.isForwarded) {
    return [`is not notified that the entry was discarded. ${NO_TICKET}, so the request times out.`, []];
  }
  const { step, what } = other;
  return [`could report the failure to its client: its node applied entry ${what} instead, in step ${step}.`, [step]];
}

function describeNoAnswer(timeline: Timeline, all: IndexHistory, { node, proposedIn, run }: Client): Statement {
  const covered = all.covered.find((candidate) => candidate.node === node && timeline.step(candidate.step).run === run);
  if (covered !== undefined) {
    return [`does not know the outcome: a snapshot covered the index in step ${covered.step}.`, [covered.step]];
  }
  const part = lastRunPart(timeline, proposedIn);
  if (isOver(timeline, part)) {
    return [`stopped after step ${part.last}, before it could answer its client.`, [part.last]];
  }
  return ["could not answer its client in these recordings: its node did not report the entry as applied."];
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
