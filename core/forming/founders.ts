// The rule that a cluster is founded only by all of its founders, which are its initial members.
//
// A founder with an empty log cannot tell a first start from a lost disk, and an absent founder may hold acknowledged
// writes. An empty founder therefore campaigns only once it is connected to all the others, and each of them reports
// the same. It then stores the ids of their data directories, so that it refuses a founder that later loses its disk.
// Until then it stores none, because a founder that is restarted with another directory has lost nothing yet.
import type { NodeId } from "../entry.ts";
import type { FormingStep } from "./action.ts";
import type { Opened } from "./observation.ts";
import type { View } from "./node_view.ts";
import type { Running } from "./state.ts";
import { firstStage } from "./stages.ts";
import { memberOf } from "./view.ts";

/** Whether the node is an empty founder that has not met all the others, in an earlier run or in discovery. */
export function mustMeetFounders({ isEmpty, known, place: { founders, id } }: Opened): boolean {
  return isEmpty && founders.has(id) && [...founders.keys()].some((other) => other !== id && !known.includes(other));
}

/** Ends the stage `Founding` once all founders are connected to each other, or the cluster turns out to exist. */
export function tickFounding(state: Running, view: View): FormingStep {
  if (state.stage.type !== "Founding") return [state, []];
  // A term shows that another founder has campaigned. After `sawCluster`, the reducer supports no empty candidate.
  const followsCluster = view.hadTerms || view.sawCluster;
  if (!followsCluster && awaitedFounders(view).length > 0) return [state, []];
  return [{ ...state, stage: firstStage(state.config) }, [{ type: "RememberFounders" }, { type: "AllowCampaign" }]];
}

/** Whether this node still waits for an absent founder. It reports that to its peers. */
export function missesFounders({ stage }: Running, view: View): boolean {
  return stage.type === "Founding" && absentFounders(view).length > 0;
}

/** The founders that are absent, or else those that report another one as absent. */
export function awaitedFounders(view: View): readonly NodeId[] {
  const absent = absentFounders(view);
  return absent.length > 0 ? absent : [...view.founders.keys()].filter((id) => memberOf(view, id)?.missesFounders);
}

function absentFounders(view: View): readonly NodeId[] {
  return [...view.founders.keys()].filter((id) => !memberOf(view, id)?.isConnected);
}
