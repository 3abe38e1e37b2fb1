// Merges repeated observations, so that a node's journal keeps one entry for a problem that continues.
import type { FailedRequests, Noticed } from "./observation.ts";

/** Observations with the same subject are merged when they repeat. */
export function subjectOf(noticed: Noticed): string {
  if (noticed.type === "Alert") return `${noticed.peer} ${noticed.what}`;
  if (noticed.type === "Migrating") return `${noticed.phase} ${noticed.version}`;
  if ("probes" in noticed) return `Lossy ${noticed.peer}`;
  return "peer" in noticed ? `${noticed.type} ${noticed.peer}` : noticed.type;
}

/** Merges two observations with the same subject: it adds up their counts, and keeps the worst measurement. */
export function mergeObservations(earlier: Noticed, later: Noticed): Noticed {
  if (earlier.type === "Starved" && later.type === "Starved") return { ...later, times: earlier.times + later.times };
  if (earlier.type === "SlowDisk" && later.type === "SlowDisk") {
    return { ...later, leader: earlier.leader, slowestMs: Math.max(earlier.slowestMs, later.slowestMs) };
  }
  if (earlier.type === "Stalled" && later.type === "Stalled") {
    return { ...later, longestMs: Math.max(earlier.longestMs, later.longestMs) };
  }
  if (earlier.type === "Behind" && later.type === "Behind") {
    return { ...later, entries: Math.max(earlier.entries, later.entries) };
  }
  if (earlier.type === "SlowPeer" && later.type === "SlowPeer") return mergeSlowPeer(earlier, later);
  if (earlier.type === "Unreachable" && later.type === "Unreachable") {
    return { ...earlier, ...later, connected: earlier.connected && later.connected };
  }
  if (earlier.type === "FailedRequests" && later.type === "FailedRequests") return mergeFailedRequests(earlier, later);
  return later;
}

export type SlowPeer = Extract<Noticed, { type: "SlowPeer" }>;

function mergeSlowPeer(earlier: SlowPeer, later: SlowPeer): SlowPeer {
  if (earlier.probes && later.probes) {
    const probes = { lost: earlier.probes.lost + later.probes.lost, of: earlier.probes.of + later.probes.of };
    return { ...later, probes };
  }
  return { ...later, roundTripMs: Math.max(earlier.roundTripMs, later.roundTripMs) };
}

function mergeFailedRequests(earlier: FailedRequests, later: FailedRequests): FailedRequests {
  const refused = { ...earlier.refused };
  for (const [why, count] of Object.entries(later.refused)) refused[why] = (refused[why] ?? 0) + count;
  return { ...later, refused, undecided: earlier.undecided + later.undecided, index: later.index ?? earlier.index };
}
