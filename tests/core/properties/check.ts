// An invariant check that can also inspect the simulated disks and state machines.
import type { Entry, Node, Outbox, PeerMessage, Snapshot } from "../../../core/mod.ts";
import type { Stepped as SteppedNode } from "../../../effects/testing/invariants/mod.ts";
import type { Action } from "./action.ts";
import type { Host } from "./host.ts";
import type { World } from "./world.ts";

export { violated, Violation } from "../../../effects/testing/invariants/mod.ts";

/** One call of the reducer by `host`. */
export interface Stepped extends SteppedNode {
  readonly host: Host;
}

/** A named property with optional event hooks. */
export interface Check {
  readonly name: string;
  acting?(action: Action, world: World): void;
  /** Called when a node has started from its disk. */
  started?(host: Host, node: Node, outbox: Outbox, world: World): void;
  /** Called after a step, before its outbox is executed. */
  stepped?(step: Stepped, world: World): void;
  /** Called when a node sends a message, either immediately or after its write is durable. */
  released?(message: PeerMessage, host: Host, world: World): void;
  /** Called when entries or a snapshot are queued for a state machine. */
  handed?(work: readonly Entry[] | Snapshot, host: Host, world: World): void;
  /** Called after a state machine applies an entry or a snapshot. */
  applied?(host: Host, world: World): void;
  crashed?(host: Host, world: World): void;
  /** Called after each action. */
  acted?(world: World): void;
}
