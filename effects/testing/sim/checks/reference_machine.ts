// Applies all commands to a single reference state machine, which must give the same replies and query results as the
// cluster.
//
// A read that overlapped an `apply` may have seen any state from `seen.from` to `seen.to` commands. It is compared with
// each of those states in turn, and fails only if none matches.
import { groupBy } from "../../../base/group_by.ts";
import { beginAt, managedOf } from "../../../machine/abilities.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { ReportViolation } from "./guarantees.ts";
import { describeOperation } from "./order.ts";
import type { ClientOperation, ObservedAnswer, Read } from "../../history/client_operation.ts";
import { deepEqual, show } from "./values.ts";
import { equalReplies } from "../../../machine/marks/comparable_reply.ts";
import type { AppliedCommand, TimeAdvance } from "./sequence.ts";

/**
 * Replays `commands` and the time advances in `timeAdvances` on an empty reference machine, comparing its replies and answers
 * with the cluster's.
 */
export async function checkAgainstReference<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  commands: readonly AppliedCommand<C>[],
  operations: readonly ClientOperation<C, R, Q, A>[],
  report: ReportViolation,
  timeAdvances: readonly TimeAdvance[] = [],
): Promise<void> {
  const readsByFirstState = groupBy(completedReads(operations), ({ seen }) => seen.from);
  const advancesByCount = groupBy(timeAdvances, ({ count }) => count);
  const versions = managedOf(machine)?.versions;
  beginAt(machine, { hasExactInitial: true });
  let unmatched: readonly CompletedRead<Q, A>[] = [];
  for (let count = 0; count <= commands.length; count++) {
    if (count > 0) await applyAndCompare(machine, commands[count - 1], count, report);
    unmatched = [...unmatched, ...readsByFirstState.get(count) ?? []];
    for (const { change, time } of advancesByCount.get(count) ?? []) {
      unmatched = await mismatchedReads(machine, unmatched);
      if (change !== undefined) await versions?.switchTo({ ...change, time });
      await machine.apply({ commands: [], index: commands[count - 1]?.index ?? 0, time, records: () => [] });
    }
    unmatched = await compareReads(machine, unmatched, count, report);
  }
}

/** Applies one command as its own batch and returns the encoded reply. */
export async function applySingle<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  command: C,
  { index, time }: { readonly index: number; readonly time: number },
): Promise<Uint8Array> {
  const [reply] = await machine.apply({ commands: [command], index, time, records: () => [] });
  return machine.codec.reply.encode(reply);
}

type CompletedRead<Q, A> = Read<Q, A> & { readonly seen: ObservedAnswer<A> };

function completedReads<C, R, Q, A>(
  operations: readonly ClientOperation<C, R, Q, A>[],
): readonly CompletedRead<Q, A>[] {
  return operations.flatMap((operation) =>
    operation.type === "Read" && operation.seen !== null ? [{ ...operation, seen: operation.seen }] : []
  );
}

async function applyAndCompare<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  { command, reply, by, index, time }: AppliedCommand<C>,
  count: number,
  report: ReportViolation,
): Promise<void> {
  const expected = await applySingle(machine, command, { index, time });
  if (equalReplies(expected, reply)) return;
  const message = `node ${by} replied ${show(reply)} to command ${count}, ` +
    `${show(command)}, but the reference machine replied ${show(expected)}`;
  report("Same as One Machine", message);
}

/** Compares reads with the current state, and returns the reads that may have seen a later state. */
async function compareReads<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  reads: readonly CompletedRead<Q, A>[],
  count: number,
  report: ReportViolation,
): Promise<readonly CompletedRead<Q, A>[]> {
  const mismatched = await mismatchedReads(machine, reads);
  for (const read of mismatched.filter(({ seen }) => seen.to <= count)) {
    const message = `${describeOperation(read)} returned ${show(read.seen.answer)} after ${count} commands`;
    report(
      "Same as One Machine",
      `${message}, but the reference machine answers ${show(await repeatQuery(machine, read))}`,
    );
  }
  return mismatched.filter(({ seen }) => seen.to > count);
}

/** The reads that `machine` answers differently. */
async function mismatchedReads<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  reads: readonly CompletedRead<Q, A>[],
): Promise<readonly CompletedRead<Q, A>[]> {
  const mismatched: CompletedRead<Q, A>[] = [];
  for (const read of reads) {
    if (!deepEqual(await repeatQuery(machine, read), read.seen.answer)) mismatched.push(read);
  }
  return mismatched;
}

function repeatQuery<C, R, Q, A>(
  machine: StateMachine<C, R, Q, A>,
  { query, seen }: CompletedRead<Q, A>,
): A | Promise<A> {
  return machine.query(query, seen.at);
}
