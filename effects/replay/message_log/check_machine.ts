// Tests a state machine of `startHost` on given commands, or on those of a message log. The runs that find a fault are in
// `effects/host/machine/`; start at `find_fault.ts`.
import type { Bytes, Entry } from "../../../core/entry.ts";
import { proposal } from "../../../core/entry.ts";
import type { Subject } from "../../host/machine/copy.ts";
import { errorOf } from "../../host/machine/describe_fault.ts";
import { withWrappedGlobals } from "../../host/machine/environment.ts";
import { findFault } from "../../host/machine/find_fault.ts";
import type { History, RecordedSnapshot } from "../../host/machine/history.ts";
import type { HostMachine } from "../../host/shell/api.ts";
import { type Replica, replicaOf } from "../../host/shell/replica.ts";
import { definedOptions, refuse } from "../../host/validate.ts";
import { reasonOf } from "../../runtime/problem.ts";
import { committedHistories } from "./committed_histories.ts";

/**
 * Tests that replicas of a machine of `startHost` would neither differ nor stop. It needs no cluster and no permission.
 *
 * It applies the `commands`, or the committed ones of a message `log`, to several copies of the machine: with other
 * clocks and random numbers, and after restoring snapshots. It compares their replies and states, and also compares the
 * state with each snapshot in the log. `view` selects the part of a state that is compared. Default: all of it.
 *
 * ```ts
 * import { assertEquals, assertThrows } from "@std/assert";
 * import type { HostMachine } from "@raftfold/raftfold/host";
 * import { checkMachine } from "@raftfold/raftfold/log";
 *
 * const sum: HostMachine<number, number, null> = { initial: 0, apply: (total, n) => [total + n, null] };
 * assertEquals(checkMachine(sum, { commands: [1, 2, 3] }).state, 6);
 *
 * const dice: typeof sum = { initial: 0, apply: (total, n) => [total + n * Math.random(), null] };
 * assertThrows(() => checkMachine(dice, { commands: [1, 2, 3] }), Error, "Math.random()");
 * ```
 *
 * @returns The final `state`, and the numbers of `commands` applied, of `restores` tried, and of the log's `snapshots`
 * that were compared with the result of commands.
 * @throws An error with the first faulty command, the difference and its likely cause. Also if there is no command.
 */
export function checkMachine<State, Command, Reply>(
  machine: HostMachine<State, Command, Reply>,
  options:
    & (
      // Only the machine determines `Command`. TypeScript before 5.4 has no `NoInfer` to say that.
      | { readonly commands: Iterable<[Command][Command extends unknown ? 0 : never]>; readonly log?: undefined }
      | { readonly log: string | Bytes | Iterable<string>; readonly commands?: undefined }
    )
    & { readonly view?: (state: State) => unknown },
): { readonly state: State; readonly commands: number; readonly restores: number; readonly snapshots: number } {
  if (typeof machine?.apply !== "function") refuse("The machine", "an object with initial and apply", machine);
  const { commands, log, view } = definedOptions(options, ["commands", "log", "view"]);
  if ((commands === undefined) === (log === undefined)) throw new TypeError("Pass either the option commands or log.");
  if (view !== undefined && typeof view !== "function") refuse("view", "a function", view);
  if (log !== undefined && !isIterable(log)) refuse("log", "the text, the bytes or the lines of a message log", log);
  const erased = { machine, view } as Pick<Subject, "machine" | "view">;
  const replica = startReplica(erased.machine);
  const histories = log === undefined ? [historyOf(commands, replica)] : committedHistories(log);

  const traces = withWrappedGlobals((within) =>
    histories.map((history) => {
      const subject = { ...erased, history, within };
      if (history.start !== null) requireReadable(history.start, replica);
      const { fault, trace } = findFault(subject);
      if (fault !== null) throw errorOf(subject, fault);
      return { state: trace.state as State, restores: trace.checkpoints.size };
    })
  );
  return {
    state: traces[traces.length - 1].state,
    commands: sum(histories.map(({ commands }) => commands.length)),
    restores: sum(traces.map(({ restores }) => restores)),
    // A snapshot that precedes all commands says nothing about `apply`.
    snapshots: sum(
      histories.flatMap(({ snapshots }) => [...snapshots].map(([position, { length }]) => position > 0 ? length : 0)),
    ),
  };
}

function startReplica(machine: Subject["machine"]): Replica {
  try {
    return replicaOf(machine);
  } catch (cause) {
    throw new Error(`The machine fails in its initial state: ${reasonOf(cause)}`, { cause });
  }
}

function requireReadable({ data, index, node }: RecordedSnapshot, replica: Replica): void {
  try {
    replica.restore(data);
  } catch (cause) {
    throw new Error(
      `The machine cannot restore the snapshot that node ${node} had at entry ${index}: ${reasonOf(cause)}`,
      { cause },
    );
  }
}

function historyOf(commands: unknown, replica: Replica): History {
  if (typeof commands === "string" || !isIterable(commands)) {
    refuse("commands", "an array or another iterable", commands);
  }
  const entries = Array.from(commands, (command, i): Entry => {
    try {
      return { ...proposal(replica.encode(command)), index: i + 1, term: 1 };
    } catch (cause) {
      throw new Error(`A host would refuse commands[${i}]: ${reasonOf(cause)}`, { cause });
    }
  });
  if (entries.length === 0) throw new TypeError("commands must have at least one command, got none.");
  return { start: null, commands: entries, snapshots: new Map(), nameOf: (position) => `commands[${position - 1}]` };
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return Symbol.iterator in Object(value);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
