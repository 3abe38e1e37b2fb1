// The user's state machine, as the log sees it. Every method throws if the machine or one of its codecs fails.
import type * as E from "fp-ts/lib/Either.js";
import { type Bytes, type Entry, NO_BYTES } from "../../core/entry.ts";
import type { HostMachine } from "./machine_types.ts";
import { logCodec } from "./machine_codecs.ts";

export interface Replica<State = unknown> {
  readonly state: State;
  encode(command: unknown): Bytes;
  /** Applies a command, and returns its reply. */
  apply(entry: Entry): unknown;
  save(): Bytes;
  restore(data: Bytes): void;
}

export interface MachineReplica<State = unknown> extends Replica<State> {
  /** Like `apply`, for a caller that decodes commands and reports errors itself. */
  applyDecoded(command: unknown, index: number): unknown;
}

/** The machine's `apply` has returned something other than a state and a reply. */
export class InvalidResult extends TypeError {}

export function replicaOf<State>(machine: HostMachine<State, unknown, unknown>): MachineReplica<State> {
  const commandCodec = logCodec("commandCodec", machine.commandCodec);
  const stateCodec = logCodec("stateCodec", machine.stateCodec);
  // The copy shows at once whether a snapshot can hold the state, and keeps hosts in one process from sharing it.
  let state = orThrow("The initial state", stateCodec.decode(stateCodec.encode(machine.initial)));
  const applyDecoded = (command: unknown, index: number): unknown => {
    const result = machine.apply(state, command, index);
    const isPair = Array.isArray(result) && result.length === 2;
    if (!isPair) throw new InvalidResult("apply must return [state, reply], and must not be async.");
    state = result[0];
    return result[1];
  };
  return {
    applyDecoded,
    get state() {
      return state;
    },
    encode(command) {
      const data = commandCodec.encode(command);
      if (data.length === 0) throw new Error("A command must encode to at least one byte.");
      // In the log, a command that cannot be decoded would stop every node.
      if (machine.commandCodec !== undefined) orThrow("The command", commandCodec.decode(data));
      return data;
    },
    apply({ data, index }) {
      try {
        return applyDecoded(orThrow("The command", commandCodec.decode(data)), index);
      } catch (cause) {
        throw new Error(`The machine failed at entry ${index}: ${cause}`, { cause });
      }
    },
    save: () => stateCodec.encode(state),
    restore(data) {
      const predatesMachine = data.length === 0 && machine.stateCodec === undefined;
      if (!predatesMachine) state = orThrow("The snapshot", stateCodec.decode(data));
    },
  };
}

/** A host without a machine must not skip commands, because its next snapshot would delete them. */
export const NO_REPLICA: Replica<undefined> = {
  state: undefined,
  encode: requireMachine,
  apply: requireMachine,
  save: () => NO_BYTES,
  restore(data) {
    if (data.length > 0) requireMachine();
  },
};

function requireMachine(): never {
  throw new Error("Commands need a state machine. Pass the same `machine` to every host of the cluster.");
}

export function orThrow<A>(subject: string, decoded: E.Either<string, A>): A {
  if (decoded._tag === "Right") return decoded.right;
  throw new Error(`${subject} cannot be decoded: ${decoded.left}`);
}
