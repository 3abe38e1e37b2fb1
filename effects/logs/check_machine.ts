// Tests a state machine on given commands, on those of a message log, or on a node's history. The runs that find a fault
// are in `effects/machine/check/`; start at `check_history.ts`.
import type { Bytes } from "../../core/entry.ts";
import { checkHistory } from "../machine/check/check_history.ts";
import type { Given } from "../machine/check/copy.ts";
import type { History } from "../machine/check/history.ts";
import type { MachineWithCodec, NotInferred, PreviousMachine, Proposed } from "../machine/machine_types.ts";
import { withOldInitial } from "../machine/initial.ts";
import { type Beginning, MachineReplica, type Replica } from "../machine/replica.ts";
import { MACHINE, requireMachine } from "../machine/machine_option.ts";
import { CHECK_ITSELF, type CheckedCommands, isSelfChecking, type SelfChecking } from "../machine/self_checking.ts";
import { decodeOrThrow, type OptionTable } from "../base/options/decode.ts";
import { FUNCTION } from "../base/options/types.ts";
import type { NodeHistory } from "../history/mod.ts";
import { reasonOf } from "../base/problem.ts";
import { chainOf, type Defining, hasVersion } from "../machine/versions/chain.ts";
import { type CheckResult, checkVersions } from "./check_versions.ts";
import { committedHistories } from "./committed_histories.ts";
import { encodeCommands, historyOf } from "./given_history.ts";

/**
 * Tests that replicas of a machine would neither differ nor stop. It needs no cluster and no permission.
 *
 * It applies the `commands`, or the committed ones of a message `log`, to several copies of the machine: with other
 * clocks and random numbers, and after restoring snapshots. It compares their replies and states, and also compares the
 * state with each snapshot in the log, and continues from that snapshot. It warns on the console about what it could not
 * check. `view` selects the part of a state that is compared. Default: all of it. `previous` is the deployed machine,
 * whose replies and states must not change.
 *
 * For a machine of `stateMachineOf`, pass the `history` of a real node, which `readHistory` returns, and the node's
 * `withTime`. A machine of `defineMachine` applies each command with the version that was in force, and tries each `migrate`
 * on the real state. See `docs/guides/service.md#turn-an-alarm-into-a-test`.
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
 *
 * const capped: typeof sum = { initial: 0, apply: (total, n) => [Math.min(total + n, 5), null] };
 * assertThrows(() => checkMachine(capped, { commands: [1, 2, 3], previous: sum }), Error, "commands[2]");
 * ```
 *
 * @returns The final `state`, and the numbers of `commands` applied, of `restores` tried, and of the log's `snapshots`
 * that were compared with the result of commands.
 * @throws An error with the first faulty command, the difference and its likely cause. Also if there is no command.
 */
export function checkMachine<State, Command, Reply, Decoded = Command, Own extends "query" | "withTime" = never>(
  machine: MachineWithCodec<State, Command, Reply, Decoded, "withTime"> & Defining<never, unknown, Own>,
  options:
    & (
      | { readonly commands: Iterable<NotInferred<Command>>; readonly log?: undefined }
      | { readonly log: string | Bytes | Iterable<string>; readonly commands?: undefined }
      // With `withTime`, the commands need not have the fields that it adds.
      | (
        & { readonly commands: Iterable<NotInferred<Proposed<Command, Decoded>>>; readonly log?: undefined }
        & ("withTime" extends Own ? unknown : { readonly withTime: unknown })
      )
      | (
        & { readonly history: NodeHistory; readonly commands?: undefined; readonly log?: undefined }
        & ([Decoded] extends [Command] ? unknown : "withTime" extends Own ? unknown : { readonly withTime: unknown })
      )
    )
    & {
      /** What `readHistory` returns. Any `commands` follow it, and get its last log time. Default: none. */
      readonly history?: NodeHistory;
      /** The function that the node passes to `stateMachineOf`. Default: `apply` gets the decoded command. */
      readonly withTime?: (command: NotInferred<Decoded>, time: number) => NotInferred<Command>;
      /** The deployed machine, whose replies and states must not change. Default: none. */
      readonly previous?: PreviousMachine;
      /** Selects the part of a state that is compared. Default: all of it. */
      readonly view?: (state: State) => unknown;
    },
): { readonly state: State; readonly commands: number; readonly restores: number; readonly snapshots: number };
/**
 * Tests a machine of `defineSqliteMachine`. It runs its migrations and the `commands` twice: with other clocks and random
 * numbers, and once with every unordered query reversed. See `docs/guides/sqlite.md#test-it`.
 *
 * @throws An error with the first step after which the runs differ, or whose SQL is refused.
 */
export function checkMachine<Command, Reply>(
  machine: SelfChecking<Command, Reply>,
  options: {
    /** They follow the last migration. Default: none. */
    readonly commands?: Iterable<NotInferred<Command>>;
    /** The directory of a node's database, at which the check starts. It is only read. Default: an empty database. */
    readonly directory?: string;
    /** What `readHistory` returns, in place of `directory`. Default: none. */
    readonly history?: NodeHistory;
  },
): CheckedCommands<Reply>;
export function checkMachine(untyped: object, options: object): CheckResult | CheckedCommands<unknown> {
  if (isSelfChecking(untyped)) return untyped[CHECK_ITSELF](options);
  const machine = untyped as Given["machine"];
  requireMachine(machine);
  const checked = checkOptions(options);
  if (!hasVersion(machine) || checked.log !== undefined) return checkOneVersion(machine, checked);
  return checkEachVersion(machine, checked);
}

/** Checks each version of a machine of `defineMachine` on its part of the history. The newest also gets `commands`. */
function checkEachVersion(machine: Parameters<typeof checkVersions>[0], options: Options): CheckResult {
  const { commands, history = { snapshot: null, commands: [] }, previous, view, withTime } = options;
  const deployed = previous === undefined ? [] : chainOf(previous);
  return checkVersions(machine, history, ({ history, isNewest, link }) => {
    if (history.commands.length === 0 && !(isNewest && commands !== undefined)) return null;
    return checkOneVersion(link.machine, {
      history,
      previous: deployed.find(({ version }) => version === link.version)?.machine,
      withTime: link.machine.withTime ?? withTime,
      ...isNewest && { commands, view },
    });
  });
}

function checkOneVersion(machine: Given["machine"], options: Options): CheckResult {
  const { commands = [], history: ofNode, log } = options;
  const replica = startReplica(machine);
  const histories = log === undefined
    ? [historyOf(ofNode, encodeCommands(commands, replica, machine))]
    : committedHistories(log);
  const results = histories.map((history) => checkOneHistory(machine, history, options));

  const snapshots = sum(histories.map(countSnapshotsAfterCommands));
  for (const warning of warningsOf(results, snapshots, options)) {
    console.warn(`raftfold: checkMachine passes with a warning. ${warning}`);
  }
  return {
    state: results[results.length - 1].state,
    commands: sum(histories.map(({ commands }) => commands.length)),
    restores: sum(results.map(({ restores }) => restores)),
    snapshots,
  };
}

type HistoryResult = ReturnType<typeof checkHistory>;

function checkOneHistory(machine: Given["machine"], history: History, options: Options): HistoryResult {
  const { previous, view, withTime } = options;
  const asLogged = (given: Given["machine"]): Given["machine"] => history.hasOldInitial ? withOldInitial(given) : given;
  // Fail early, with a clearer error, if the machine cannot even reach the start of the history.
  if (history.start === null) startReplica(asLogged(machine), { type: "Exact" });
  else requireReadable(history.start, startReplica(machine));

  const prepare: Given["prepare"] = withTime &&
    ((command, position) => withTime(command, history.commands[position - 1].time ?? 0));
  return checkHistory({ machine: asLogged(machine), view, history, prepare }, previous && asLogged(previous));
}

/** A snapshot that precedes all commands says nothing about `apply`. */
function countSnapshotsAfterCommands({ snapshots }: History): number {
  return sum([...snapshots].map(([position, atPosition]) => position > 0 ? atPosition.length : 0));
}

/** The ways in which a check that has passed is weaker than the user may think. */
function warningsOf(results: readonly HistoryResult[], snapshots: number, options: Options): ReadonlySet<string> {
  const { log, previous, view } = options;
  const warnings = new Set(results.flatMap(({ warnings }) => warnings));
  if (!results.some(({ changesState }) => changesState)) {
    warnings.add(
      `No command changed ${view === undefined ? "the state" : "view(state)"}. Pass commands that do. ` +
        "If these should, apply may keep its data outside the state, or update it after an await.",
    );
  }
  if (log !== undefined && snapshots === 0 && previous === undefined) {
    warnings.add(
      "The log has no snapshot after a command, so a changed apply would pass too. Record with a small snapshotEvery.",
    );
  }
  return warnings;
}

interface Options {
  readonly commands?: Iterable<unknown>;
  readonly history?: NodeHistory;
  readonly log?: string | Bytes | Iterable<string>;
  readonly previous?: Given["machine"];
  readonly view?: Given["view"];
  readonly withTime?: (command: unknown, time: number) => unknown;
}

const OPTIONS: OptionTable<Options> = {
  commands: { name: "an array or another iterable", is: (value) => typeof value !== "string" && isIterable(value) },
  history: { name: "the result of readHistory", is: isHistory },
  log: { name: "the text, the bytes or the lines of a message log", is: isIterable },
  previous: MACHINE,
  view: FUNCTION,
  withTime: FUNCTION,
};

function checkOptions(given: Options): Options {
  if (isHistory(given?.log)) throw new TypeError("Pass the result of readHistory as the option history.");
  const options = decodeOrThrow(given, OPTIONS);
  const { commands, history, log, withTime } = options;
  const hasCommands = commands !== undefined || history !== undefined;
  if (hasCommands === (log !== undefined)) {
    throw new TypeError("Pass either the option commands or log. The option history may replace or precede commands.");
  }
  if (withTime !== undefined && log !== undefined) {
    throw new TypeError("A message log has no log time. Pass withTime together with the option history or commands.");
  }
  return options;
}

function isHistory(value: unknown): boolean {
  const { commands, snapshot } = Object(value);
  const hasData = (part: unknown): boolean => ArrayBuffer.isView(Object(part).data);
  return Array.isArray(commands) && commands.every(hasData) && (snapshot === null || hasData(snapshot));
}

function startReplica(machine: Given["machine"], beginning: Beginning<unknown> = { type: "Undecided" }): Replica {
  try {
    return new MachineReplica(machine, beginning);
  } catch (cause) {
    throw new Error(`The machine fails in its initial state: ${reasonOf(cause)}`, { cause });
  }
}

function requireReadable({ data, index, node }: NonNullable<History["start"]>, replica: Replica): void {
  try {
    replica.restore(data);
  } catch (cause) {
    const owner = node === undefined ? "the node" : `node ${node}`;
    throw new Error(
      `The machine cannot restore the snapshot that ${owner} had at entry ${index}: ${reasonOf(cause)}`,
      { cause },
    );
  }
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return Symbol.iterator in Object(value);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, count) => total + count, 0);
}
