// Runs a machine of `startHost` in the large shell, on the host's own replica and codecs.
import { ABILITIES } from "../../base/abilities.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { FUNCTION } from "../../base/options/types.ts";
import { PLAIN_MACHINE } from "../abilities.ts";
import { logCodec } from "../machine_codecs.ts";
import { requireMachine } from "../machine_option.ts";
import type { MachineWithCodec, NotInferred, Proposed } from "../machine_types.ts";
import type { Codec, StateMachine } from "../state_machine.ts";
import type { AnyMachine, Defining } from "../versions/chain.ts";
import { Adapter, type AdapterMethods, type AdapterOptions } from "./adapter.ts";
import { commandCodec, optionalCodec, replyCodec } from "./node_codecs.ts";

/**
 * Runs a machine of `startHost` under `startNode` or `simulate`. The result holds one node's state, so call this function
 * for each start. Its `codec` also serves `clientHandler` and `connect`. See `docs/reference/machines.md`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { stateMachineOf } from "@raftfold/raftfold";
 * import type { HostMachine } from "@raftfold/raftfold/host";
 *
 * const sum: HostMachine<number, number, string> = { initial: 0, apply: (total, n) => [total + n, "added"] };
 * const stateMachine = stateMachineOf(sum, { query: (total, limit: number) => total > limit }); // for startNode
 * assertEquals(stateMachine.query(10), false);
 * ```
 *
 * @typeParam Decoded What the `commandCodec` returns, before `withTime` makes a `Command` of it.
 * @typeParam Given The names of the given options, so that a missing `withTime` does not compile. Leave it to inference.
 * @typeParam Own The same for the functions that a machine of `defineMachine` has itself.
 * @typeParam Input What else `propose` takes, if the `commandCodec` has a schema with defaults.
 * @throws If an option is invalid or unknown, or if a snapshot cannot hold the initial state.
 * @category State machines
 */
export function stateMachineOf<
  State,
  Command,
  Reply,
  Query = null | undefined,
  Answer = State,
  Decoded = Command,
  Given extends "query" | "withTime" = never,
  Own extends "query" | "withTime" = never,
  Input = never,
>(
  machine: MachineWithCodec<State, Command, Reply, Decoded, Given | Own, Input> & Defining<Query, Answer, Own>,
  options: {
    /** Answers `read(query)`, and must not change the state. Default: every read copies the whole state. */
    readonly query?: (state: State, query: Query) => Answer;
    /**
     * Returns the command that `apply` gets, given the log time in Unix milliseconds. It may add fields that the
     * `commandCodec` lacks. Default: the proposed command.
     */
    readonly withTime?: (command: NotInferred<Decoded>, time: number) => Command;
  } & { readonly [Name in Given]?: unknown } = {},
): StateMachine<Proposed<Command, Decoded> | Input, Reply, Query, Answer> & {
  readonly codec: { readonly query: Codec<Query>; readonly answer: Codec<Answer> };
} {
  requireMachine(machine);
  const given = decodeOrThrow(options, { query: FUNCTION, withTime: FUNCTION }) as AdapterOptions;
  const adapter = new Adapter(machine as AnyMachine, given, () => stateMachineOf(machine, options));
  const givenCodec = machine.commandCodec as Codec<Proposed<Command, Decoded> | Input> | undefined;
  return {
    [ABILITIES]: { ...PLAIN_MACHINE, managed: adapter },
    codec: {
      command: commandCodec(givenCodec),
      reply: replyCodec<Reply>(),
      query: optionalCodec("query"),
      // Without `query`, the answer is the state.
      answer: adapter.hasQuery
        ? optionalCodec("answer")
        : logCodec<unknown>("stateCodec", machine.stateCodec) as Codec<Answer>,
    },
    ...adapter.methods as AdapterMethods<Reply, Answer>,
  };
}
