/**
 * Builds a node's components, one group at a time. Nothing runs until `RunningNode.run`.
 *
 * @module
 */
import { baseParts } from "./wiring/base.ts";
import { leadershipParts } from "./wiring/leadership.ts";
import { machineParts } from "./wiring/machine.ts";
import { memberParts } from "./wiring/members.ts";
import type { NodeParts, StartedNode } from "./wiring/parts.ts";
import { requestParts } from "./wiring/requests.ts";
import { timeParts } from "./wiring/time.ts";

export type { NodeParts, StartedNode };

/** A group receives earlier groups directly. It reaches later ones through `node()`, which only callbacks may call. */
export function assemble<Command, Reply, Query, Answer>(
  started: StartedNode<Command, Reply, Query, Answer>,
): NodeParts<Command, Reply, Query, Answer> {
  const node = (): NodeParts<Command, Reply, Query, Answer> => parts;
  const base = baseParts(started, node);
  const withMachine = { ...base, ...machineParts(base, node) };
  const withTime = { ...withMachine, ...timeParts(withMachine, node) };
  const withLeadership = { ...withTime, ...leadershipParts(withTime, node) };
  const withRequests = { ...withLeadership, ...requestParts(withLeadership, node) };
  const parts = { ...withRequests, ...memberParts(withRequests, node) };
  return parts;
}
