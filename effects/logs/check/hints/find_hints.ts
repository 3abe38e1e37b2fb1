// Suggests why a group has no leader or makes no progress. `fuzz` passes the end of a failed run to the same finders.
//
// Lost messages, partitions and a log that stops in mid-flight are all normal. So a hint needs a pattern that repeats,
// and most hints also need it to last until the end of the log. A failed test lowers the thresholds.
import type { NodeId } from "../../../../core/entry.ts";
import { FORMATS } from "../../events/format_traits.ts";
import {
  type Events,
  type Hint,
  isUnreadable,
  type LogEvent,
  type LogGroup,
  peerMessageOf,
} from "../../events/log_event.ts";
import { addReign, type Reign } from "./campaigns.ts";
import { findCommitHints } from "./follower_commit.ts";
import { electionFinder } from "./elections.ts";
import { findFrequentElections } from "./frequent_elections.ts";
import { findHandlerHints } from "./handlers.ts";
import type { NumberedGroup } from "./hint.ts";
import type { FoundHint, HintKind } from "./hint_facts.ts";
import { hintOf, isHandlerHint } from "./kinds.ts";
import { leaderChangeFinders } from "./leader_changes.ts";
import { replicationFinders } from "./replication.ts";
import { findComplaints, findFailedRepairs } from "./self_reports.ts";
import { findLostDataHints } from "./lost_data.ts";

const MAX_HINTS = 4;

const CAUSES_OF_ELECTIONS: readonly HintKind[] = ["campaigns-despite-heartbeats", "no-heartbeats", "leader-campaigns"];

/** What a first pass finds out about a group. */
interface Outline {
  /** The nodes that have lines of their own. */
  readonly logged: ReadonlySet<NodeId>;
  readonly reigns: readonly Reign[];
  /** Whether it has nothing but deliveries and states, like a native log. */
  readonly isPlain: boolean;
}

/** Returns the hints for one group, most important first. */
export function findHints(group: LogGroup): readonly Hint[] {
  const isDriven = group.facts !== undefined;
  const setting = { isDriven, isSimulated: isDriven || group.test !== null, hasAllSends: false };
  return findFacts(group).slice(0, MAX_HINTS).map((found) => {
    const hint = hintOf(found, setting, group);
    const notes = new Map(hint.evidence.map(({ line, note }) => [lineAt(group, line), note]));
    return { ...hint, evidence: [...notes].map(([line, note]) => ({ line, note })) };
  });
}

function lineAt({ events }: LogGroup, position: number): number {
  return position === 0 ? 0 : events.get(position - 1).line;
}

/** The facts of the hints. Their quotes have positions instead of lines. */
export function findFacts(group: LogGroup): readonly FoundHint[] {
  // The lines of merged files are not in event order, so the finders get positions, from 1, as line numbers.
  const events = group.events.map(({ at, happened, node }, i): LogEvent => ({ node, at, line: i + 1, happened }));
  const outline = outlineOf(events);
  const numbered = numberedGroupOf(group, events, outline);

  const selfReported = outline.isPlain ? [] : findSelfReports(numbered);
  // The other finders argue from missing messages.
  const isComplete = (outline.isPlain || !events.some(isUnreadable)) && showsAbsence(group);
  const hints = isComplete ? [...selfReported, ...findStalls(numbered, outline)] : selfReported;

  // Restarts leave the same trace, so it counts only where it explains a stalled commit, or nothing else does.
  if (isComplete && hints.every(({ facts }) => facts.kind === "commit-stalled")) {
    hints.unshift(...findCommitHints(numbered));
  }
  // The stall that follows from a handler's wrong answer would suggest another cause.
  const ofHandlers = hints.filter(({ facts }) => isHandlerHint(facts));
  return ofHandlers.length > 0 ? ofHandlers : hints;
}

/** `events` are those of `group`, with positions as their lines. */
function numberedGroupOf(group: LogGroup, events: Events, { logged }: Outline): NumberedGroup {
  // A node without lines of its own may get messages that the log does not show, as when the log is one node's.
  const unlogged = group.lossless ? [] : group.nodes.filter((node) => !logged.has(node));
  /** Undefined if the log does not state such facts. */
  const happens = (kind: "compaction" | "crash", node: NodeId, after: number, before: number): boolean | undefined =>
    group.facts?.some((fact) =>
      fact.kind === kind && fact.node === node && fact.line > lineAt(group, after) && fact.line < lineAt(group, before)
    );
  return {
    ...group,
    events,
    played: new Set([...group.played, ...unlogged]),
    mayRestart: (node, after, before) => happens("crash", node, after, before) ?? true,
    compacts: (node, after, before) => happens("compaction", node, after, before) ?? false,
  };
}

function findSelfReports(group: NumberedGroup): FoundHint[] {
  return [...findLostDataHints(group), ...findComplaints(group), ...findFailedRepairs(group)];
}

/** Finds wrong answers of handlers, then needless leader changes, failed elections and stalled replication. */
function findStalls(group: NumberedGroup, { isPlain, reigns }: Outline): readonly FoundHint[] {
  const ofHandlers = isPlain ? [] : findHandlerHints(group);
  const finders = [...leaderChangeFinders(group, reigns), electionFinder(group), ...replicationFinders(group, reigns)];
  group.events.forEach((event) => {
    if (isHostInput(event)) return;
    for (const finder of finders) finder.take(event);
  });
  const found = finders.flatMap((finder) => finder.finish());
  return [...ofHandlers, ...withFrequentElections(group, reigns, found)];
}

/** Adds the hint about frequent elections, unless the messages show their cause. */
function withFrequentElections(
  group: NumberedGroup,
  reigns: readonly Reign[],
  found: readonly FoundHint[],
): readonly FoundHint[] {
  // A heartbeat always resets the timer of raftfold's own reducer, so there it only seems not to.
  const plausible = found.filter(({ facts }) =>
    group.format !== "raftfold" || facts.kind !== "campaigns-despite-heartbeats"
  );
  if (plausible.some(({ facts }) => CAUSES_OF_ELECTIONS.includes(facts.kind))) return found;
  const frequent = findFrequentElections(group, reigns);
  return frequent.length === 0 ? found : [...frequent, ...plausible];
}

function outlineOf(events: Events): Outline {
  const logged = new Set<NodeId>();
  const reigns: Reign[] = [];
  let isPlain = true;
  events.forEach((event) => {
    const { happened, node } = event;
    // A header states every voter, also those whose logs are not given.
    if (happened.kind !== "state") logged.add(node);
    if (!isHostInput(event)) addReign(reigns, event);
    isPlain &&= happened.kind === "message" ? happened.reply === undefined : happened.kind === "state";
  });
  return { logged, reigns, isPlain };
}

/** Whether the event is a tick or a host's report. They are half of a recorded log, and no finder reads them. */
function isHostInput({ happened }: LogEvent): boolean {
  if (happened.kind !== "message") return false;
  const { type } = happened.message;
  return type === "Tick" || type === "Persisted" || type === "Applied";
}

/** Whether a log without unreadable lines can show that a message is missing. Most hints argue from one. */
function showsAbsence({ events, format, gap, lossless }: LogGroup): boolean {
  if (lossless || !FORMATS[format].hasWholeCalls) return true;
  // Without times or complete causes, merging cannot restore the order of the nodes' messages.
  const isUnordered = gap !== null &&
    events.some(({ at, line }, i) => at === null && i > 0 && line < events.get(i - 1).line);
  // Every handler of an RPC returns a response, so a log without any has left them out.
  return !isUnordered &&
    events.some((event) => event.happened.kind === "remark" || peerMessageOf(event)?.type.endsWith("Response"));
}
