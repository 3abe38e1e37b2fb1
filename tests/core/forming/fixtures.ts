// Ordinary inputs of `stepForming`, for tests to vary.
import * as O from "fp-ts/lib/Option.js";
import { waitsOf } from "../../../core/blocking.ts";
import type { Founders } from "../../../core/forming/addresses.ts";
import type { NodeEvent, Observation, Opened } from "../../../core/forming/observation.ts";
import type { MemberView, View } from "../../../core/forming/node_view.ts";
import type { ClusterSummary, ProbeAnswer, ProbeResult } from "../../../core/forming/probe.ts";
import { type Forming, idle, type Running } from "../../../core/forming/state.ts";
import type { Config, Place } from "../../../core/forming/config.ts";
import { stepForming } from "../../../core/forming/step.ts";

export const [A, B, C, D, E] = [1, 2, 3, 4, 5].map((n) => `10.0.0.${n}:70`);
export const SHARED = "app:70";

export const listOf = (...addresses: string[]): Founders => new Map(addresses.map((address, i) => [i + 1, address]));
export const placeOf = (id: number, ...addresses: string[]): Place => ({ id, founders: listOf(...addresses) });

/** A process of `replicate`, before its list is given. */
export const PROGRAM: Config = {
  claim: O.none,
  isAddedByOperator: false,
  seeds: [],
  expect: O.none,
  address: O.none,
  versions: {},
  isProgram: true,
  startsOver: "Always",
  mayWait: true,
  isEphemeral: false,
  acceptsJoins: true,
  electionMs: 1_000,
  waits: waitsOf(1_000),
};

export function after(state: Forming, ...observations: Observation[]): Forming {
  return observations.reduce((state, observation) => stepForming(state, observation)[0], state);
}

export function opened(more: Partial<Opened> = {}): Opened {
  return {
    type: "Opened",
    place: placeOf(1, A, B, C),
    stored: {},
    isNew: false,
    isEmpty: false,
    known: [2, 3],
    ...more,
  };
}

/** The answer of an empty process at `address`. Its incarnation is named after that address. */
export function empty(address: string, more: Partial<ProbeAnswer> = {}, name = address): ProbeResult {
  const answer: ProbeAnswer = {
    ...{ incarnation: `at ${address}`, founders: listOf(A, B, C), incarnations: new Map(), address, names: [] },
    ...{ hasId: false, sawCluster: false, assignedId: null, leader: null, ...more },
  };
  return { name, address, answer, cluster: [...answer.founders.values()].join() };
}

export function standing(more: Partial<ClusterSummary> = {}): ClusterSummary {
  return { clusterId: "ours", foundedAt: 50, restoredAt: 0, hasCommands: true, met: [], ...more };
}

/** The answer of a member of the cluster "ours", which B leads. */
export function node(address: string, more: Partial<ProbeAnswer> = {}, name = address): ProbeResult {
  return empty(address, { hasId: true, sawCluster: true, leader: B, standing: standing(), ...more }, name);
}

export const silent = (address: string, name = address): ProbeResult => ({ name, address });

export const DOWN: Partial<MemberView> = { isConnected: false, silentMs: Infinity };

/** One member for each argument, with ids from 1. */
export function members(...variations: Partial<MemberView>[]): Pick<View, "members"> {
  const healthy = { isVoter: true, isConnected: true, silentMs: 0, isPromotable: false, missesFounders: false };
  return {
    members: variations.map((more, i) => ({
      id: i + 1,
      address: [A, B, C, D, E][i],
      ephemeralExpect: 0,
      presence: O.none,
      ...healthy,
      ...more,
    })),
  };
}

/** Node 1, which leads a healthy cluster of three. */
export function view(more: Partial<View> = {}): View {
  const { members: all = members({}, {}, {}).members } = more;
  return {
    ...placeOf(1, A, B, C),
    ...{ incarnation: `at ${A}`, successor: "next", cluster: `${[A, B, C]}`, clusterId: O.some("ours") },
    ...{ foundedAt: 50, restoredAt: 0, boundAddress: "bound:70", canResolve: true, sawCluster: false },
    ...{ isEmpty: false, isOldCopy: false, isRemoved: false, hadTerms: true, leader: O.some(1), isCurrent: true },
    ...{ isChangingMembers: false, content: "Changed", requestCount: 0, members: all, highestId: 3, minAppVersion: 0 },
    incarnations: new Map(all.map(({ address, id }) => [id, `at ${address}`])),
    removed: { ids: new Set(), upTo: 0 },
    roster: { from: 1, voters: [1, 2, 3], members: [1, 2, 3], highestId: 3 },
    minVersion: 0,
    isJoint: false,
    declarations: [],
    awaitsPromotion: false,
    uptimeMs: 0,
    startToken: "latest",
    canReadState: true,
    isEstablished: false,
    supports: { ephemeralMembers: true, presence: true },
    ...more,
  };
}

export type Setup = Partial<Omit<Running, "config">> & { readonly config?: Partial<Config> };

/** An ordinary member that has just surveyed. */
export function running({ config, ...more }: Setup = {}): Running {
  const state = after(idle({ ...PROGRAM, ...config }), opened()) as Running;
  return { ...state, stage: { type: "Member" }, hasMetAllListed: true, sinceSurveyMs: 0, ...more };
}

export type Input = () => readonly [Forming, Observation];

export function inNode(event: NodeEvent, seen: Partial<View> = {}, setup: Setup = {}): Input {
  return () => [running(setup), { type: "InNode", event, view: view(seen) }];
}

export const tick = (elapsedMs: number): NodeEvent => ({ type: "Tick", elapsedMs });
export const surveyed = (...results: ProbeResult[]): NodeEvent => ({
  type: "Surveyed",
  name: results[0].name,
  results,
});
