// Tracks the total size of cached replies, so that the oldest can be dropped without scanning the session table.
import type { StoredSession } from "./stored_session.ts";

export class ReplyBudget {
  /** Sessions with cached replies, least recently used first. */
  readonly #measured = new Map<string, { readonly session: StoredSession; readonly bytes: number }>();
  /** Sessions used since the last `takeExcess`. Their replies are filled in after use, so they are measured later. */
  readonly #unmeasured = new Map<string, StoredSession>();
  #totalBytes = 0;

  used(name: string, session: StoredSession): void {
    this.delete(name);
    this.#unmeasured.set(name, session);
  }

  /** Call when a session has lost replies without being used. It keeps its place in the order. */
  shrunk(name: string, session: StoredSession): void {
    const before = this.#measured.get(name);
    if (this.#unmeasured.has(name)) this.#unmeasured.set(name, session);
    if (before === undefined) return;
    const bytes = replyBytesOf(session);
    if (bytes === 0) return this.delete(name);
    this.#measured.set(name, { session, bytes });
    this.#totalBytes += bytes - before.bytes;
  }

  delete(name: string): void {
    this.#totalBytes -= this.#measured.get(name)?.bytes ?? 0;
    this.#measured.delete(name);
    this.#unmeasured.delete(name);
  }

  /** Removes and returns the least recently used sessions until the replies of the rest fit into `maxBytes`. */
  takeExcess(maxBytes: number): readonly (readonly [string, StoredSession])[] {
    for (const [name, session] of this.#unmeasured) {
      const bytes = replyBytesOf(session);
      if (bytes > 0) this.#measured.set(name, { session, bytes });
      this.#totalBytes += bytes;
    }
    this.#unmeasured.clear();
    const excess: [string, StoredSession][] = [];
    for (const [name, { session }] of this.#measured) {
      if (this.#totalBytes <= maxBytes) break;
      this.delete(name);
      excess.push([name, session]);
    }
    return excess;
  }
}

function replyBytesOf({ replies }: StoredSession): number {
  let bytes = 0;
  for (const { reply } of replies.values()) bytes += reply.length;
  return bytes;
}
