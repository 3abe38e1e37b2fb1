// Replies to the clients of a transcript's nodes.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, Rejected, Ticket } from "../../../../core/mod.ts";
import type { Trace } from "../text/trace.ts";
import type { Server } from "./server.ts";

/** An appended proposal that awaits its outcome. */
export interface Proposed {
  readonly ticket: Ticket;
  /** The index of its last entry. */
  readonly index: number;
  /** The term in which the proposal was appended. An entry of another term at this index has overwritten it. */
  readonly term: number;
}

/** A read that may be served once `index` is applied. */
export interface ReadyRead {
  readonly ticket: Ticket;
  readonly index: number;
}

/** Replies to the proposals at an applied entry's index: either applied or overwritten. */
export function answer(server: Server, entry: Entry, trace: Trace): void {
  for (const { ticket, index, term } of server.proposed) {
    if (index !== entry.index) continue;
    const result = term === entry.term ? `applied at ${index}` : `lost, another entry is at ${index}`;
    trace.print(`${server.id} answers #${ticket}: ${result}`);
  }
  server.proposed = server.proposed.filter(({ index }) => index !== entry.index);
}

/** Stops tracking a rejected proposal, even if an empty entry was appended in its place. */
export function abandon(server: Server, { ticket }: Rejected): void {
  if (O.isSome(ticket)) server.proposed = server.proposed.filter((proposed) => proposed.ticket !== ticket.value);
}

/** Serves the reads whose index is applied. */
export function serveReads(server: Server, trace: Trace): void {
  const { commands, machine: { index: applied } } = server.state;
  for (const { ticket, index } of server.reads) {
    if (index <= applied) trace.print(`${server.id} serves read #${ticket}: [${commands.join(" ")}]`);
  }
  server.reads = server.reads.filter(({ index }) => index > applied);
}
