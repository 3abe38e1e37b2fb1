// How an empty process begins to look for its cluster, and what it does with the probes that it receives meanwhile.
//
// A process with a claim begins in the phase `Asking`, in which it asks the other founders whether its id is taken. Any
// other process, or one whose id is taken, is `Searching` (`rounds.ts`). If it joins a cluster, it gets an unused id
// from the leader, because under an old id it could repeat a vote that it has forgotten.
//
// docs/maintainers/forming.md defines the terms.
import { O } from "../fp_ts.ts";
import type { FormingStep } from "./action.ts";
import { type Address, isPartOf, isSame, isStatic, numbered, sharedNameOf, withContacts } from "./addresses.ts";
import { metCluster } from "./deployments.ts";
import { joinRequest } from "./founding.ts";
import { expectOf } from "./candidates.ts";
import type { Observation, Round, SearchBegan } from "./observation.ts";
import { answered, type ProbeAnswer, type Visit } from "./probe.ts";
import { idle, type Searching } from "./state.ts";
import type { Config, Place } from "./config.ts";
import { afterRound, nextRound } from "./rounds.ts";

/** How long an unreachable peer may delay the first start of a node with a configured id. */
const MAX_ASKING_MS = 1_000;

/** Starts the search. A process with a claim first asks the other founders, unless it has already met its cluster. */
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

/**
 * Notes a visitor as a contact, if its cluster has this process's founders. A cluster whose members have all moved away
 * from this very list cannot be found in any other way, so its visit always counts.
 */
function visitedBy(state: Searching, { founders, from, to, vacantList = [] }: Visit): Searching {
  const isOwnList = isSame(numbered(vacantList), numbered(state.list));
  if (isOwnList && to === state.answer.address) return withCaller(state, from);
  return isSame(founders, listedFounders(state.config)) ? dialedBy(state, from) : state;
}

/**
 * Notes a caller as a contact. If the list has DNS names, a stale answer may have misled a member of another deployment
 * here. The caller then counts only for a sole founder, which has nobody else to ask.
 */
function dialedBy(state: Searching, address: Address): Searching {
  const { config, list, sharedName } = state;
  const isTrusted = list.every(isStatic) || expectOf(config, sharedName) === 1;
  return isTrusted ? withCaller(state, address) : state;
}

function withCaller(state: Searching, address: Address): Searching {
  return state.list.includes(address) ? state : { ...state, contacts: withContacts(state.contacts, [address]) };
}

/** Asks the processes at `names` whether the configured id is taken. */
function ask(state: Searching, { id }: Place, names: readonly Address[]): FormingStep {
  const probes = names.map((name) => ({ name, payload: { ...state.request, claimedId: id } }));
  return [{ ...state, phase: "Asking" }, [{ type: "Ask", probes, ms: MAX_ASKING_MS }]];
}

/**
 * Starts the node with its configured id, unless an answer rules that out. Keeping an id by mistake is safe: the peers
 * then refuse the node, and it gives way if the list has grown.
 */
function afterAsking(state: Searching, claim: Place, { results }: Round): FormingStep {
  const { config, contacts } = state;
  if (answered(results).some(({ answer }) => contradictsClaim(answer, claim))) {
    const [searching, stored] = metCluster({ ...state, phase: "Searching" });
    return [searching, [...stored, nextRound(searching)]];
  }
  const hasUnaskedContact = contacts.some((contact) => !results.some(({ name }) => name === contact));
  if (hasUnaskedContact) return ask(state, claim, contacts);
  return [idle(config), [{ type: "StartNode", place: claim, address: config.address }]];
}

/** Whether the answer comes from a cluster in which this process cannot simply take its configured id. */
function contradictsClaim({ founders, hasId, incarnations, isIdTaken }: ProbeAnswer, claim: Place): boolean {
  if (!hasId || !isPartOf(founders, claim.founders)) return false;
  // With fewer founders, the list has grown since that cluster began, so this node must join it.
  return founders.size < claim.founders.size || (isIdTaken ?? incarnations.has(claim.id));
}
