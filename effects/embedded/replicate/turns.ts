// Lets the processes of a `replicate` store take turns at writing. A commit is a compare-and-swap on the store's
// revision, so without turns, the process nearest to the leader would win every time.
//
// A writer joins the queue by logging a request for a turn, or a commit that loses. A busy writer rejoins the queue
// with each commit (`Part.again`), so steady load needs no extra entries. A writer that has nothing to commit in its
// turn passes.
//
// Every process derives the queue from the log. The queue affects only fairness, not safety: a writer may skip it, and
// a process that has caught up from a snapshot starts with an empty one.
import type { NodeId } from "../../../core/entry.ts";
import type { MemberStatus } from "../../runtime/node/contract/raft_node.ts";
import type { Part } from "./store_commands.ts";

/**
 * How long a writer that seems to have died gets no place, because its last entries may still be applied. After that it
 * counts again, so a wrong suspicion cannot starve it.
 */
const SUSPICION_MS = 100;

export class Turns {
  /** The writer of the latest commit. */
  lastWriter: NodeId | null = null;
  /** The waiting writers in order, with how long each may take. */
  readonly #queue = new Map<NodeId, number>();
  /** When the first writer's turn began, or it last sent something. */
  #progressAt = 0;
  readonly #suspectedUntil = new Map<NodeId, number>();
  #disconnected: readonly NodeId[] = [];

  /** Records a part from the log. One that did not commit asks for a turn, or passes if its `turnMs` is 0. */
  observe(
    { again, turnMs, writer }: Pick<Part, "again" | "turnMs" | "writer">,
    isCommitted: boolean,
    now: number,
  ): void {
    if (!isCommitted && turnMs === 0) return this.#remove(writer, now);
    if (!isCommitted) return this.#enqueue(writer, turnMs, now);
    this.lastWriter = writer;
    if (this.#queue.has(writer)) {
      // The writers ahead have missed their turns.
      for (const waiting of this.#queue.keys()) {
        this.#queue.delete(waiting);
        if (waiting === writer) break;
      }
      this.#progressAt = now;
    }
    // A place in an empty queue would only make the next writer ask first.
    if (again === true && this.#queue.size > 0) this.#enqueue(writer, turnMs, now);
  }

  has(writer: NodeId): boolean {
    return this.#queue.has(writer);
  }

  /** How long `writer` should wait before it commits, or null if it must first ask for a turn. */
  delayMs(writer: NodeId, now: number): number | null {
    if (this.#queue.size === 0) return 0;
    let aheadMs = 0;
    for (const [waiting, turnMs] of this.#queue) {
      if (waiting === writer) return Math.max(0, this.#progressAt + aheadMs - now);
      aheadMs += turnMs;
    }
    return null;
  }

  /** Stops waiting for a writer that has probably died. */
  suspect(writer: NodeId, now: number): void {
    for (const [earlier, until] of this.#suspectedUntil) if (until <= now) this.#suspectedUntil.delete(earlier);
    this.#suspectedUntil.set(writer, now + SUSPICION_MS);
    this.#remove(writer, now);
  }

  /** Suspects each member whose connection was lost since the last call. */
  checkConnections(members: readonly Pick<MemberStatus, "connected" | "id">[], now: number): void {
    const disconnected = members.filter(({ connected }) => !connected).map(({ id }) => id);
    for (const id of disconnected) if (!this.#disconnected.includes(id)) this.suspect(id, now);
    this.#disconnected = disconnected;
  }

  #enqueue(writer: NodeId, turnMs: number, now: number): void {
    if (now < (this.#suspectedUntil.get(writer) ?? -Infinity)) return;
    this.#queue.set(writer, turnMs);
    if (this.#isFirst(writer)) this.#progressAt = now;
  }

  #remove(writer: NodeId, now: number): void {
    if (this.#isFirst(writer)) this.#progressAt = now;
    this.#queue.delete(writer);
  }

  #isFirst(writer: NodeId): boolean {
    return this.#queue.keys().next().value === writer;
  }
}
