/**
 * Detects a disk or state machine that has stopped making progress.
 *
 * @module
 */
import type { Clock } from "../../clock/clock.ts";
import type { Journal } from "../../diagnosis/journal.ts";
import type { Logger } from "../../logging/logger.ts";
import type { Engine } from "../engine.ts";
import { stallLimitMs } from "../policy/succession.ts";
import type { StalledComponent } from "../raft_node.ts";

export interface HealthParts {
  readonly engine: Pick<Engine, "node">;
  /** A clock that excludes process pauses. */
  readonly clock: Pick<Clock, "now">;
  /** How long the current fsync has been in flight. */
  readonly syncingMs: () => number;
  readonly applied: () => number;
  /** False while the replica is known to be corrupt. */
  readonly mayLead: () => boolean;
  readonly journal: Pick<Journal, "recordOngoing">;
  readonly logger: Logger;
  readonly electionMs: number;
  readonly leaderPriority: number;
}

/** How long after a stall a node does not claim its priority. A failing disk looks healthy while it is idle. */
const PROBATION_MS = 60_000;

/** This node's fitness to lead, sampled once per tick. */
export class Health {
  readonly #parts: HealthParts;
  /** When the applied index last advanced, or nothing was left to apply. */
  #progress = { applied: -1, at: 0 };
  #lastStalledAt = -Infinity;
  stalled: StalledComponent | null = null;
  /** Whether this node should be offered leadership. This is stricter than `stalled`, so that leadership stays put when all nodes are slow. */
  isEligible = true;

  constructor(parts: HealthParts) {
    this.#parts = parts;
  }

  /** Whether this node should give up leadership. */
  get isImpaired(): boolean {
    return this.stalled !== null || !this.#parts.mayLead();
  }

  get priority(): number {
    return this.#parts.clock.now() - this.#lastStalledAt < PROBATION_MS ? 0 : this.#parts.leaderPriority;
  }

  tick(): void {
    const { clock, electionMs, engine: { node }, journal, logger, mayLead, syncingMs } = this.#parts;
    const [now, applied] = [clock.now(), this.#parts.applied()];
    const isRestoring = applied < node.log.snapshot.index; // a large snapshot may take minutes
    if (applied !== this.#progress.applied || applied >= node.commit || isRestoring) {
      this.#progress = { applied, at: now };
    }
    const [diskMs, applyMs, limitMs] = [syncingMs(), now - this.#progress.at, stallLimitMs(electionMs)];
    const stalled = diskMs > limitMs ? "disk" : applyMs > limitMs ? "stateMachine" : null;
    if (stalled !== this.stalled) {
      if (stalled === null) logger.log("info", "The node has recovered from a stall");
      else logger.log("warn", STALL_MESSAGES[stalled], { limitMs, applied, commit: node.commit });
    }
    if (stalled === "stateMachine") {
      journal.recordOngoing(
        { type: "Alert", peer: node.id, what: `its state machine is stalled after index ${applied}` },
        applyMs,
      );
    }
    if (stalled !== null) this.#lastStalledAt = now;
    this.stalled = stalled;
    this.isEligible = mayLead() && !isRestoring && Math.max(diskMs, applyMs) < limitMs / 4;
  }
}

const STALL_MESSAGES: Readonly<Record<StalledComponent, string>> = {
  disk: "The disk is stalled: an fsync of the log has not returned",
  stateMachine: "The state machine is stalled: committed entries are not being applied",
};
