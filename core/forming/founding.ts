// When empty processes without ids found a cluster: every founder answers without data, and all propose the same
// cluster. One surviving founder, even an unreachable one, therefore prevents a second cluster.
//
// Empty founders may merely have lost their disks, so an earlier cluster gets time to find them:
// - A sole founder listens for 300 ms, unless its port is 0. Its start returns meanwhile, and request timeouts are
//   extended by the wait. A program with an `id` and its own `clock` waits only if it also sets `address` and
//   `transport`.
// - If no listed address leads to a member any more, the members probe the list every 100 ms. After an hour, only the
//   leader continues, with one probe a second.
//
// If a founder was interrupted, and the others have founded the cluster without it, it abandons its attempt and joins.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { E, O, pipe } from "../fp_ts.ts";
import { type Address, type Incarnation, isSame, isStatic, numbered } from "./addresses.ts";
import { type Answered, answered, type ProbeAnswer, type ProbeRequest, type ProbeResult } from "./probe.ts";
import type { WhyNotFounded } from "./reasons.ts";
import type { Config, Place, Searching } from "./state.ts";

/** Two groups of three cannot miss each other among five nodes, whatever the name servers tell each node. */
const DEFAULT_SHARED_EXPECT = 3;

/**
 * Deploys may have moved a cluster of ephemeral members away from its list long ago. Its leader then visits the list once
 * a second (`survey.ts`).
 */
const AWAIT_VISIT_MS = 1_500;

export interface Placement {
  readonly place: Place;
  /** The founders' incarnations. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
}

/** The founders' answers by their addresses. */
type Candidates = ReadonlyMap<Address, Answered>;

/** The state with this node's new proposal, and its place once the founders agree. */
type Proposal = readonly [Searching, Either<WhyNotFounded, Placement>];

/** The cluster size that a process is configured for. */
export function expectOf({ claim, expect, seeds }: Config, sharedName: Option<Address>): number {
  if (O.isSome(claim)) return claim.value.founders.size;
  return O.toUndefined(expect) ?? (O.isSome(sharedName) ? DEFAULT_SHARED_EXPECT : seeds.length);
}

/** The part of a request to join that follows from the configuration. */
export function joinRequest(config: Config, sharedName: Option<Address>): Partial<ProbeRequest> {
  return { ...config.versions, ...config.isEphemeral && { ephemeralExpect: expectOf(config, sharedName) } };
}

/** Updates this node's proposal, or withdraws it. */
export function propose(state: Searching, all: readonly ProbeResult[]): Proposal {
  // A node of a foreign cluster hides whichever node its address should lead to.
  const results = all.map((one) => one.answer?.hasId ? { ...one, answer: undefined } : one);
  const withdrawn = { ...state, answer: { ...state.answer, incarnations: new Map() } };
  return pipe(
    state.sharedName,
    O.match(() => listedCandidates(state, results), (name: Address) => sharedCandidates(state, results, name)),
    E.chain((nodes: Candidates) => unlessClusterMayExist(state, nodes, answered(all))),
    E.chain((nodes: Candidates) => pipe(placeAmong(state, nodes), E.map((own: Placement) => agree(state, nodes, own)))),
    E.getOrElse((reason: WhyNotFounded): Proposal => [withdrawn, E.left(reason)]),
  );
}

/** Refuses to found a cluster while there is any sign of an earlier one. */
function unlessClusterMayExist(
  { config, contacts, sharedName, waitedMs }: Searching,
  nodes: Candidates,
  answers: readonly Answered[],
): Either<WhyNotFounded, Candidates> {
  const witness = [...nodes].find(([, { answer }]) => answer.sawCluster)?.[0];
  if (witness !== undefined) return E.left({ type: "FounderMetCluster", address: witness });
  const mayHaveMoved = config.isEphemeral && O.isNone(sharedName) && nodes.size > 1;
  if (mayHaveMoved && waitedMs < AWAIT_VISIT_MS) return E.left({ type: "AwaitsVisit" });
  const silent = contacts.find((contact) => !answers.some(({ name }) => name === contact));
  return silent === undefined ? E.right(nodes) : E.left({ type: "CallerSilent", address: silent });
}

/** Numbers the candidates, and finds this process among them. */
function placeAmong({ answer: own }: Searching, nodes: Candidates): Either<WhyNotFounded, Placement> {
  const founders = numbered([...nodes.keys()]);
  const incarnations = new Map<NodeId, Incarnation>();
  for (const [id, address] of founders) {
    const node = nodes.get(address);
    if (node !== undefined) incarnations.set(id, node.answer.incarnation);
  }
  if (new Set(incarnations.values()).size < founders.size) return E.left({ type: "NodeListedTwice" });
  const id = [...incarnations].find(([, incarnation]) => incarnation === own.incarnation)?.[0];
  return id === undefined ? E.left({ type: "NotAFounder" }) : E.right({ place: { id, founders }, incarnations });
}

/**
 * This node's own proposal must have stood for the whole round. Otherwise two nodes could each see the other's previous
 * proposal, and start different clusters.
 */
function agree(state: Searching, nodes: Candidates, placement: Placement): Proposal {
  const { incarnations, place: { founders } } = placement;
  const peers = [...nodes.values()];
  const agrees = ({ answer }: { readonly answer: ProbeAnswer }): boolean =>
    isSame(answer.founders, founders) && (answer.names === undefined || isSame(answer.incarnations, incarnations));
  const proposed = new Map(O.isSome(state.sharedName) ? peers.map((one) => [one.answer.incarnation, one.address]) : []);
  return [
    { ...state, answer: { ...state.answer, founders, incarnations }, proposed },
    [state, ...peers].every(agrees) ? E.right(placement) : E.left({ type: "ProposalsDiffer" }),
  ];
}

/** The first `expect` listed addresses, each of which must lead to exactly one empty node. */
function listedCandidates(
  { answer: { founders }, list }: Searching,
  results: readonly ProbeResult[],
): Either<WhyNotFounded, Candidates> {
  const nodes = new Map<Address, Answered>();
  for (const address of founders.values()) {
    const [first, ...others] = answered(results).filter(({ name }) => name === address);
    if (first === undefined) return E.left({ type: "FounderSilent", address, founderCount: founders.size });
    const { address: advertised, founders: theirs, incarnation } = first.answer;
    if (others.some(({ answer }) => answer.incarnation !== incarnation)) {
      return E.left({ type: "AddressIsShared", address });
    }
    if (advertised && isOtherNode(advertised, address, list)) {
      return E.left({ type: "AddressLeadsElsewhere", address, advertised });
    }
    if (!isSame(theirs, founders)) return E.left({ type: "DifferentList", address });
    nodes.set(address, first);
  }
  return E.right(nodes);
}

/** Whether `advertised` cannot be an alias of the DNS name `listed`: it is listed too, or has another ordinal. */
function isOtherNode(advertised: Address, listed: Address, list: readonly Address[]): boolean {
  if (advertised === listed || isStatic(listed)) return false;
  const hostOf = (address: Address): string => address.replace(/:\d+$/, "");
  const patternOf = (address: Address): string => hostOf(address).replace(/\d/g, "");
  const hasOtherOrdinal = hostOf(advertised) !== hostOf(listed) && patternOf(advertised) === patternOf(listed);
  return list.includes(advertised) || hasOtherOrdinal;
}

/** Every node that the shared name leads to, by its own address. A silent one could be a member with data. */
function sharedCandidates(
  state: Searching,
  results: readonly ProbeResult[],
  shared: Address,
): Either<WhyNotFounded, Candidates> {
  const { config, proposed, sharedName } = state;
  const found = results.filter(({ name }) => name === shared);
  // A node that listens on one IP version only is silent at its address of the other.
  const isIpv6 = ({ address }: ProbeResult): boolean => address.startsWith("[");
  const versions = new Set(answered(found).map(isIpv6));
  const silent = found.find((one) => !one.answer && (versions.size === 0 || versions.has(isIpv6(one))));
  if (silent !== undefined) return E.left({ type: "SilentUnderName", address: silent.address, name: shared });

  const distinct = new Map(answered(found).map((one) => [one.answer.incarnation, one]));
  const gone = [...proposed].find(([incarnation]) => !distinct.has(incarnation))?.[1];
  if (gone !== undefined) return E.left({ type: "ProposedFounderSilent", address: gone });
  const expect = expectOf(config, sharedName);
  if (distinct.size < expect) {
    return E.left({
      type: "TooFewNodes",
      name: shared,
      count: distinct.size,
      expect,
      isDefault: O.isNone(config.expect),
    });
  }

  const nodes = new Map<Address, Answered>();
  for (const one of distinct.values()) {
    const { address, hasFoundProber, names } = one.answer;
    if (names?.[0] !== shared) return E.left({ type: "DifferentName", address: one.address });
    if (!address || !hasFoundProber) return E.left({ type: "NotFoundByFounder", address: one.address, name: shared });
    if (nodes.has(address)) return E.left({ type: "AdvertisedTwice", address });
    nodes.set(address, one);
  }
  return E.right(nodes);
}
