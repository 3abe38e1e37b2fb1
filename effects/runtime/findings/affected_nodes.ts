// Selects the nodes whose timelines and logs are relevant to a finding.
import type { NodeId } from "../../../core/entry.ts";
import type { Cause } from "./finding.ts";

export function nodesOf(cause: Cause): readonly NodeId[] {
  switch (cause.type) {
    case "Cut":
    case "LockedOut":
    case "LostMessages":
    case "SlowMessages":
      return [...cause.senders, ...cause.receivers];
    case "HandedOver":
      return [cause.from, cause.to];
    case "Unheard":
      return [cause.node, ...cause.by];
    case "Restarted":
      return cause.nodes;
    case "Crashed":
    case "SlowApply":
      return [cause.node, ...cause.others ?? []];
    case "NoLeader":
      return [];
    default:
      return [cause.node];
  }
}
