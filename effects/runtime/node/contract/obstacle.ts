// Lets a durable state machine report what keeps it from writing its database, or from freeing its write-ahead log.
import type { SpaceLimit } from "../../input/no_space.ts";
import type { Durability } from "./state_machine.ts";

/** A lack of space, another program's connection to the database, or a snapshot that the node itself is reading. */
export type ObstacleCause = SpaceLimit | "connection" | "snapshot";

export interface Obstacle {
  readonly cause: ObstacleCause;
  /** Whether writes are waiting. Otherwise only the write-ahead log (WAL) grows. */
  readonly blocksWrites: boolean;
  readonly walPath: string;
  readonly walBytes: number;
}

/** The key of the method of `Durability`. A symbol cannot collide with a user's field. */
export const OBSTACLE: unique symbol = Symbol("raftfold.obstacle");

interface ObstructedDurability extends Durability {
  readonly [OBSTACLE]?: () => Obstacle | null;
}

/** Returns null if nothing is known. A user's `Proxy` may throw on an unknown key, which must not stop the node. */
export function obstacleOf(durability: ObstructedDurability | undefined): Obstacle | null {
  try {
    return durability !== undefined && OBSTACLE in durability ? durability[OBSTACLE]?.() ?? null : null;
  } catch {
    return null;
  }
}
