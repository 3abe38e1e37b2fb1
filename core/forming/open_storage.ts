// Decides whether a node runs on the data that it has opened, and with which stage it begins.
//
// A running node never moves its own data aside. It stores its decision and stops, and the next start does the move
// here. A restart after a kill therefore takes the same path as a planned one.
//
// docs/maintainers/forming.md defines the terms.
import type { Option } from "fp-ts/lib/Option.js";
import { O, pipe } from "../fp_ts.ts";
import type { Action, FormingStep, MoveAside } from "./action.ts";
import type { Address } from "./addresses.ts";
import { mustMeetFounders } from "./founders.ts";
import type { Opened } from "./observation.ts";
import { idle, type Running } from "./state.ts";
import { firstStage, type Stage } from "./stages.ts";
import { type Config, isSoleFounder, type Place } from "./config.ts";
import type { GaveWay } from "./stored.ts";
import { LISTEN_MS, maySearch } from "./start.ts";

/** Runs the node on the data that it has found, unless that data must not be used. */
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
  if (gaveWay !== undefined) return O.some(afterGivingWay(config, place, gaveWay, contacts));
  if (!sawCluster || config.startsOver === "Never") return O.none;
  // The process has met its cluster but has no data of it, so it must join instead of using its configured id.
  if (isNew) return maySearch(config) ? O.some({ type: "StartOver", move: O.none }) : O.none;
  const hasLostData = isEmpty && isSoleFounder(place);
  if (!hasLostData || !mayStartOver(config, {})) return O.none;
  const kept = { sawCluster, contacts };
  return O.some(moveAside({ cause: "LostData", label: "", acknowledged: 0, stored: kept, raisesTerm: false }));
}

/** An earlier run has left its cluster. The process sets that data aside if it may, and otherwise fails. */
function afterGivingWay(config: Config, { id }: Place, gaveWay: GaveWay, contacts?: readonly Address[]): Action {
  const { acknowledged = 0, clusterId, hadTerms = true, message, successor } = gaveWay;
  if (!mayStartOver(config, gaveWay)) {
    return { type: "Fail", reason: { type: "GaveWay", message } };
  }
  // Only a removed member has chosen the incarnation of its next directory.
  const isRemoved = successor !== undefined;
  return moveAside({
    cause: isRemoved ? "Removed" : "Premature",
    label: isRemoved ? `${id}` : clusterId,
    acknowledged,
    stored: { sawCluster: true, contacts, incarnation: successor },
    // The leader learns this term from the node's first response, and the next election is held above it.
    raisesTerm: hadTerms,
  });
}

function moveAside(move: MoveAside): Action {
  return { type: "StartOver", move: O.some(move) };
}

function run(config: Config, found: Opened): FormingStep {
  const [stage, actions] = beginning(config, found);
  const state: Running = {
    phase: "Running",
    config,
    stage,
    hasMetAllListed: false,
    sinceSurveyMs: Infinity,
    hasNewProber: false,
    extraAddresses: new Map(),
    listVacantMs: 0,
    nextVisit: 0,
    membersBySeed: new Map(),
    rivals: new Map(),
    joiners: new Map(),
    ownNewAddress: O.none,
    objections: new Map(),
    highestRemovedId: 0,
    silences: new Map(),
    leavers: new Map(),
  };
  return [state, actions];
}

/** The node's first stage. A founder without data must wait before it may campaign. */
function beginning(config: Config, found: Opened): readonly [Stage, readonly Action[]] {
  if (mustMeetFounders(found)) return [{ type: "Founding" }, []];
  const ms = listeningMs(config, found);
  return ms > 0 ? [{ type: "Listening" }, [{ type: "Listen", ms }]] : [firstStage(config), [{ type: "AllowCampaign" }]];
}

/** How long the node waits for the members of an earlier cluster to dial it, or 0. */
function listeningMs({ acceptsJoins, electionMs, mayWait }: Config, { isEmpty, place }: Opened): number {
  // No earlier member can dial a port that the system assigns.
  if (!isEmpty || !isSoleFounder(place) || [...place.founders.values()][0].endsWith(":0")) return 0;
  if (mayWait) return LISTEN_MS;
  // A test with its own clock advances it only as far as a first start has always needed.
  return acceptsJoins ? 0 : Math.min(LISTEN_MS, electionMs);
}
