// The user's state machine, as the log sees it. Every method throws if the machine or one of its codecs fails.
//
// With `isPlain`, the default codec writes what a member of 0.15.0 can read, and refuses any other value.
import { type Bytes, type Entry, NO_BYTES } from "../../core/entry.ts";
import { type E, O } from "../../core/fp_ts.ts";
import { logCodec, STATE_ENCODING } from "./machine_codecs.ts";
import type { HostMachine } from "./machine_types.ts";
import { plainJsonOf } from "./values/codecs.ts";
import { type Copied, copyValue } from "./values/copy.ts";
import { isTagged } from "./values/format.ts";
import { StateWatch } from "./values/state_watch.ts";
import { findUnkept } from "./values/unkept.ts";

export interface Replica<State = unknown> {
  readonly state: State;
  /** Whether a member of 0.15.0 can run this machine. It cannot if JSON does not hold the initial state. */
  readonly mayHaveOldPeers: boolean;
  /** Whether `isPlain` changes a snapshot. */
  readonly hasPlainVariant: boolean;
  encode(command: unknown, isPlain?: boolean): Bytes;
  /** Whether `isPlain` matters for a valid command. */
  dependsOnFormat(command: unknown): boolean;
  /** Applies a command, and returns its reply, which may share objects with the state. */
  apply(entry: Entry): unknown;
  save(isPlain?: boolean): Bytes;
  restore(data: Bytes): void;
  copyState(): Copied<State>;
  /** Copies a reply, or a part of the state. The first one of each `name` that cannot be copied is reported. */
  copy<A>(name: "reply" | "answer", value: A): Copied<A>;
  /** Call at each tick of `ms`, to have a state reported that no snapshot could hold. */
  tick(ms: number): void;
}

export interface MachineReplica<State = unknown> extends Replica<State> {
  /** Like `apply`, for a caller that decodes commands and reports errors itself. */
  applyDecoded(command: unknown, index: number): unknown;
  /** Like `restore`, for a caller that has decoded the snapshot. */
  replace(state: State): void;
}

/** Gets a sentence about a value that cannot be kept. */
export type ReportValue = (problem: string) => void;

/** The machine's `apply` has returned something other than a state and a reply. */
export class InvalidResult extends TypeError {}

/** With `given`, the replica begins with that very state, and never reads the machine's `initial`. */
export function replicaOf<State>(
  machine: HostMachine<State, unknown, unknown>,
  report: ReportValue = () => {},
  given?: readonly [state: State],
): MachineReplica<State> {
  const commandCodec = logCodec("commandCodec", machine.commandCodec);
  const stateCodec = logCodec("stateCodec", machine.stateCodec);
  const plainCommandCodec = plainJsonOf(commandCodec);
  const plainStateCodec = plainJsonOf(stateCodec);
  const hasPlainVariant = plainStateCodec !== stateCodec;
  // The copy shows at once whether a snapshot can hold the state, and keeps hosts in one process from sharing it. Old logs
  // began with a copy through JSON, in which `Array(3).fill({})` is three objects, and must replay to the same state.
  const plainInitial = hasPlainVariant && given === undefined
    ? O.tryCatch(() => plainStateCodec.encode(machine.initial))
    : O.none;
  const initial = (): Bytes => O.isSome(plainInitial) ? plainInitial.value : stateCodec.encode(machine.initial);
  let state = given === undefined ? orThrow("The initial state", stateCodec.decode(initial())) : given[0];
  // Only the user's own codec knows what it can hold.
  const watch = machine.stateCodec === undefined ? new StateWatch() : null;
  const reported = new Set<string>();

  const replace = (next: State): void => {
    state = next;
    watch?.restored();
  };
  const applyDecoded = (command: unknown, index: number): unknown => {
    const result = machine.apply(state, command, index);
    const isPair = Array.isArray(result) && result.length === 2;
    if (!isPair) throw new InvalidResult("apply must return [state, reply], and must not be async.");
    state = result[0];
    watch?.changed();
    return result[1];
  };
  const copy = <A>(name: "reply" | "answer", value: A): Copied<A> => {
    const copied = copyValue(value);
    if (!copied.isComplete && reported.size < reported.add(name).size) report(describeShared(name, value));
    return copied;
  };
  return {
    applyDecoded,
    copy,
    hasPlainVariant,
    mayHaveOldPeers: O.isSome(plainInitial) || !hasPlainVariant,
    replace,
    get state() {
      return state;
    },
    encode(command, isPlain = false) {
      const data = (isPlain ? plainCommandCodec : commandCodec).encode(command);
      if (data.length === 0) throw new Error("A command must encode to at least one byte.");
      // In the log, a command that cannot be decoded would stop every node.
      if (machine.commandCodec !== undefined) orThrow("The command", commandCodec.decode(data));
      return data;
    },
    dependsOnFormat: (command) =>
      plainCommandCodec !== commandCodec && O.exists(isTagged)(O.tryCatch(() => commandCodec.encode(command))),
    apply({ data, index }) {
      try {
        return applyDecoded(orThrow("The command", commandCodec.decode(data)), index);
      } catch (cause) {
        throw new Error(`The machine failed at entry ${index}: ${cause}`, { cause });
      }
    },
    save: (isPlain = false) => (isPlain ? plainStateCodec : stateCodec).encode(state),
    restore(data) {
      const predatesMachine = data.length === 0 && machine.stateCodec === undefined;
      if (!predatesMachine) replace(orThrow("The snapshot", stateCodec.decode(data)));
    },
    copyState() {
      if (machine.stateCodec === undefined) return copy("answer", state);
      const copied = copyValue(state);
      if (copied.isComplete) return copied;
      // Only the machine's codec can copy instances of its classes.
      const data = stateCodec.encode(state);
      const size = copied.size + data.length / BYTES_PER_VALUE;
      return { copy: orThrow("The state", stateCodec.decode(data)), size, isComplete: true };
    },
    tick(ms) {
      const found = watch?.tick(state, ms) ?? null;
      if (found !== null) report(`The next snapshot will fail, because ${found}. ${STATE_ENCODING.advice}`);
    },
  };
}

/** Estimates the work of a codec from the size of its result. */
const BYTES_PER_VALUE = 16;

function describeShared(name: "reply" | "answer", value: unknown): string {
  const found = O.toNullable(O.tryCatch(() => findUnkept(name, value))) ?? `reading the ${name} throws`;
  const lost = name === "reply" ? "a retry or a remote client" : "a remote client";
  return `A value can be neither copied nor stored: ${found}. The caller shares it with the state, and ${lost} ` +
    "cannot get it. Convert it to plain data.";
}

/** A host without a machine must not skip commands, because its next snapshot would delete them. */
export const NO_REPLICA: Replica<undefined> = {
  state: undefined,
  hasPlainVariant: false,
  mayHaveOldPeers: true,
  encode: requireMachine,
  dependsOnFormat: () => false,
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

export function orThrow<A>(subject: string, decoded: E.Either<string, A>): A {
  if (decoded._tag === "Right") return decoded.right;
  throw new Error(`${subject} cannot be decoded: ${decoded.left}`);
}
