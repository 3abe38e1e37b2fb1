// The user's state machine, and the conversion of its commands and its state to bytes. Every method throws if the
// machine or one of its codecs fails.
import * as E from "fp-ts/lib/Either.js";
import { type Bytes, type Entry, NO_BYTES } from "../../../core/entry.ts";
import type { Codec } from "../../runtime/node/contract/state_machine.ts";
import { formatValue } from "../../runtime/options/format_value.ts";
import type { HostMachine } from "./api.ts";

export interface Replica<State = unknown> {
  readonly state: State;
  encode(command: unknown): Bytes;
  /** Applies a command, and returns its reply. */
  apply(entry: Entry): unknown;
  save(): Bytes;
  restore(data: Bytes): void;
}

export function replicaOf<State>(machine: HostMachine<State, unknown, unknown>): Replica<State> {
  const { commandCodec = plainJson("commandCodec"), stateCodec = plainJson<State>("stateCodec") } = machine;
  // The copy shows at once whether a snapshot can hold the state, and keeps hosts in one process from sharing it.
  let state = orThrow("The initial state", stateCodec.decode(stateCodec.encode(machine.initial)));
  return {
    get state() {
      return state;
    },
    encode(command) {
      if (machine.commandCodec === undefined) return commandCodec.encode(command);
      const data = commandCodec.encode(command);
      if (!ArrayBuffer.isView(data) || data.length === 0) {
        throw new Error("A command must encode to at least one byte.");
      }
      orThrow("The command", commandCodec.decode(data)); // in the log, it would stop every node
      return new Uint8Array(data); // the caller may reuse its buffer
    },
    apply({ data, index }) {
      try {
        const result = machine.apply(state, orThrow("The command", commandCodec.decode(data)), index);
        const isPair = Array.isArray(result) && result.length === 2;
        if (!isPair) throw new TypeError("apply must return [state, reply], and must not be async.");
        state = result[0];
        return result[1];
      } catch (cause) {
        throw new Error(`The machine failed at entry ${index}: ${cause}`, { cause });
      }
    },
    save: () => new Uint8Array(stateCodec.encode(state)),
    restore(data) {
      const predatesMachine = data.length === 0 && machine.stateCodec === undefined;
      if (!predatesMachine) state = orThrow("The snapshot", stateCodec.decode(data.slice()));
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

function orThrow<A>(subject: string, decoded: E.Either<string, A>): A {
  if (decoded?._tag === "Right") return decoded.right;
  throw new Error(`${subject} cannot be decoded: ${decoded?.left ?? "decode must return an Either."}`);
}

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

/** Refuses the values that JSON would change silently, because a restored replica would then differ from the others. */
function plainJson<A>(option: string): Codec<A> {
  return {
    encode(value) {
      const text = JSON.stringify(value); // throws for a cycle
      const lost = findNonJson(value);
      if (lost === null) return ENCODER.encode(text);
      throw new TypeError(`JSON cannot hold ${lost}. Use plain data, or give the machine a ${option}.`);
    },
    decode: (data) => E.tryCatch(() => JSON.parse(DECODER.decode(data)), () => "it is not JSON."),
  };
}

function findNonJson(value: unknown): string | null {
  if (value === null || typeof value === "string" || typeof value === "boolean") return null;
  if (typeof value === "number") return Number.isFinite(value) ? null : String(value);
  if (typeof value !== "object") return `a value of type ${typeof value}`;
  const prototype = Object.getPrototypeOf(value);
  const isPlain = Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
  if (!isPlain) return `an instance of ${value.constructor?.name}`;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const item = Reflect.get(value, key);
    const isOptionalField = item === undefined && !Array.isArray(value);
    const lost = isOptionalField ? null : findNonJson(item);
    if (lost !== null) return `${lost} in ${formatValue(key)}`;
  }
  return null;
}
