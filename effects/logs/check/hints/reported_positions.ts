// Handler hints about requests that misreport their sender's own log (see `handlers.ts`): a candidate's last entry that
// it cannot have, and a previous term that contradicts the leader's other appends.
//
// A first pass collects what all messages show about the logs, and a second pass checks each request against that.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Observation, Report, RunOverview } from "./run_overview.ts";
import type { Append, PeerMessage, RequestVote } from "../../../../core/message.ts";
import { isFromLeader } from "../../../../core/message_origin.ts";
import { HeldEntries } from "../../events/held_entries.ts";
import { messageOf } from "../../events/log_event.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";

/** An entry of a leader's log, and the first line that shows it. */
interface ShownEntry {
  readonly term: number;
  readonly line: number;
  /** Whether that line is the leader's vote request, and not an append. */
  readonly isFromCampaign: boolean;
}

/** What all messages of a group show about the nodes' logs. */
interface ShownLogs {
  /** By the leader's term, and by index. */
  readonly ofLeaders: ReadonlyMap<number, ReadonlyMap<number, ShownEntry>>;
  readonly received: HeldEntries;
  /** The nodes whose logs are known from their first entry on. */
  readonly knownFromStart: ReadonlySet<NodeId>;
}

/** What the messages so far show of one node in one term. */
interface Leadership {
  /** The lowest index that an entry of its own can have. */
  firstOwnIndex: number;
  /** The first line on which it leads, or null if it has not led. */
  line: number | null;
}

/** Checks the positions that leaders and candidates report for their own logs. */
export function checkPositions(run: RunOverview, report: Report): void {
  const logs = readShownLogs(run);
  /** By `node term`. */
  const leaderships = new Map<string, Leadership>();
  for (const event of run.group.events) {
    const message = messageOf(event);
    if (message === null) continue;
    const { line } = event;
    const leadership = entryOf(
      leaderships,
      `${message.from} ${message.term}`,
      () => ({ firstOwnIndex: Infinity, line: null }),
    );
    if (isFromLeader(message)) leadership.line ??= line;
    leadership.firstOwnIndex = Math.min(leadership.firstOwnIndex, firstOwnIndexIn(message));

    let observation: Observation | null = null;
    if (message.type === "Append") {
      observation = findWrongPrevTerm(message, line, logs);
    } else if (message.type === "RequestVote" && isCheckable(message, run)) {
      observation = findReusedTerm(message, line, leaderships, run) ?? findWrongLastEntry(message, line, logs, run);
    }
    if (observation !== null) report(observation);
  }
}

function readShownLogs(run: RunOverview): ShownLogs {
  const ofLeaders = new Map<number, Map<number, ShownEntry>>();
  const received = new HeldEntries();
  const knownFromStart = new Set<NodeId>();
  for (const event of run.group.events) {
    const message = messageOf(event);
    if (message === null) continue;
    for (const { index, term } of leaderEntriesIn(message, run)) {
      const shown = { term, line: event.line, isFromCampaign: message.type === "RequestVote" };
      entryOf(entryOf(ofLeaders, message.term, () => new Map()), index, () => shown);
    }
    if (message.type === "InstallSnapshot") received.add(message.to, message.snapshot);
    if (message.type !== "Append") continue;
    for (const entry of message.entries) received.add(message.to, entry);
    if (message.prev.term === 0 || run.isInitial(message.prev)) knownFromStart.add(message.to).add(message.from);
  }
  return { ofLeaders, received, knownFromStart };
}

/** The entries that the message shows in the log of its term's leader. Entries of term 0 are placeholders. */
function leaderEntriesIn(message: PeerMessage, run: RunOverview): readonly EntryId[] {
  if (message.type === "Append") return message.entries.filter(({ term }) => term > 0);
  const isWinningRequest = message.type === "RequestVote" && run.leaders.get(message.term) === message.from;
  return isWinningRequest && message.last.term > 0 ? [message.last] : [];
}

/** The index at which the message shows that its sender's entries of this term can begin, or `Infinity`. */
function firstOwnIndexIn(message: PeerMessage): number {
  if (message.type === "RequestVote") return message.last.index + 1;
  if (message.type !== "Append") return Infinity;
  return message.entries.find(({ term }) => term === message.term)?.index ?? Infinity;
}

/** If lines may be missing, only a last entry that is at least as new as the campaign itself is suspicious. */
function isCheckable({ last, term }: RequestVote, { firstCampaign, group }: RunOverview): boolean {
  return group.gap === null || (last.term >= term && term > (firstCampaign?.term ?? Infinity));
}

/** If the candidate has written its last entry as a leader, the entry is right, and the term of the campaign is wrong. */
function findReusedTerm(
  { from: node, last, term }: RequestVote,
  line: number,
  leaderships: ReadonlyMap<string, Leadership>,
  { group }: RunOverview,
): Observation | null {
  const leadership = last.term >= term ? leaderships.get(`${node} ${last.term}`) : undefined;
  if (leadership === undefined || leadership.line === null || last.index < leadership.firstOwnIndex) return null;
  const mayHaveRestarted = group.mayRestart(node, leadership.line, line);
  return {
    facts: {
      kind: "term-decreases",
      node,
      known: last.term,
      term,
      mayHaveRestarted,
      isObeyed: false,
      isCampaign: true,
    },
    quotes: [[leadership.line, `it leads term ${last.term}`], [line, `it campaigns in term ${term}`]],
    key: line,
  };
}

function findWrongLastEntry(request: RequestVote, line: number, logs: ShownLogs, run: RunOverview): Observation | null {
  if (mayHoldLastEntry(request, logs, run)) return null;
  const { from: node, last, term } = request;
  return { facts: { kind: "wrong-last-entry", node, term, last }, quotes: [[line, "its request"]], key: line };
}

function mayHoldLastEntry({ from, last, term }: RequestVote, logs: ShownLogs, run: RunOverview): boolean {
  const isFromBeforeLog = last.term < (run.firstCampaign?.term ?? Infinity);
  if (isFromBeforeLog || run.isInitial(last) || logs.received.has(from, last)) return true;
  if (last.term >= term) return false;
  if (!logs.knownFromStart.has(from)) return true;
  // It may have written the entry itself, or have got it from a leader that the log does not show.
  return last.index > 0 && (!run.leaders.has(last.term) || run.supported.get(from)?.has(last.term) === true);
}

function findWrongPrevTerm({ from: node, prev, term }: Append, line: number, logs: ShownLogs): Observation | null {
  const shown = logs.ofLeaders.get(term)?.get(prev.index);
  if (prev.term === 0 || shown === undefined || shown.term === prev.term) return null;
  return {
    facts: { kind: "wrong-prev-term", node, term, prev, entryTerm: shown.term, isFromCampaign: shown.isFromCampaign },
    quotes: [[shown.line, "it shows the entry"], [line, "it gives another term"]],
    key: line,
  };
}
