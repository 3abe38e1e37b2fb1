// Encodes the reducer's options.
import * as E from "fp-ts/lib/Either.js";
import { type Options, options, type ReadOnlyOption } from "../../../core/options.ts";
import { Enumeration } from "./enumeration.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

const READ_ONLY_OPTIONS = new Enumeration<ReadOnlyOption>("read-only option", { safe: 0, leaseBased: 1 });

/** The options in the flag byte, from the lowest bit. The oldest format has only the first. */
const FLAGS = [
  "stepDownOnRemoval",
  "nominateSuccessor",
  "wholeTicks",
  "retrySplitVote",
  "retryTimeoutNow",
  "autoTransfer",
] as const;

/** The next bit says that `promiseMs` follows. */
const HAS_PROMISE = 1 << FLAGS.length;

export function writeOptions(writer: Writer, options: Options): void {
  writer.varint(options.electionTick);
  writer.varint(options.heartbeatTick);
  writer.f64(options.maxSizePerMsg);
  writer.varint(options.maxInflightMsgs);
  writer.f64(options.maxInflightBytes);
  writer.f64(options.maxUncommittedSize);
  writer.boolean(options.checkQuorum);
  writer.boolean(options.preVote);
  READ_ONLY_OPTIONS.write(writer, options.readOnlyOption);
  writer.boolean(options.disableProposalForwarding);
  writer.boolean(options.disableConfChangeValidation);
  const { promiseMs = 0 } = options;
  writer.u8(FLAGS.reduce((bits, name, i) => options[name] ? bits | 1 << i : bits, promiseMs > 0 ? HAS_PROMISE : 0));
  if (promiseMs > 0) writer.f64(promiseMs);
}

/** Reads and validates the options. */
export function readOptions(reader: Reader): Options {
  const first = {
    electionTick: reader.varint(),
    heartbeatTick: reader.varint(),
    maxSizePerMsg: reader.f64(),
    maxInflightMsgs: reader.varint(),
    maxInflightBytes: reader.f64(),
    maxUncommittedSize: reader.f64(),
    checkQuorum: reader.boolean(),
    preVote: reader.boolean(),
    readOnlyOption: READ_ONLY_OPTIONS.read(reader),
    disableProposalForwarding: reader.boolean(),
    disableConfChangeValidation: reader.boolean(),
  };
  const bits = reader.u8();
  if (bits >= 2 * HAS_PROMISE) throw reader.failure(`unknown option flags ${bits}`);
  const read = options({
    ...first,
    ...Object.fromEntries(FLAGS.map((name, i) => [name, (bits & 1 << i) !== 0])),
    promiseMs: (bits & HAS_PROMISE) === 0 ? 0 : reader.f64(),
  });
  if (E.isLeft(read)) throw reader.failure(`invalid reducer options (${read.left.message})`);
  return read.right;
}
