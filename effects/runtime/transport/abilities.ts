// What the built-in transports and a node exchange about connections beyond `TransportHandler` (`base/abilities.ts`). The
// handler declares it, because the manual lets a program wrap a transport, and a wrapper passes the handler on unchanged.
// A node on any other transport relies on its election timer alone.
import type { NodeId } from "../../../core/entry.ts";
import { type ABILITIES, declaredBy } from "../../base/abilities.ts";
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

export interface ConnectionAbilities {
  readonly of: "connections";
  /** A transport calls this to declare that it reports closed connections. Returns nothing if the node wants no reports. */
  watch(): ConnectionWatcher | undefined;
  /** The maximum delay between two attempts to connect to a peer, in milliseconds. */
  maxRedialMs(peer: NodeId): number;
  /** For how long a silent peer must keep its connection, in milliseconds, unless the user has set a limit. */
  readonly minSilenceMs: number;
}

export interface DeclaringHandler extends TransportHandler {
  readonly [ABILITIES]: ConnectionAbilities;
}

/** Those of a user's handler. */
export const PLAIN_CONNECTIONS: ConnectionAbilities = {
  of: "connections",
  watch: () => undefined,
  maxRedialMs: () => Infinity,
  minSilenceMs: 0,
};

export function connectionAbilities(handler: TransportHandler): ConnectionAbilities {
  return declaredBy(handler, PLAIN_CONNECTIONS);
}

export interface NodeLimits extends TransportLimits {
  /** Whether `silenceMs` was raised for a long election timeout, and not set by the user. */
  readonly isSilenceRaised?: boolean;
}

/** The user's limits, with the defaults for the node behind `handler`. */
export function limitsFor(handler: TransportHandler, given?: Partial<TransportLimits>): NodeLimits {
  const silenceMs = Math.max(DEFAULT_LIMITS.silenceMs, connectionAbilities(handler).minSilenceMs);
  const isSilenceRaised = silenceMs > DEFAULT_LIMITS.silenceMs && given?.silenceMs === undefined;
  return { ...DEFAULT_LIMITS, silenceMs, ...given, isSilenceRaised };
}
