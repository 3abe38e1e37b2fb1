// What the built-in transports and a node exchange about connections beyond `TransportHandler`. It is not part of that
// public interface, so a node on any other transport relies on its election timer alone.
import type { NodeId } from "../../../core/entry.ts";
import { DEFAULT_LIMITS, type TransportLimits } from "./limits.ts";
import type { TransportHandler } from "./transport.ts";

export interface ConnectionWatcher {
  /** Call when a peer has closed or reset the connection that carries its messages, as a dying process does. */
  closed(peer: NodeId): void;
  /** Call after `closed`, once a new connection shows that the peer's process has ended. A proxy may have closed the old one. */
  exited(peer: NodeId): void;
  /** Call when the connection that carries this node's messages to a peer has closed, for any reason. */
  outboundClosed(peer: NodeId): void;
}

export const WATCH_CONNECTIONS: unique symbol = Symbol("watchConnections");
export const MAX_REDIAL_MS: unique symbol = Symbol("maxRedialMs");
export const MIN_SILENCE_MS: unique symbol = Symbol("minSilenceMs");

export interface WatchingHandler extends TransportHandler {
  /** Announces that the transport reports closed connections. Returns nothing if the node does not want the reports. */
  [WATCH_CONNECTIONS]?(): ConnectionWatcher | undefined;
  /** The maximum delay between two attempts to connect to a peer, in milliseconds. */
  [MAX_REDIAL_MS]?(peer: NodeId): number;
  /** For how long a silent peer must keep its connection, in milliseconds, unless the user has set a limit. */
  readonly [MIN_SILENCE_MS]?: number;
}

/** Shortens the transport's own delay before it dials a peer again, if the node needs that. */
export function redialMs(handler: WatchingHandler, peer: NodeId, ms: number): number {
  return Math.min(ms, handler[MAX_REDIAL_MS]?.(peer) ?? Infinity);
}

export interface NodeLimits extends TransportLimits {
  /** Whether `silenceMs` was raised for a long election timeout, and not set by the user. */
  readonly isSilenceRaised?: boolean;
}

/** The user's limits, with the defaults for the node behind `handler`. */
export function limitsFor(handler: WatchingHandler, given?: Partial<TransportLimits>): NodeLimits {
  const silenceMs = Math.max(DEFAULT_LIMITS.silenceMs, handler[MIN_SILENCE_MS] ?? 0);
  const isSilenceRaised = silenceMs > DEFAULT_LIMITS.silenceMs && given?.silenceMs === undefined;
  return { ...DEFAULT_LIMITS, silenceMs, ...given, isSilenceRaised };
}
