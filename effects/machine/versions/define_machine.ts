// Gives a machine a version, and links it to the version that it replaces.
import { decodeOrThrow } from "../../base/options/decode.ts";
import { FUNCTION, POSITIVE_INTEGER, required } from "../../base/options/types.ts";
import { hasMethod } from "../../base/options/guards.ts";
import { MACHINE } from "../machine_option.ts";
import type { NotInferred } from "../machine_types.ts";
import { exactInitialOf } from "../initial.ts";
import type { AcceptsInput, Codec } from "../codec.ts";
import { type AnyMachine, chainOf, RELEASE, type Release } from "./chain.ts";

/**
 * A version of a machine, as {@linkcode defineMachine} returns it. Pass it to `stateMachineOf`, or as `previous` to the next
 * version.
 *
 * @typeParam Decoded What the `commandCodec` returns, before `withTime` makes a `Command` of it.
 * @typeParam Own The types of its own `query` and `withTime`. Leave it to inference.
 * @typeParam Input What else `propose` takes, if the `commandCodec` has a schema with defaults.
 * @category State machines
 */
export interface VersionedMachine<State, Command, Reply, Decoded = Command, Own = object, Input = never> {
  /** A positive integer that is higher than the version of `previous`. It is the node's `appVersion`. */
  readonly version: number;
  /** The state of a new cluster. */
  readonly initial: State;
  /** Returns the next state and the reply, by the rules of this version only. */
  readonly apply: (state: State, command: Command, index: number) => readonly [state: State, reply: Reply];
  /** Converts commands for the log, and refuses those that this version does not know. */
  readonly commandCodec: Codec<Decoded> & AcceptsInput<Input>;
  /** Converts the state for snapshots. Default: keeps plain data, also with a `Map`, a `Date` or a `bigint`. */
  readonly stateCodec?: Codec<State>;
  /** @internal */
  readonly [RELEASE]?: Own;
}

/**
 * The types that `stateMachineOf` takes from a definition, which has the fields `Given`.
 *
 * @internal
 */
export type OwnFunctions<Query, Answer, Given> = Pick<
  { readonly query: (state: never, query: Query) => Answer; readonly withTime: unknown },
  Given & ("query" | "withTime")
>;

/**
 * The fields of every definition. The type of the codec lets it determine `Command` if `apply` has no annotation.
 *
 * @internal
 */
export interface Rules<State, Command, Reply, Decoded, Query, Answer, Input>
  extends Pick<VersionedMachine<State, Command, Reply, Decoded>, "apply" | "stateCodec" | "version"> {
  /** Answers `read(query)` while this version is in force. Default: the option of `stateMachineOf`. */
  readonly query?: (state: NotInferred<State>, query: Query) => Answer;
  /** Returns the command that this version's `apply` gets, given the log time. Default: the option of `stateMachineOf`. */
  readonly withTime?: (command: NotInferred<Decoded>, time: number) => Command;
  /** Converts commands for the log, and refuses those that this version does not know. */
  readonly commandCodec: Codec<Decoded> & AcceptsInput<Input> & (Pick<Codec<Command>, "decode"> | object);
}

/**
 * The machine that a version replaces. Its state has the type of the first parameter of `apply`.
 *
 * @internal
 */
export interface DeployedMachine<State, Reply, Answer> {
  /** The state before the first command. */
  readonly initial: State;
  /** Returns the next state and the reply. */
  readonly apply: (state: State, command: never, index: number) => readonly [state: unknown, reply: Reply];
  /** Tells the old commands from the new ones. */
  readonly commandCodec: Pick<Codec<unknown>, "decode">;
  /** Answers reads before the switch. Default: the newest `query` gets a migrated copy of the state. */
  readonly query?: (state: NotInferred<State>, query: never) => Answer;
  /** @internal */
  readonly [RELEASE]?: object | { readonly query: (state: never, query: never) => Answer };
  /** Gives commands their time before the switch. Default: the `withTime` of `stateMachineOf`. */
  readonly withTime?: (command: never, time: number) => unknown;
}

/**
 * Defines a version of a machine for `startNode`. Once every member runs it, all nodes switch to it at the same log entry.
 * Until then, `previous` applies the commands, and any node can roll back. See `docs/guides/service.md#change-the-machine`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as t from "io-ts";
 * import { defineMachine, jsonCodec } from "@raftfold/raftfold";
 *
 * const commandCodec = jsonCodec(t.number);
 * const first = defineMachine({
 *   version: 1,
 *   initial: { balance: 100 },
 *   commandCodec,
 *   apply: ({ balance }, items) => [{ balance: balance - 10 * items }, null],
 * });
 * const second = defineMachine({
 *   version: 2,
 *   previous: first,
 *   migrate: ({ balance }) => ({ credit: balance }),
 *   commandCodec,
 *   apply: ({ credit }, items) => [{ credit: credit - 20 * items }, null],
 * });
 * assertEquals(second.initial, { credit: 100 });
 * ```
 *
 * @throws {TypeError} If a field is missing, invalid or unknown.
 * @category State machines
 */
export function defineMachine<
  Old,
  OldReply,
  State,
  Command,
  Reply,
  Decoded = Command,
  Query = never,
  Answer = never,
  OldAnswer = never,
  Given extends string = never,
  Input = never,
>(
  definition: Rules<State, Command, Reply, Decoded, Query, Answer, Input> & { readonly [Name in Given]?: unknown } & {
    /** The deployed machine, unchanged. A machine without a version has version 0. */
    readonly previous: DeployedMachine<Old, OldReply, OldAnswer>;
    /** Converts the state at the switch, given the log time in Unix milliseconds. It must be deterministic. */
    readonly migrate: (old: NotInferred<Old>, time: number) => State;
  },
): VersionedMachine<State, Command, Reply | OldReply, Decoded, OwnFunctions<Query, Answer | OldAnswer, Given>, Input>;
/** Defines a version whose state has the same type as before. */
export function defineMachine<
  State,
  OldReply,
  Command,
  Reply,
  Decoded = Command,
  Query = never,
  Answer = never,
  OldAnswer = never,
  Given extends string = never,
  Input = never,
>(
  definition: Rules<State, Command, Reply, Decoded, Query, Answer, Input> & { readonly [Name in Given]?: unknown } & {
    /** The deployed machine, unchanged. A machine without a version has version 0. */
    readonly previous: DeployedMachine<State, OldReply, OldAnswer>;
    readonly migrate?: undefined;
  },
): VersionedMachine<State, Command, Reply | OldReply, Decoded, OwnFunctions<Query, Answer | OldAnswer, Given>, Input>;
/** Defines the oldest version that a program has. */
export function defineMachine<
  State,
  Command,
  Reply,
  Decoded = Command,
  Query = never,
  Answer = never,
  Given extends string = never,
  Input = never,
>(
  definition: Rules<State, Command, Reply, Decoded, Query, Answer, Input> & { readonly [Name in Given]?: unknown } & {
    /** The state of a new cluster. */
    readonly initial: State;
    readonly previous?: undefined;
  },
): VersionedMachine<State, Command, Reply, Decoded, OwnFunctions<Query, Answer, Given>, Input>;
export function defineMachine(definition: object): object {
  const { initial, migrate, previous, ...rules } = decodeOrThrow(definition as Definition, FIELDS);
  const release: Release = { version: rules.version, migrate, previous };
  if ((initial === undefined) === (previous === undefined)) {
    throw new TypeError("Pass either initial or previous. A new cluster converts the oldest initial with migrate.");
  }
  if (previous === undefined) {
    if (migrate !== undefined) throw new TypeError("migrate needs previous. Delete both together, and pass initial.");
    return { ...rules, initial, [RELEASE]: release };
  }
  requireSuccessor(rules.version, previous);
  return {
    ...rules,
    // A node never reads this, so a `migrate` that throws cannot keep it from starting.
    get initial(): unknown {
      const state = exactInitialOf(previous);
      return migrate === undefined ? state : migrate(state, 0);
    },
    [RELEASE]: release,
  };
}

type Definition = AnyMachine & Release;

const CODEC = {
  name: "a codec with encode and decode",
  is: (value: unknown): boolean => hasMethod("encode")(value) && hasMethod("decode")(value),
};

const FIELDS = {
  version: required(POSITIVE_INTEGER),
  initial: { name: "a state", is: (): boolean => true },
  previous: MACHINE,
  migrate: FUNCTION,
  commandCodec: required(CODEC),
  stateCodec: CODEC,
  apply: required(FUNCTION),
  query: FUNCTION,
  withTime: FUNCTION,
};

function requireSuccessor(version: number, previous: AnyMachine): void {
  const before = Math.max(...chainOf(previous).map((link) => link.version));
  if (version <= before) {
    throw new TypeError(`version must be higher than that of previous, ${before}, got ${version}.`);
  }
  if (previous.commandCodec !== undefined) return;
  throw new TypeError(
    "previous needs a commandCodec, which tells the old commands from the new ones. If the deployed machine has none, " +
      "pass { ...machine, commandCodec: valueCodec(Command) }, with a schema or an io-ts type of its commands.",
  );
}
