// Decides whether a repeated election begins a new run, for `split_runs.ts`.
//
// A late or duplicated vote looks like a new run that elects the same leader, so the events from that election on
// decide. They are read as if they were a run of their own. That fails if some message needs a cause from the old run.
// It succeeds if they contradict the old run, for example with other data at the same index and term.
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { RunFacts } from "./run_facts.ts";

/** A run that seems new is accepted once this many events have needed nothing from the old one. */
const MIN_INDEPENDENT_EVENTS = 200;

/** Each repeated vote starts a search of its own, so a search may end after this many. That keeps the time linear. */
const MAX_REPEATED_VOTES = 16;

/** What is known before an election that may begin a new run. */
interface Prelude {
  /** The facts of the run so far. */
  readonly run: RunFacts;
  /** The last index of the log with which every node begins. */
  readonly initialIndex: number;
  /** Whether the log says that another run follows, as a new statement of the voters does. */
  readonly isAnnounced: boolean;
}

/** Whether `events`, which begin with the election's first request, are a new run. */
export function startsOver(events: Events, prelude: Prelude): boolean {
  const { initialIndex, run: oldRun } = prelude;
  const newRun = new RunFacts();
  for (let i = 0; i < events.length; i++) {
    if (i >= MIN_INDEPENDENT_EVENTS && isSettled(newRun, prelude)) break;
    const event = events.get(i);
    if (forgetsOnlyOldRun(event, oldRun, newRun)) return true;

    newRun.addApplied(event);
    const message = peerMessageOf(event);
    if (message === null) continue;
    if (newRun.lacksCauseOf(message, initialIndex)) return false;
    if (message.type === "Append" && message.entries.some((entry) => oldRun.hasOtherData(entry))) return true;
    newRun.add(message);
  }
  return seemsNew(newRun, prelude);
}

/** Whether the event contradicts what its node did in the old run, but fits a new run that has elected its leader. */
function forgetsOnlyOldRun(event: LogEvent, oldRun: RunFacts, newRun: RunFacts): boolean {
  // One duplicated vote must not excuse a node that forgets, so two voters besides the candidate must repeat theirs.
  const isReelected = newRun.firstVotes > 2 && newRun.hasWholeElection;
  return isReelected && oldRun.isForgottenIn(event) && !newRun.isForgottenIn(event);
}

/** The verdict if no event decides. An old run that has only just begun cannot be told from a repetition of itself. */
function seemsNew(newRun: RunFacts, { initialIndex, isAnnounced, run: oldRun }: Prelude): boolean {
  if (isAnnounced) return true;
  const hadProgress = oldRun.commit > initialIndex || oldRun.ledTerms.size > 1;
  return newRun.hasWholeElection && (hadProgress || newRun.nodeCount !== oldRun.nodeCount);
}

/** Whether further events are unlikely to change the verdict. */
function isSettled(newRun: RunFacts, prelude: Prelude): boolean {
  return seemsNew(newRun, prelude) || !newRun.hasWholeElection || newRun.repeatedVotes > MAX_REPEATED_VOTES;
}
