// Instruments every node's state machine to observe commands, replies and query answers. Each command carries the number of its
// client operation (`operation_numbers.ts`), and each snapshot the number of commands that it contains.
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { ABILITIES } from "../../../base/abilities.ts";
import { machineAbilities, PLAIN_MACHINE } from "../../../machine/abilities.ts";
import type { ManagedMachine } from "../../../machine/managed.ts";
import type { Batch, Codec, QueriedAt, StateMachine } from "../../../machine/state_machine.ts";
import { isInstance } from "../../../base/realm.ts";
import type { ReportViolation } from "./guarantees.ts";
import type { ObservedAnswer } from "../../history/client_operation.ts";
import { untagCommand } from "./tagged_command.ts";
import { tryClone } from "./values.ts";
import { Sequence } from "./sequence.ts";
import { overriding } from "../overriding.ts";
import { OperationNumbers, prefixNumber, readNumberPrefix } from "./operation_numbers.ts";

/** A read in flight, with the state machine's answer once there is one. */
export interface PendingRead<Query, Answer> {
  /** The node that received the read. */
  readonly node: NodeId;
  /** Identifies the read, so a node must not have two reads in flight with the same query. */
  readonly query: Query;
  seen: ObservedAnswer<Answer> | null;
  /** The state machine's next deadline when it answered. */
  due?: number | null;
}

export interface InstrumentedMachine<Command, Reply, Query, Answer> {
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  /** The number of commands fully applied. */
  done: number;
  /** The number of commands applied or being applied. */
  begun: number;
  /** The log index of the last batch or snapshot. */
  index: number;
  /** The log time of the last batch, or null during a batch and until the first one after a start or a snapshot. */
  time: number | null;
}

/** The instrumented state machines of all nodes. */
export class Replicas<Command, Reply, Query, Answer> {
  readonly sequence: Sequence<Command>;
  readonly #report: ReportViolation;
  readonly #newest = new Map<NodeId, InstrumentedMachine<Command, Reply, Query, Answer>>();
  readonly #pendingReads = new Set<PendingRead<Query, Answer>>();
  readonly #numbers = new OperationNumbers<Command>();
  /** The latest result of `due` on any replica, by command count and log time. */
  readonly #deadlines = new Map<string, number>();
  #paused: Promise<void> | null = null;

  constructor(report: ReportViolation) {
    this.#report = report;
    this.sequence = new Sequence(report);
  }

  /** Holds back every `apply` during `work`, so that no deadline fires while replicas are compared. */
  async whilePaused(work: () => Promise<void>): Promise<void> {
    const working = work();
    this.#paused = working.catch(() => {}).then(() => {
      this.#paused = null;
    });
    await working;
  }

  /** The most recent state machine of node `id`. */
  newest(id: NodeId): InstrumentedMachine<Command, Reply, Query, Answer> | undefined {
    return this.#newest.get(id);
  }

  /**
   * Registers the operation number to prefix when `node` encodes `command`, which a paused node does later. Returns
   * false if an identical command of another operation is still waiting to be encoded.
   */
  propose(node: NodeId, command: Command, operation: number): boolean {
    return this.#numbers.add(node, command, operation);
  }

  /** Undoes `propose` when the request ends. */
  withdraw(node: NodeId, operation: number): void {
    this.#numbers.remove(node, operation);
  }

  encodeReply(node: NodeId, reply: Reply): Bytes {
    return this.#newest.get(node)?.machine.codec.reply.encode(reply) ?? new Uint8Array();
  }

  /** Whether a read with this query is in flight on this node. */
  isReadPending(node: NodeId, query: Query): boolean {
    return this.#findRead(node, query) !== undefined;
  }

  /** Registers a read until `finish` is called. */
  expect(node: NodeId, query: Query): PendingRead<Query, Answer> {
    const pending = { node, query, seen: null };
    this.#pendingReads.add(pending);
    return pending;
  }

  finish(pending: PendingRead<Query, Answer>): void {
    this.#pendingReads.delete(pending);
  }

  /** Returns an instrumented wrapper of `machine` for node `id`. */
  watch(
    id: NodeId,
    machine: StateMachine<Command, Reply, Query, Answer>,
  ): StateMachine<Command, Reply, Query, Answer> {
    const index = machine.durability?.index ?? 0;
    const done = this.sequence.countAt(index);
    const replica: InstrumentedMachine<Command, Reply, Query, Answer> = {
      machine,
      done,
      begun: done,
      index,
      time: null,
    };
    this.#newest.set(id, replica);
    const abilities = machineAbilities(machine);
    const { managed } = abilities;
    return {
      codec: { command: this.#numbers.codecFor(id, machine.codec.command), reply: machine.codec.reply },
      apply: (batch) => this.#paused?.then(() => this.#apply(id, replica, batch)) ?? this.#apply(id, replica, batch),
      query: (query, at) => this.#query(id, replica, { query, at }),
      snapshot: () => prefixCommandCount(replica.done, machine.snapshot()),
      restore: (chunks, at) => this.#restore(id, replica, chunks, at),
      get durability() {
        return machine.durability;
      },
      mayGrow: machine.mayGrow?.bind(machine),
      endsBatch: (command) => machine.endsBatch?.(untagCommand(command).command) ?? false,
      digest: machine.digest?.bind(machine),
      [ABILITIES]: {
        ...abilities,
        managed: managed && this.#watchManaged(id, replica, managed),
        diskUseOf: PLAIN_MACHINE.diskUseOf,
      },
      due: machine.due === undefined ? undefined : () => {
        const due = machine.due?.() ?? null;
        this.#noteDeadline(replica, due);
        return due;
      },
    };
  }

  #watchManaged(
    id: NodeId,
    replica: InstrumentedMachine<Command, Reply, Query, Answer>,
    managed: ManagedMachine,
  ): ManagedMachine {
    const { versions } = managed;
    return overriding(managed, {
      // The machine must see the program's wrapper, and not those of the simulator.
      adopt: () => managed.adopt(replica.machine),
      // A snapshot must pass through the wrapper, which adds the number of commands.
      promptSnapshot: () => null,
      // A node that holds a command back copies it, which would lose its operation number.
      copy: (value) => this.#numbers.has(value) ? value : managed.copy(value),
      versions: versions && overriding(versions, {
        switchTo: (change, entry) => {
          this.sequence.switched(id, replica.done, change);
          return versions.switchTo(change, entry);
        },
        codec: () => this.#numbers.codecFor(id, versions.codec() as Codec<Command>),
      }),
    });
  }

  /**
   * `due` may be earlier than the true deadline, for example after a TTL was removed, and replicas need not agree on it.
   * The latest one that any replica has reported for the same state is the closest, so this returns that one.
   */
  #noteDeadline({ done, time }: InstrumentedMachine<Command, Reply, Query, Answer>, due: number | null): number {
    if (time === null) return due ?? Infinity;
    const state = `${done} ${time}`;
    const best = Math.max(due ?? Infinity, this.#deadlines.get(state) ?? 0);
    this.#deadlines.set(state, best);
    return best;
  }

  #findRead(node: NodeId, query: Query): PendingRead<Query, Answer> | undefined {
    return [...this.#pendingReads].find((read) => read.node === node && Object.is(read.query, query));
  }

  #apply(
    id: NodeId,
    replica: InstrumentedMachine<Command, Reply, Query, Answer>,
    given: Batch<Command, Reply>,
  ): readonly Reply[] | Promise<readonly Reply[]> {
    const { machine } = replica;
    const tagged = given.commands.map(untagCommand);
    const commands = tagged.map(({ command }) => command);
    const batch: Batch<Command, Reply> = {
      commands,
      index: given.index,
      indexes: given.indexes,
      time: given.time,
      stamped: given.stamped,
      records: (replies) => given.records(replies),
    };
    replica.begun += batch.commands.length;
    replica.time = null;
    const recordReplies = (replies: readonly Reply[]): readonly Reply[] => {
      for (let i = 0; i < replies.length && i < tagged.length; i++) {
        const { decodeAgain, operation } = tagged[i];
        // The machine may keep the command in its state, and update it there.
        const command = decodeAgain?.() ?? commands[i];
        const reply = machine.codec.reply.encode(replies[i]);
        // Without `indexes`, the commands are taken to be the last entries of the batch.
        const index = batch.indexes?.[i] ?? batch.index - (tagged.length - 1 - i);
        const position = replica.done;
        replica.done++;
        this.sequence.apply(position, { operation, command, reply, index, by: id, time: batch.time ?? 0 });
      }
      this.#endBatch(id, replica, batch);
      return replies;
    };
    const replies = machine.apply(batch);
    return isInstance(replies, Promise) ? replies.then(recordReplies) : recordReplies(replies);
  }

  #endBatch(
    id: NodeId,
    replica: InstrumentedMachine<Command, Reply, Query, Answer>,
    { commands, index, time }: Batch<Command, Reply>,
  ): void {
    replica.done = replica.begun;
    replica.index = index;
    replica.time = time ?? 0;
    if (commands.length === 0) this.sequence.timePassed(replica.done, replica.time);
    this.sequence.reached(id, index, replica.done);
  }

  #query(
    id: NodeId,
    replica: InstrumentedMachine<Command, Reply, Query, Answer>,
    { query, at }: { readonly query: Query; readonly at?: QueriedAt },
  ): Answer | Promise<Answer> {
    const pending = this.#findRead(id, query);
    const from = replica.done;
    if (pending !== undefined) pending.due = this.#noteDeadline(replica, replica.machine.due?.() ?? null);
    const recordAnswer = (answer: Answer): Answer => {
      if (pending !== undefined) {
        pending.seen = { answer: tryClone(answer), from, to: replica.begun, ...(at && { at }) };
      }
      return answer;
    };
    const answer = replica.machine.query(query, at);
    return isInstance(answer, Promise) ? answer.then(recordAnswer) : recordAnswer(answer);
  }

  async #restore(
    id: NodeId,
    replica: InstrumentedMachine<Command, Reply, Query, Answer>,
    chunks: AsyncIterable<Bytes>,
    at: Parameters<StateMachine<Command, Reply, Query, Answer>["restore"]>[1],
  ): Promise<void> {
    const iterator = chunks[Symbol.asyncIterator]();
    const first = await iterator.next();
    // The first chunk is the command count. An empty snapshot gets a count that never matches.
    const count = first.done === true ? -1 : readNumberPrefix(first.value);
    const expected = this.sequence.countAt(at.index);
    if (count !== expected) {
      const message = `node ${id} restores a snapshot at index ${at.index} that contains ${count} commands`;
      this.#report("Equal Replicas", `${message}, expected ${expected}`);
    }
    replica.begun = Math.max(replica.begun, count);
    replica.done = Math.min(replica.done, count);
    replica.time = null;
    await replica.machine.restore({ [Symbol.asyncIterator]: () => iterator }, at);
    replica.begun = count;
    replica.done = count;
    replica.index = at.index;
  }
}

/**
 * Prefixes a snapshot with its command count. Requests the first chunk at once, which makes the machine capture its
 * state.
 */
async function* prefixCommandCount(count: number, chunks: AsyncIterable<Bytes>): AsyncGenerator<Bytes, void> {
  const iterator = chunks[Symbol.asyncIterator]();
  const first = iterator.next();
  try {
    yield prefixNumber(count, new Uint8Array());
    for (let result = await first; result.done !== true; result = await iterator.next()) yield result.value;
  } finally {
    await iterator.return?.();
  }
}
