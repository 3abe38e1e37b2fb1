// Tells a restart from the other reasons for which a log states a node's state.
import type { Node } from "../../../core/node.ts";
import type { Happened } from "../events/log_event.ts";
import { isEqual } from "./host_contract/recent_steps.ts";
import { isJustStarted } from "./host_contract/watcher.ts";

/**
 * What it means that a log states a node's state:
 *
 * - "start": it is the node's first.
 * - "same": the node already has that state, as at the top of a new log file.
 * - "restart": `start` may have returned it, or the log is handwritten.
 * - "jump": it is neither. The host has stepped an old state or changed it, or the log lacks some steps.
 */
export type StateKind = "start" | "same" | "restart" | "jump";

export type LoggedState = Extract<Happened, { readonly kind: "state" }>;

/** `previous` is the result of the node's latest step, if it has taken one. */
export function kindOfState(previous: Node | undefined, logged: LoggedState): StateKind {
  const { followsStop, isHandwritten, isRepeated, state } = logged;
  if (previous === undefined) return "start";
  if (isHandwritten || followsStop) return "restart";
  if (isRepeated) return "jump";
  if (isEqual(previous, state)) return "same";
  return isJustStarted(state) ? "restart" : "jump";
}
