// `HostMachine`, and the types with which `withTime` adds a field that `apply` requires and `propose` does not.
// `stateMachineOf` and `checkMachine` share them. Overloads of `stateMachineOf` would need none of them, but would lose
// their types in `pipe(machine, stateMachineOf)`.
import type { AcceptsInput, Codec } from "./codec.ts";

/** A state machine in memory. Each start rebuilds it from the snapshot and the log. */
export interface HostMachine<State, Command, Reply> {
  /** The state before the first command. Each host works on a copy. */
  readonly initial: State;
  /**
   * Returns the next state and the reply. It must be synchronous and deterministic, and may update `state` in place. If
   * it throws, every host stops at this entry, so report an invalid command in the reply.
   */
  readonly apply: (state: State, command: Command, index: number) => readonly [state: State, reply: Reply];
  /** Converts commands for the log. Default: keeps plain data, also with a `Map`, a `Date` or a `bigint`, but no classes. */
  readonly commandCodec?: Codec<Command>;
  /** Converts the state for snapshots. Default: the same as for commands. */
  readonly stateCodec?: Codec<State>;
}

/**
 * A `HostMachine` whose `apply` takes a `Command`, and whose `commandCodec` returns a `Decoded`. These may differ only if
 * `withTime` is one of the `Given` options.
 *
 * @internal
 */
export interface MachineWithCodec<State, Command, Reply, Decoded, Given, Input = never>
  extends Omit<HostMachine<State, Command, Reply>, "commandCodec"> {
  /** Converts commands for the log. */
  readonly commandCodec?:
    & Codec<Decoded>
    & AcceptsInput<Input>
    // This requires nothing, but lets the codec determine `Command` if `apply` has no annotation.
    & (Pick<Codec<Command>, "decode"> | object)
    & ("withTime" extends Given ? unknown : Pick<Codec<NotInferred<Command>>, "decode">);
}

/**
 * What `propose` takes: the codec's type if that lacks something that `apply` requires, and otherwise that of `apply`.
 *
 * @internal
 */
export type Proposed<Command, Decoded> = [Decoded] extends [Command] ? Command : Decoded;

/**
 * The built-in `NoInfer`, which TypeScript before 5.4 lacks.
 *
 * @internal
 */
export type NotInferred<A> = [A][A extends unknown ? 0 : never];

/**
 * An earlier release of a machine, whose state and commands may have other types.
 *
 * @internal
 */
export interface PreviousMachine {
  /** The state before the first command. */
  readonly initial: unknown;
  /** Returns the next state and the reply. */
  readonly apply: (state: never, command: never, index: number) => readonly [state: unknown, reply: unknown];
  /** Converts commands for the log. */
  readonly commandCodec?: Pick<Codec<unknown>, "decode"> & Pick<Codec<never>, "encode">;
  /** Converts the state for snapshots. */
  readonly stateCodec?: Pick<Codec<unknown>, "decode"> & Pick<Codec<never>, "encode">;
}
