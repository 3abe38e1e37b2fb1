// Handler hints about requests that misreport their sender's own log (see `handlers.ts`): entries with wrong indexes, a
// candidate's last entry that it cannot have, and a previous term that contradicts the leader's other appends.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Observation, Report, RunOverview } from "./run_overview.ts";
import type { Append, PeerMessage, RequestVote } from "../../../../core/message.ts";
import { isFromLeader } from "../../../../core/message_origin.ts";
import { HeldEntries } from "../../events/held_entries.ts";
import { type LogEvent, type LogGroup, messageOf } from "../../events/log_event.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";

/** Turns the gaps that the reader has noted for appends with wrong indexes into hints. */
export function checkEntryIndexes({ events }: LogGroup, report: Report): void {
  const repeated = events.find(hasRepeatedIndex);
  if (repeated !== undefined) {
    const leader = messageOf(repeated)?.from;
    const hasFollowed = events.some((event) =>
      event.line < repeated.line && event.node === leader && entryCountOf(event) > 0
    );
    const dependsOnLength = events.some((event) => entryCountOf(event) === 1) &&
      !events.some((event) => entryCountOf(event) > 1 && !hasRepeatedIndex(event));
    const facts = { kind: "index-repeated", hasFollowed, dependsOnLength } as const;
    report({ facts, quotes: [[repeated.line, "the append"]], key: repeated.line });
  }

  const misplaced = events.filter(({ happened }) => happened.kind === "gap" && happened.gap === "misplacedEntries");
  if (misplaced.length === 0) return;
  // A correct handler that trims its request before it is logged misplaces the entries of only some appends.
  const appends = events.filter((event) => entryCountOf(event) > 0);
  if (2 * misplaced.length <= appends.length) return;
  const { line } = misplaced.get(0);
  const facts = { kind: "misplaced-entries", misplaced: misplaced.length, appends: appends.length } as const;
  report({ facts, quotes: [[line, "the first one"]], key: line });
}

function hasRepeatedIndex({ happened }: LogEvent): boolean {
  return happened.kind === "gap" && happened.gap === "repeatedEntries";
}

function entryCountOf(event: LogEvent): number {
  const message = messageOf(event);
  return message?.type === "Append" ? message.entries.length : 0;
}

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
interface Reign {
  /** The lowest index that an entry of its own can have. */
  firstOwnIndex: number;
  /** The first line on which it leads, or 0. */
  line: number;
}

/** Checks the positions that leaders and candidates report for their own logs. */
export function checkPositions(run: RunOverview, report: Report): void {
  const logs = readShownLogs(run);
  /** By `node term`. */
  const reigns = new Map<string, Reign>();
  for (const event of run.group.events) {
    const message = messageOf(event);
    if (message === null) continue;
    const { line } = event;
    const reign = entryOf(reigns, `${message.from} ${message.term}`, () => ({ firstOwnIndex: Infinity, line: 0 }));
    if (isFromLeader(message)) reign.line ||= line;
    reign.firstOwnIndex = Math.min(reign.firstOwnIndex, firstOwnIndexIn(message));

    let observation: Observation | null = null;
    if (message.type === "Append") {
      observation = findWrongPrevTerm(message, line, logs);
    } else if (message.type === "RequestVote" && isCheckable(message, run)) {
      observation = findReusedTerm(message, line, reigns, run) ?? findWrongLastEntry(message, line, logs, run);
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
    const { from, term, to } = message;
    const addToLeaderLog = (entry: EntryId): void => {
      if (entry.term <= 0) return;
      const shown = { term: entry.term, line: event.line, isFromCampaign: message.type === "RequestVote" };
      entryOf(entryOf(ofLeaders, term, () => new Map()), entry.index, () => shown);
    };

    if (message.type === "InstallSnapshot") received.add(to, message.snapshot);
    if (message.type === "RequestVote" && run.leaders.get(term) === from) addToLeaderLog(message.last);
    if (message.type !== "Append") continue;
    if (message.prev.term === 0 || run.isInitial(message.prev)) knownFromStart.add(to).add(from);
    for (const entry of message.entries) {
      addToLeaderLog(entry);
      received.add(to, entry);
    }
  }
  return { ofLeaders, received, knownFromStart };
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
  reigns: ReadonlyMap<string, Reign>,
  { group }: RunOverview,
): Observation | null {
  const reign = last.term >= term ? reigns.get(`${node} ${last.term}`) : undefined;
  if (reign === undefined || reign.line === 0 || last.index < reign.firstOwnIndex) return null;
  const mayHaveRestarted = group.mayRestart(node, reign.line, line);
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
    quotes: [[reign.line, `it leads term ${last.term}`], [line, `it campaigns in term ${term}`]],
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
