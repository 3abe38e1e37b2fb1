// Runs a machine of `startHost` in the large shell, on the host's own replica and codecs.
import { decodeOrThrow } from "../../base/options/decode.ts";
import { FUNCTION } from "../../base/options/types.ts";
import { ADAPTER_HOOKS, type AdapterHooks, type RunningNodeHooks } from "../adapter_hooks.ts";
import { MachineMisuse } from "../machine_misuse.ts";
import type { Codec, StateMachine } from "../state_machine.ts";
import type { MachineWithCodec, NotInferred, Proposed } from "../machine_types.ts";
import type { HostMachine } from "../machine_types.ts";
import { logCodec } from "../machine_codecs.ts";
import { InvalidResult, replicaOf } from "../replica.ts";
import { requireMachine } from "../machine_option.ts";
import { copyData } from "../values/copy.ts";
import { commandCodec, optionalCodec, plainWhile, replyCodec } from "./node_codecs.ts";
import { SlicedSnapshots } from "./snapshots.ts";
import { hashReplica } from "../marks/state_marks.ts";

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
  let node: RunningNodeHooks | null = null;
  const replica = replicaOf(machine as HostMachine<State, unknown, unknown>, (problem) => node?.report(problem));
  const snapshots = new SlicedSnapshots(replica, machine.stateCodec !== undefined);
  let applied = -1;
  const snapshotMethods: Pick<StateMachine<unknown, unknown, unknown, unknown>, "snapshot" | "restore"> = {
    snapshot: () => snapshots.take(node),
    async restore(chunks) {
      await snapshots.restore(chunks, node);
      applied = -1;
    },
  };
  const hooks: AdapterHooks = {
    copy: copyData,
    marking: {
      state: machine.stateCodec === undefined ? "plain" : "encoded",
      async hash(kind, index) {
        const steps = hashReplica(replica, (machine as HostMachine<unknown, unknown, unknown>).stateCodec, kind, index);
        const slice = node?.newSlice();
        for (let step = steps.next();; step = steps.next()) {
          if (step.done) return step.value;
          if (slice?.isOver) await slice.pause();
        }
      },
    },
    snapshotMethods,
    dependsOnFormat: replica.dependsOnFormat,
    attach: (running) => void (node = running),
    tick: replica.tick,
  };
  const givenCodec = machine.commandCodec as Codec<Proposed<Command, Decoded>> | undefined;
  return {
    ...{ [ADAPTER_HOOKS]: hooks }, // The spread keeps it out of the public type.
    codec: {
      command: plainWhile(() => node?.hasOldMembers() ?? false, commandCodec(givenCodec)),
      reply: plainWhile(() => node?.hasOldMembersInLog() ?? false, replyCodec<Reply>()),
      query: optionalCodec("query"),
      // Without `query`, the answer is the state.
      answer: query === undefined
        ? logCodec<unknown>("stateCodec", machine.stateCodec) as Codec<Answer>
        : optionalCodec("answer"),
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
      snapshots.finishReading();
      const command = withTime === undefined ? commands[0] : withTime(commands[0] as Decoded, time);
      try {
        const reply = replica.applyDecoded(command, index) as Reply;
        return [Object(reply) === reply ? replica.copy("reply", reply).copy : reply];
      } catch (error) {
        throw error instanceof InvalidResult ? new MachineMisuse(error.message) : error;
      }
    },
    query: (asked) =>
      (query === undefined ? replica.copyState() : replica.copy("answer", query(replica.state, asked))).copy as Answer,
    ...snapshotMethods,
  };
}
