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
//
// docs/maintainers/forming.md defines the terms.
import type { Either } from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { E, O, pipe } from "../fp_ts.ts";
import { type Address, type Incarnation, isSame, numbered } from "./addresses.ts";
import { type Answered, answered, type ProbeAnswer, type ProbeRequest, type ProbeResult } from "./probe.ts";
import type { WhyNotFounded } from "./reasons.ts";
import type { Searching } from "./state.ts";
import type { Config, Place } from "./config.ts";
import { type Candidates, expectOf, listedCandidates, sharedCandidates } from "./candidates.ts";

/**
 * Deploys may have moved a cluster of ephemeral members away from its list long ago. Its leader then visits the list once
 * a second (`survey.ts`).
 */
const AWAIT_VISIT_MS = 1_500;

/** The outcome of a search: this process's place in a cluster. */
export interface Placement {
  readonly place: Place;
  /** The founders' incarnations. */
  readonly incarnations: ReadonlyMap<NodeId, Incarnation>;
}

/** The state with this node's new proposal, and its place once the founders agree. */
type Proposal = readonly [Searching, Either<WhyNotFounded, Placement>];

/** The part of a request to join that follows from the configuration. */
export function joinRequest(config: Config, sharedName: Option<Address>): Partial<ProbeRequest> {
  return { ...config.versions, ...config.isEphemeral && { ephemeralExpect: expectOf(config, sharedName) } };
}

/** Updates this process's proposal from the results of a round of probes, or withdraws it if there is an obstacle. */
export function propose(state: Searching, all: readonly ProbeResult[]): Proposal {
  // A node with an id belongs to another cluster. The process that its address should lead to counts as silent.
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
 * Makes `placement` this process's proposal, and returns it as the result if all founders already propose the same. That
 * includes this process, whose proposal must have stood for the whole round. Otherwise two processes could each see the
 * other's previous proposal, and start different clusters.
 */
function agree(state: Searching, nodes: Candidates, placement: Placement): Proposal {
  const { incarnations, place: { founders } } = placement;
  const peers = [...nodes.values()];
  // An older release sends neither `names` nor the incarnations that it proposes.
  const agrees = ({ answer }: { readonly answer: ProbeAnswer }): boolean =>
    isSame(answer.founders, founders) && (answer.names === undefined || isSame(answer.incarnations, incarnations));
  const proposed = new Map(O.isSome(state.sharedName) ? peers.map((one) => [one.answer.incarnation, one.address]) : []);
  return [
    { ...state, answer: { ...state.answer, founders, incarnations }, proposed },
    [state, ...peers].every(agrees) ? E.right(placement) : E.left({ type: "ProposalsDiffer" }),
  ];
}
