// Keeps blocking pops such as `BLPOP` fair across nodes. A ticket identifies one blocked client, and a line is the
// queue of tickets that wait for one key. Every node derives the lines from the pops in its log, and asks them whether
// its own clients are next.
//
// The lines are only a hint, and not part of the replicated state. No command's result depends on them, so a node may
// forget any of them.
import type { Bytes } from "../../../core/entry.ts";
import type { KeySpace } from "../machine/key_space.ts";
import type { LineAnswer, LineQuery } from "../machine/query.ts";
import { Tree } from "../machine/tree.ts";
import { type CommandInfo, keysIn } from "./command_table.ts";
import type { RespReply } from "./reply.ts";
import { hash48 } from "./words.ts";

/** Disconnected clients leave their tickets behind. Above this total, the least recently joined line is dropped. */
export const MAX_TICKETS = 50_000;

/** The keys that a blocking command waits for. The destination of a move is not among them. */
export function awaitedKeys(command: CommandInfo, request: readonly Bytes[]): readonly Bytes[] {
  return command.name === "blmove" || command.name === "brpoplpush" ? [request[1]] : keysIn(command, request);
}

export function poppedType({ group }: CommandInfo): LineQuery["type"] {
  return group === "list" ? "list" : "zset";
}

export class WaitingLines {
  /** For each type and key, the log time until which each ticket waits, in arrival order. */
  readonly #lines = new Map<string, Map<string, number>>();
  #ticketCount = 0;

  /** Call with the reply to each pop that carries a ticket. */
  observe(ticket: string, command: CommandInfo, request: readonly Bytes[], reply: RespReply, time: number): void {
    for (const key of awaitedKeys(command, request)) {
      const name = nameOf(poppedType(command), key);
      if (reply.type !== "Blocked") this.#remove(name, ticket);
      else if (!this.#lines.get(name)?.has(ticket)) this.#add(name, ticket, time, reply.timeoutMs || Infinity);
    }
  }

  /**
   * Reports the size of the collection at `key`. If `ticket` is still waiting, it also reports which tickets are next:
   * one for each element. Departed and timed-out tickets are removed, and with `skipsAhead`, so are all before
   * `ticket`.
   */
  answer(space: KeySpace, { key, type, ticket, departed, skipsAhead }: LineQuery, now: number): LineAnswer {
    const name = nameOf(type, key);
    const found = space.describe(key);
    const size = found?.type === type ? new Tree(space.elements, found.root).size : 0;
    for (const other of departed) this.#remove(name, other);
    const line = this.#lines.get(name);
    if (line === undefined || (line.get(ticket) ?? 0) <= now) return { size };
    const next: string[] = [];
    for (const [other, deadline] of line) {
      if (next.length === size) break;
      const isSkipped = skipsAhead && next.length === 0 && other !== ticket;
      if (deadline <= now || isSkipped) this.#remove(name, other);
      else next.push(other);
    }
    return { size, next };
  }

  #add(name: string, ticket: string, time: number, timeoutMs: number): void {
    for (const [oldest, deadline] of this.#lines.get(name) ?? []) {
      if (deadline > time) break;
      this.#remove(name, oldest);
    }
    const line = this.#lines.get(name) ?? new Map<string, number>();
    this.#lines.delete(name); // reinsert, to keep the map in LRU order
    this.#lines.set(name, line.set(ticket, time + timeoutMs));
    this.#ticketCount++;
    if (this.#ticketCount > MAX_TICKETS) this.#dropStalestLine();
  }

  #dropStalestLine(): void {
    const [[name, line]] = this.#lines;
    this.#lines.delete(name);
    this.#ticketCount -= line.size;
  }

  #remove(name: string, ticket: string): void {
    const line = this.#lines.get(name);
    if (line?.delete(ticket)) this.#ticketCount--;
    if (line?.size === 0) this.#lines.delete(name);
  }
}

/** Identifies a line by a hash of its key, because a key can be megabytes long. */
function nameOf(type: string, key: Bytes): string {
  return `${type}${hash48(key)}`;
}
