// Converts RaftKV commands and their replies to the operations of the linearizability checker.
import * as O from "fp-ts/lib/Option.js";
import { toOperation } from "../../history/history.ts";
import type { Operation, OperationRequest } from "../../history/operation.ts";
import type { KvAnswer, KvCommand, KvQuery, KvReply } from "../../../kv/mod.ts";
import type { Transaction } from "../../../kv/machine/command.ts";
import type { ClientOperation } from "../../history/client_operation.ts";

const decoder = new TextDecoder();

/** Converts RaftKV operations to a history, omitting multi-key operations, which the checker does not model. */
export function kvHistory(
  operations: readonly ClientOperation<KvCommand, KvReply, KvQuery, KvAnswer>[],
): readonly Operation[] {
  return operations.flatMap((operation) => {
    const request = operation.type === "Write" ? requestOf(operation.command) : requestOfQuery(operation.query);
    if (request === null) return [];
    const entry = toOperation(operation, request, observedOutput(operation, request));
    const mayExpire = operation.type === "Write" && operation.command.type === "SetLiving" && operation.ok !== false;
    return mayExpire ? [entry, expiryAsDelete(entry)] : [entry];
  });
}

/** What the client has seen. Null if it got no answer. */
function observedOutput(
  operation: ClientOperation<KvCommand, KvReply, KvQuery, KvAnswer>,
  request: OperationRequest,
): string | null {
  if (operation.type === "Read") return operation.seen === null ? null : valueFromAnswer(operation.seen.answer);
  return operation.ok === true ? outputOf(request, operation.replies[0].reply) : null;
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

/** Converts a reply to the `output` field of a history. The output of a `cas` is "1" if it has written, and "0" otherwise. */
export function outputOf(request: OperationRequest, reply: KvReply): string | null {
  const { op } = request;
  switch (reply.type) {
    case "Written":
      return op === "cas" ? String(Number(reply.written)) : null;
    case "Count":
      return String(reply.count);
    case "Integer":
      return String(reply.value);
    case "Value":
      return text(reply.value);
    case "Ran":
      return null;
    case "Executed": {
      if (op === "cas") return String(Number(reply.executed));
      const [first] = reply.replies;
      const isAnswerToQuery = first.type === "Values" || first.type === "Lengths" || first.type === "Deadlines";
      return isAnswerToQuery ? null : outputOf(request, first);
    }
    case "Failed":
      throw new TypeError(`The command failed: ${reply.reason}.`);
  }
}

function text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}
