// The search of an empty process, which runs in *rounds*: the process probes every address that it knows, and
// `choice.ts` decides from the answers whether it takes an id, asks to join, or proposes to found a cluster
// (`founding.ts`). Unless it then has its place, it pauses and begins the next round.
//
// docs/maintainers/forming.md defines the terms.
import { E, O, pipe } from "../fp_ts.ts";
import type { Action, FormingStep, Wait } from "./action.ts";
import { type Address, hasGrown } from "./addresses.ts";
import { choose, type Cluster, hasClusterId, leadersOf, whyNeverAdded, whyNotAdded, whyNotAsk } from "./choice.ts";
import { rememberClusters, setUnconfirmed, withoutForeign } from "./deployments.ts";
import { raiseTermFor } from "./fences.ts";
import { joinRequest, type Placement, propose } from "./founding.ts";
import type { Round } from "./observation.ts";
import { type Answered, answered } from "./probe.ts";
import type { WhyStartFails, WhyWaiting } from "./reasons.ts";
import { idle, type Searching } from "./state.ts";
import type { Config } from "./config.ts";
import { advertisedAddress } from "./advertised_address.ts";

/** The usual pause between two rounds. */
const ROUND_MS = 250;

/** A longer round means that this process was paused. That time does not count, because nobody could find it meanwhile. */
const MAX_COUNTED_ROUND_MS = 4 * ROUND_MS;

/** The longest pause. A process that has been added must start well before it would count as dead. */
const MAX_ROUND_MS = 3_000;

/** How long a node with a configured id waits for a leader to add it. */
const MAX_REJOIN_MS = 30_000;

/** The same for a node that was appended to the list. Each side may first use a stale DNS answer for its TTL. */
const MAX_APPENDED_MS = 120_000;

/** Probes every address that the process knows. Only the members of the chosen cluster get the request to join. */
export function nextRound(state: Searching): Action {
  const { answer, config, contacts, list, members, proposed, request, sharedName } = state;
  const unconfirmed = state.unconfirmed.flatMap(({ addresses }) => addresses);
  const own = O.isSome(sharedName) && O.isSome(config.address) ? [config.address.value] : [];
  const names = new Set([...list, ...own, ...contacts, ...members, ...proposed.values(), ...unconfirmed]);
  const inquiry = { incarnation: answer.incarnation, address: null };
  return {
    type: "Probe",
    probes: [...names].map((name) => ({ name, payload: members.includes(name) ? request : inquiry })),
  };
}

/** Acts on the results of a round: takes an id, asks to join, or proposes to found a cluster. */
export function afterRound(before: Searching, round: Round): FormingStep {
  const answers = answered(round.results);
  const state = withAnswers({ ...before, waitedMs: round.waitedMs }, answers);
  const choice = choose(state, answers);
  switch (choice.type) {
    case "TakeId": {
      const { founders, incarnations } = choice.from.answer;
      const [next, actions] = placed(state, { place: { id: choice.id, founders }, incarnations }, answers);
      return [next, [...raiseTermFor(choice.cluster), ...actions]];
    }
    case "Join":
      return join(state, choice.candidates, round);
    case "Propose": {
      const [proposing, outcome] = propose(state, round.results);
      if (E.isRight(outcome)) return placed(proposing, outcome.right, answers);
      const elapsedMs = Math.min(round.waitedMs - before.waitedMs, MAX_COUNTED_ROUND_MS);
      const reason = pipe(choice.unlisted, O.match((): WhyWaiting => outcome.left, unlistedCluster));
      return wait(setUnconfirmed(proposing, withoutForeign(state.unconfirmed, answers, elapsedMs)), round, reason);
    }
  }
}

function unlistedCluster({ address, answer: { founders } }: Answered): WhyWaiting {
  return { type: "UnlistedCluster", address, founders };
}

/** Updates what the process knows from a round's answers. It must then choose its cluster anew. */
function withAnswers(state: Searching, answers: readonly Answered[]): Searching {
  const { config: { claim }, list } = state;
  const found = answers.filter(({ name }) => list.includes(name)).map(({ answer }) => answer.incarnation);
  // A proposed founder is forgotten once it has an id, or once the list no longer leads to it.
  const proposed = new Map(state.proposed);
  for (const { answer } of answers) {
    if (answer.hasId || !found.includes(answer.incarnation)) proposed.delete(answer.incarnation);
  }
  const isOriginal = ({ answer }: Answered): boolean =>
    O.isSome(claim) && answer.leader !== null && hasGrown(answer.founders, claim.value.founders);
  return {
    ...state,
    answer: { ...state.answer, address: advertisedAddress(state, answers) },
    members: [],
    found,
    proposed,
    isAppended: state.isAppended || answers.some(isOriginal),
  };
}

/** Asks the first candidate to add this process, unless there is a reason not to. */
function join(before: Searching, candidates: readonly Cluster[], round: Round): FormingStep {
  const { answer: { address = null, incarnation }, boundAddress, config, sharedName } = before;
  const [nodes] = candidates;
  const isConfigured = address === O.getOrElse(() => boundAddress)(config.address);
  const request = { ...joinRequest(config, sharedName), incarnation, address, cluster: nodes[0].cluster, isConfigured };
  const askAndWait = (members: readonly Address[], reason: WhyWaiting): FormingStep =>
    wait(rememberClusters({ ...before, request, members }, candidates), round, reason);
  const members = [...new Set([...nodes.map(({ name }) => name), ...leadersOf(nodes)])];
  return pipe(
    whyNotAsk(before, candidates),
    O.map((reason) => askAndWait([], reason)),
    O.alt(() => pipe(whyNeverAdded(before, nodes), O.map((reason) => fail(config, reason)))),
    O.getOrElse(() => askAndWait(members, whyNotAdded(before, nodes))),
  );
}

/** Stores the place and starts the node. The state stays, so that the other founders still get this process's proposal. */
function placed(state: Searching, { incarnations, place }: Placement, answers: readonly Answered[]): FormingStep {
  const { address, incarnation } = state.answer;
  const declarations = answers.flatMap(({ answer }) => answer.declarations ?? []);
  return [state, [
    {
      type: "Identify",
      place,
      incarnation,
      incarnations: place.founders.has(place.id) ? incarnations : new Map(),
      declarations,
    },
    { type: "StartNode", place, address: O.fromNullable(address) },
  ]];
}

/** Begins another round. A process with a configured id gives up in the end, so that its supervisor notices. */
function wait(
  [state, actions]: FormingStep<Searching>,
  { results, waitedMs }: Round,
  reason: WhyWaiting,
): FormingStep {
  const { answer, config, isAppended } = state;
  const maxMs = isAppended ? MAX_APPENDED_MS : MAX_REJOIN_MS;
  if (O.isSome(config.claim) && waitedMs >= maxMs) {
    return fail(config, { type: "JoinTimedOut", id: config.claim.value.id, isAppended, last: reason });
  }
  const name = answer.sawCluster || state.members.length > 0 ? "Joining" : "Proposing";
  const pause: Wait = { type: "Wait", state: name, reason, ms: pauseMs(state, results), met: metIn(results) };
  return [state, [...actions, pause, nextRound(state)]];
}

/**
 * The leader adds one process at a time, and each round probes everybody. Processes that join together therefore form a
 * queue by their incarnations, and those after the third pause longer.
 */
function pauseMs({ answer: own, members }: Searching, results: Round["results"]): number {
  if (members.length === 0) return ROUND_MS;
  const empty = answered(results).filter(({ answer }) => !answer.hasId).map(({ answer }) => answer.incarnation);
  const ahead = new Set(empty.filter((one) => one < own.incarnation)).size;
  return Math.min(ROUND_MS * Math.max(1, 2 * (ahead - 2)), MAX_ROUND_MS);
}

/** A cluster that has answered, for the progress report. A node that knows its leader is preferred. */
function metIn(results: Round["results"]): Wait["met"] {
  const nodes = answered(results).filter(hasClusterId);
  const node = nodes.find(({ answer }) => answer.leader !== null) ?? nodes.at(0);
  return node &&
    { address: node.address, clusterId: node.answer.standing?.clusterId, leader: node.answer.leader ?? undefined };
}

function fail(config: Config, reason: WhyStartFails): FormingStep {
  return [idle(config), [{ type: "Fail", reason }]];
}
