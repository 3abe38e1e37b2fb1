// Reports this node's condition to the reducer, whose elections depend on it, as an `OwnStatus` event.
import type { LeadershipState } from "../../../../core/leadership/decide.ts";
import type { Connections } from "./connections.ts";
import type { ViewParts } from "./leadership_view.ts";

export interface OwnStatusParts extends ViewParts {
  /** Whether the node must copy the state that an operator has chosen. */
  readonly awaitsChosenState: () => boolean;
  readonly connections: Connections;
}

/** Steps the event, unless the reducer knows all of it already. */
export function reportOwnStatus(parts: OwnStatusParts, state: Pick<LeadershipState, "priority" | "stalled">): void {
  const { applier, connections, disk, engine, leaderWork: { needsLease }, settings } = parts;
  const { status } = engine.node.election;
  const { priority } = state;
  // The node whose state the operator has chosen may lack entries, which only a leader can give it.
  const corrupt = applier.corruption !== null && !parts.awaitsChosenState();
  // To the reducer, a disk that is about to take no more entries, or has lost its directory, is as good as stalled.
  const stalled = state.stalled !== null || disk.isExcused || disk.directory.isLost;
  // Promises delay only early elections, so they are waived only where those can happen.
  const waivesLease = connections.areWatched && !needsLease && !settings.leaseReads;
  const leaseEndsOnDisconnect = connections.canEndLease;
  const connected = status.connected ?? connections.isListening;
  const hasLongTimeout = connections.areWatched && settings.waits.isLong;

  // This runs in every turn, so it allocates nothing unless there is a change.
  const hasSameFields = corrupt === status.corrupt && stalled === status.stalled && priority === status.priority &&
    needsLease === status.needsLease;
  const hasSameFlags = isSameFlag(waivesLease, status.waivesLease) && isSameFlag(connected, status.connected) &&
    isSameFlag(leaseEndsOnDisconnect, status.leaseEndsOnDisconnect) &&
    isSameFlag(hasLongTimeout, status.hasLongTimeout);
  if (hasSameFields && hasSameFlags) return;

  // An optional flag is left out unless it is set.
  const flags = {
    ...waivesLease && { waivesLease },
    ...leaseEndsOnDisconnect && { leaseEndsOnDisconnect },
    ...connected && { connected },
    ...hasLongTimeout && { hasLongTimeout },
  };
  engine.step({ type: "OwnStatus", corrupt, stalled, priority, needsLease, ...flags });
}

function isSameFlag(current: boolean, reported: boolean = false): boolean {
  return current === reported;
}
