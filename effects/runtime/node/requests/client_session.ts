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
  #sequence = 0;
  #acknowledged = 0;
  #last: Promise<unknown> = Promise.resolve();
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

  async #submit(
    sequence: number,
    command: Bytes,
    options: RequestOptions,
    deadline: number,
  ): Promise<Either<ProposeError, Reply>> {
    const { clock, open, propose, rejected, retryMs, stopping } = this.#parts;
    let mayBeApplied = false;
    for (;;) {
      const acknowledged = this.#acknowledged;
      const data = encodeEnvelope({ type: "InSession", session: this.id, sequence, acknowledged, command });
      const timeoutMs = Math.max(0, deadline - clock.now());
      const result = await propose(data, { ...options, timeoutMs });
      // A failed command has its outcome in the log, like one with a reply.
      if (E.isRight(result) || (result.left.type === "Rejected" && result.left.reason === "CommandFailed")) {
        this.#acknowledged = sequence;
        return result;
      }
      const error = result.left;
      if (error.type === "Rejected" && error.reason === "SessionExpired" && !mayBeApplied && !this.#isClosed) {
        // The session expired while idle. No attempt of this command was applied, so a new session can take over.
        const opened = await open({ ...options, timeoutMs: Math.max(0, deadline - clock.now()) });
        if (E.isLeft(opened)) return opened.left.type === "Rejected" ? opened : E.left(rejected("Aborted"));
        this.id = opened.right;
        if (clock.now() < deadline) continue;
      }
      const isPermanent = error.type === "Rejected" && PERMANENT_REJECTIONS.has(error.reason);
      if (error.type !== "Rejected") mayBeApplied = true;
      if (isPermanent && !mayBeApplied) return result;
      if (isPermanent || clock.now() + retryMs >= deadline || options.signal?.aborted || stopping.aborted) {
        return mayBeApplied && error.type === "Rejected" ? E.left({ type: "Timeout" }) : result;
      }
      await wait(retryMs, clock, stopping);
    }
  }
}

/** Rejections that a retry cannot fix. */
const PERMANENT_REJECTIONS: ReadonlySet<string> = new Set([
  "SessionExpired",
  "AlreadyAcknowledged",
  "TooLarge",
  "InvalidRequest",
]);
