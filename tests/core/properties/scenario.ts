// Scripted scenarios that need slow disks or state machines. Other scenarios use the public test cluster.
import { AssertionError } from "@std/assert";
import { entryAt } from "../../../core/entry.ts";
import { type MessageType, type NodeId, type PeerMessage, proposal } from "../../../core/mod.ts";
import type { Action } from "./action.ts";
import { type Check, Violation } from "./check.ts";
import { allChecks } from "./checks/mod.ts";
import type { Past, Setup } from "./setup.ts";
import { World } from "./world.ts";

type Settling = Extract<Action, { type: "settle" }>;

/** A cluster that a test drives action by action. */
export class Scenario {
  readonly world: World;

  constructor(setup: Setup, checks: readonly Check[] = allChecks()) {
    this.world = new World(setup, checks);
  }

  act(...actions: readonly Action[]): this {
    for (const action of actions) this.world.act(action);
    return this;
  }

  /** Runs rounds that deliver, flush and apply everything. */
  settle(rounds: number, otherwise: Partial<Omit<Settling, "type" | "rounds">> = {}): this {
    return this.act({ type: "settle", rounds, slow: 0, idle: 0, shuffle: 0, ticking: false, ...otherwise });
  }

  /** Whether a matching message is in flight. */
  isInFlight(type: MessageType, from: NodeId, to: NodeId): boolean {
    return this.world.network.deliverable(to).some(({ message }) => isFrom(message, type, from));
  }

  /** Partitions `ids` from the other nodes. */
  isolate(...ids: readonly NodeId[]): this {
    return this.act({ type: "partition", mask: maskOf(...ids), lossy: true });
  }
}

/** A disk whose log has the terms `terms`. The same term at the same index is the same entry everywhere. */
export function pastOf(terms: readonly number[], term: number, commit = 0): Past {
  const entries = terms.map((term, i) => entryAt(proposal(Uint8Array.of(i + 1, term)), i + 1, term));
  return { term, commit, entries };
}

/** The mask with the bits of `ids`. */
export function maskOf(...ids: readonly NodeId[]): number {
  return ids.reduce((mask, id) => mask | (1 << (id - 1)), 0);
}

/** Returns the violation that `scenario` throws. */
export function violationOf(scenario: () => void): Violation {
  try {
    scenario();
  } catch (error) {
    if (error instanceof Violation) return error;
    throw error;
  }
  throw new AssertionError("Nothing was violated.");
}

function isFrom(message: PeerMessage, type: MessageType, from: NodeId): boolean {
  return message.type === type && message.from === from;
}
