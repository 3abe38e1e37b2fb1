// Requests of one kind that are made together form a *batch*, and share one *procedure* (`procedures.ts`). A procedure that
// cannot continue yields the name of what it waits for, and its batch joins the queue of that name in `requests.ts`.
import type { Bytes } from "../../../core/entry.ts";
import type { E } from "../../../core/fp_ts.ts";
import type { Ticket } from "../../../core/message.ts";
import type { HostFailure, HostRequestOptions } from "./api.ts";
import type { Select } from "./copies.ts";
import type { Limits } from "./deadlines.ts";
import type { Outcome } from "./failures.ts";

/** The queues, in the order in which a turn visits them. New batches come last, so they overtake no waiting one. */
export const WAITS = [
  "leader",
  "entry applied",
  "read confirmed",
  "read applied",
  "copy allowed",
  "snapshot stored",
  "term begun",
  "write finished",
  "read forwarded",
  "reads sendable",
  "proposals sendable",
  "proposals settled",
  "next turn", // this queue has no order, so all its batches are resumed
] as const;

export type Wait = typeof WAITS[number];

/** Its result ends the batch's remaining requests. It may be resumed early, so it must check its condition in a loop. */
export type Procedure<A> = Generator<Wait, Outcome<A>>;

/** Makes a request, with the command or change that `encode` returns. If `encode` throws, the request is invalid. */
export type Submit<A> = (
  options?: HostRequestOptions,
  encode?: () => Bytes,
  select?: Select,
) => Promise<E.Either<HostFailure, A>>;

export interface Request {
  readonly data: Bytes;
  /** What a read wants of the state. */
  readonly select: Select | undefined;
  readonly limits: Limits;
  /** The value of `ticks` when it was made. */
  readonly madeAt: number;
  batch: Batch;
  /** Only the first call counts. */
  finish(outcome: Outcome<unknown>): void;
}

export interface Batch {
  ticket: Ticket;
  /** The requests that still wait, in order. */
  readonly requests: Set<Request>;
  bytes: number;
  /** Whether its requests fail while the node's state is in doubt. */
  readonly needsState: boolean;
  /**
   * Only an `open` batch accepts more requests. From `submitted` on, they may take effect although they fail. A membership
   * change is `confirming` once it is applied, while it waits for the entry that follows it.
   */
  phase: "open" | "closed" | "submitted" | "confirming";
  wait: Wait;
  /** Called when one of its requests has ended. */
  onFinish: ((request: Request, outcome: Outcome<unknown>) => void) | null;
}

export function newBatch(ticket: Ticket, { needsState }: Pick<Batch, "needsState">): Batch {
  return { ticket, requests: new Set(), bytes: 0, needsState, phase: "open", wait: "next turn", onFinish: null };
}

export function finishAll({ requests }: Batch, outcome: Outcome<unknown>): void {
  for (const request of requests) request.finish(outcome);
}
