// Decides whether the process behind a closed inbound connection has ended. The close alone proves nothing, because a
// proxy may have reset the connection. The proof is a new connection that is refused, or that another process answers.
import type { NodeId } from "../../../../core/entry.ts";
import type { ConnectionWatcher } from "../abilities.ts";
import type { Introduction } from "./handshake.ts";

export class ExitWatch {
  readonly #watcher: ConnectionWatcher | undefined;
  /** The session of each peer that has closed its connection, and has neither reconnected nor been reported. */
  readonly #suspects = new Map<NodeId, string>();

  constructor(watcher: ConnectionWatcher | undefined) {
    this.#watcher = watcher;
  }

  isSuspect(peer: NodeId): boolean {
    return this.#suspects.has(peer);
  }

  /** Call when a peer has closed or reset the connection that carries its messages. */
  closed({ from, session }: Introduction): void {
    if (this.#watcher === undefined) return;
    this.#suspects.set(from, session);
    this.#watcher.closed(from);
  }

  /** Call when a peer has opened a new connection for its messages, before the first of them is delivered. */
  reconnected(peer: Introduction): void {
    this.answered(peer);
    this.#suspects.delete(peer.from);
  }

  /** Call when a peer has answered a handshake. */
  answered({ from, session }: Introduction): void {
    if (this.#suspects.get(from) !== session) this.gone(from);
  }

  /** Call when a connection to a peer was refused, or the peer is no longer dialed. */
  gone(peer: NodeId): void {
    if (this.#suspects.delete(peer)) this.#watcher?.exited(peer);
  }
}
