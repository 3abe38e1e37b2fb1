// Runs a machine of `startHost` in the large shell, on the host's own replica and codecs.
import { decodeOrThrow } from "../../base/options/decode.ts";
import { FUNCTION } from "../../base/options/types.ts";
import { MANAGED, type ManagedMachine, type Marking } from "../managed.ts";
import { MachineMisuse } from "../machine_misuse.ts";
import type { Codec, StateMachine } from "../state_machine.ts";
import type { MachineWithCodec, NotInferred, Proposed } from "../machine_types.ts";
import { logCodec } from "../machine_codecs.ts";
import { InvalidResult } from "../replica.ts";
import { requireMachine } from "../machine_option.ts";
import { copyData } from "../values/copy.ts";
import { Batches } from "./batches.ts";
import { commandCodec, optionalCodec, replyCodec } from "./node_codecs.ts";
import { StagedMachine } from "./staged_machine.ts";
import { type AnyMachine, chainOf, type Defining, hasVersion, type Link } from "../versions/chain.ts";
import type { MarkKind } from "../../../core/marks/mark.ts";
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
 * @typeParam Own The same for the functions that a machine of `defineMachine` has itself.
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
>(
  machine: MachineWithCodec<State, Command, Reply, Decoded, Given | Own> & Defining<Query, Answer, Own>,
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
  const given = decodeOrThrow(options, { query: FUNCTION, withTime: FUNCTION }) as Pick<
    AnyMachine,
    "query" | "withTime"
  >;
  const chain = chainOf(machine as AnyMachine);
  const staged = new StagedMachine(chain);
  // A machine without versions may use these names for something else.
  const isVersioned = hasVersion(machine);
  const own = (link: Link): Pick<AnyMachine, "query" | "withTime"> => isVersioned ? link.machine : given;
  const query = own(chain[chain.length - 1]).query ?? given.query;
  let applied = -1;
  const snapshotMethods: Pick<StateMachine<unknown, unknown, unknown, unknown>, "snapshot" | "restore"> = {
    snapshot: () => staged.snapshot(),
    async restore(chunks) {
      await staged.restore(chunks);
      applied = -1;
    },
  };
  const batches = new Batches();
  const applyCommand = (decoded: unknown, index: number, time: number): Reply => {
    if (index <= applied) throw new MachineMisuse(alreadyUsed(applied));
    applied = index;
    staged.beforeCommand();
    const { link, replica } = staged.stage;
    const timed = own(link).withTime ?? given.withTime;
    const command = timed === undefined ? decoded : timed(decoded, time);
    try {
      const reply = replica.applyDecoded(command, index) as Reply;
      return Object(reply) === reply ? replica.copy("reply", reply).copy : reply;
    } catch (error) {
      throw error instanceof InvalidResult ? new MachineMisuse(error.message) : error;
    }
  };
  const apply: StateMachine<unknown, Reply>["apply"] = ({ commands, index, indexes, time = 0 }) => {
    if (commands.length === 0) return [];
    if (commands.length === 1) {
      // A wrapper may pass on a part of its batch, with the `index` of that part.
      const at = (batches.mayShare ? indexes?.[0] : undefined) ?? index;
      return batches.apply([at], () => applyCommand(commands[0], at, time), undefined);
    }
    if (!batches.mayShare || indexes?.length !== commands.length) {
      throw new MachineMisuse(
        `A batch must have one command, got ${commands.length}. Keep the endsBatch of stateMachineOf.`,
      );
    }
    return batches.apply(indexes, (at) => applyCommand(commands[at], indexes[at], time), staged.node?.newSlice());
  };
  let marking: Marking | null = {
    get state() {
      return staged.link.machine.stateCodec === undefined ? "plain" : "encoded";
    },
    hash: (kind, index) => hashStage(staged, kind, index),
    twin: () => stateMachineOf(machine, options),
  };
  const managed: ManagedMachine = {
    whyUnusable(wrapper: Partial<StateMachine<never, unknown>>) {
      if (wrapper.due !== undefined && wrapper.apply === apply) return DUE_WITHOUT_APPLY;
      batches.mayShare = wrapper.apply === apply && wrapper.toWatchers === undefined;
      // The manual lets a program replace these, for example to leave out a cache. Only its `digest` knows the state then.
      if (wrapper.snapshot !== snapshotMethods.snapshot || wrapper.restore !== snapshotMethods.restore) marking = null;
      return applied < 0 ? null : alreadyUsed(applied);
    },
    begin: (origin) => staged.begin(origin),
    attach: (node) => void (staged.node = node),
    tick: (ms) => void (marking !== null && staged.stage.replica.tick(ms)),
    copy: copyData,
    get marking() {
      return marking;
    },
    versions: isVersioned ? staged : null,
  };
  const givenCodec = machine.commandCodec as Codec<Proposed<Command, Decoded>> | undefined;
  const adapted: ReturnType<typeof stateMachineOf<State, Command, Reply, Query, Answer, Decoded>> = {
    [MANAGED]: managed,
    codec: {
      command: commandCodec(givenCodec),
      reply: replyCodec<Reply>(),
      query: optionalCodec("query"),
      // Without `query`, the answer is the state.
      answer: query === undefined
        ? logCodec<unknown>("stateCodec", machine.stateCodec) as Codec<Answer>
        : optionalCodec("answer"),
    },
    endsBatch: () => batches.isFull(),
    apply,
    query(asked, at) {
      const replica = staged.queriedAt(at?.time ?? 0);
      const ask = own(staged.stage.link).query ?? query;
      return (ask === undefined ? replica.copyState() : replica.copy("answer", ask(replica.state, asked)))
        .copy as Answer;
    },
    ...snapshotMethods,
  };
  return adapted;
}

const DUE_WITHOUT_APPLY =
  "`due` cannot expire anything beside stateMachineOf, because the machine's apply runs only for " +
  "commands. Remove `due`, and propose a command from a timer. See docs/guides/expiry.md";

function alreadyUsed(applied: number): string {
  return `This state machine has already applied entry ${applied}. Call stateMachineOf for each start of each node.`;
}

async function hashStage(staged: StagedMachine, kind: MarkKind, index: number): Promise<string | null> {
  if (staged.isUnborn) return null;
  const { link: { machine: { stateCodec } }, replica, snapshots } = staged.stage;
  const steps = hashReplica(replica, stateCodec, kind, index);
  if (stateCodec === undefined) return await snapshots.reader.read(steps, staged.node);
  // The later steps read only a copy, so commands need not wait for them.
  const slice = staged.node?.newSlice();
  for (let step = steps.next();; step = steps.next()) {
    if (step.done) return step.value;
    if (slice?.isOver) await slice.pause();
  }
}
