// Notifies a durable state machine of its node's start. The state is compared with the log only during that start, so a
// state machine must not delete an older copy of it before the start has succeeded.
import * as O from "fp-ts/lib/Option.js";
import type { Durability } from "../../../machine/state_machine.ts";

export type StartPhase = "begun" | "succeeded";

/** The key of the method of `Durability`. A symbol cannot collide with a user's field. */
export const ON_START: unique symbol = Symbol("raftfold.onStart");

interface StartingDurability extends Durability {
  readonly [ON_START]?: (phase: StartPhase) => void;
}

/** A user's `Proxy` may throw on an unknown key, which must not stop the node. */
export function notifyStart(durability: StartingDurability | undefined, phase: StartPhase): void {
  O.tryCatch(() => durability !== undefined && ON_START in durability && durability[ON_START]?.(phase));
}
