// The JSON codec of a node's complete state, for the keyframes of recordings and the state lines of message logs.
//
// It must read the states of every earlier release. So fields that were added later are optional (`t.partial` or
// `orElse`), and the options say which of etcd's quirks (`core/etcd_quirks.ts`) the node's reducer still had.
import { E, pipe } from "../../core/fp_ts.ts";
import type { Either } from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { type Configuration, configuration } from "../../core/configuration.ts";
import {
  answersStaleLeaders,
  avoidsStalls,
  checksEveryRead,
  checksPeers,
  type ReplayOptions,
  withEtcdReads,
  withEtcdSilence,
  withEtcdStalls,
  withEtcdTrust,
  withoutQuirks,
} from "../../core/etcd_quirks.ts";
import { addInflight, type Inflights, listInflights, NO_INFLIGHTS } from "../../core/inflights.ts";
import type { Log } from "../../core/log.ts";
import type { ElectionState, Leadership, Lease, Node, ReadRequest, Succession, Vote } from "../../core/node.ts";
import { type DEFAULT_OPTIONS, type Options, type OptionsError, storedOptions } from "../../core/options.ts";
import type { Progress } from "../../core/progress.ts";
import type { Message } from "../../core/message.ts";
import { NO_FACTS, NO_LEASE, NO_SUCCESSION } from "../../core/roles.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import { anyNumber, type JsonCodec, mapCodec, nonNegativeInteger, option } from "./values.ts";
import { configurationCodec, positionCodec } from "./sendable.ts";
import { recordedStruct } from "./struct.ts";

/** The options that every recording has. */
const FIRST_OPTIONS = {
  electionTick: nonNegativeInteger,
  heartbeatTick: nonNegativeInteger,
  maxSizePerMsg: anyNumber,
  maxInflightMsgs: nonNegativeInteger,
  maxInflightBytes: anyNumber,
  maxUncommittedSize: anyNumber,
  checkQuorum: t.boolean,
  preVote: t.boolean,
  readOnlyOption: t.keyof({ safe: null, leaseBased: null }),
  disableProposalForwarding: t.boolean,
  disableConfChangeValidation: t.boolean,
  stepDownOnRemoval: t.boolean,
};

type LaterOption = Exclude<keyof typeof DEFAULT_OPTIONS, keyof typeof FIRST_OPTIONS>;

/** The options that old recordings lack. A new option needs a row to compile. */
const LATER_OPTIONS = {
  nominateSuccessor: t.boolean,
  promiseMs: anyNumber,
  wholeTicks: t.boolean,
  retrySplitVote: t.boolean,
  retryTimeoutNow: t.boolean,
  autoTransfer: t.boolean,
  exchangeCommit: t.boolean,
  stallProbation: t.boolean,
} satisfies Record<LaterOption, t.Mixed>;

const optionFields = t.intersection([
  t.type(FIRST_OPTIONS),
  t.partial({
    ...LATER_OPTIONS,
    etcdStalls: t.boolean,
    etcdTrust: t.boolean,
    etcdReads: t.boolean,
    etcdSilence: t.boolean,
  }),
]);

const LATER_QUIRKS = [
  ["etcdTrust", checksPeers],
  ["etcdReads", checksEveryRead],
  ["etcdSilence", answersStaleLeaders],
] as const;

/**
 * The quirks were fixed in the order stalls, trust, reads, silence, so a node with one also has the later ones, and only the
 * oldest is stored. Its field is omitted where it has the value that a reader assumes.
 */
function optionsCodec(hasQuirksByDefault: boolean): JsonCodec<Options> {
  function decode(fields: ReplayOptions): Either<string, Options> {
    // States before the recording format 1.5 have the stalls, and lack the field.
    const { etcdStalls = true, etcdTrust = hasQuirksByDefault, etcdReads = hasQuirksByDefault } = fields;
    const { etcdSilence = hasQuirksByDefault } = fields;
    let options = withoutQuirks(fields);
    if (etcdStalls) options = withEtcdStalls(options);
    else if (etcdTrust) options = withEtcdTrust(options);
    else if (etcdReads) options = withEtcdReads(options);
    else if (etcdSilence) options = withEtcdSilence(options);
    return pipe(storedOptions(options), E.mapLeft(({ message }: OptionsError) => message));
  }

  function encode(options: Options): ReplayOptions {
    const fields = withoutQuirks(options);
    if (!avoidsStalls(options)) return fields;
    let encoded: ReplayOptions = { ...fields, etcdStalls: false };
    for (const [quirk, isFixed] of LATER_QUIRKS) {
      const hasQuirk = !isFixed(options);
      if (hasQuirk !== hasQuirksByDefault) encoded = { ...encoded, [quirk]: hasQuirk };
      if (hasQuirk) break;
    }
    return encoded;
  }

  return mapCodec(
    "options",
    optionFields,
    (value): value is Options => isObjectWith(value, "electionTick"),
    decode,
    encode,
  );
}

const members: JsonCodec<Configuration> = mapCodec(
  "configuration",
  configurationCodec(recordedStruct),
  (value): value is Configuration => isObjectWith(value, "members"),
  (value) => E.right(configuration(value)),
  ({ voters, votersOutgoing, learners, learnersNext, autoLeave }) => {
    return { voters, votersOutgoing, learners, learnersNext, autoLeave };
  },
);

const inflights: JsonCodec<Inflights> = mapCodec(
  "inflights",
  t.readonlyArray(t.readonly(t.tuple([nonNegativeInteger, nonNegativeInteger]))),
  (value): value is Inflights => isObjectWith(value, "count"),
  (value) => E.right(value.reduce((all, [index, bytes]) => addInflight(all, index, bytes), NO_INFLIGHTS)),
  listInflights,
);

const peer = {
  match: nonNegativeInteger,
  next: nonNegativeInteger,
  sentCommit: nonNegativeInteger,
  recentActive: t.boolean,
};

const progress: JsonCodec<Progress> = t.union([
  t.type({ state: t.literal("probe"), ...peer, paused: t.boolean }),
  t.type({ state: t.literal("replicate"), ...peer, paused: t.boolean, inflights }),
  t.type({ state: t.literal("snapshot"), ...peer, pendingSnapshot: nonNegativeInteger }),
]);

const votes: JsonCodec<readonly Vote[]> = t.readonlyArray(t.type({ from: nonNegativeInteger, granted: t.boolean }));

const election: JsonCodec<ElectionState> = t.intersection([
  t.type({
    status: t.intersection([
      t.type({ corrupt: t.boolean, stalled: t.boolean, priority: nonNegativeInteger, needsLease: t.boolean }),
      t.partial({
        waivesLease: t.boolean,
        leaseEndsOnDisconnect: t.boolean,
        connected: t.boolean,
        hasLongTimeout: t.boolean,
      }),
    ]),
    peers: t.readonlyArray(t.intersection([
      t.type({ peer: nonNegativeInteger, healthy: t.boolean, priority: nonNegativeInteger, promiseMs: anyNumber }),
      t.partial({ connected: t.boolean }),
    ])),
    lost: option(positionCodec(recordedStruct)),
    clusterExists: t.boolean,
    announced: option(t.type({ term: nonNegativeInteger, remainingMs: anyNumber })),
    promisedMs: anyNumber,
    isPromiseRenewed: t.boolean,
    timeoutNow: option(t.type({ from: nonNegativeInteger, term: nonNegativeInteger })),
  }),
  t.partial({
    probationMs: anyNumber,
    shortPromise: t.type({ to: nonNegativeInteger, remainingMs: anyNumber, isRenewed: t.boolean }),
    early: t.type({ term: nonNegativeInteger, ticks: nonNegativeInteger, isAtStart: t.boolean }),
  }),
]);

const lease: JsonCodec<Lease> = t.intersection([
  t.type({
    isRevoked: t.boolean,
    rounds: t.readonlyArray(t.type({ position: nonNegativeInteger, ageMs: anyNumber })),
    grants: t.readonlyArray(t.type({ from: nonNegativeInteger, ageMs: anyNumber, promiseMs: anyNumber })),
  }),
  t.partial({ reopenings: t.readonlyArray(t.type({ peer: nonNegativeInteger, position: nonNegativeInteger })) }),
]);

const succession: JsonCodec<Succession> = t.type({
  commits: t.readonlyArray(nonNegativeInteger),
  voters: t.readonlyArray(
    t.type({ id: nonNegativeInteger, healthyTicks: nonNegativeInteger, attempts: nonNegativeInteger }),
  ),
  attempt: option(t.type({
    to: nonNegativeInteger,
    reason: t.keyof({ LeaderImpaired: null, LeaseRevoked: null, HigherPriority: null }),
    ticksAgo: nonNegativeInteger,
  })),
});

/** A field that older formats lack. */
function orElse<A>(codec: JsonCodec<A>, absent: A): JsonCodec<A> {
  return new t.Type<A, unknown>(
    codec.name,
    codec.is,
    (value, context) => value === undefined ? t.success(absent) : codec.validate(value, context),
    codec.encode,
  );
}

/** What differs between recordings and message logs. */
export interface NodeParts {
  /** Whether a state that lacks the field of a later quirk, such as `etcdTrust`, has that quirk. */
  readonly hasQuirksByDefault: boolean;
  readonly log: JsonCodec<Log>;
  readonly message: JsonCodec<Message>;
  readonly snapshot: JsonCodec<Snapshot>;
}

export function nodeCodec({ log, message, snapshot, hasQuirksByDefault }: NodeParts): JsonCodec<Node> {
  const request = readRequestCodec(message);
  const common = {
    id: nonNegativeInteger,
    options: optionsCodec(hasQuirksByDefault),
    configuration: members,
    snapshot: option(snapshot),
    term: nonNegativeInteger,
    vote: option(nonNegativeInteger),
    lead: option(nonNegativeInteger),
    log,
    stable: nonNegativeInteger,
    pendingSnapshot: option(snapshot),
    commit: nonNegativeInteger,
    applied: nonNegativeInteger,
    electionElapsed: nonNegativeInteger,
    timeout: option(nonNegativeInteger),
    heldReads: t.readonlyArray(request),
    election: orElse(election, NO_FACTS),
  };
  const anyRole: JsonCodec<Node> = t.union([
    t.type({ role: t.literal("follower"), ...common, own: t.null }),
    t.type({ role: t.literal("preCandidate"), ...common, own: votes }),
    t.type({ role: t.literal("candidate"), ...common, own: votes }),
    t.type({ role: t.literal("leader"), ...common, own: leadershipCodec(request) }),
  ]);
  return mapCodec(
    "node",
    anyRole,
    (value): value is Node => isObjectWith(value, "role"),
    (value) => {
      if (value.role === "leader" && value.own.progress.length !== value.configuration.members.length) {
        return E.left("the progress of a member is missing");
      }
      return E.right(value);
    },
    (value) => value,
  );
}

function leadershipCodec(request: JsonCodec<ReadRequest>): JsonCodec<Leadership> {
  return t.type({
    heartbeatElapsed: nonNegativeInteger,
    transfer: option(t.type({ transferee: nonNegativeInteger, ticket: option(nonNegativeInteger) })),
    pendingConfIndex: nonNegativeInteger,
    uncommittedSize: nonNegativeInteger,
    reads: t.type({
      confirmed: nonNegativeInteger,
      pending: t.readonlyArray(t.type({ index: nonNegativeInteger, request })),
      acks: t.readonlyArray(t.type({ from: nonNegativeInteger, position: nonNegativeInteger })),
    }),
    progress: t.readonlyArray(progress),
    lease: orElse(lease, NO_LEASE),
    succession: orElse(succession, NO_SUCCESSION),
  });
}

function readRequestCodec(message: JsonCodec<Message>): JsonCodec<ReadRequest> {
  return mapCodec(
    "read",
    message,
    (value): value is ReadRequest => isObjectWith(value, "context"),
    (value) =>
      value.type === "ReadIndex" || value.type === "ForwardedReadIndex"
        ? E.right(value)
        : E.left(`expected a read request, got ${value.type}`),
    (value) => value,
  );
}

function isObjectWith(value: unknown, member: string): boolean {
  return typeof value === "object" && value !== null && Object.hasOwn(value, member);
}
