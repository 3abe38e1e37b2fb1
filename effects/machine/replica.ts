// The user's state machine, as the log sees it. Every method throws if the machine or one of its codecs fails.
import { equalBytes } from "../../core/bytes.ts";
import { type Bytes, type Entry, NO_BYTES } from "../../core/entry.ts";
import { E } from "../../core/fp_ts.ts";
import { orNull } from "../base/or_null.ts";
import type { Codec } from "./codec.ts";
import { EXACT_INITIAL, exactInitialOf, oldInitialOf } from "./initial.ts";
import { logCodec, orThrow, STATE_ENCODING } from "./machine_codecs.ts";
import type { HostMachine } from "./machine_types.ts";
import { ReadBacks } from "./read_backs.ts";
import { defaultCodec } from "./values/codecs.ts";
import { copyValue } from "./values/copy.ts";
import type { Copied } from "./values/copier.ts";
import { decodeValue } from "./values/decode.ts";
import type { Encoding } from "./values/encoding.ts";
import { StateWatch } from "./values/state_watch.ts";
import { findUnkept } from "./values/unkept.ts";
import type { Subject } from "./values/value_paths.ts";
import { RELEASE } from "./versions/chain.ts";

export interface Replica<State = unknown> {
  readonly state: State;
  /** Whether the next command or snapshot would get the copy of `initial` with which old logs begin (`initial.ts`). */
  readonly hasOldInitial: boolean;
  /** Replaces the state by an exact copy of `initial`. */
  beginExactly(): void;
  encode(command: unknown): Bytes;
  /** Applies a command, and returns its reply, which may share objects with the state. */
  apply(entry: Entry): unknown;
  save(): Bytes;
  restore(data: Bytes): void;
  copyState(): Copied<State>;
  /** Copies a reply, or a part of the state. The first one of each `name` that cannot be stored is reported. */
  copy<A>(name: "reply" | "answer", value: A): Copied<A>;
  /** Call at each tick of `ms`, to have a state reported that no snapshot could hold. */
  tick(ms: number): void;
}

/** The state with which a replica begins. */
export type Beginning<State> =
  /** An exact copy of `initial`. */
  | { readonly type: "Exact" }
  /** The log has not asked for the exact copy so far. Reads show that copy until it is clear that the log is an old one. */
  | { readonly type: "Undecided" }
  /** This very state. The machine's `initial` is not read. */
  | { readonly type: "Given"; readonly state: State };

/** Logs a sentence about a value that cannot be kept. */
export type ReportValue = (problem: string) => void;

/** The machine's `apply` has returned something other than a state and a reply. */
export class InvalidResult extends TypeError {}

/** Estimates the work of a codec from the size of its result. */
const BYTES_PER_VALUE = 16;

/** Copying a state of this size takes a few milliseconds. A larger copy for each command could stall a cluster. */
const MAX_DETACHED_BYTES = 256 * 1_024;

export class MachineReplica<State = unknown> implements Replica<State> {
  state: State;
  /** How the default codec writes the state. */
  readonly encoding: Encoding;
  readonly #machine: HostMachine<State, unknown, unknown>;
  readonly #commandCodec: Codec<unknown>;
  readonly #stateCodec: Codec<State>;
  readonly #report: ReportValue | null;
  /** Null if the machine has a `stateCodec`, because only that knows what it can hold. */
  readonly #watch: StateWatch | null;
  readonly #readBacks = new ReadBacks<unknown>();
  readonly #reported = new Set<string>();
  #oldInitial: Bytes | null;
  /** The size of the state when it was last encoded. */
  #savedBytes = 0;

  /** With `report`, the errors about the state go to a log too, so they name none of its users' keys. */
  constructor(
    machine: HostMachine<State, unknown, unknown>,
    beginning: Beginning<State> = { type: "Exact" },
    report: ReportValue | null = null,
  ) {
    const hasCodec = machine.stateCodec !== undefined;
    this.#machine = machine;
    this.#report = report;
    this.encoding = report === null ? STATE_ENCODING : { ...STATE_ENCODING, publicKeys: namesIn(machine) };
    this.#commandCodec = logCodec("commandCodec", machine.commandCodec);
    this.#stateCodec = hasCodec ? logCodec("stateCodec", machine.stateCodec) : defaultCodec(this.encoding);
    this.#watch = hasCodec ? null : new StateWatch(this.encoding);
    this.#oldInitial = beginning.type === "Undecided" ? oldInitialOf(machine) : null;
    this.state = beginning.type === "Given" ? beginning.state : this.#copyInitial();
  }

  get hasOldInitial(): boolean {
    return this.#oldInitial !== null;
  }

  beginExactly(): void {
    this.#oldInitial = null;
    this.state = exactInitialOf(this.#machine);
  }

  /** Returns the state that the next command, snapshot or migration gets. */
  settledState(): State {
    if (this.#oldInitial !== null) this.state = decodeValue(this.#oldInitial) as State;
    this.#oldInitial = null;
    return this.state;
  }

  encode(command: unknown): Bytes {
    const data = this.#commandCodec.encode(command);
    if (data.length === 0) throw new Error("A command must encode to at least one byte.");
    if (equalBytes(data, EXACT_INITIAL)) throw new Error("The bytes of this command are reserved for raftfold.");
    // In the log, a command that cannot be decoded would stop every node.
    if (this.#machine.commandCodec === undefined) return data;
    this.#readBacks.add(data, E.right(orThrow("The command", this.#commandCodec.decode(data))));
    return data;
  }

  apply({ data, index }: Entry): unknown {
    try {
      const decoded = this.#readBacks.take(data) ?? this.#commandCodec.decode(data);
      return this.applyDecoded(orThrow("The command", decoded), index);
    } catch (cause) {
      throw new Error(`The machine failed at entry ${index}: ${cause}`, { cause });
    }
  }

  /** Like `apply`, for a caller that decodes commands and reports errors itself. */
  applyDecoded(command: unknown, index: number): unknown {
    const result = this.#machine.apply(this.settledState(), command, index);
    const isPair = Array.isArray(result) && result.length === 2;
    if (!isPair) throw new InvalidResult("apply must return [state, reply], and must not be async.");
    this.state = result[0];
    this.#watch?.changed();
    return result[1];
  }

  save(): Bytes {
    const data = this.#stateCodec.encode(this.settledState());
    this.#savedBytes = data.length;
    return data;
  }

  restore(data: Bytes): void {
    const predatesMachine = data.length === 0 && this.#machine.stateCodec === undefined;
    if (!predatesMachine) this.replace(orThrow("The snapshot", this.#stateCodec.decode(data)));
  }

  /** Like `restore`, for a caller that has decoded the snapshot. */
  replace(state: State): void {
    this.state = state;
    this.#oldInitial = null;
    this.#watch?.restored();
  }

  copyState(): Copied<State> {
    if (this.#machine.stateCodec === undefined) return this.copy("answer", this.state);
    const copied = copyValue(this.state);
    if (copied.isStorable) return copied;
    // Only the machine's codec can copy all instances of its classes.
    const data = this.save();
    const size = copied.size + data.length / BYTES_PER_VALUE;
    return { copy: orThrow("The state", this.#stateCodec.decode(data)), size, isStorable: true };
  }

  copy<A>(name: "reply" | "answer", value: A): Copied<A> {
    const copied = copyValue(value);
    if (copied.sharesPrivateData) this.#detachState();
    if (copied.isStorable || this.#reported.has(name)) return copied;
    this.#reported.add(name);
    this.#report?.(describeUnstorable({ name, publicKeys: this.encoding.publicKeys }, value));
    return copied;
  }

  tick(ms: number): void {
    this.#readBacks.tick();
    const found = this.#watch?.tick(this.state, ms) ?? null;
    if (found !== null) this.#report?.(`The next snapshot will fail, because ${found}. ${STATE_ENCODING.advice}`);
  }

  /**
   * Continues with a decoded copy of the state, as after a restore, so that no command changes an instance that a caller
   * holds. Private fields may hide it, so no search could show whether the state has it. Without a codec, it must not.
   */
  #detachState(): void {
    if (this.#machine.stateCodec === undefined || this.#savedBytes > MAX_DETACHED_BYTES) return;
    const decoded = orNull(() => this.#stateCodec.decode(this.save())); // The next snapshot reports a failure.
    if (decoded?._tag === "Right") this.state = decoded.right;
  }

  /** The copy shows at once whether a snapshot can hold the state, and keeps nodes in one process from sharing it. */
  #copyInitial(): State {
    try {
      return exactInitialOf(this.#machine);
    } catch (error) {
      if (this.#oldInitial === null) throw error;
      return decodeValue(this.#oldInitial) as State; // An old log may begin with it.
    }
  }
}

/** The keys that are part of the program: the words in the source of `apply` and `migrate`, and the fields at the top of `initial`. */
function namesIn(machine: { readonly apply: unknown }): ReadonlySet<string> {
  // The `initial` of a later version is a getter, which would run `migrate`.
  const initial = Object.getOwnPropertyDescriptor(machine, "initial")?.value;
  const fields = Object.getPrototypeOf(Object(initial)) === Object.prototype ? Object.keys(Object(initial)) : [];
  const source = `${machine.apply} ${Reflect.get(machine, RELEASE)?.migrate}`;
  return new Set([...source.match(/[A-Za-z_$][\w$]*/g) ?? [], ...fields]);
}

function describeUnstorable(subject: Subject, value: unknown): string {
  let found: string | null = null;
  try {
    found = findUnkept(subject, value);
  } catch {
    // The sentence below says so.
  }
  const lost = subject.name === "reply" ? "A retry or a remote client" : "A remote client";
  return `A value cannot be stored: ${found ?? `reading the ${subject.name} throws`}. ${lost} cannot get it, and ` +
    "the caller may share it with a large state if it has private data. Convert it to plain data.";
}

/** A host without a machine must not skip commands, because its next snapshot would delete them. */
export const NO_REPLICA: Replica<undefined> = {
  state: undefined,
  hasOldInitial: false,
  beginExactly: requireMachine,
  encode: requireMachine,
  apply: requireMachine,
  save: () => NO_BYTES,
  restore(data) {
    if (data.length > 0) requireMachine();
  },
  copyState: () => copyValue(undefined),
  copy: (_, value) => copyValue(value),
  tick() {},
};

function requireMachine(): never {
  throw new Error("Commands need a state machine. Pass the same `machine` to every host of the cluster.");
}
