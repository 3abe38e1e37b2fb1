/**
 * Encodes the reducer's options.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { type Options, options, type ReadOnlyOption } from "../../../core/options.ts";
import { Enumeration } from "./enumeration.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

const READ_ONLY_OPTIONS = new Enumeration<ReadOnlyOption>("read-only option", { safe: 0, leaseBased: 1 });

/** Flags in the last byte. Older formats have only the lowest bit. */
const STEP_DOWN_FLAG = 1;
const NOMINATE_FLAG = 2;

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
  writer.u8(
    (options.stepDownOnRemoval ? STEP_DOWN_FLAG : 0) | (options.nominateSuccessor === true ? NOMINATE_FLAG : 0),
  );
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
  const rules = reader.u8();
  if (rules > (STEP_DOWN_FLAG | NOMINATE_FLAG)) {
    throw reader.failure(`unknown option flags ${rules}`);
  }
  const read = options({
    ...first,
    stepDownOnRemoval: (rules & STEP_DOWN_FLAG) !== 0,
    nominateSuccessor: (rules & NOMINATE_FLAG) !== 0,
  });
  if (E.isLeft(read)) throw reader.failure(`invalid reducer options (${read.left.message})`);
  return read.right;
}
