// Converts between RaftKV commands and the operations of the linearizability checker.
import * as O from "fp-ts/lib/Option.js";
import { toOperation } from "../../history/history.ts";
import type { Operation, OperationRequest } from "../../history/operation.ts";
import type { KvAnswer, KvCommand, KvQuery, KvReply } from "../../../kv/mod.ts";
import type { Transaction } from "../../../kv/machine/command.ts";
import type { ClientOperation } from "../../history/client_operation.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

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

/** Converts RaftKV operations to a history, omitting multi-key operations, which the checker does not model. */
export function kvHistory(
  operations: readonly ClientOperation<KvCommand, KvReply, KvQuery, KvAnswer>[],
): readonly Operation[] {
  return operations.flatMap((operation) => {
    const request = operation.type === "Write" ? requestOf(operation.command) : requestOfQuery(operation.query);
    if (request === null) return [];
    let output = null;
    if (operation.type === "Read" && operation.seen !== null) output = valueFromAnswer(operation.seen.answer);
    if (operation.type === "Write" && operation.ok === true) output = outputOf(request, operation.replies[0].reply);
    const entry = toOperation(operation, request, output);
    return operation.type === "Write" && operation.command.type === "SetLiving" && operation.ok !== false
      ? [entry, expiryAsDelete(entry)]
      : [entry];
  });
}

/** Models expiry as a delete with an unknown outcome, which may take effect at any later time. */
function expiryAsDelete({ key, call, client }: Operation): Operation {
  return { op: "delete", key, value: null, expect: null, output: null, ok: null, call, return: null, client };
}

/**
 * Removes all keys that have an `incr`, which external checkers lack. Keys are checked independently, so this is safe.
 */
export function withoutCounters(operations: readonly Operation[]): readonly Operation[] {
  const counters = new Set(operations.filter(({ op }) => op === "incr").map(({ key }) => key));
  return operations.filter(({ key }) => !counters.has(key));
}

function requestOf(command: KvCommand): OperationRequest | null {
  if (command.cf !== "default") return null;
  switch (command.type) {
    case "Set":
    case "SetLiving": {
      if (command.condition !== "always") return null;
      return { op: "put", key: text(command.key), value: text(command.value), expect: null };
    }
    case "AppendValue":
      return { op: "append", key: text(command.key), value: text(command.value), expect: null };
    case "Delete":
      return command.keys.length === 1 ? { op: "delete", key: text(command.keys[0]), value: null, expect: null } : null;
    case "Increment":
      return { op: "incr", key: text(command.key), value: String(command.by), expect: null };
    case "CompareAndSet": {
      const expect = O.isSome(command.expected) ? text(command.expected.value) : null;
      return { op: "cas", key: text(command.key), value: text(command.value), expect };
    }
    case "Take": // the checker does not model these commands
    case "SetNew":
    case "SetRange":
    case "SetBit":
    case "AddDecimal":
    case "Copy":
    case "SetMany":
    case "Expire":
    case "Publish":
    case "Clear":
    case "Run":
      return null;
    case "Transaction":
      return requestFromTransaction(command);
  }
}

/** The inverse of `asTransaction`. */
function requestFromTransaction({ expected, steps }: Transaction): OperationRequest | null {
  const [step] = steps;
  const isSingleWrite = steps.length === 1 && step.type !== "Get" && step.type !== "GetLengths" &&
    step.type !== "GetDeadlines";
  if (!isSingleWrite || expected.length > 1) return null;
  const request = requestOf(step);
  if (request === null || expected.length === 0) return request;
  const [{ value = O.none }] = expected;
  return { ...request, op: "cas", expect: O.isSome(value) ? text(value.value) : null };
}

function requestOfQuery(query: KvQuery): OperationRequest | null {
  if (query.type !== "Get" || query.keys.length !== 1 || query.cf !== "default") return null;
  return { op: "get", key: text(query.keys[0]), value: null, expect: null };
}

/** Extracts the value from the result of `queryOf`, or null if the key does not exist. */
export function valueFromAnswer(answer: KvAnswer): string | null {
  if (answer.type !== "Values") return null;
  const [value] = answer.values;
  return O.isSome(value) ? text(value.value) : null;
}

/** Converts a reply to the `output` field of a history. */
export function outputOf(request: OperationRequest, reply: KvReply): string | null {
  const { op } = request;
  switch (reply.type) {
    case "Written":
      if (op === "cas") return reply.written ? "1" : "0";
      return null;
    case "Count":
      return String(reply.count);
    case "Integer":
      return String(reply.value);
    case "Value":
      return text(reply.value);
    case "Ran":
      return null;
    case "Executed": {
      const [first] = reply.replies;
      if (op === "cas") return reply.executed ? "1" : "0";
      if (first.type === "Values" || first.type === "Lengths" || first.type === "Deadlines") return null;
      return outputOf(request, first);
    }
    case "Failed":
      throw new TypeError(`The command failed: ${reply.reason}.`);
  }
}

function text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}
