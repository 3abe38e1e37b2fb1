// The body of `GET /diagnosis`: a node's observations, and the context needed to compare them with other nodes'.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Journal } from "./journal.ts";
import type { Address } from "../storage/storage.ts";
import type { Observation } from "./observation.ts";

/** A member as the reporting node sees it. */
export interface ReportedMember {
  readonly id: NodeId;
  readonly connected: boolean;
  readonly isLearner?: boolean;
  readonly tieBreaker?: boolean;
  /** Its `expect`, if it is ephemeral. */
  readonly ephemeralExpect?: number;
  /** How far its clock is ahead of the reporting node's, if known. */
  readonly clockAheadMs?: number;
  /** The address of its monitoring routes, if known. */
  readonly http?: Address;
}

export interface NodeReport {
  readonly cluster: string;
  /** Distinguishes clusters that were bootstrapped with the same initial members. */
  readonly clusterId?: string;
  /** The former members, which may include the reporting node. */
  readonly removed?: readonly NodeId[];
  readonly id: NodeId;
  /** The time of the report and the start of its history, in Unix milliseconds on the node's clock. */
  readonly at: number;
  readonly since: number;
  readonly lead: NodeId | null;
  /** The applied index, which dates the list of members. */
  readonly applied?: number;
  readonly timing?: Journal["timing"];
  /** What the node waits for while it joins, rejoins or leaves by itself. */
  readonly forming?: { readonly state?: string; readonly waitsFor: string };
  /** The names of the node's client addresses, such as `resp` or `monitor`. */
  readonly protocols?: readonly string[];
  /** Empty if the node does not know them yet. */
  readonly members: readonly ReportedMember[];
  /** Oldest first. */
  readonly observations: readonly Observation[];
  /** Absent if there are none. */
  readonly remarks?: ReturnType<Journal["remarks"]>;
  /** Absent if there are none. */
  readonly dateJumps?: ReturnType<Journal["dateJumps"]>;
}

/** The part of a running node that a report is built from. */
interface ReportSource {
  readonly journal: Journal;
  status(): Pick<NodeReport, "applied" | "cluster" | "clusterId" | "forming" | "id" | "removed"> & {
    readonly lead: O.Option<NodeId>;
    readonly members:
      readonly (ReportedMember & { readonly part: string; readonly clients?: Readonly<Record<string, Address>> })[];
  };
}

export function reportOf(node: ReportSource): NodeReport {
  const { applied, cluster, clusterId, forming, id, lead, members, removed } = node.status();
  // Until a new ephemeral member has applied its own admission, it lists the founders, which are usually long gone.
  const knowsMembers = forming?.state !== "Settling" || O.isSome(lead) || members.some((member) => member.id === id);
  const remarks = node.journal.remarks(id);
  const dateJumps = node.journal.dateJumps();
  return {
    cluster,
    clusterId,
    // An ephemeral member can learn of its removal from a survey, without applying it.
    removed: forming?.state === "Rejoining" ? [...new Set([...removed ?? [], id])] : removed,
    applied,
    forming,
    id,
    at: node.journal.now,
    since: node.journal.since,
    timing: node.journal.timing,
    lead: O.toNullable(lead),
    protocols: Object.keys(members.find((member) => member.id === id)?.clients ?? {}),
    members: knowsMembers ? members.map(reportedMember) : [],
    observations: node.journal.observations(),
    ...remarks.length > 0 && { remarks },
    ...dateJumps.length > 0 && { dateJumps },
  };
}

/** Optional fields are omitted unless they have a value, to keep the report small. */
function reportedMember(member: ReturnType<ReportSource["status"]>["members"][number]): ReportedMember {
  const { clockAheadMs, connected, ephemeralExpect, id, part, tieBreaker } = member;
  const http = monitorAddressOf(member.clients);
  return {
    ...part === "learner" && { isLearner: true },
    ...tieBreaker && { tieBreaker },
    ...ephemeralExpect && { ephemeralExpect },
    id,
    connected,
    ...clockAheadMs !== undefined && { clockAheadMs },
    ...http !== undefined && { http },
  };
}

/** Whether two nodes can belong to one cluster. A node that has not caught up may not know the id yet. */
export function isSameCluster(a: NodeReport, b: NodeReport): boolean {
  if (a.cluster !== b.cluster) return false;
  return a.clusterId === undefined || b.clusterId === undefined || a.clusterId === b.clusterId;
}

/** The former members that `reports` reveal. A node that the leader lists as a member was added again. */
export function removedIn(reports: readonly NodeReport[]): readonly NodeId[] {
  const leader = reports.find(({ id, lead, removed = [] }) => id === lead && !removed.includes(id));
  const named = reports.flatMap(({ removed = [] }) => removed);
  if (leader !== undefined) return named.filter((id) => !isListed(id, leader));
  // No report names a former ephemeral member, but the newest one no longer lists it.
  const [newest, ...older] = reports
    .filter(({ applied, members }) => applied && members.length > 0)
    .sort((a, b) => (b.applied ?? 0) - (a.applied ?? 0));
  const formerlyListed = older.flatMap(({ members }) => members.map(({ id }) => id));
  return [...named, ...formerlyListed.filter((id) => !isListed(id, newest))];
}

function isListed(id: NodeId, { members }: NodeReport): boolean {
  return members.some((member) => member.id === id);
}

/** The members that any of `reports` knows to be tie-breakers. */
export function tieBreakersIn(reports: readonly NodeReport[]): readonly NodeId[] {
  return [
    ...new Set(reports.flatMap(({ members }) => members.filter((member) => member.tieBreaker).map(({ id }) => id))),
  ];
}

const Member: t.Type<ReportedMember> = t.intersection([
  t.type({ id: t.number, connected: t.boolean }),
  t.partial({
    clockAheadMs: t.number,
    ephemeralExpect: t.number,
    http: t.string,
    isLearner: t.boolean,
    tieBreaker: t.boolean,
  }),
]);

const NumberOrNull = t.union([t.number, t.null]);

const Report = t.type({
  cluster: t.string,
  clusterId: t.union([t.string, t.undefined]),
  removed: t.union([t.array(t.number), t.undefined]),
  id: t.number,
  at: t.number,
  since: t.number,
  lead: NumberOrNull,
  applied: t.union([t.number, t.undefined]),
  timing: t.union([t.type({ electionMs: t.number, heartbeatMs: t.number }), t.undefined]),
  forming: t.union([t.type({ waitsFor: t.string }), t.undefined]),
  protocols: t.union([t.array(t.string), t.undefined]),
  members: t.array(Member),
  observations: t.array(t.unknown),
  dateJumps: t.union([t.array(t.type({ at: t.number, ms: t.number })), t.undefined]),
  remarks: t.union([t.array(t.type({ text: t.string, isRisk: t.boolean })), t.undefined]),
});

const Times = t.intersection([
  t.type({ from: t.number, to: NumberOrNull }),
  t.partial({ activeMs: t.number, isStartUnknown: t.boolean }),
]);

const OBSERVATIONS: { readonly [T in Observation["type"]]: t.Type<Omit<Extract<Observation, { type: T }>, "type">> } = {
  StoodStill: t.intersection([Times, t.type({ leader: t.boolean })]),
  Starved: t.intersection([Times, t.type({ times: t.number })]),
  SlowApply: Times,
  Migrating: t.intersection([Times, t.type({ phase: t.keyof({ trial: null, switch: null }), version: t.number })]),
  Alert: t.intersection([Times, t.type({ peer: t.number, what: t.string }), t.partial({ code: t.string })]),
  SlowDisk: t.intersection([Times, t.type({ leader: t.boolean, slowestMs: t.number })]),
  Stalled: t.intersection([Times, t.type({ longestMs: t.number })]),
  FailedRequests: t.intersection([
    Times,
    t.type({ refused: t.record(t.string, t.number), undecided: t.number, index: NumberOrNull }),
  ]),
  NoLeader: t.intersection([Times, t.type({ before: NumberOrNull })]),
  Elected: t.intersection([
    Times,
    t.type({
      leader: t.number,
      term: t.number,
      before: NumberOrNull,
      handedOver: t.union([t.boolean, t.null]),
    }),
    t.partial({ moveReason: t.string }),
  ]),
  Stopped: t.intersection([Times, t.type({ why: t.string }), t.partial({ code: t.string })]),
  Started: t.intersection([
    Times,
    t.type({ start: t.number, crashes: t.readonlyArray(t.number) }),
  ]),
  Unreachable: t.intersection([
    Times,
    t.type({ peer: t.number, connected: t.boolean }),
    t.partial({ refusal: t.string, isJoining: t.boolean }),
  ]),
  PeerStarted: t.intersection([Times, t.type({ peer: t.number, start: t.number })]),
  OldData: t.intersection([Times, t.type({ peer: t.number })]),
  Empty: t.intersection([Times, t.type({ peer: t.number })]),
  Removed: Times,
  SlowPeer: t.intersection([
    Times,
    t.type({ peer: t.number, roundTripMs: t.number }),
    t.partial({ probes: t.type({ lost: t.number, of: t.number }) }),
  ]),
  Behind: t.intersection([Times, t.type({ peer: t.number, entries: t.number })]),
  ClockDiffers: t.intersection([Times, t.type({ peer: t.number, aheadMs: t.number })]),
};

/** Decodes a report, skipping kinds of observation that only later versions know. */
export function decodeReport(answer: unknown): Either<string, NodeReport> {
  return pipe(
    Report.decode(answer),
    E.bimap(() => "not a node report", (report) => ({
      ...report,
      observations: report.observations.filter(isObservation),
    })),
  );
}

function isObservation(value: unknown): value is Observation {
  const type = Object(value).type;
  return typeof type === "string" && Object.hasOwn(OBSERVATIONS, type) &&
    OBSERVATIONS[type as Observation["type"]].is(value);
}

/** Where a member serves its report: at its `monitor` option, or on RaftKV's HTTP port. */
export function monitorAddressOf(clients: Readonly<Record<string, Address>> | undefined): Address | undefined {
  return clients?.["monitor"] ?? clients?.["http"];
}
