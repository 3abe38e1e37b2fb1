// How an empty process finds its place: it keeps its configured id, joins a cluster (`choice.ts`), or founds one
// (`founding.ts`).
//
// A process that joins gets an unused id from the leader, because under an old id it could repeat a vote that it has
// forgotten.
//
// The search runs in *rounds* of probes. A process with a configured id, its *claim*, begins in the phase `Asking`, in which it
// asks its fellow founders whether that id is taken. Any other process, or one whose id is taken, is `Searching`.
import { E, O, pipe } from "../fp_ts.ts";
import type { Action, FormingStep, Wait } from "./action.ts";
import {
  type Address,
  hasGrown,
  isPartOf,
  isSame,
  isStatic,
  numbered,
  sharedNameOf,
  withContacts,
} from "./addresses.ts";
import { choose, type Cluster, hasClusterId, leadersOf, whyNeverAdded, whyNotAdded, whyNotAsk } from "./choice.ts";
import { metCluster, rememberClusters, setUnconfirmed, withoutForeign } from "./deployments.ts";
import { raiseTermFor } from "./fences.ts";
import { expectOf, joinRequest, type Placement, propose } from "./founding.ts";
import type { Observation, Round, SearchBegan } from "./observation.ts";
import { type Answered, answered, type ProbeAnswer, standsForOthers, type Visit } from "./probe.ts";
import type { WhyStartFails, WhyWaiting } from "./reasons.ts";
import { type Config, idle, type Place, type Searching } from "./state.ts";

const ROUND_MS = 250;

/** A process that has been added must start well before it would count as dead. */
const MAX_ROUND_MS = 3_000;

/** How long an unreachable peer may delay the first start of a node with a configured id. */
const MAX_ASKING_MS = 1_000;

/** How long a node with a configured id waits for a leader to add it. */
const MAX_REJOIN_MS = 30_000;

/** The same for a node that was appended to the list. Each side may first use a stale DNS answer for its TTL. */
const MAX_APPENDED_MS = 120_000;

export function beginSearch(config: Config, { boundAddress, canResolve, stored }: SearchBegan): FormingStep {
  const { claim, seeds } = config;
  const { contacts = [], incarnation, sawCluster = false, unconfirmed = [] } = stored;
  const list = O.isSome(claim) ? [...claim.value.founders.values()] : seeds;
  const sharedName = sharedNameOf(seeds, canResolve);
  const state: Searching = {
    phase: "Searching",
    config,
    list,
    boundAddress,
    contacts,
    unconfirmed,
    waitedMs: 0,
    sharedName,
    answer: {
      incarnation,
      sawCluster,
      hasId: false,
      assignedId: null,
      leader: null,
      address: null,
      names: list,
      founders: listedFounders(config),
      incarnations: new Map(),
      ...config.isEphemeral && { declarations: [{ incarnation, ...joinRequest(config, sharedName) }] },
    },
    request: { incarnation, address: null },
    members: [],
    found: [],
    proposed: new Map(),
    isAppended: false,
  };
  if (O.isNone(claim) || sawCluster) return [state, [nextRound(state)]];
  const { founders, id } = claim.value;
  return ask(state, claim.value, list.filter((name) => name !== founders.get(id)));
}

/** The founders of the cluster that the configuration describes. Under a shared name, only a sole founder is known. */
export function listedFounders({ claim, expect, seeds }: Config): Place["founders"] {
  return O.isSome(claim) ? claim.value.founders : numbered(seeds.slice(0, O.toUndefined(expect)));
}

export function stepSearching(state: Searching, observation: Observation): FormingStep {
  const { config } = state;
  switch (observation.type) {
    case "Probed": {
      const { request } = observation;
      const hasFoundProber = O.isSome(request) && state.found.includes(request.value.incarnation);
      return [state, [{ type: "Answer", answer: { ...state.answer, hasFoundProber } }]];
    }
    case "Visited":
      return [visitedBy(state, observation.visit), []];
    case "Dialed":
      return [dialedBy(state, observation.address), []];
    case "Round":
      return state.phase === "Asking" && O.isSome(config.claim)
        ? afterAsking(state, config.claim.value, observation)
        : afterRound(state, observation);
    default:
      return [state, []];
  }
}

/** A cluster that has left this very list cannot be found through it, so its visit counts even under names. */
function visitedBy(state: Searching, { founders, from, to, vacantList = [] }: Visit): Searching {
  const isOwnList = isSame(numbered(vacantList), numbered(state.list));
  if (isOwnList && to === state.answer.address) return withCaller(state, from);
  return isSame(founders, listedFounders(state.config)) ? dialedBy(state, from) : state;
}

/**
 * Notes a caller that the list does not lead to. Under stale names, it may belong to another deployment with the same
 * list, so there it counts only for a sole founder, which has nobody else to ask.
 */
function dialedBy(state: Searching, address: Address): Searching {
  const { config, list, sharedName } = state;
  const isTrusted = list.every(isStatic) || expectOf(config, sharedName) === 1;
  return isTrusted ? withCaller(state, address) : state;
}

function withCaller(state: Searching, address: Address): Searching {
  return state.list.includes(address) ? state : { ...state, contacts: withContacts(state.contacts, [address]) };
}

// ---- Asking ----

function ask(state: Searching, { id }: Place, names: readonly Address[]): FormingStep {
  const probes = names.map((name) => ({ name, payload: { ...state.request, claimedId: id } }));
  return [{ ...state, phase: "Asking" }, [{ type: "Ask", probes, ms: MAX_ASKING_MS }]];
}

/** Keeping an id by mistake is safe: the peers then refuse the node, and it gives way if the list has grown. */
function afterAsking(state: Searching, claim: Place, { results }: Round): FormingStep {
  const { config, contacts } = state;
  if (answered(results).some(({ answer }) => contradictsClaim(answer, claim))) {
    const [searching, stored] = metCluster({ ...state, phase: "Searching" });
    return [searching, [...stored, nextRound(searching)]];
  }
  if (contacts.some((contact) => !results.some(({ name }) => name === contact))) return ask(state, claim, contacts);
  return [idle(config), [{ type: "StartNode", place: claim, address: config.address }]];
}

/** Whether the answer comes from a cluster in which this process cannot simply take its configured id. */
function contradictsClaim({ founders, hasId, incarnations, isIdTaken }: ProbeAnswer, claim: Place): boolean {
  if (!hasId || !isPartOf(founders, claim.founders)) return false;
  // With fewer founders, the list has grown since that cluster began, so this node must join it.
  return founders.size < claim.founders.size || (isIdTaken ?? incarnations.has(claim.id));
}

// ---- Searching ----

function nextRound(state: Searching): Action {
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

function afterRound(before: Searching, round: Round): FormingStep {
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
      // A pause of this process does not count, because nobody could find it meanwhile.
      const elapsedMs = Math.min(round.waitedMs - before.waitedMs, 4 * ROUND_MS);
      const reason = pipe(choice.unlisted, O.match((): WhyWaiting => outcome.left, unlistedCluster));
      return wait(setUnconfirmed(proposing, withoutForeign(state.unconfirmed, answers, elapsedMs)), round, reason);
    }
  }
}

function unlistedCluster({ address, answer: { founders } }: Answered): WhyWaiting {
  return { type: "UnlistedCluster", address, founders };
}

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
    answer: { ...state.answer, address: ownAddress(state, answers) },
    members: [],
    found,
    proposed,
    isAppended: state.isAppended || answers.some(isOriginal),
  };
}

/** A configured name outranks the listed names that lead here, since those may be stale. */
function ownAddress(
  { answer: own, config, list, sharedName }: Searching,
  answers: readonly Answered[],
): Address | null {
  const address = O.toNullable(config.address);
  const self = answers.filter(({ answer }) => answer.incarnation === own.incarnation);
  if (O.isNone(sharedName)) {
    if (address !== null && (!isStatic(address) || list.includes(address))) return address;
    const listed = list.filter((peer) => self.some(({ name }) => name === peer));
    return listed.length > 1 ? null : listed.at(0) ?? address;
  }

  const shared = sharedName.value;
  const underName = self.find(({ name }) => name === shared);
  if (address !== null && address !== shared) {
    if (!isStatic(address) || underName === undefined || self.some(({ name }) => name === address)) return address;
  }
  if (underName === undefined) return null;
  const others = answers.filter((one) => one.name === shared && !self.includes(one));
  const isAlone = !standsForOthers(shared, others, address);
  // The name outlasts a sole founder's IP address, unless the founder is about to be replaced under that name.
  return isAlone && expectOf(config, sharedName) === 1 && !config.isEphemeral ? shared : underName.address;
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

/** The node keeps answering with its proposal until its transport closes, because the other founders wait for it. */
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
  if (O.isNone(config.claim) || waitedMs < (isAppended ? MAX_APPENDED_MS : MAX_REJOIN_MS)) {
    const name = answer.sawCluster || state.members.length > 0 ? "Joining" : "Proposing";
    return [state, [
      ...actions,
      { type: "Wait", state: name, reason, ms: pauseMs(state, results), met: metIn(results) },
      nextRound(state),
    ]];
  }
  return fail(config, { type: "JoinTimedOut", id: config.claim.value.id, isAppended, last: reason });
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
