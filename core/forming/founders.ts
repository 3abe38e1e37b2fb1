// A cluster is founded only by all of its founders.
//
// An empty founder cannot tell a first start from a lost disk, and an absent one may hold acknowledged writes. It
// therefore campaigns only once it is connected to all the others, and each of them reports the same. It then stores their
// data directories, so that it refuses one that later loses its disk. Until then it remembers none, because a founder
// that is restarted with another directory has lost nothing yet.
import type { NodeId } from "../entry.ts";
import type { FormingStep } from "./action.ts";
import type { Opened, View } from "./observation.ts";
import { firstStage, type Running } from "./state.ts";
import { memberOf } from "./view.ts";

/** A founder that knows the others has met them before, in an earlier run or in discovery. */
export function mustMeetFounders({ isEmpty, known, place: { founders, id } }: Opened): boolean {
  return isEmpty && founders.has(id) && [...founders.keys()].some((other) => other !== id && !known.includes(other));
}

export function tickFounding(state: Running, view: View): FormingStep {
  if (state.stage.type !== "Founding") return [state, []];
  // A term shows that another founder has campaigned. After `sawCluster`, the reducer supports no empty candidate.
  const followsCluster = view.hadTerms || view.sawCluster;
  if (!followsCluster && awaitedFounders(view).length > 0) return [state, []];
  return [{ ...state, stage: firstStage(state.config) }, [{ type: "RememberFounders" }, { type: "AllowCampaign" }]];
}

/** What a node reports to its peers. */
export function missesFounders({ stage }: Running, view: View): boolean {
  return stage.type === "Founding" && absentFounders(view).length > 0;
}

/** The founders that are absent, or else those that miss another one. */
export function awaitedFounders(view: View): readonly NodeId[] {
  const absent = absentFounders(view);
  return absent.length > 0 ? absent : [...view.founders.keys()].filter((id) => memberOf(view, id)?.missesFounders);
}

function absentFounders(view: View): readonly NodeId[] {
  return [...view.founders.keys()].filter((id) => !memberOf(view, id)?.isConnected);
}
