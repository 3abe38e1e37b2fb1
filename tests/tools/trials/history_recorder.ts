// Records the history of a trial's clients.
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { toOperation } from "../../../effects/testing/history/history.ts";
import type { Operation, OperationOutcome, OperationRequest } from "../../../effects/testing/history/operation.ts";
import { nanoseconds, OperationLog } from "../../../effects/testing/history/operation_log.ts";

/** Records client requests and responses with timestamps from `clock`. */
export class HistoryRecorder {
  readonly #log: OperationLog<OperationRequest, string | null, never, never>;

  /** Creates an empty history. */
  constructor(clock: Clock) {
    this.#log = new OperationLog(() => nanoseconds(clock));
  }

  /** Records an invocation. The outcome stays unknown until the returned function is called. */
  call(client: number, { op, key, value, expect }: OperationRequest): (outcome: OperationOutcome) => void {
    const call = this.#log.write({ client, manner: "plain", session: null }, { op, key, value, expect });
    return ({ ok, output }) =>
      ok === true ? call.answered({ node: 0, reply: output, bytes: EMPTY_BYTES }) : call.abandon(ok);
  }

  /** The number of recorded requests. */
  get size(): number {
    return this.#log.operations.length;
  }

  /** All operations so far, in invocation order. */
  operations(): readonly Operation[] {
    return this.#log.operations.flatMap((operation) =>
      operation.type === "Write" ? [toOperation(operation, operation.command, operation.replies.at(0)?.reply)] : []
    );
  }
}

const EMPTY_BYTES = new Uint8Array();
