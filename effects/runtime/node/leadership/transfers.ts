// Executes leadership transfers (thesis §3.10) and reports their outcome.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Ticket } from "../../../../core/message.ts";
import type { Rejected } from "../../../../core/outbox.ts";
import { isOutOfReach } from "../../../../core/transfer.ts";
import type { ProposeError, RequestOptions } from "../contract/raft_node.ts";
import { type Requests, Waiter } from "../requests/requests.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { LeaderWork } from "./leader_work.ts";

interface TransferParts extends NodeContext {
  readonly leaderWork: LeaderWork;
  readonly requests: Requests;
}

interface Transfer {
  /** None if the reducer chooses the successor. */
  readonly to: Option<NodeId>;
  readonly reason: string;
  readonly waiter: Waiter<NodeId>;
}

/** The leadership transfers in flight. */
export class Transfers {
  readonly #parts: TransferParts;
  readonly #transfers = new Map<Ticket, Transfer>();
  /** The target of the latest transfer. The reducer forgets it when it votes for it. */
  #target: NodeId | undefined;

  constructor(parts: TransferParts) {
    this.#parts = parts;
  }

  /** Transfers leadership to `to`, or at once to the voter that the reducer chooses `among` the given ones. */
  transfer(
    to: Option<NodeId>,
    reason: string,
    options: RequestOptions,
    among: Option<readonly NodeId[]> = O.none,
  ): Promise<Either<ProposeError, NodeId>> {
    const { clock, engine, leaderWork, requests, settings, signal } = this.#parts;
    if (signal.aborted) return Promise.resolve(E.left(requests.rejected("Aborted")));
    const waiter = new Waiter<NodeId>(deadlineOf(clock, options, settings.requestTimeoutMs), E.right).abortWith(
      options,
      () => ({ type: "Timeout" }),
    );
    const ticket = engine.ticket();
    this.#transfers.set(ticket, { to, reason, waiter });
    if (O.isSome(to)) engine.deliver({ type: "TransferLeader", ticket, transferee: to.value });
    else {
      engine.step({ type: "Resign", ticket, ...O.isSome(among) && { among: among.value } });
      leaderWork.update(); // `TimeoutNow` may leave the node before the next turn
    }
    return waiter.answered;
  }

  reasonOf(ticket: Ticket): string | undefined {
    return this.#transfers.get(ticket)?.reason;
  }

  /** Handles a `Rejected` effect, if its ticket belongs to a transfer. */
  reject({ ticket, reason }: Rejected): void {
    if (O.isNone(ticket)) return;
    const transfer = this.#transfers.get(ticket.value);
    if (transfer === undefined) return;
    this.#transfers.delete(ticket.value);
    if (reason === "AlreadyLeader") transfer.waiter.resolve(this.#parts.identity.id);
    else transfer.waiter.reject(this.#parts.requests.rejected(reason));
  }

  /** Settles the transfers once another node is known to lead. */
  observe(): void {
    const { node } = this.#parts.engine;
    if (this.#transfers.size === 0) return;
    if (node.role === "leader") this.#target = O.toUndefined(node.own.transfer)?.transferee;
    if (O.isNone(node.lead) || node.lead.value === node.id) return this.#releaseShutdown();
    for (const [ticket, { to, waiter }] of this.#transfers) {
      this.#transfers.delete(ticket);
      if (O.isNone(to) || node.lead.value === to.value) waiter.resolve(node.lead.value);
      else waiter.reject(this.#parts.requests.rejected("TransferReplaced"));
    }
  }

  /** A shutdown does not wait for members that have gone. */
  #releaseShutdown(): void {
    if (this.#target === undefined || !isOutOfReach(this.#parts.engine.node, this.#target)) return;
    for (const { reason, waiter } of this.#transfers.values()) {
      if (reason === "Shutdown") waiter.reject({ type: "Timeout" });
    }
  }

  /** Times out overdue transfers. */
  expire(now: number): void {
    for (const [ticket, { waiter }] of this.#transfers) {
      if (waiter.deadline <= now) waiter.reject({ type: "Timeout" });
      if (!waiter.waits) this.#transfers.delete(ticket);
    }
  }

  close(message: string): void {
    for (const { waiter } of this.#transfers.values()) waiter.reject({ type: "Unknown", message });
  }
}
