// Encodes the state of the optional election rules (leases, priorities and early elections), for recordings.
//
// Stored recordings have hashes of this encoding, so a state must keep its bytes when the format grows. Each later
// addition is therefore a wrapper around the previous codec: it is written only if it is present, and is announced by a
// marker byte with which the older encoding never starts. The whole state is left out while it is empty.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { ElectionState, Lease, Node, Succession, WhyTransfer } from "../../core/node.ts";
import { BOOLEAN, type Codec, flags, FLOAT64, list, option, struct, VARINT } from "./codec.ts";
import { readEntryId, writeEntryId } from "./entry.ts";
import { Enumeration } from "./enumeration.ts";
import { FLAGS } from "./message_table.ts";

const FIELDS = struct<Omit<ElectionState, "probationMs" | "early" | "shortPromise">>({
  status: struct({ corrupt: BOOLEAN, stalled: BOOLEAN, priority: VARINT, needsLease: BOOLEAN }),
  peers: list(struct({ peer: VARINT, healthy: BOOLEAN, priority: VARINT, promiseMs: FLOAT64 })),
  lost: option({ write: writeEntryId, read: readEntryId }),
  clusterExists: BOOLEAN,
  announced: option(struct({ term: VARINT, remainingMs: FLOAT64 })),
  promisedMs: FLOAT64,
  isPromiseRenewed: BOOLEAN,
  timeoutNow: option(struct({ from: VARINT, term: VARINT })),
});

/** Adds an optional field to `base`. If present, it comes first, after a `marker` with which `base` never starts. */
function withOptional<A, K extends keyof A>(
  base: Codec<A>,
  marker: number,
  name: K,
  field: Codec<NonNullable<A[K]>>,
): Codec<A> {
  return {
    write: (writer, value) => {
      const optional = value[name];
      if (optional !== undefined && optional !== null) {
        writer.u8(marker);
        field.write(writer, optional);
      }
      base.write(writer, value);
    },
    read: (reader) => {
      if (reader.peek() !== marker) return base.read(reader);
      reader.u8();
      return { [name]: field.read(reader), ...base.read(reader) };
    },
  };
}

/** Announces `probationMs`, which format 1.4 added. The other fields start with a boolean, so never with this byte. */
const ON_PROBATION = 2;

const WITH_PROBATION = withOptional<ElectionState, "probationMs">(FIELDS, ON_PROBATION, "probationMs", FLOAT64);

/** Announces the state of early elections and waived leases, which format 1.5 added. It follows the other fields. */
const WITH_CONNECTIONS = 3;

const EARLY: Codec<Option<NonNullable<ElectionState["early"]>>> = option(
  struct({ term: VARINT, ticks: VARINT, isAtStart: BOOLEAN }),
);

/** The state has its first two flags in another order than `OwnStatus`. */
const STATUS_FLAGS = flags(["connected", "waivesLease"], FLAGS.OwnStatus[1]);
const PEER_FLAGS = flags(FLAGS.PeerStatus[0], FLAGS.PeerStatus[1]);

const WITH_FLAGS: Codec<ElectionState> = {
  write: (writer, election) => {
    if (!hasConnections(election)) return WITH_PROBATION.write(writer, election);
    const { early, peers, status } = election;
    writer.u8(WITH_CONNECTIONS);
    WITH_PROBATION.write(writer, election);
    for (const peer of peers) PEER_FLAGS.write(writer, peer);
    STATUS_FLAGS.write(writer, status);
    EARLY.write(writer, O.fromNullable(early));
  },
  read: (reader) => {
    if (reader.peek() !== WITH_CONNECTIONS) return WITH_PROBATION.read(reader);
    reader.u8();
    const election = WITH_PROBATION.read(reader);
    const peers = election.peers.map((peer) => ({ ...peer, ...PEER_FLAGS.read(reader) }));
    const status = { ...election.status, ...STATUS_FLAGS.read(reader) };
    const early = EARLY.read(reader);
    return { ...election, peers, status, ...O.isSome(early) && { early: early.value } };
  },
};

function hasConnections({ early, peers, status }: ElectionState): boolean {
  return early !== undefined || STATUS_FLAGS.isUsedBy(status) || peers.some(PEER_FLAGS.isUsedBy);
}

/** Announces `shortPromise`, which format 1.7 added. */
const WITH_SHORT_PROMISE = 4;

export const ELECTION: Codec<ElectionState> = withOptional(
  WITH_FLAGS,
  WITH_SHORT_PROMISE,
  "shortPromise",
  struct({ to: VARINT, remainingMs: FLOAT64, isRenewed: BOOLEAN }),
);

const LEASE_FIELDS: Codec<Lease> = struct<Omit<Lease, "reopenings">>({
  isRevoked: BOOLEAN,
  rounds: list(struct({ position: VARINT, ageMs: FLOAT64 })),
  grants: list(struct({ from: VARINT, ageMs: FLOAT64, promiseMs: FLOAT64 })),
});

/** Announces `reopenings`, which format 1.7 added. */
const WITH_REOPENINGS = 2;

export const LEASE: Codec<Lease> = withOptional(
  LEASE_FIELDS,
  WITH_REOPENINGS,
  "reopenings",
  list(struct({ peer: VARINT, position: VARINT })),
);

const WHY_TRANSFER: Codec<WhyTransfer> = new Enumeration<WhyTransfer>("transfer reason", {
  LeaderImpaired: 0,
  LeaseRevoked: 1,
  HigherPriority: 2,
});

export const SUCCESSION: Codec<Succession> = struct<Succession>({
  commits: list(VARINT),
  voters: list(struct({ id: VARINT, healthyTicks: VARINT, attempts: VARINT })),
  attempt: option(struct({ to: VARINT, reason: WHY_TRANSFER, ticksAgo: VARINT })),
});

/** Whether the optional election rules have any state on `node`. */
export function hasElectionState(node: Node): boolean {
  const { announced, clusterExists, isPromiseRenewed, lost, peers, promisedMs, status, timeoutNow } = node.election;
  if (peers.length > 0 || isPromiseRenewed || promisedMs > 0 || clusterExists) return true;
  if (node.election.shortPromise !== undefined) return true;
  if (O.isSome(lost) || O.isSome(announced) || O.isSome(timeoutNow)) return true;
  if (node.election.probationMs !== undefined || hasConnections(node.election)) return true;
  if (status.corrupt || status.stalled || status.priority > 0 || status.needsLease) return true;
  if (node.role !== "leader") return false;
  const { lease, succession } = node.own;
  return lease.isRevoked || lease.rounds.length + lease.grants.length > 0 ||
    succession.commits.length + succession.voters.length > 0 || O.isSome(succession.attempt);
}
