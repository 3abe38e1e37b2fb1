// What a process does with the data directory that it finds. A running node never moves its own data: it stores its
// decision and stops, so a restart after a kill takes the same path as a planned one.
//
// A *place* is an id together with the cluster's founders. The configured place is the *claim*. `started` chooses the place
// before the storage is open, and `opened` then decides whether the node runs on the data that it has found.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import type { Action, FormingStep, MoveAside } from "./action.ts";
import { type Address, type Founders, hasGrown, isSame } from "./addresses.ts";
import { mustMeetFounders } from "./founders.ts";
import type { Misplaced, Opened, Started } from "./observation.ts";
import {
  type Config,
  firstStage,
  type GaveWay,
  idle,
  isSoleFounder,
  type Place,
  type Running,
  type Stage,
} from "./state.ts";

/**
 * How long the only initial member listens before it founds a cluster. If it has lost its data, it looks like a new node,
 * and only the members that joined it later can reveal that the cluster exists. They dial it twice in this time.
 */
export const LISTEN_MS = 300;

/** How soon a member must dial a peer again. Any member at a sole founder's address would start as it if emptied. */
export function maxRedialMs(founders: Founders, peer: NodeId, address: Address | undefined): number {
  const [[founder, founderAddress]] = founders;
  return founders.size === 1 && (peer === founder || address === founderAddress) ? LISTEN_MS / 2 : Infinity;
}

/** Starts the node in its stored or configured place, or searches for a cluster first. */
export function started(config: Config, { isRepeated, place }: Started): Action {
  const { address, claim, isProgram, mayWait } = config;
  const start = (place: Place): Action => ({ type: "StartNode", place, address });
  if (O.isNone(claim)) return O.isSome(place) ? start(place.value) : { type: "Search" };
  if (O.isSome(place)) return start(resume(config, claim.value, place.value));
  const asks = isRepeated || (isProgram && mayWait && claim.value.founders.size > 1);
  return asks && maySearch(config) ? { type: "Search" } : start(claim.value);
}

/** The place of a process that has both a configured and a stored one. The shell reports any remaining mismatch. */
function resume(config: Config, claim: Place, stored: Place): Place {
  // If the list has only grown, the initial members stay as they were, and the added nodes join them.
  const isGrown = hasGrown(stored.founders, claim.founders);
  const founders = isGrown ? stored.founders : claim.founders;
  const mayHaveRejoined = config.isProgram ? maySearch(config) : isGrown;
  // Another initial member's id means a wrong data directory.
  return { id: mayHaveRejoined && !founders.has(stored.id) ? stored.id : claim.id, founders };
}

/** After a power failure, the stored place may be unknown until the storage is open. A search opens it first. */
export function misplaced(config: Config, { message, stored, tried }: Misplaced): Action {
  const { claim, startsOver } = config;
  const place = O.isSome(claim) && O.isSome(stored) ? resume(config, claim.value, stored.value) : tried;
  const isOther = place.id !== tried.id || !isSame(place.founders, tried.founders);
  return isOther && startsOver !== "Never" && maySearch(config)
    ? { type: "StartOver", move: O.none }
    : { type: "Fail", reason: { type: "Misplaced", message } };
}

function maySearch({ claim, isAddedByOperator }: Config): boolean {
  return O.isNone(claim) || (!isAddedByOperator && claim.value.founders.has(claim.value.id));
}

/** A process that cannot ask keeps its configured id, unless it already knows of a cluster. */
export function cannotSearch(
  { address, claim }: Config,
  { message, sawCluster }: { readonly message: string; readonly sawCluster: boolean },
): Action {
  return O.isSome(claim) && !sawCluster
    ? { type: "StartNode", place: claim.value, address }
    : { type: "Fail", reason: { type: "CannotSearch", message } };
}

export function opened(config: Config, found: Opened): FormingStep {
  return pipe(
    insteadOfRunning(config, found),
    O.match((): FormingStep => run(config, found), (action: Action): FormingStep => [idle(config), [action]]),
  );
}

/** Whether the process may set its data aside by itself, instead of waiting for an operator. */
export function mayStartOver({ startsOver }: Config, { isGrowth }: Pick<GaveWay, "isGrowth">): boolean {
  return startsOver === "Always" || (startsOver === "AfterGrowth" && isGrowth === true);
}

/** What the process must do if an earlier run has stored that its data must not be used. */
function insteadOfRunning(config: Config, { isEmpty, isNew, place, stored }: Opened): Option<Action> {
  const { contacts, gaveWay, sawCluster } = stored;
  const moveAside = (move: MoveAside): Option<Action> => O.some({ type: "StartOver", move: O.some(move) });
  if (gaveWay !== undefined) {
    const { acknowledged = 0, clusterId, hadTerms = true, message, successor } = gaveWay;
    if (!mayStartOver(config, gaveWay)) {
      return O.some({ type: "Fail", reason: { type: "GaveWay", message } });
    }
    // Only a removed member has chosen the incarnation of its successor.
    const isRemoved = successor !== undefined;
    return moveAside({
      cause: isRemoved ? "Removed" : "Premature",
      label: isRemoved ? `${place.id}` : clusterId,
      acknowledged,
      stored: { sawCluster: true, contacts, incarnation: successor },
      // The leader learns this term from the node's first response, and the next election is held above it.
      raisesTerm: hadTerms,
    });
  }
  if (!sawCluster || config.startsOver === "Never") return O.none;
  if (isNew) return maySearch(config) ? O.some({ type: "StartOver", move: O.none }) : O.none;
  return isEmpty && isSoleFounder(place) && mayStartOver(config, {})
    ? moveAside({ cause: "LostData", label: "", acknowledged: 0, stored: { sawCluster, contacts }, raisesTerm: false })
    : O.none;
}

function run(config: Config, found: Opened): FormingStep {
  const [stage, actions] = beginning(config, found);
  const state: Running = {
    phase: "Running",
    config,
    stage,
    isComplete: false,
    sinceSurveyMs: Infinity,
    wasProbed: false,
    followUps: new Map(),
    vacantMs: 0,
    watchTurn: 0,
    occupants: new Map(),
    rivals: new Map(),
    joiners: new Map(),
    foundAddress: O.none,
    objections: new Map(),
    highestRemovedId: 0,
    silences: new Map(),
    leavers: new Map(),
  };
  return [state, actions];
}

function beginning(config: Config, found: Opened): readonly [Stage, readonly Action[]] {
  if (mustMeetFounders(found)) return [{ type: "Founding" }, []];
  const ms = listeningMs(config, found);
  return ms > 0 ? [{ type: "Listening" }, [{ type: "Listen", ms }]] : [firstStage(config), [{ type: "AllowCampaign" }]];
}

function listeningMs({ acceptsJoins, electionMs, mayWait }: Config, { isEmpty, place }: Opened): number {
  // No earlier member can dial a port that the system assigns.
  if (!isEmpty || !isSoleFounder(place) || [...place.founders.values()][0].endsWith(":0")) return 0;
  if (mayWait) return LISTEN_MS;
  // A test with its own clock advances it only as far as a first start has always needed.
  return acceptsJoins ? 0 : Math.min(LISTEN_MS, electionMs);
}
