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

  delete(name: string): void {
    this.#totalBytes -= this.#measured.get(name)?.bytes ?? 0;
    this.#measured.delete(name);
    this.#unmeasured.delete(name);
  }

  /** Removes and returns the least recently used sessions until the replies of the rest fit into `maxBytes`. */
  takeExcess(maxBytes: number): readonly (readonly [string, StoredSession])[] {
    for (const [name, session] of this.#unmeasured) {
      let bytes = 0;
      for (const { reply } of session.replies.values()) bytes += reply.length;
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
