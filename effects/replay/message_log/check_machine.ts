// Tests a state machine of `startHost` on given commands, or on those of a message log. The runs that find a fault are in
// `effects/host/machine/`; start at `check_history.ts`.
import type { Bytes, Entry } from "../../../core/entry.ts";
import { proposal } from "../../../core/entry.ts";
import { copyData } from "../../host/adapter/copy_data.ts";
import { checkHistory } from "../../host/machine/check_history.ts";
import type { Subject } from "../../host/machine/copy.ts";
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
 * state with each snapshot in the log, and continues from that snapshot. It warns on the console about what it could not
 * check. `view` selects the part of a state that is compared. Default: all of it.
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
  const histories = log === undefined
    ? [historyOf(commands, replica, machine.commandCodec !== undefined)]
    : committedHistories(log);

  const results = histories.map((history) => {
    if (history.start !== null) requireReadable(history.start, replica);
    return checkHistory({ ...erased, history });
  });
  // A snapshot that precedes all commands says nothing about `apply`.
  const snapshots = sum(
    histories.flatMap(({ snapshots }) => [...snapshots].map(([position, { length }]) => position > 0 ? length : 0)),
  );
  const warnings = new Set(results.flatMap(({ warnings }) => warnings));
  if (!results.some(({ changesState }) => changesState)) {
    warnings.add(
      `No command changed ${view === undefined ? "the state" : "view(state)"}. Pass commands that do. ` +
        "If these should, apply may keep its data outside the state, or update it after an await.",
    );
  }
  if (log !== undefined && snapshots === 0) {
    warnings.add(
      "The log has no snapshot after a command, so a changed apply would pass too. Record with a small snapshotEvery.",
    );
  }
  for (const warning of warnings) console.warn(`raftfold: checkMachine passes with a warning. ${warning}`);
  return {
    state: results[results.length - 1].state as State,
    commands: sum(histories.map(({ commands }) => commands.length)),
    restores: sum(results.map(({ restores }) => restores)),
    snapshots,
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

function historyOf(commands: unknown, replica: Replica, hasCodec: boolean): History {
  if (typeof commands === "string" || !isIterable(commands)) {
    refuse("commands", "an array or another iterable", commands);
  }
  const originals: unknown[] = [];
  const entries = Array.from(commands, (command, i): Entry => {
    if (hasCodec) originals.push(copyData(command)); // `apply` may update it in place
    try {
      return { ...proposal(replica.encode(command)), index: i + 1, term: 1 };
    } catch (cause) {
      throw new Error(`A host would refuse commands[${i}]: ${reasonOf(cause)}`, { cause });
    }
  });
  if (entries.length === 0) throw new TypeError("commands must have at least one command, got none.");
  return {
    start: null,
    commands: entries,
    originals,
    snapshots: new Map(),
    nameOf: (position) => `commands[${position - 1}]`,
  };
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return Symbol.iterator in Object(value);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}
