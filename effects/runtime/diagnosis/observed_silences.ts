// Decides why one node, `by`, has heard nothing from a peer. The node cannot know that itself, so its observation is
// compared with the peer's. The result is a refused handshake (`LockedOut`), a partition (`Cut`), a slow link, a wrong
// setting, or else an unknown reason (`Unheard`).
import type { Cause } from "../findings/finding.ts";
import { decodeRefusal } from "../transport/refusal.ts";
import type { NodeReport } from "./node_report.ts";
import { lengthOf, overlaps } from "./span.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import { type Context, DEFAULT_TIMEOUT_MS, type NodeObservation, RECONNECT_MS, select } from "./node_observations.ts";

/** A node notices a change of a round trip after two probes, which take this long. */
const SLOW_PROBES_MS = 2_000;

/** Decides why a node could not reach a peer: a refused handshake, a fault of the network, or an unknown reason. */
export function causeOfSilence(silence: NodeObservation<"Unreachable">, context: Context): Cause | null {
  const { entries, leaderAt, removed, reports } = context;
  const { by, connected, from, peer, refusal, to } = silence;
  // A joiner starts from the founders, which may have left long ago.
  if (silence.isJoining && removed.includes(peer)) return null;
  // Followers only reply, so a leader cannot know which direction failed.
  const link = { senders: [peer], receivers: [by], bothWays: !connected || leaderAt(from) === by };

  // An empty node is no fault of the network, and has an observation of its own.
  const { code, message = refusal, node = peer } = decodeRefusal(refusal) ?? {};
  if (code === "LostData" || code === "Discovering") {
    const emptyNode = code === "LostData" ? node : peer;
    return emptyNode === by ? null : unheardPeer(silence, context);
  }
  if (message !== undefined) return { type: "LockedOut", ...link, reason: message };

  // Unless the peer's own report covers this time, a network fault cannot be distinguished from a dead process.
  const ownReport = reports.find(({ id }) => id === by);
  const peerReport = reports.find(({ id }) => id === peer);
  if (peerReport === undefined) return unheardPeer(silence, context);
  const precedesPeerStart = from <= peerReport.since && to < peerReport.since + RECONNECT_MS;
  if (precedesPeerStart || mayBeStall(silence, ownReport, entries)) return unheardPeer(silence, context);

  const electionMs = ownReport?.timing?.electionMs ?? Infinity;
  const heartbeatMs = peerReport.timing?.heartbeatMs ?? 0;
  if (connected && electionMs <= heartbeatMs) {
    const what =
      `its election timeout (${electionMs} ms) must exceed the heartbeat interval of node ${peer} (${heartbeatMs} ms)`;
    return { type: "Alert", node: by, what };
  }
  const slow = select(entries, "SlowPeer").find((slow) => !slow.probes && explainsSilence(slow, silence));
  return slow === undefined ? { type: "Cut", ...link } : slowLink(slow);
}

/** The cause for a silence whose reason is unknown. */
function unheardPeer({ by, from, peer, to }: NodeObservation<"Unreachable">, context: Context): Cause {
  const { entries, leaderAt, removed } = context;
  const cause = { type: "Unheard", node: peer, leader: leaderAt(from) === peer, by: [by], isRecorded: true } as const;
  const isLast = !select(entries, "Unreachable").some((later) => later.peer === peer && later.from > to);
  return isLast && removed.includes(peer) ? { ...cause, isRemoved: true } : cause;
}

/**
 * A short silence on an open connection is no proof of a network fault if either process stalled at the time. Nor is
 * one that has only just begun, because a process records its stall afterwards.
 */
function mayBeStall(
  silence: NodeObservation<"Unreachable">,
  ownReport: NodeReport | undefined,
  entries: readonly NodeObservation[],
): boolean {
  const { by, connected, from, peer, to } = silence;
  const maxMs = THRESHOLDS.recoveryTimeouts * (ownReport?.timing?.electionMs ?? DEFAULT_TIMEOUT_MS);
  const silentMs = to === Infinity ? silence.activeMs ?? Infinity : to - from;
  if (!connected || silentMs >= maxMs) return false;
  const stalls = [...select(entries, "StoodStill"), ...select(entries, "Starved")];
  return to === Infinity || stalls.some((stall) => (stall.by === by || stall.by === peer) && overlaps(stall, silence));
}

export function slowLink({ by, peer, probes, roundTripMs }: NodeObservation<"SlowPeer">): Cause {
  if (probes) return { type: "LostMessages", senders: [peer], receivers: [by], bothWays: true, ...probes };
  return { type: "SlowMessages", senders: [peer], receivers: [by], bothWays: true, slowestMs: roundTripMs / 2 };
}

/**
 * A link that becomes slow is silent until its first slow message arrives. Messages that a short partition has held up
 * are late too, but that link is fast before and afterwards.
 */
function explainsSilence(slow: NodeObservation<"SlowPeer">, silence: NodeObservation<"Unreachable">): boolean {
  const isSameLink = [slow.by, slow.peer].every((id) => id === silence.by || id === silence.peer);
  const marginMs = slow.roundTripMs + SLOW_PROBES_MS;
  const silentMs = Math.min(lengthOf(silence), silence.activeMs ?? Infinity);
  const fitsSlowness = silence.connected && silentMs <= marginMs && overlaps(slow, silence, marginMs);
  const isSlowAfterwards = slow.to >= silence.to + SLOW_PROBES_MS;
  const wasSlowBefore = slow.from + marginMs <= silence.from;
  return isSameLink && fitsSlowness && (isSlowAfterwards || wasSlowBefore);
}
