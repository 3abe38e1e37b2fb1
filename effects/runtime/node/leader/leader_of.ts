/**
 * Determines where client requests are sent.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";

/**
 * The leader that `node` follows. A removed node has none: it remembers its last leader, but would never learn a
 * request's outcome.
 */
export function leaderOf({ configuration, id, lead, role }: Node): Option<NodeId> {
  return role === "leader" || positionOf(configuration, id) >= 0 ? lead : O.none;
}
