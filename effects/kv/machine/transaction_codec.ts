// The binary format of typed transactions.
//
// ```text
// transaction  1 if all or nothing (1) · number of expectations · each of them · number of steps · each with its length
// expectation  key · whether it exists, and which parts are given (1) · value, if there is one · deadline, if there is one
// step         an encoded command or a query
// query        128 and kind and family (1) · number of keys · each key
// ```
import * as O from "fp-ts/lib/Option.js";
import { Reader } from "../../wire/reader.ts";
import { Writer } from "../../wire/writer.ts";
import { COLUMN_FAMILIES } from "../store/pair.ts";
import type { Expectation, KvCommand, Run, Transaction, TransactionStep } from "./command.ts";

/** Encodes and decodes the commands among the steps. */
export interface CommandCodec {
  readonly write: (writer: Writer, command: KvCommand) => void;
  readonly read: (reader: Reader) => Exclude<KvCommand, Transaction | Run>;
}

const QUERY = 128;
const QUERIES = ["Get", "GetLengths", "GetDeadlines"] as const;
const KIND_BITS = 15;
const FAMILY_SHIFT = 4;

/** The flags of an expectation. `…_GIVEN` means that the field is set, and `HAS_…` that its `Option` is a `some`. */
const VALUE_GIVEN = 1;
const HAS_VALUE = 2;
const DEADLINE_GIVEN = 4;
const HAS_DEADLINE = 8;
const EXISTS = 16;
const ALL_FLAGS = 31;

export function writeTransaction(writer: Writer, transaction: Transaction, { write }: CommandCodec): void {
  const { allOrNothing, expected, steps } = transaction;
  writer.boolean(allOrNothing);
  writer.varint(expected.length);
  for (const expectation of expected) writeExpectation(writer, expectation);
  writer.varint(steps.length);
  const nested = new Writer(256);
  for (const step of steps) {
    if (["Transaction", "Run"].includes(step.type)) {
      throw new TypeError(`Cannot encode a ${step.type} inside a transaction.`);
    }
    nested.reset();
    if (isQuery(step)) writeQuery(nested, step);
    else write(nested, step);
    writer.bytes(nested.view());
  }
}

export function readTransaction(reader: Reader, { read }: CommandCodec): Omit<Transaction, "cf" | "type"> {
  const allOrNothing = reader.boolean();
  const expected = Array.from({ length: reader.count(2) }, () => readExpectation(reader));
  const steps = Array.from({ length: reader.count(2) }, (): TransactionStep => {
    const nested = new Reader(reader.bytes());
    const step = nested.peek() >= QUERY ? readQuery(nested) : read(nested);
    nested.end();
    return step;
  });
  return { allOrNothing, expected, steps };
}

function writeExpectation(writer: Writer, { key, exists, value, deadline }: Expectation): void {
  writer.bytes(key);
  let flags = exists ? EXISTS : 0;
  if (value !== undefined) flags |= O.isSome(value) ? VALUE_GIVEN | HAS_VALUE : VALUE_GIVEN;
  if (deadline !== undefined) flags |= O.isSome(deadline) ? DEADLINE_GIVEN | HAS_DEADLINE : DEADLINE_GIVEN;
  writer.u8(flags);
  if (value !== undefined && O.isSome(value)) writer.bytes(value.value);
  if (deadline !== undefined && O.isSome(deadline)) writer.varint(deadline.value);
}

function readExpectation(reader: Reader): Expectation {
  const key = reader.bytes();
  const flags = reader.u8();
  const has = (flag: number): boolean => (flags & flag) !== 0;
  const isValid = flags <= ALL_FLAGS && (has(VALUE_GIVEN) || !has(HAS_VALUE)) &&
    (has(DEADLINE_GIVEN) || !has(HAS_DEADLINE));
  if (!isValid) throw reader.failure(`invalid expectation flags ${flags}`);

  const expectation: { -readonly [Field in keyof Expectation]: Expectation[Field] } = { key };
  if (has(EXISTS)) expectation.exists = true;
  if (has(VALUE_GIVEN)) expectation.value = has(HAS_VALUE) ? O.some(reader.bytes()) : O.none;
  if (has(DEADLINE_GIVEN)) expectation.deadline = has(HAS_DEADLINE) ? O.some(reader.varint()) : O.none;
  return expectation;
}

type Query = Exclude<TransactionStep, KvCommand>;

export function isQuery(step: { readonly type: string }): step is Query {
  return step.type === "Get" || step.type === "GetLengths" || step.type === "GetDeadlines";
}

function writeQuery(writer: Writer, { type, cf, keys }: Query): void {
  writer.u8(QUERY | QUERIES.indexOf(type) | (COLUMN_FAMILIES.indexOf(cf) << FAMILY_SHIFT));
  writer.varint(keys.length);
  for (const key of keys) writer.bytes(key);
}

function readQuery(reader: Reader): Query {
  const first = reader.u8() - QUERY;
  const type = QUERIES.at(first & KIND_BITS);
  const cf = COLUMN_FAMILIES.at(first >> FAMILY_SHIFT);
  const keys = Array.from({ length: reader.count() }, () => reader.bytes());
  if (type === "GetDeadlines" && cf === "default") return { type, cf, keys };
  if (type === undefined || type === "GetDeadlines" || cf === undefined) {
    throw reader.failure(`unknown query opcode ${first + QUERY}`);
  }
  return { type, cf, keys };
}
