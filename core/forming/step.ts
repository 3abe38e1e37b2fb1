// Forming: whether a process founds a cluster, joins one, gives way to one, leaves it or stops. Read this file first.
//
// ```text
//        ┌─▶ Asking ─▶ Searching ─┐             ┌─▶ Listening ─┬─▶ Settling ─▶ Member ─▶ Leaving
// Idle ──┴────────────────────────┴─▶ Idle ─────┴─▶ Founding ──┘                 └─▶ Rejoining
//  ▲  Started                 StartNode  │  Opened                                   │
//  └──────────── StartOver ──────────────┴─────────────────── Stop ──────────────────┘
// ```
//
// A process skips the steps that do not apply to it. Every entry point uses this function, with its own `Config`.
// docs/reference/forming.md states the guarantees, which tests/core/forming/model checks in every reachable state.
//
// The files of this directory use these terms:
// - The *founders* are the initial members of a cluster. A *place* is a node's id together with those founders.
// - An *incarnation* is the random id of a data directory. A process is *empty* if it has never had a log entry or a snapshot.
// - The *list* is the configured addresses. A *shared name* is a list of one DNS name that resolves to all processes.
// - A *probe* asks the process at an address who it is. The *survey* is the probes that a running node sends periodically.
// - A *rival* is a second cluster at the same addresses. One of the two *gives way*: it stops, and joins the other.
// - An *ephemeral* member may never return with its data, so the leader removes it when it closes or stays silent.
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
