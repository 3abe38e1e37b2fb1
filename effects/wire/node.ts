// Encodes a node's complete reducer state, for checkpoints in recordings. A decoded node behaves like the original but
// shares no memory with it.
import { type Configuration, configuration } from "../../core/configuration.ts";
import type { NodeId } from "../../core/entry.ts";
import { addInflight, type Inflights, listInflights, NO_INFLIGHTS } from "../../core/inflights.ts";
import type {
  Common,
  Leadership,
  Node,
  PendingRead,
  ReadAck,
  ReadRequest,
  Reads,
  Transfer,
  Vote,
} from "../../core/node.ts";
import type { Progress } from "../../core/progress.ts";
import { NO_FACTS, NO_LEASE, NO_SUCCESSION } from "../../core/roles.ts";
import { BOOLEAN, type Codec, list, option, OPTIONAL_VARINT, struct, VARINT } from "./codec.ts";
import { readConfiguration, writeConfiguration } from "./configuration.ts";
import { ELECTION, hasElectionState, LEASE, SUCCESSION } from "./election.ts";
import { Enumeration } from "./enumeration.ts";
import { readLog, writeLog } from "./log.ts";
import { readMessage, writeMessage } from "./message.ts";
import { ROLE_NAMES } from "./names.ts";
import { readOptions, writeOptions } from "./options.ts";
import type { Reader } from "./reader.ts";
import { readSnapshot, writeSnapshot } from "./snapshot.ts";
import type { Writer } from "./writer.ts";

/** A pending read request. Its context is a view of the input. */
const READ_REQUEST: Codec<ReadRequest> = { write: writeMessage, read: readRequest };

/** The fields that `election.ts` does not encode. */
type BasicLeadership = Omit<Leadership, "lease" | "succession">;

const LEADERSHIP: Codec<BasicLeadership> = struct<BasicLeadership>({
  heartbeatElapsed: VARINT,
  transfer: option(struct<Transfer>({ transferee: VARINT, ticket: OPTIONAL_VARINT })),
  pendingConfIndex: VARINT,
  uncommittedSize: VARINT,
  reads: struct<Reads>({
    confirmed: VARINT,
    pending: list(struct<PendingRead>({ index: VARINT, request: READ_REQUEST })),
    acks: list(struct<ReadAck>({ from: VARINT, position: VARINT })),
  }),
  progress: list({ write: writeProgress, read: readProgress }),
});

function readRequest(reader: Reader): ReadRequest {
  const message = readMessage(reader);
  if (message.type === "ReadIndex" || message.type === "ForwardedReadIndex") return message;
  throw reader.failure(`expected a read request, got ${message.type}`);
}

// ---- Progress ----
// Encodes a leader's replication progress for one peer (§5.3).

const STATES = new Enumeration<Progress["state"]>("progress state", { probe: 0, replicate: 1, snapshot: 2 });

/** The minimum size of an encoded in-flight append: one byte each for its index and size. */
const MIN_INFLIGHT_BYTES = 2;

function writeProgress(writer: Writer, progress: Progress): void {
  STATES.write(writer, progress.state);
  writer.varint(progress.match);
  writer.varint(progress.next);
  writer.varint(progress.sentCommit);
  writer.boolean(progress.recentActive);
  switch (progress.state) {
    case "probe":
      writer.boolean(progress.paused);
      return;
    case "replicate":
      writer.boolean(progress.paused);
      writeInflights(writer, progress.inflights);
      return;
    case "snapshot":
      writer.varint(progress.pendingSnapshot);
      return;
  }
}

function readProgress(reader: Reader): Progress {
  const state = STATES.read(reader);
  const match = reader.varint();
  const next = reader.varint();
  const sentCommit = reader.varint();
  const recentActive = reader.boolean();
  switch (state) {
    case "probe":
      return { state, match, next, sentCommit, recentActive, paused: reader.boolean() };
    case "replicate": {
      const paused = reader.boolean();
      return { state, match, next, sentCommit, recentActive, paused, inflights: readInflights(reader) };
    }
    case "snapshot":
      return { state, match, next, sentCommit, recentActive, pendingSnapshot: reader.varint() };
  }
}

function writeInflights(writer: Writer, inflights: Inflights): void {
  writer.varint(inflights.count);
  for (const [index, bytes] of listInflights(inflights)) {
    writer.varint(index);
    writer.varint(bytes);
  }
}

function readInflights(reader: Reader): Inflights {
  const count = reader.count(MIN_INFLIGHT_BYTES);
  let inflights = NO_INFLIGHTS;
  for (let i = 0; i < count; i++) inflights = addInflight(inflights, reader.varint(), reader.varint());
  return inflights;
}

const SNAPSHOT = option({ write: writeSnapshot, read: readSnapshot });

/** Added to the role's code if the state of the optional election rules is included. */
const HAS_ELECTION_STATE = 0x80;

const COMMON = struct<Omit<Common, "election">>({
  id: VARINT,
  options: { write: writeOptions, read: readOptions },
  configuration: { write: writeConfiguration, read: readCanonical },
  snapshot: SNAPSHOT,
  term: VARINT,
  vote: OPTIONAL_VARINT,
  lead: OPTIONAL_VARINT,
  log: { write: writeLog, read: readLog },
  stable: VARINT,
  pendingSnapshot: SNAPSHOT,
  commit: VARINT,
  applied: VARINT,
  electionElapsed: VARINT,
  timeout: OPTIONAL_VARINT,
  heldReads: list(READ_REQUEST),
});

const VOTES: Codec<readonly Vote[]> = list(struct<Vote>({ from: VARINT, granted: BOOLEAN }));

export function writeNode(writer: Writer, node: Node): void {
  const isExtended = hasElectionState(node);
  writer.u8(ROLE_NAMES.code(node.role) + (isExtended ? HAS_ELECTION_STATE : 0));
  COMMON.write(writer, node);
  if (isExtended) ELECTION.write(writer, node.election);
  switch (node.role) {
    case "follower":
      return;
    case "preCandidate":
    case "candidate":
      return VOTES.write(writer, node.own);
    case "leader":
      LEADERSHIP.write(writer, node.own);
      if (!isExtended) return;
      LEASE.write(writer, node.own.lease);
      return SUCCESSION.write(writer, node.own.succession);
  }
}

/** Reads a node. Byte fields are views of the input. */
export function readNode(reader: Reader): Node {
  const code = reader.u8();
  const isExtended = code >= HAS_ELECTION_STATE;
  const role = ROLE_NAMES.name(code % HAS_ELECTION_STATE);
  if (role === undefined) throw reader.failure(`unknown role ${code}`);
  const common = { ...COMMON.read(reader), election: isExtended ? ELECTION.read(reader) : NO_FACTS };
  switch (role) {
    case "follower":
      return { role, ...common, own: null };
    case "preCandidate":
    case "candidate":
      return { role, ...common, own: VOTES.read(reader) };
    case "leader": {
      const own = {
        ...LEADERSHIP.read(reader),
        lease: isExtended ? LEASE.read(reader) : NO_LEASE,
        succession: isExtended ? SUCCESSION.read(reader) : NO_SUCCESSION,
      };
      if (own.progress.length === common.configuration.members.length) return { role, ...common, own };
      throw reader.failure("the progress of a member is missing");
    }
  }
}

// The node's other lists are indexed by member position, so the members must be sorted.
function readCanonical(reader: Reader): Configuration {
  const ids = readConfiguration(reader);
  for (const list of [ids.voters, ids.votersOutgoing, ids.learners, ids.learnersNext]) {
    if (!isAscending(list)) throw reader.failure("the members of a node are not in ascending order");
  }
  return configuration(ids);
}

function isAscending(ids: readonly NodeId[]): boolean {
  return ids.every((id, i) => i === 0 || ids[i - 1] < id);
}
