// An invariant check that can also inspect the simulated disks and state machines.
import type { Stepped as SteppedNode } from "../../../effects/testing/invariants/mod.ts";
import type { Observer } from "../cluster/cluster.ts";
import type { Action } from "./action.ts";
import type { Host } from "./host.ts";
import type { World } from "./world.ts";

export { violated, Violation } from "../../../effects/checks/invariants/check.ts";

/** One call of the reducer by `host`. */
export interface Stepped extends SteppedNode {
  readonly host: Host;
}

/** A named property with optional event hooks. */
export interface Check extends Observer<Host, World> {
  readonly name: string;
  acting?(action: Action, world: World): void;
  /** Called after each action. */
  acted?(world: World): void;
}
