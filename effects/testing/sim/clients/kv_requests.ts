// Builds the RaftKV commands and queries that perform the operations of the linearizability checker. `kv_history.ts` converts
// in the other direction.
import * as O from "fp-ts/lib/Option.js";
import type { OperationRequest } from "../../history/operation.ts";
import type { KvCommand, KvQuery } from "../../../kv/mod.ts";

const encoder = new TextEncoder();

/** The RaftKV command for a write operation. */
export function commandOf({ op, key: name, value, expect }: OperationRequest): KvCommand {
  const cf = "default" as const;
  const key = encoder.encode(name);
  const bytes = encoder.encode(value ?? "");
  switch (op) {
    case "put":
      return { type: "Set", cf, key, value: bytes, condition: "always", returnOld: false };
    case "append":
      return { type: "AppendValue", cf, key, value: bytes };
    case "delete":
      return { type: "Delete", cf, keys: [key] };
    case "incr":
      return { type: "Increment", cf, key, by: BigInt(value ?? 1) };
    case "cas": {
      const expected = expect === null ? O.none : O.some(encoder.encode(expect));
      return { type: "CompareAndSet", cf, key, value: bytes, expected };
    }
    case "get":
      throw new TypeError("Expected a write operation, got get.");
  }
}

/** A transaction that does the same as `command`. */
export function asTransaction(command: KvCommand): KvCommand {
  const transaction = { type: "Transaction", cf: "default", allOrNothing: false } as const;
  if (command.type === "Transaction" || command.type === "Run") return command;
  if (command.type !== "CompareAndSet") return { ...transaction, expected: [], steps: [command] };
  const { key, value, expected } = command;
  const step = { type: "Set", cf: "default", key, value, condition: "always", returnOld: false } as const;
  return { ...transaction, expected: [{ key, value: expected }], steps: [step] };
}

export function queryOf(key: string): KvQuery {
  return { type: "Get", cf: "default", keys: [encoder.encode(key)] };
}
