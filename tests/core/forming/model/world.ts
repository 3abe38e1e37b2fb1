// The state of the model around `stepForming`: processes, their disks, and what the invariants must remember.
//
// Raft is reduced to one rule: a connected majority elects a leader, which commits and replicates at once. A fault
// can keep the followers from learning of the commit.
//
// Handshakes and the choice of voters use the real functions. Probes are answered at once, timers fire at any time, and
// a process may be killed between two actions of one step. Stale DNS, wrong clocks and jobs are left to the simulator.
//
// There are two schedules. Under `any`, probes interleave with all other events. Under `prompt`, the processes probe in
// turn until nothing changes, while starts, timeouts and faults still come in every order. With two faults, the model
// visits about 65,000 states, and excuses about 12,900 states or moves, mostly because half of the processes lose their
// data.
import * as O from "fp-ts/lib/Option.js";
import { admit, type LocalView } from "../../../../core/forming/admission.ts";
import { type Handshake, knownPeer } from "../../../../core/forming/handshake.ts";
import type { MemberView, View } from "../../../../core/forming/node_view.ts";
import type { Forming } from "../../../../core/forming/state.ts";
import type { Config, Place } from "../../../../core/forming/config.ts";
import type { Stored } from "../../../../core/forming/stored.ts";
import type { Probe, Roster } from "../../../../core/forming/probe.ts";
import { ownPresence } from "../../../../core/forming/presence.ts";
import { expectOf } from "../../../../core/forming/candidates.ts";
import type { Faults } from "./limits.ts";

export const SHARED_NAME = "app:1";

export const addressOf = (process: number): string => `10.0.0.${process + 1}:1`;

export interface Member {
  readonly id: number;
  readonly address: string;
  readonly isVoter: boolean;
  readonly incarnation?: string;
  readonly ephemeralExpect: number;
}

/** A replica of a cluster's log. */
export interface Log {
  /** Clusters are numbered in the order of their founding, which is also their date. */
  readonly cluster: number;
  /** The number of changes of members. */
  readonly index: number;
  readonly members: readonly Member[];
  /** In a joint configuration, the members before and after the change. `members` is then their union. */
  readonly joint?: readonly [readonly Member[], readonly Member[]];
  readonly highestId: number;
  readonly isChanged: boolean;
  readonly requestCount: number;
  readonly fence: number;
}

export interface Disk {
  readonly incarnation: string;
  readonly stored: Stored;
  readonly place?: Place;
  /** The log as far as the process knows it to be committed, and has applied it. */
  readonly log?: Log;
  /** The log with one more change, which the process has stored without knowing that it is committed. */
  readonly pending?: Log;
  /** The founders' incarnations, before a log names them. */
  readonly met?: ReadonlyMap<number, string>;
  /** The date to which the term was raised. */
  readonly term?: number;
  readonly copy?: "unnoticed" | "noticed";
  /** For the invariants: the fence of the cluster that this process has left. */
  readonly formerFence?: number;
}

export interface Process {
  readonly disk: Disk;
  /** Drawn when a removed ephemeral member first needs it. */
  readonly successor?: string;
  /** Absent while the process is down. */
  readonly state?: Forming;
  /** The next round of a search, and why the process waits. */
  readonly round?: { readonly probes: readonly Probe[]; readonly asksForRestart: boolean };
  readonly mayCampaign?: true;
  /** The process that leads this one. */
  readonly leader?: number;
  readonly knowsRemoval?: true;
  /** For the invariants: a member of an existing cluster has answered or dialed in time. */
  readonly isWarned?: true;
  readonly isIsolated?: true;
  /** Set if the process has stopped by itself, or was discarded. It does not start again. */
  readonly end?: "stopped" | "discarded";
}

export interface World {
  readonly processes: Process[];
  /** For the invariants: the latest log of each cluster. */
  clusters: readonly Log[];
  faults: Faults;
  /** Set while a scenario is set up as 0.15.0 would have run it. */
  readonly foundsByMajority?: true;
}

export interface Scenario {
  readonly name: string;
  readonly configs: readonly Config[];
  /** How the first process was configured while it ran alone, if it did. Its disk of that time is the old copy. */
  readonly alone?: Config;
  /** How many processes have formed a cluster before the first fault. */
  readonly formed: number;
  /** Whether the added processes have founded a cluster of their own under 0.15.0, and have been stopped. */
  readonly hasPrematureCluster?: true;
  readonly writesFirstCluster?: true;
  /** The names of the faults to inject, if not all. No move is then interrupted either. */
  readonly onlyFaults?: readonly string[];
  /** The number of faults under each schedule. */
  readonly maxFaults: Partial<Record<Schedule, number>>;
  /** `--fewer` does not lower those numbers below this one. */
  readonly minFaults?: number;
}

/**
 * Under `any`, the processes' rounds and surveys interleave with everything else in every order. Under `prompt`, they
 * take turns until nothing changes, and only a kill interrupts that. Starts, timeouts and faults come in every order.
 */
export type Schedule = "any" | "prompt";

export const INVARIANTS = {
  founding: "No cluster is founded beside one that answers or dials in time",
  givingWay: "Only an unchanged cluster gives way, and it reports its requests",
  identity: "An id has one directory, and a node with wrong data does not lead",
  removal: "No member with its data is removed against its declaration",
  fence: "The fence rises when a cluster has given way",
  durability: "No committed entry is lost",
  leaving: "A process that closes leaves, and ends only when it is no longer needed",
  recovery: "Every state recovers",
} as const;

export class Violation extends Error {
  constructor(readonly invariant: keyof typeof INVARIANTS, message: string) {
    super(message);
  }
}

export function check(holds: unknown, invariant: keyof typeof INVARIANTS, message: string): void {
  if (!holds) throw new Violation(invariant, message);
}

export function runs({ state }: Process): boolean {
  return state?.phase === "Running";
}

export function stageOf({ state }: Process): string | undefined {
  return state?.phase === "Running" ? state.stage.type : undefined;
}

export function isYoung({ disk: { place, stored }, state }: Process): boolean {
  return state?.phase === "Running" && state.config.isEphemeral && !place!.founders.has(place!.id) &&
    !stored.isEstablished;
}

/** The `expect` of the ephemeral processes, or `Infinity` if there are none. */
export function expectIn(configs: readonly Config[]): number {
  const config = configs.find(({ isEphemeral }) => isEphemeral);
  return config ? expectOf(config, config.seeds[0] === SHARED_NAME ? O.some(SHARED_NAME) : O.none) : Infinity;
}

export function hasQuorum(
  { joint, members }: Pick<Log, "joint" | "members">,
  counts: (voter: Member) => boolean,
): boolean {
  return (joint ?? [members]).every((half) => {
    const voters = half.filter(({ isVoter }) => isVoter);
    return 2 * voters.filter(counts).length > voters.length;
  });
}

export function reaches({ processes }: World, a: number, b: number): boolean {
  return processes[b].state !== undefined && (a === b || !(processes[a].isIsolated || processes[b].isIsolated));
}

export function membersOf({ log, met, place }: Disk): readonly Member[] {
  return log?.members ??
    [...place!.founders].map(([id, address]) => ({
      id,
      address,
      isVoter: true,
      incarnation: met?.get(id),
      ephemeralExpect: 0,
    }));
}

export function memberIn(own: Disk, peer: Disk): Member | undefined {
  return membersOf(own).find(({ id }) => id === peer.place!.id);
}

export function lengthOf(disk: Disk): number {
  const log = disk.pending ?? disk.log;
  return log ? 1 + log.index + Number(log.isChanged) : 0;
}

const TEXTS = new WeakMap<object, string>();

/** Stands for a random incarnation. Reusing those that nothing refers to any more keeps the states few. */
export function unusedIncarnation({ clusters, processes }: World, i: number): string {
  const texts = [clusters, ...processes].map((part) => {
    if (!TEXTS.has(part)) {
      TEXTS.set(
        part,
        JSON.stringify(part, (_, value) => value instanceof Map ? [...value] : value),
      );
    }
    return TEXTS.get(part)!;
  });
  for (let n = 0;; n++) if (!texts.some((text) => text.includes(`"${i}.${n}"`))) return `${i}.${n}`;
}

export function isFormer({ highestId, members }: Log, id: number): boolean {
  return id <= highestId && !members.some((member) => member.id === id);
}

type Refusal = "Name" | "Other" | "WrongData" | undefined;

const REFUSALS = new WeakMap<Disk, WeakMap<Disk, Refusal>>();

/** Why a node with the disk `own` refuses `peer`. The transport checks the names, and the real `admit` the rest. */
export function refusal(own: Disk, peer: Disk): Refusal {
  if (!REFUSALS.has(own)) REFUSALS.set(own, new WeakMap());
  const known = REFUSALS.get(own)!;
  if (!known.has(peer)) known.set(peer, decideRefusal(own, peer));
  return known.get(peer);
}

function decideRefusal(own: Disk, peer: Disk): Refusal {
  if (nameOf(own.place!) !== nameOf(peer.place!) || own.place!.id === peer.place!.id) return "Name";
  const refused = O.toUndefined(admit(sidesOf(own).local, sidesOf(peer).handshake).refusal);
  return refused && (refused.code !== "OtherHistory" && refused.node === peer.place!.id ? "WrongData" : "Other");
}

const SIDES = new WeakMap<Disk, { readonly local: LocalView; readonly handshake: Handshake }>();

/** A node with a log knows each member's second start. A copy repeats that start, and any other disk is at its third. */
function sidesOf(disk: Disk): { readonly local: LocalView; readonly handshake: Handshake } {
  if (SIDES.has(disk)) return SIDES.get(disk)!;
  const { copy, incarnation, log, place } = disk;
  const [id, name, members, starts] = [place!.id, nameOf(place!), membersOf(disk), copy ? 2 : 3];
  const peers = new Map(
    members.flatMap(({ id, incarnation }) =>
      incarnation ? [[id, { ...knownPeer(incarnation, 0), ...log && { session: "second", starts: 2 } }]] : []
    ),
  );
  const lineage = { id: log ? `${log.cluster}` : null, origin: "", epoch: 0 };
  const metadata = { lineage, identifiedAt: 1, rolledBack: copy === "noticed", startTokens: [], peers };
  const [applied, isEmpty] = [log ? 1 + log.index : 0, !log];
  const isRecorded = !isEmpty && peers.get(id)?.incarnation === incarnation;
  const profile = {
    ...{ ...metadata, applied, isEmpty, isRecorded, starts, cluster: name },
    ...{ version: 0, appVersion: 0, refusedToken: null, recipientRemoved: false, foundedAt: 0, term: 0 },
  };
  const versions = { minVersion: 0, minAppVersion: 0 };
  const sides = {
    local: { id, name, metadata, members: members.map(({ id }) => id), applied, isEmpty, ...versions },
    handshake: { id, incarnation, session: "latest", version: 0, starts, profile },
  };
  SIDES.set(disk, sides);
  return sides;
}

export function areConnected(world: World, a: number, b: number): boolean {
  const [one, other] = [world.processes[a], world.processes[b]];
  return runs(other) && reaches(world, a, b) &&
    (a === b || (!refusal(one.disk, other.disk) && !refusal(other.disk, one.disk)));
}

const NAMES = new WeakMap<object, string>();

export function nameOf({ founders }: Pick<Place, "founders">): string {
  if (!NAMES.has(founders)) NAMES.set(founders, [...founders.values()].join());
  return NAMES.get(founders)!;
}

export function rosterOf(disk: Disk): Roster {
  const { log, place } = disk;
  const members = membersOf(disk);
  return {
    from: place!.id,
    voters: (log?.joint?.[1] ?? members).filter(({ isVoter }) => isVoter).map(({ id }) => id),
    members: members.map(({ id }) => id),
    highestId: log?.highestId ?? place!.founders.size,
  };
}

function presenceOf({ disk: { place, stored }, state }: Process): MemberView["presence"] {
  if (state?.phase !== "Running" || !state.config.isEphemeral) return O.none;
  return O.some(ownPresence(state, { ...place!, isEstablished: stored.isEstablished ?? false, uptimeMs: 0 }));
}

function missesFounders(world: World, i: number): boolean {
  const { disk: { place } } = world.processes[i];
  const connected = world.processes.filter((_, j) => areConnected(world, i, j));
  return stageOf(world.processes[i]) === "Founding" && connected.length < place!.founders.size;
}

export function viewOf(world: World, i: number): View {
  const { processes } = world;
  const { disk, disk: { log }, knowsRemoval, leader, successor = "" } = processes[i];
  const { founders, id } = disk.place!;
  const members = membersOf(disk);
  const connected = processes.filter((_, j) => areConnected(world, i, j));
  const highestId = log?.highestId ?? founders.size;
  return {
    id,
    founders,
    incarnation: disk.incarnation,
    successor,
    cluster: nameOf({ founders }),
    clusterId: log ? O.some(`${log.cluster}`) : O.none,
    foundedAt: log?.cluster ?? 0,
    restoredAt: 0,
    boundAddress: addressOf(i),
    canResolve: true,
    sawCluster: disk.stored.sawCluster ?? false,
    isEmpty: log === undefined,
    isOldCopy: disk.copy === "noticed",
    isRemoved: knowsRemoval ?? false,
    hadTerms: log !== undefined,
    leader: leader === undefined ? O.none : O.fromNullable(processes[leader].disk.place?.id),
    isCurrent: leader !== undefined && !disk.pending,
    isChangingMembers: false,
    isJoint: log?.joint !== undefined,
    awaitsPromotion: memberIn(disk, disk)?.isVoter === false,
    uptimeMs: 0,
    startToken: "latest",
    canReadState: true,
    declarations: [],
    isEstablished: disk.stored.isEstablished ?? false,
    content: log?.isChanged ? "Changed" : "Unchanged",
    requestCount: log?.requestCount ?? 0,
    members: members.map(({ address, ephemeralExpect, id, isVoter }) => {
      const peer = connected.find(({ disk }) => disk.place!.id === id);
      const isConnected = peer !== undefined;
      const silentMs = isConnected ? 0 : Infinity;
      return {
        id,
        address,
        isVoter,
        ephemeralExpect,
        isConnected,
        silentMs,
        isPromotable: !isVoter && peer?.leader === i,
        missesFounders: peer !== undefined && missesFounders(world, processes.indexOf(peer)),
        presence: peer ? presenceOf(peer) : O.none,
      };
    }),
    incarnations: new Map(members.filter(({ incarnation }) => incarnation).map((one) => [one.id, one.incarnation!])),
    removed: { ids: new Set(), upTo: log ? highestId : 0 },
    highestId,
    roster: rosterOf(disk),
    minAppVersion: 0,
    minVersion: 0,
    supports: { ephemeralMembers: true, presence: true },
  };
}
