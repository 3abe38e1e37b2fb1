// Encodes the reducer's options.
import * as E from "fp-ts/lib/Either.js";
import {
  answersStaleLeaders,
  avoidsStalls,
  checksEveryRead,
  checksPeers,
  withEtcdReads,
  withEtcdSilence,
  withEtcdStalls,
  withEtcdTrust,
} from "../../core/etcd_quirks.ts";
import { type DEFAULT_OPTIONS, type Options, options, type ReadOnlyOption } from "../../core/options.ts";
import { Enumeration } from "./enumeration.ts";
import type { Reader } from "./reader.ts";
import type { Writer } from "./writer.ts";

const READ_ONLY_OPTIONS = new Enumeration<ReadOnlyOption>("read-only option", { safe: 0, leaseBased: 1 });

type OptionName = keyof typeof DEFAULT_OPTIONS;

/** The options that come before the flags. Released formats fix this list. */
type FixedOption =
  | "electionTick"
  | "heartbeatTick"
  | "maxSizePerMsg"
  | "maxInflightMsgs"
  | "maxInflightBytes"
  | "maxUncommittedSize"
  | "checkQuorum"
  | "preVote"
  | "readOnlyOption"
  | "disableProposalForwarding"
  | "disableConfChangeValidation";

type Flag = Exclude<OptionName, FixedOption | "promiseMs">;

/** The bit of each option in the flags. The oldest format has only the first. A new option needs a row to compile. */
const BITS: Readonly<Record<Flag, number>> = {
  stepDownOnRemoval: 1,
  nominateSuccessor: 2,
  wholeTicks: 4,
  retrySplitVote: 8,
  retryTimeoutNow: 16,
  autoTransfer: 32,
  exchangeCommit: 128,
  stallProbation: 256,
};

const FLAGS = Object.entries(BITS) as readonly (readonly [Flag, number])[];

/** This bit says that `promiseMs` follows. */
const HAS_PROMISE = 64;

/** Recordings before format 1.5 lack this bit. */
const AVOIDS_STALLS = 512;

/** Recordings before format 1.9 lack this bit. */
const CHECKS_PEERS = 1024;

/** Recordings before format 1.10 lack this bit. */
const CHECKS_EVERY_READ = 2048;

/** Recordings before format 1.11 lack this bit. */
const ANSWERS_STALE_LEADERS = 4096;

const ALL_FIXES = AVOIDS_STALLS | CHECKS_PEERS | CHECKS_EVERY_READ | ANSWERS_STALE_LEADERS;

const ALL_FLAGS = FLAGS.reduce((bits, [, bit]) => bits | bit, HAS_PROMISE | ALL_FIXES);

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
  const derived = (promiseMs > 0 ? HAS_PROMISE : 0) | (avoidsStalls(options) ? AVOIDS_STALLS : 0) |
    (checksPeers(options) ? CHECKS_PEERS : 0) | (checksEveryRead(options) ? CHECKS_EVERY_READ : 0) |
    (answersStaleLeaders(options) ? ANSWERS_STALE_LEADERS : 0);
  writer.varint(FLAGS.reduce((bits, [name, bit]) => options[name] ? bits | bit : bits, derived));
  if (promiseMs > 0) writer.f64(promiseMs);
}

/** Reads and validates the options. */
export function readOptions(reader: Reader): Options {
  const first: Pick<Options, FixedOption> = {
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
  const bits = reader.varint();
  if (bits > ALL_FLAGS) throw reader.failure(`unknown option flags ${bits}`);
  const read = options({
    ...first,
    ...Object.fromEntries(FLAGS.map(([name, bit]) => [name, (bits & bit) !== 0])),
    promiseMs: (bits & HAS_PROMISE) === 0 ? 0 : reader.f64(),
  });
  if (E.isLeft(read)) throw reader.failure(`invalid reducer options (${read.left.message})`);
  switch (bits & ALL_FIXES) {
    case 0:
      return withEtcdStalls(read.right);
    case AVOIDS_STALLS:
      return withEtcdTrust(read.right);
    case AVOIDS_STALLS | CHECKS_PEERS:
      return withEtcdReads(read.right);
    case AVOIDS_STALLS | CHECKS_PEERS | CHECKS_EVERY_READ:
      return withEtcdSilence(read.right);
    case ALL_FIXES:
      return read.right;
    default:
      throw reader.failure("invalid reducer options (no release has a later fix without the earlier ones)");
  }
}
