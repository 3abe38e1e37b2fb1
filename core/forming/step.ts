// Forming: whether a process founds a cluster, joins one, gives way to one, leaves it or stops. Read this file first.
//
// Every entry point uses this function, with its own `Config`. docs/maintainers/forming.md has the terms, the invariants and
// a diagram of the states.
import type { FormingStep } from "./action.ts";
import type { Observation } from "./observation.ts";
import { stepRunning } from "./running.ts";
import { beginSearch, stepSearching } from "./search.ts";
import { cannotSearch, misplaced, started } from "./start.ts";
import { opened } from "./open_storage.ts";
import type { Forming } from "./state.ts";

export function stepForming(state: Forming, observation: Observation): FormingStep {
  if (state.phase === "Running") {
    return observation.type === "InNode" ? stepRunning(state, observation.event, observation.view) : [state, []];
  }
  if (state.phase !== "Idle") return stepSearching(state, observation);
  switch (observation.type) {
    case "Started":
      return [state, [started(state.config, observation)]];
    case "CannotSearch":
      return [state, [cannotSearch(state.config, observation)]];
    case "SearchBegan":
      return beginSearch(state.config, observation);
    case "Misplaced":
      return [state, [misplaced(state.config, observation)]];
    case "Opened":
      return opened(state.config, observation);
    default:
      return [state, []];
  }
}
