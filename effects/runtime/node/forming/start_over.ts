// Carries out what forming (`core/forming`) decides about a data directory before its node runs. If the directory
// cannot be used in the cluster, as after a removal, the start ends with a `StartOver`. The files are then moved aside,
// and the process starts again as an empty node.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { FormingStep, MoveAside } from "../../../../core/forming/action.ts";
import { type Config, idle, type Place } from "../../../../core/forming/state.ts";
import { stepForming } from "../../../../core/forming/step.ts";
import { type Clock, dateOf } from "../../../base/clock/clock.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { directoryAbilities } from "../../storage/abilities.ts";
import type { Found, Identity, OpenStorage, Storage } from "../../storage/storage.ts";
import { StartFailure } from "../contract/failures.ts";
import { gaveWayIn, loadMetadata, peerTableWith } from "../state/metadata.ts";
import { startFailure } from "./wording.ts";

/** Ends a start, so that `startUntilPlaced` can move the data aside and start again. */
class StartOver extends StartFailure {
  constructor(readonly move: Option<MoveAside>) {
    super({ type: "Identity", message: "Cannot start: the node must join its cluster under a new id." });
  }
}

/** Repeats `start`, which must close what it has opened when it fails, until it no longer ends with a `StartOver`. */
export async function startUntilPlaced<A>(
  start: (isRepeated: boolean) => Promise<A>,
  setAside: (move: MoveAside) => Promise<void>,
): Promise<A> {
  for (let isRepeated = false;; isRepeated = true) {
    try {
      return await start(isRepeated);
    } catch (error) {
      if (!(error instanceof StartOver)) throw error;
      if (O.isSome(error.move)) await setAside(error.move.value);
    }
  }
}

export function placeOf({ id, members }: Pick<Identity, "id" | "members">): Place {
  return { id, founders: members };
}

/** Reports that the node cannot run at the place `tried`, and returns the failure that ends this start. */
export function reportMisplaced(config: Config, tried: Place, { identity }: Found, message: string): StartFailure {
  const [, [action]] = stepForming(idle(config), {
    type: "Misplaced",
    tried,
    stored: O.map(placeOf)(identity),
    message,
  });
  return action.type === "StartOver" ? new StartOver(action.move) : new StartFailure({ type: "Identity", message });
}

/** Reports the open storage. Returns the step with which the node begins, or throws. */
export function reportOpened(
  config: Config,
  storage: OpenStorage,
  { id, members: founders }: Identity,
): FormingStep {
  const { found } = storage;
  const metadata = loadMetadata(found);
  const step = stepForming(idle(config), {
    type: "Opened",
    place: { id, founders },
    stored: { sawCluster: metadata.sawCluster, contacts: metadata.contacts, gaveWay: gaveWayIn(metadata) },
    isNew: O.isNone(found.identity),
    isEmpty: found.log.last.index === 0 && !found.lost?.index,
    known: [...metadata.peers.keys()],
  });
  for (const action of step[1]) {
    if (action.type === "StartOver") throw new StartOver(action.move);
    if (action.type === "Fail") throw startFailure(action.reason);
  }
  return step;
}

/** Raises the stored term to the date, and returns what a start would now find. It is durable after the next sync. */
export function raiseTerm(storage: OpenStorage, clock: Clock, minTerm = 0): Found {
  const { found } = storage;
  const { commit = 0, term = 0 } = O.toUndefined(found.hardState) ?? {};
  const raised = Math.max(dateOf(clock), minTerm);
  if (term >= raised) return found;
  const hardState = O.some({ term: raised, vote: O.none, commit });
  storage.write([{ type: "Persist", hardState, entries: [], snapshot: O.none, sync: true, then: [] }]);
  return { ...found, hardState };
}

/** What is appended to the names of the former files. */
export function suffixOf({ cause, label }: MoveAside, clock: Clock): string {
  return `.${cause === "Removed" ? "removed" : "premature"}-${label || dateOf(clock)}`;
}

const MOVE_MESSAGES: Readonly<Record<MoveAside["cause"], string>> = {
  Premature: "This process has left a premature cluster, and joins the original one.",
  LostData: "This process has lost its data, and joins its cluster under a new id.",
  Removed: "This process had left its cluster or was removed, and joins it under a new id.",
};

const JOINS_INSTEAD = "This process has found an existing cluster, and joins it instead of founding one.";

const DISCARDED = "The requests that the premature cluster acknowledged changed nothing there, and are discarded. " +
  "Repeat any that would change the original state, such as a deletion.";

/** Logs before it moves anything, so that a kill cannot lose the report. */
export async function moveAside(
  storage: Storage,
  move: MoveAside,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): Promise<void> {
  const { setAside } = directoryAbilities(storage);
  if (setAside === null) throw new StartOver(O.some(move));
  const { acknowledged, cause, raisesTerm, stored } = move;
  const suffix = suffixOf(move, clock);
  // Added processes that started first have only waited for each other, which is part of a healthy deploy.
  const hadNoCluster = cause === "Premature" && !raisesTerm;
  const advice = acknowledged > 0 ? DISCARDED : "No action is needed.";
  const message = `${hadNoCluster ? JOINS_INSTEAD : MOVE_MESSAGES[cause]} ${advice}`;
  const fields = { formerData: `*${suffix}`, ...acknowledged > 0 && { acknowledged } };
  logger.log(cause === "Removed" || hadNoCluster ? "info" : "error", message, fields);
  await setAside({ suffix, peers: peerTableWith(stored), term: raisesTerm ? dateOf(clock) : 0 });
}
