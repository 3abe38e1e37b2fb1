// Executes leadership transfers (thesis §3.10) and reports their outcome to their callers. The reducer does the
// transfer itself, and identifies each request by a ticket. A requested transfer may first poll its targets, so that it
// does not pause writes for a successor that is not ready.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { RequestedTransfer, TransferVerdict } from "../../../../core/leadership/requested_transfer.ts";
import type { Resign, Ticket } from "../../../../core/message.ts";
import type { Rejected, RejectReason } from "../../../../core/outbox.ts";
import { stepResign } from "../../../../core/succession.ts";
import { isOutOfReach } from "../../../../core/transfer.ts";
import type { ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { Requests } from "../requests/requests.ts";
import { Waiter } from "../state/waiter.ts";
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
  /** How long the poll before it has taken. Once the poll has ended, the caller's deadline moves by that time. */
  pollMs: number;
  /** Earlier requests for the same successor, whose poll this request has ended. They fail if this one fails. */
  readonly joined: Transfer[];
}

/** A request whose targets have not answered yet. The reducer does not know of it. */
interface Polling {
  readonly request: RequestedTransfer;
  readonly ticket: Ticket;
  readonly transfer: Transfer;
  readonly ended: AbortController;
}

/** The leadership transfers in flight. */
export class Transfers {
  readonly #parts: TransferParts;
  readonly #transfers = new Map<Ticket, Transfer>();
  /** The target of the latest transfer. The reducer forgets it when it votes for it. */
  #target: NodeId | undefined;
  #polling: Polling | undefined;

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
    const { engine, requests, signal } = this.#parts;
    if (signal.aborted) return Promise.resolve(E.left(requests.rejected("Aborted")));
    const [ticket, transfer] = this.#add(to, reason, options);
    const candidates = this.#preferPolledTarget(among);
    if (O.isNone(to) || engine.node.configuration.voters.includes(to.value)) {
      this.#takeOverPolling(transfer, this.#successor(ticket, to, candidates));
    }
    this.#start(ticket, to, candidates);
    return transfer.waiter.answered;
  }

  /** A resignation that cannot wait, as at a shutdown, goes to the target that is being polled, if it is a candidate. */
  #preferPolledTarget(among: Option<readonly NodeId[]>): Option<readonly NodeId[]> {
    const target = O.toUndefined(this.#polling?.request.to ?? O.none);
    const candidates = O.toUndefined(among) ?? this.#parts.engine.node.configuration.voters;
    return target !== undefined && candidates.includes(target) ? O.some([target]) : among;
  }

  /**
   * Starts a transfer once `poll` allows it. Until then, other requests repeat or replace it as they would in the reducer.
   * As with a started transfer, an abort or a timeout ends only the caller's wait.
   */
  async transferAfter(
    request: RequestedTransfer,
    reason: string,
    options: RequestOptions,
    poll: (signal: AbortSignal) => Promise<Option<TransferVerdict>>,
  ): Promise<Either<ProposeError, NodeId>> {
    const { clock, requests, signal } = this.#parts;
    if (signal.aborted) return E.left(requests.rejected("Aborted"));
    if (this.#polling !== undefined && isSame(this.#polling.request, request)) {
      return E.left(requests.rejected("AlreadyTransferring"));
    }

    const [ticket, transfer] = this.#add(request.to, reason, options);
    const { waiter } = transfer;
    this.#takeOverPolling(transfer, this.#successor(ticket, request.to, this.#candidatesOf(request)));
    this.#polling = { request, ticket, transfer, ended: new AbortController() };
    const { ended } = this.#polling;

    const startedAt = clock.now();
    const polled = poll(ended.signal).then((verdict) => {
      if (O.isNone(verdict) || ended.signal.aborted || signal.aborted) return;
      this.#polling = undefined;
      for (const waiting of [transfer, ...transfer.joined]) waiting.pollMs = clock.now() - startedAt;
      if (verdict.value.type === "GiveUp") this.#fail(transfer, "TransferTimedOut");
      else this.#start(ticket, request.to, verdict.value.among);
    });
    await Promise.race([polled, waiter.answered]);
    return await waiter.answered;
  }

  /** Ends the poll in flight. As in the reducer, its request is replaced only if `next` has another successor. */
  #takeOverPolling(next: Transfer, successor: NodeId | undefined): void {
    if (this.#polling === undefined) return;
    const { request, ticket, transfer } = this.#polling;
    if (successor === this.#successor(ticket, request.to, this.#candidatesOf(request))) {
      next.joined.push(...[transfer, ...transfer.joined].filter(({ waiter }) => waiter.waits));
    } else {
      this.#fail(transfer, "TransferReplaced");
    }
    this.#endPolling();
  }

  #endPolling(): void {
    this.#polling?.ended.abort();
    this.#polling = undefined;
  }

  /** The voter to which the reducer would transfer now. Its result is discarded, so the node does not change. */
  #successor(ticket: Ticket, to: Option<NodeId>, among: Option<readonly NodeId[]>): NodeId | undefined {
    if (O.isSome(to)) return to.value;
    const [node] = stepResign(this.#parts.engine.node, resignation(ticket, among));
    return node.role === "leader" ? O.toUndefined(node.own.transfer)?.transferee : undefined;
  }

  #candidatesOf({ removed }: RequestedTransfer): Option<readonly NodeId[]> {
    const { voters } = this.#parts.engine.node.configuration;
    return removed.length === 0 ? O.none : O.some(voters.filter((id) => !removed.includes(id)));
  }

  #fail(transfer: Transfer, reason: RejectReason): void {
    for (const { waiter } of [transfer, ...transfer.joined]) waiter.reject(this.#parts.requests.rejected(reason));
  }

  #add(to: Option<NodeId>, reason: string, options: RequestOptions): readonly [Ticket, Transfer] {
    const { clock, engine, settings } = this.#parts;
    const deadline = deadlineOf(clock, options, settings.requestTimeoutMs);
    const waiter = new Waiter<NodeId>(deadline, E.right).abortWith(options, () => ({ type: "Timeout" }));
    const ticket = engine.ticket();
    const transfer: Transfer = { to, reason, waiter, pollMs: 0, joined: [] };
    this.#transfers.set(ticket, transfer);
    return [ticket, transfer];
  }

  #start(ticket: Ticket, to: Option<NodeId>, among: Option<readonly NodeId[]>): void {
    const { engine, leaderWork } = this.#parts;
    if (O.isSome(to)) {
      engine.deliver({ type: "TransferLeader", ticket, transferee: to.value });
    } else {
      engine.step(resignation(ticket, among));
      leaderWork.update(); // `TimeoutNow` may leave the node before the next turn
    }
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
    else this.#fail(transfer, reason);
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
    this.#endPolling();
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
    for (const [ticket, { joined, pollMs, waiter }] of this.#transfers) {
      if (waiter.deadline + pollMs <= now) waiter.reject({ type: "Timeout" });
      const isAwaited = waiter.waits || joined.some((earlier) => earlier.waiter.waits);
      if (!isAwaited && ticket !== this.#polling?.ticket) this.#transfers.delete(ticket);
    }
  }

  close(message: string): void {
    for (const { waiter } of this.#transfers.values()) waiter.reject({ type: "Unknown", message });
  }
}

function resignation(ticket: Ticket, among: Option<readonly NodeId[]>): Resign {
  return { type: "Resign", ticket, ...O.isSome(among) && { among: among.value } };
}

function isSame(a: RequestedTransfer, b: RequestedTransfer): boolean {
  return O.toUndefined(a.to) === O.toUndefined(b.to) && a.removed.join() === b.removed.join();
}
