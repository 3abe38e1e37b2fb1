// The client side of a session (thesis §6.3): numbers commands and retries each until its reply is known.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../../core/entry.ts";
import { withAnySignal } from "../../../base/abortable.ts";
import { type Clock, wait } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import { encodeEnvelope } from "../../session/envelope.ts";
import { NO_OPTIONS, requestOptions } from "../contract/request_options.ts";
import { deadlineOf } from "../state/engine.ts";
import type { ProposalRejected, ProposeError, RequestOptions, Session, WhyRejected } from "../contract/raft_node.ts";

export interface ClientSessionParts<Command, Reply> {
  readonly clock: Clock;
  /** Aborts when the node stops. */
  readonly stopping: AbortSignal;
  readonly retryMs: number;
  readonly timeoutMs: number;
  readonly rejected: (reason: WhyRejected, message?: string) => ProposalRejected;
  readonly encode: (command: Command) => Either<ProposeError, Bytes>;
  /** Opens a new session in the replicated table and returns its id. */
  readonly open: (options: RequestOptions) => Promise<Either<ProposeError, number>>;
  readonly propose: (data: Bytes, options: RequestOptions) => Promise<Either<ProposeError, Reply>>;
}

/** An open session, which submits one command at a time. */
export class ClientSession<Command, Reply> implements Session<Command, Reply> {
  id: number;
  readonly #parts: ClientSessionParts<Command, Reply>;
  /** The number of the last command, and of the last one whose outcome is known. */
  #sequence = 0;
  #acknowledged = 0;
  /** Resolves when all commands so far have settled. */
  #last: Promise<unknown> = Promise.resolve();
  /** The number of commands that have not settled. */
  #waiting = 0;
  #isClosed = false;

  constructor(id: number, parts: ClientSessionParts<Command, Reply>) {
    this.id = id;
    this.#parts = parts;
  }

  propose(command: Command, given: RequestOptions = NO_OPTIONS): Promise<Either<ProposeError, Reply>> {
    const { clock, encode, rejected, timeoutMs } = this.#parts;
    const encoded = encode(command);
    if (E.isLeft(encoded)) return Promise.resolve(encoded);
    const checked = E.tryCatch(() => requestOptions(given), reasonOf); // a failure in the queue would block later commands
    if (E.isLeft(checked)) return Promise.resolve(E.left(rejected("InvalidRequest", checked.left)));
    const options = checked.right;
    const sequence = ++this.#sequence;
    const deadline = deadlineOf(clock, options, timeoutMs);
    const before = this.#last;
    const submit = () => this.#submit(sequence, encoded.right, options, deadline);
    const result = this.#afterOthers(before, options, deadline, submit);
    this.#last = before.then(() => result);
    return result;
  }

  async close(): Promise<void> {
    await this.#last;
    this.#isClosed = true;
    await this.#parts.propose(encodeEnvelope({ type: "Close", session: this.id }), {});
  }

  /** Proposes after the earlier commands have settled. A command that times out before that is rejected. */
  async #afterOthers(
    before: Promise<unknown>,
    { signal }: RequestOptions,
    deadline: number,
    propose: () => Promise<Either<ProposeError, Reply>>,
  ): Promise<Either<ProposeError, Reply>> {
    this.#waiting++;
    try {
      if (this.#waiting > 1 && !await this.#othersDone(before, signal, deadline)) {
        return E.left(this.#parts.rejected("Aborted"));
      }
      return await propose();
    } finally {
      this.#waiting--;
    }
  }

  /** Waits for the earlier commands. Returns false on timeout or abort. */
  async #othersDone(before: Promise<unknown>, signal: AbortSignal | undefined, deadline: number): Promise<boolean> {
    const { clock } = this.#parts;
    const previousDone = new AbortController();
    void before.then(() => previousDone.abort());
    await withAnySignal([previousDone.signal, signal], (stop) => wait(deadline - clock.now(), clock, stop));
    return previousDone.signal.aborted;
  }

  /** Retries one command until its outcome is known, a retry cannot help, or its time is over. */
  async #submit(
    sequence: number,
    command: Bytes,
    options: RequestOptions,
    deadline: number,
  ): Promise<Either<ProposeError, Reply>> {
    const { clock, propose, retryMs, stopping } = this.#parts;
    const remaining = (): RequestOptions => ({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
    /** Whether an attempt has ended without an outcome. Only a rejection proves that an attempt had no effect. */
    let mayBeApplied = false;
    while (true) {
      const acknowledged = this.#acknowledged;
      const data = encodeEnvelope({ type: "InSession", session: this.id, sequence, acknowledged, command });
      const result = await propose(data, remaining());
      const rejection = rejectionOf(result);
      // A failed command has its outcome in the log, like one with a reply.
      if (E.isRight(result) || rejection === "CommandFailed") {
        this.#acknowledged = sequence;
        return result;
      }
      mayBeApplied ||= rejection === null;

      // The session has expired while idle. If no attempt was applied, a new session can take the command over.
      if (rejection === "SessionExpired" && !mayBeApplied && !this.#isClosed) {
        const failure = await this.#reopen(remaining());
        if (failure !== null) return E.left(failure);
        if (clock.now() < deadline) continue;
      }

      const isOver = clock.now() + retryMs >= deadline || options.signal?.aborted || stopping.aborted;
      if (isOver || PERMANENT_REJECTIONS.has(rejection)) {
        // A rejection would claim that the command has had no effect.
        return mayBeApplied && rejection !== null ? E.left({ type: "Timeout" }) : result;
      }
      await wait(retryMs, clock, stopping);
    }
  }

  /** Replaces an expired session. Resolves with the reason for rejecting the command if that fails. */
  async #reopen(options: RequestOptions): Promise<ProposalRejected | null> {
    const opened = await this.#parts.open(options);
    if (E.isLeft(opened)) return opened.left.type === "Rejected" ? opened.left : this.#parts.rejected("Aborted");
    this.id = opened.right;
    return null;
  }
}

function rejectionOf(result: Either<ProposeError, unknown>): WhyRejected | null {
  return E.isLeft(result) && result.left.type === "Rejected" ? result.left.reason : null;
}

/** Rejections that a retry cannot fix. */
const PERMANENT_REJECTIONS: ReadonlySet<WhyRejected | null> = new Set<WhyRejected>([
  "SessionExpired",
  "AlreadyAcknowledged",
  "TooLarge",
  "InvalidRequest",
]);
