// The history of Redis clients and its checks: linearizability, WATCH isolation and FIFO delivery.
import type { Clock } from "../../../base/clock/clock.ts";
import { isReadOnly } from "../../history/model.ts";
import {
  isDone,
  isOpen,
  type Operation,
  type OperationOutcome,
  type OperationRequest,
} from "../../history/operation.ts";
import { strictlyIncreasingTime } from "../../history/operation_log.ts";
import { linearizabilityFailure } from "../kv_app.ts";

export const STRING_KEYS: readonly string[] = ["a", "b"];
export const COUNTER_KEY = "n";
export const LIST_KEY = "list";
/** A list of unique jobs, which clients only push and pop. */
export const QUEUE_KEY = "queue";

/** Marks a blocking pop, in its `expect` field. */
export const BLOCKING = "blocking";

export class RedisHistory {
  readonly operations: Operation[] = [];
  /** For each committed transaction, the time from the reply to WATCH until EXEC was sent. */
  readonly committedWatches: { readonly key: string; readonly from: number; readonly to: number }[] = [];
  readonly now: () => number;

  constructor(clock: Clock) {
    this.now = strictlyIncreasingTime(clock);
  }

  get size(): number {
    return this.operations.length;
  }

  /** Records an invocation and returns the function that records its outcome. */
  call(client: number, request: OperationRequest): (outcome: OperationOutcome) => void {
    const open: Operation = { ...request, client, call: this.now(), return: null, ok: null, output: null };
    const position = this.operations.push(open) - 1;
    return (outcome) => {
      if (outcome.ok !== null) this.operations[position] = { ...open, ...outcome, return: this.now() };
    };
  }

  /** Describes the first violation, or returns null. */
  failure(): string | null {
    const ofQueue = this.operations.filter(({ key }) => key === QUEUE_KEY);
    const ofOtherKeys = this.operations.filter(({ key }) => key !== QUEUE_KEY);
    return linearizabilityFailure(ofOtherKeys) ?? this.#watchFailure() ?? queueFailure(ofQueue);
  }

  /** A transaction must abort if its watched key was written. Linearizability cannot see a write that restores the value. */
  #watchFailure(): string | null {
    const writes = this.operations.filter((operation) =>
      isDone(operation) && !isReadOnly(operation) && !isPopOfEmptyList(operation)
    );
    for (const { from, key, to } of this.committedWatches) {
      const write = writes.find((operation) =>
        operation.key === key && operation.call > from && returnTimeOf(operation) < to
      );
      if (write !== undefined) {
        return `a transaction committed although client ${write.client} wrote its watched key ${key}`;
      }
    }
    return null;
  }
}

/**
 * Each job is popped at most once and never skipped, except that a pop with an unknown outcome may have taken one, and
 * may have put it back later.
 */
function queueFailure(operations: readonly Operation[]): string | null {
  const pushes = operations.filter(({ ok, op }) => op === "append" && ok !== false);
  const pops = operations.filter(({ op }) => op === "get");
  for (const pop of pops.filter(isDone)) {
    const job = pop.output;
    const source = pushes.find(({ call, value }) => value === job && call < returnTimeOf(pop));
    if (job !== null && source === undefined) return `${job} was popped but not pushed`;
    if (job !== null && pops.some((other) => other !== pop && other.output === job)) return `${job} was popped twice`;
    const earlierPops = pops.filter(({ call }) => call < returnTimeOf(pop));
    const popped = new Set(earlierPops.map(({ output }) => output));
    const skipped = pushes.filter((push) => returnTimeOf(push) < (source ?? pop).call && !popped.has(push.value));
    const poppedLater = skipped.filter(({ value }) => pops.some(({ output }) => output === value));
    const openPops = earlierPops.filter(isOpen);
    // Only a blocking pop puts its job back, so that a later pop can get it.
    const openBlockingPops = openPops.filter(({ expect }) => expect === BLOCKING);
    if (poppedLater.length > openBlockingPops.length || skipped.length > openPops.length) {
      return `a pop returned ${job} although ${skipped.map(({ value }) => value).join(", ")} came first`;
    }
  }
  return null;
}

/** A watched LPOP of a missing list is recorded as a `cas` from nothing to nothing. */
function isPopOfEmptyList({ op, value, expect }: Operation): boolean {
  return op === "cas" && value === null && expect === null;
}

function returnTimeOf(operation: Operation): number {
  return operation.return ?? Infinity;
}
