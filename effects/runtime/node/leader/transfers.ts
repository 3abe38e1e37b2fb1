/**
 * Executes leadership transfers (thesis §3.10) and reports their outcome.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Ticket } from "../../../../core/message.ts";
import type { Rejected } from "../../../../core/outbox.ts";
import type { Clock } from "../../clock/clock.ts";
import { deadlineOf, Waiter } from "../clients/waiter.ts";
import type { Engine } from "../engine.ts";
import type { ProposalRejected, ProposeError, RequestOptions, WhyRejected } from "../raft_node.ts";

interface TransferParts {
  readonly engine: Engine;
  readonly clock: Clock;
  /** The target of a transfer that names none. */
  readonly successor: () => NodeId | undefined;
  readonly ticket: () => Ticket;
  readonly rejected: (reason: WhyRejected) => ProposalRejected;
  readonly timeoutMs: number;
}

interface Transfer {
  readonly to: NodeId;
  readonly waiter: Waiter<NodeId>;
}

/** The leadership transfers in flight. */
export class Transfers {
  readonly #parts: TransferParts;
  readonly #transfers = new Map<Ticket, Transfer>();

  constructor(parts: TransferParts) {
    this.#parts = parts;
  }

  /** Transfers leadership to `to`, or to the best available voter. */
  transfer(to: Option<NodeId>, options: RequestOptions): Promise<Either<ProposeError, NodeId>> {
    const { clock, engine, rejected, ticket: next, timeoutMs } = this.#parts;
    const target = O.isSome(to) ? to : O.fromNullable(this.#parts.successor());
    if (O.isNone(target)) return Promise.resolve(E.left(rejected("TransfereeUnknown")));
    const waiter = new Waiter<NodeId>(deadlineOf(clock, options, timeoutMs), E.right).abortWith(
      options,
      () => ({ type: "Timeout" }),
    );
    const ticket = next();
    this.#transfers.set(ticket, { to: target.value, waiter });
    engine.deliver({ type: "TransferLeader", ticket, transferee: target.value });
    return waiter.answered;
  }

  /** Handles a `Rejected` effect. Returns whether its ticket belongs to a transfer. */
  reject({ ticket, reason }: Rejected): boolean {
    if (O.isNone(ticket)) return false;
    const transfer = this.#transfers.get(ticket.value);
    if (transfer === undefined) return false;
    this.#transfers.delete(ticket.value);
    if (reason === "AlreadyLeader") transfer.waiter.resolve(transfer.to);
    else transfer.waiter.reject(this.#parts.rejected(reason));
    return true;
  }

  /** Settles the transfers once another node is known to lead. */
  observe(): void {
    const { node } = this.#parts.engine;

    if (this.#transfers.size === 0 || O.isNone(node.lead) || node.lead.value === node.id) return;
    for (const [ticket, { to, waiter }] of this.#transfers) {
      this.#transfers.delete(ticket);
      if (node.lead.value === to) waiter.resolve(to);
      else waiter.reject(this.#parts.rejected("TransferReplaced"));
    }
  }

  /** Times out overdue transfers. */
  tick(now: number): void {
    for (const [ticket, { waiter }] of this.#transfers) {
      if (waiter.deadline <= now) waiter.reject({ type: "Timeout" });
      if (!waiter.waits) this.#transfers.delete(ticket);
    }
  }

  close(message: string): void {
    for (const { waiter } of this.#transfers.values()) waiter.reject({ type: "Unknown", message });
  }
}
