// Runs a machine of `startHost` in the large shell, on the host's own replica and codecs.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { FUNCTION } from "../../base/options/types.ts";
import { ADAPTER_HOOKS, type AdapterHooks } from "../adapter_hooks.ts";
import { MachineMisuse } from "../machine_misuse.ts";
import type { Codec, StateMachine } from "../state_machine.ts";
import type { MachineWithCodec, NotInferred, Proposed } from "../machine_types.ts";
import type { HostMachine } from "../machine_types.ts";
import { logCodec } from "../machine_codecs.ts";
import { InvalidResult, orThrow, replicaOf } from "../replica.ts";
import { requireMachine } from "../machine_option.ts";
import { copyData } from "./copy_data.ts";
import { hashState } from "./state_hash.ts";
import { commandCodec, optionalJson, replyCodec } from "./value_codecs.ts";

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
>(
  machine: MachineWithCodec<State, Command, Reply, Decoded, Given>,
  options: {
    /** Answers `read(query)`, and must not change the state. Default: every read copies the whole state. */
    readonly query?: (state: State, query: Query) => Answer;
    /**
     * Returns the command that `apply` gets, given the log time in Unix milliseconds. It may add fields that the
     * `commandCodec` lacks. Default: the proposed command.
     */
    readonly withTime?: (command: NotInferred<Decoded>, time: number) => Command;
  } & { readonly [Name in Given]?: unknown } = {},
): StateMachine<Proposed<Command, Decoded>, Reply, Query, Answer> & {
  readonly codec: { readonly query: Codec<Query>; readonly answer: Codec<Answer> };
} {
  requireMachine(machine);
  const { query, withTime } = decodeOrThrow(options, { query: FUNCTION, withTime: FUNCTION });
  const replica = replicaOf(machine as HostMachine<State, unknown, unknown>);
  // Without `query`, the answer is the state.
  const stateCodec = logCodec<unknown>("stateCodec", machine.stateCodec) as Codec<Answer>;
  let applied = -1;
  const snapshotMethods: Pick<StateMachine<unknown, unknown, unknown, unknown>, "snapshot" | "restore"> = {
    async *snapshot() {
      yield replica.save();
    },
    async restore(chunks) {
      const copies: Bytes[] = []; // the node may reuse a chunk's memory
      for await (const chunk of chunks) copies.push(new Uint8Array(chunk));
      replica.restore(concatBytes(copies));
      applied = -1;
    },
  };
  const hooks: AdapterHooks = {
    copy: copyData,
    hashState: machine.stateCodec === undefined ? (kind, index) => hashState(replica.state, kind, index) : undefined,
    snapshotMethods,
  };
  return {
    ...{ [ADAPTER_HOOKS]: hooks }, // The spread keeps it out of the public type.
    codec: {
      command: commandCodec(machine.commandCodec as Codec<Proposed<Command, Decoded>> | undefined),
      reply: replyCodec(),
      query: optionalJson(),
      answer: query === undefined ? stateCodec : optionalJson(),
    },
    // A batch has only the index of its last entry, and nodes batch differently.
    endsBatch: () => true,
    apply({ commands, index, time = 0 }) {
      if (commands.length === 0) return [];
      if (commands.length > 1) {
        throw new MachineMisuse(
          `A batch must have one command, got ${commands.length}. Keep the endsBatch of stateMachineOf.`,
        );
      }
      if (index <= applied) {
        throw new MachineMisuse(
          `This state machine has already applied entry ${applied}. Call stateMachineOf for each start of each node.`,
        );
      }
      applied = index;
      const command = withTime === undefined ? commands[0] : withTime(commands[0] as Decoded, time);
      try {
        return [copyData(replica.applyDecoded(command, index) as Reply)];
      } catch (error) {
        throw error instanceof InvalidResult ? new MachineMisuse(error.message) : error;
      }
    },
    query(asked) {
      if (query !== undefined) return copyData(query(replica.state, asked));
      // Only the machine's codec can copy instances of its classes.
      if (machine.stateCodec !== undefined) return orThrow("The state", stateCodec.decode(replica.save()));
      return copyData<unknown>(replica.state) as Answer;
    },
    ...snapshotMethods,
  };
}
