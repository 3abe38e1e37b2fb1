// A node's observations of its process, disk, clients and peers.
import type { NodeId } from "../../../core/entry.ts";
import type { AlertCode, Cause, Migrating } from "../findings/finding.ts";
import type { CertificateValidity } from "../transport/transport.ts";

/** The kinds of observation. */
export type Noticed =
  /** The process did not run for a while. */
  | { readonly type: "StoodStill"; readonly leader: boolean }
  /** Ticks came late, `times` times: the process was busy or short of CPU. */
  | { readonly type: "Starved"; readonly times: number }
  /** The state machine did not apply entries that were committed and durable. */
  | { readonly type: "SlowApply" }
  /** A trial or a switch has taken long. */
  | { readonly type: "Migrating" } & Migrating
  /** A self-explanatory problem of the member `peer`, which may be this node. */
  | { readonly type: "Alert"; readonly peer: NodeId; readonly what: string; readonly code?: string }
  /** An fsync was slow. */
  | { readonly type: "SlowDisk"; readonly leader: boolean; readonly slowestMs: number }
  /** Writes were slow. `longestMs` is the longest single wait. */
  | { readonly type: "Stalled"; readonly longestMs: number }
  /** Valid requests were rejected or had an unknown outcome. */
  | FailedRequests
  /** The node knew no leader. `before` is the previous one. */
  | { readonly type: "NoLeader"; readonly before: NodeId | null } & Unwitnessed
  /** A new leader replaced `before`. Only the new leader knows whether that was a transfer. */
  | {
    readonly type: "Elected";
    readonly leader: NodeId;
    readonly term: number;
    readonly before: NodeId | null;
    readonly handedOver: boolean | null;
    /** Why the previous leader was replaced, if a node decided that. */
    readonly moveReason?: string;
  }
  /** The node stopped because of an error. */
  | { readonly type: "Stopped"; readonly why: string; readonly code?: string }
  /** The node restarted. `start` counts its starts, and `crashes` lists the recent ones that followed a crash. */
  | { readonly type: "Started"; readonly start: number; readonly crashes: readonly number[] }
  /** A peer is disconnected or sends no heartbeat traffic. `refusal` is the reason if TLS or the handshake failed. */
  | {
    readonly type: "Unreachable";
    readonly peer: NodeId;
    readonly connected: boolean;
    readonly refusal?: string;
    /** Set if this node had not learned of its own admission, so that its list of members was outdated. */
    readonly isJoining?: boolean;
  }
    & Unwitnessed
  /** A peer restarted. `start` counts its starts. */
  | { readonly type: "PeerStarted"; readonly peer: NodeId; readonly start: number }
  /** A peer was refused because its data directory was rolled back. */
  | { readonly type: "OldData"; readonly peer: NodeId }
  /** A node without data answers at the address of the member `peer`, or uses its id. That member may be this node. */
  | { readonly type: "Empty"; readonly peer: NodeId }
  /** This node knows that it was removed from the cluster. */
  | { readonly type: "Removed" }
  /** The round trip to a peer is persistently slow. With `probes`, it is quick, but many probes get no answer. */
  | {
    readonly type: "SlowPeer";
    readonly peer: NodeId;
    readonly roundTripMs: number;
    readonly probes?: { readonly lost: number; readonly of: number };
  }
  /** The leader sees a member that lacks entries committed long ago. */
  | { readonly type: "Behind"; readonly peer: NodeId; readonly entries: number }
  /** A peer's clock is ahead of this node's (behind, if negative). */
  | { readonly type: "ClockDiffers"; readonly peer: NodeId; readonly aheadMs: number };

/** @ignore A condition that may be older than the node's process. */
export interface Unwitnessed {
  /** Set if the condition has held ever since the node restarted. */
  readonly isStartUnknown?: boolean;
}

/** An alert that is logged as soon as it begins, and has a metric and a next step. */
export type Alarm = Extract<Noticed, { type: "Alert" }> & { readonly code: AlertCode };

/** Requests that have failed. */
export interface FailedRequests {
  /** The kind of observation. */
  readonly type: "FailedRequests";
  /** The number of rejected requests per reason. They were not applied. */
  readonly refused: Readonly<Record<string, number>>;
  /** The number of requests that timed out or have an unknown outcome. */
  readonly undecided: number;
  /** The log index of the last undecided request, if known. */
  readonly index: number | null;
}

/** An observation and its time span, in Unix milliseconds on the node's clock. */
export type Observation = Noticed & {
  readonly from: number;
  /** Null while it is ongoing. */
  readonly to: number | null;
  /** For repeated delays, their total duration in milliseconds. */
  readonly activeMs?: number;
};

const MAX_EXPIRY_WARNING_MS = 30 * 86_400_000;

/** Warns in the last tenth of a certificate's validity, so that short-lived certificates are renewed before that. */
export function expiryAlarm(
  node: NodeId,
  use: "peer" | "client",
  valid: CertificateValidity | undefined,
  now: number,
): Alarm | null {
  if (valid === undefined || valid.to - now > Math.min(MAX_EXPIRY_WARNING_MS, (valid.to - valid.from) / 10)) {
    return null;
  }
  const what = `its ${use} TLS certificate ${now > valid.to ? "expired" : "expires"} at ` +
    `${new Date(valid.to).toISOString()} (${valid.path}); new connections fail from that time`;
  return { type: "Alert", peer: node, code: "CertificateExpiry", what };
}

const OVERLOAD_REASONS: ReadonlySet<string> = new Set(["Overloaded", "UncommittedSizeExceeded", "TooManyKeys"]);

/** The fault that an observation shows without any other node's view, or null. */
export function localCause(node: NodeId, noticed: Noticed): Cause | null {
  if (noticed.type === "StoodStill") return { type: "StoodStill", node, leader: noticed.leader };
  if (noticed.type === "SlowDisk") {
    return { type: "SlowDisk", node, leader: noticed.leader, slowestMs: noticed.slowestMs };
  }
  if (noticed.type === "Alert") {
    return { type: "Alert", node: noticed.peer, what: noticed.what, ...noticed.code && { code: noticed.code } };
  }
  return noticed.type === "FailedRequests" ? causeOfFailedRequests(node, noticed) : null;
}

/** It is an overload if that was the most frequent reason for a rejection, and no request was left undecided. */
function causeOfFailedRequests(node: NodeId, noticed: FailedRequests): Cause {
  const { index, undecided } = noticed;
  const reasons = Object.entries(noticed.refused).sort(([, a], [, b]) => b - a);
  const refused = reasons.reduce((sum, [, count]) => sum + count, 0);
  const why = reasons.at(0)?.[0] ?? null;
  return why !== null && OVERLOAD_REASONS.has(why) && undecided === 0
    ? { type: "Overload", node, refused, slowestMs: null }
    : { type: "FailedRequests", node, refused, why, undecided, index };
}
