// Size limits and timeouts of the TCP transport.

/** Size limits and timeouts of the TCP transport. */
export interface TransportLimits {
  /** The maximum frame size, and so message size, in bytes. Must be the same on every node. Defaults to 64 MiB. */
  readonly frameBytes: number;
  /** The maximum frame size before the handshake completes, in bytes. Defaults to 4,096. */
  readonly helloBytes: number;
  /** Messages to a peer are dropped once this many bytes are queued. One message may overshoot. Defaults to 16 MiB. */
  readonly queueBytes: number;
  /** The maximum number of pending requests per peer and direction. Defaults to 4,096. */
  readonly requests: number;
  /** The maximum number of inbound connections. Defaults to 256. */
  readonly connections: number;
  /** The maximum number of inbound connections with an incomplete handshake. Defaults to 64. */
  readonly handshakes: number;
  /** The timeout for connecting and completing the handshake, in milliseconds. Defaults to 5,000. */
  readonly handshakeMs: number;
  /** The delay between receiving data and sending a keepalive, in milliseconds. Defaults to 1,000. */
  readonly aliveMs: number;
  /**
   * A connection is closed when sent data goes unanswered for one to two times this many milliseconds. Defaults to
   * 5,000, or to the node's `electionMs` if that is at least 10,000.
   */
  readonly silenceMs: number;
  /** The first reconnect delay, in milliseconds. It doubles with each attempt. Defaults to 50. */
  readonly firstBackoffMs: number;
  /** The maximum reconnect delay for an unreachable peer, in milliseconds. Defaults to 2,000. */
  readonly longestBackoffMs: number;
  /** The maximum reconnect delay after a refused handshake, in milliseconds. Defaults to 30,000. */
  readonly refusedBackoffMs: number;
  /** The minimum interval between `unreachable` calls for one peer, in milliseconds. Defaults to 1,000. */
  readonly unreachableEveryMs: number;
  /** How often certificate files are checked for changes, in milliseconds. Defaults to 10,000. */
  readonly refreshMs: number;
  /** The maximum number of attempts to send a snapshot without making progress. Defaults to 5. */
  readonly snapshotAttempts: number;
  /** The chunk size for sending snapshots, in bytes. Defaults to 64 KiB. */
  readonly chunkBytes: number;
}

/**
 * The default limits of the TCP transport.
 *
 * @category Running a node
 */
export const DEFAULT_LIMITS: TransportLimits = {
  frameBytes: 64 * 1024 * 1024,
  helloBytes: 4096,
  queueBytes: 16 * 1024 * 1024,
  requests: 4096,
  connections: 256,
  handshakes: 64,
  handshakeMs: 5_000,
  aliveMs: 1_000,
  silenceMs: 5_000,
  firstBackoffMs: 50,
  longestBackoffMs: 2_000,
  refusedBackoffMs: 30_000,
  unreachableEveryMs: 1_000,
  refreshMs: 10_000,
  snapshotAttempts: 5,
  chunkBytes: 64 * 1024,
};
