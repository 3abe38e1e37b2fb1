// The machine behind `stateMachineOf`: the methods that a program may wrap, and the internal part that a node uses.
import type { MarkKind } from "../../../core/marks/mark.ts";
import type { TimeSlice } from "../../base/clock/clock.ts";
import { CommandThrew } from "../command_threw.ts";
import { MachineMisuse } from "../machine_misuse.ts";
import type { MachineVersions, ManagedMachine, ManagingNode, Marking, Origin } from "../managed.ts";
import { hashReplica } from "../marks/state_marks.ts";
import { InvalidResult } from "../replica.ts";
import type { Batch, StateMachine } from "../state_machine.ts";
import { copyData } from "../values/copy.ts";
import { type AnyMachine, chainOf, hasVersion, type Link } from "../versions/chain.ts";
import { StagedMachine } from "./staged_machine.ts";

export type AdapterOptions = Pick<AnyMachine, "query" | "withTime">;

export type AdapterMethods<Reply = unknown, Answer = unknown> = Pick<
  StateMachine<unknown, Reply, unknown, Answer>,
  "apply" | "endsBatch" | "query" | "restore" | "snapshot"
>;

const DUE_WITHOUT_APPLY = "`due` cannot expire anything beside stateMachineOf, because the machine's apply runs only " +
  "for commands. Remove `due`, and propose a command from a timer. See docs/guides/expiry.md";

export class Adapter implements ManagedMachine {
  /** They need no `this`, so that a program can spread them. */
  readonly methods: AdapterMethods = {
    endsBatch: () => !this.#batches.mayShare,
    apply: (batch) => this.#apply(batch),
    query: (query, at) => this.#query(query, at?.time ?? 0),
    snapshot: () => this.#staged.snapshot(),
    restore: async (chunks) => {
      await this.#staged.restore(chunks);
      this.#applied = -1;
    },
  };
  readonly copy: ManagedMachine["copy"] = copyData;
  readonly versions: MachineVersions | null;
  marking: Marking | null;
  readonly #staged: StagedMachine;
  readonly #options: AdapterOptions;
  readonly #newestQuery: AdapterOptions["query"];
  readonly #batches = new Batches();
  /** The index of the last command, or -1. */
  #applied = -1;
  #hasUselessDue = false;

  constructor(machine: AnyMachine, options: AdapterOptions, twin: Marking["twin"]) {
    const chain = chainOf(machine);
    const staged = new StagedMachine(chain);
    this.#staged = staged;
    this.#options = options;
    this.versions = hasVersion(machine) ? staged : null;
    this.#newestQuery = this.#functionsOf(chain[chain.length - 1]).query ?? options.query;
    this.marking = {
      get state() {
        return staged.link.machine.stateCodec === undefined ? "plain" : "encoded";
      },
      hash: (kind, index) => this.#hash(kind, index),
      twin,
    };
  }

  get hasQuery(): boolean {
    return this.#newestQuery !== undefined;
  }

  get maxBatchCommands(): number {
    return this.#batches.limit;
  }

  adopt(wrapper: Partial<StateMachine<never, unknown>>): void {
    const { apply, restore, snapshot } = this.methods;
    this.#hasUselessDue = wrapper.due !== undefined && wrapper.apply === apply;
    this.#batches.mayShare = wrapper.apply === apply && wrapper.toWatchers === undefined;
    this.#staged.hasDigest = wrapper.digest !== undefined;
    // The manual lets a program replace these, for example to leave out a cache. Only its `digest` knows the state then.
    if (wrapper.snapshot !== snapshot || wrapper.restore !== restore) this.marking = null;
  }

  whyUnusable(): string | null {
    if (this.#hasUselessDue) return DUE_WITHOUT_APPLY;
    return this.#applied < 0 ? null : alreadyUsed(this.#applied);
  }

  begin(origin: Origin): void {
    this.#staged.begin(origin);
  }

  attach(node: ManagingNode): void {
    this.#staged.node = node;
  }

  tick(ms: number): void {
    if (this.marking !== null) this.#staged.stage.replica.tick(ms);
  }

  /** A machine without versions may use the names `query` and `withTime` for something else. */
  #functionsOf(link: Link): AdapterOptions {
    return this.versions === null ? this.#options : link.machine;
  }

  #apply({ commands, index, indexes, time = 0 }: Batch<unknown, unknown>): ReturnType<AdapterMethods["apply"]> {
    if (commands.length === 0) return [];
    // A wrapper may pass on a part of its batch, with the `index` of that part.
    const own = (this.#batches.mayShare ? indexes : undefined) ?? [index];
    if (own.length !== commands.length) {
      throw new MachineMisuse(
        `A batch must have one command, got ${commands.length}. Keep the endsBatch of stateMachineOf.`,
      );
    }
    const slice = commands.length > 1 ? this.#staged.node?.newSlice() : undefined;
    return this.#batches.apply(own, (position) => this.#applyCommand(commands[position], own[position], time), slice);
  }

  #applyCommand(decoded: unknown, index: number, time: number): unknown {
    if (index <= this.#applied) throw new MachineMisuse(alreadyUsed(this.#applied));
    this.#applied = index;
    this.#staged.beforeCommand();
    const { link, replica } = this.#staged.stage;
    const withTime = this.#functionsOf(link).withTime ?? this.#options.withTime;
    const command = withTime === undefined ? decoded : withTime(decoded, time);
    try {
      const reply = replica.applyDecoded(command, index);
      return Object(reply) === reply ? replica.copy("reply", reply).copy : reply;
    } catch (error) {
      throw error instanceof InvalidResult ? new MachineMisuse(error.message) : error;
    }
  }

  #query(asked: unknown, time: number): unknown {
    const replica = this.#staged.queriedAt(time);
    const query = this.#functionsOf(this.#staged.stage.link).query ?? this.#newestQuery;
    return (query === undefined ? replica.copyState() : replica.copy("answer", query(replica.state, asked))).copy;
  }

  async #hash(kind: MarkKind, index: number): Promise<string | null> {
    if (this.#staged.isUnborn) return null;
    const { node, stage: { link: { machine: { stateCodec } }, replica, snapshots } } = this.#staged;
    const steps = hashReplica(replica, stateCodec, kind, index);
    if (stateCodec === undefined) return await snapshots.reader.read(steps, node);
    // The later steps read only a copy, so commands need not wait for them.
    const slice = node?.newSlice();
    for (let step = steps.next();; step = steps.next()) {
      if (step.done) return step.value;
      if (slice?.isOver) await slice.pause();
    }
  }
}

function alreadyUsed(applied: number): string {
  return `This state machine has already applied entry ${applied}. Call stateMachineOf for each start of each node.`;
}

const MAX_COMMANDS = 16;

type Slice = Pick<TimeSlice, "isOver" | "pause">;

/**
 * Applies the commands of a batch one at a time. A node's work for a batch is as much as that for a fast command, so fast
 * commands share one. Slow commands must not delay heartbeats and reads, so a batch pauses, and the next ones are short again.
 */
export class Batches {
  /** False if a wrapper may rely on getting one command at a time. */
  mayShare = false;
  /** The most commands that the next batch may have. */
  limit = 1;

  /** `applyAt` gets the position of each command. Without a `slice`, the batch never pauses. */
  apply<Reply>(
    indexes: readonly number[],
    applyAt: (position: number) => Reply,
    slice: Slice | undefined,
  ): readonly Reply[] | Promise<readonly Reply[]> {
    if (this.mayShare) this.limit = Math.min(MAX_COMMANDS, 2 * this.limit);
    const replies: Reply[] = [];
    const resume = (): readonly Reply[] | Promise<readonly Reply[]> => {
      while (true) {
        try {
          replies.push(applyAt(replies.length));
        } catch (error) {
          throw indexes.length === 1 ? error : new CommandThrew(indexes[replies.length], error);
        }
        if (replies.length === indexes.length) return replies;
        if (slice?.isOver) {
          this.limit = 1;
          return slice.pause().then(resume);
        }
      }
    };
    return resume();
  }
}
