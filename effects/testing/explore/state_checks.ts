// The invariants that involve several nodes of one state. Each check examines the successor that the search is visiting, and
// stores a violation there.
import { asksForShortPromises, leaseMs, makesPromises } from "../../../core/lease.ts";
import type { Node } from "../../../core/node.ts";
import { NO_LEASE } from "../../../core/roles.ts";
import { assertLogsMatch, assertOneLease, Violation } from "../../checks/invariants/mod.ts";
import { PairTable, UNKNOWN } from "./tables.ts";
import type { Permutation } from "./permute.ts";
import { NO_HOST, type SuccessorBuffer } from "./successor_buffer.ts";

export class StateChecks {
  readonly #space: SuccessorBuffer;
  readonly #hasLeases: boolean;
  /** The pairs of interned logs that are known to match. */
  readonly #matchingLogs = new PairTable();

  constructor(space: SuccessorBuffer) {
    this.#space = space;
    this.#hasLeases = space.limits.settings.some(makesPromises);
  }

  /** Checks that no lease overlaps a later leader, and records any violation. */
  checkLeases(): void {
    const { next, nodes, transitions } = this.#space;
    if (!this.#hasLeases) return;
    try {
      assertOneLease(
        Array.from({ length: nodes }, (_, i) => this.#withBindingLease(transitions.hosts.at(next[i]).node)),
      );
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      this.#space.violation ??= error;
    }
  }

  /** Where leaders do not see resets, a lease of short promises may overlap a successor, unless it would serve a read. */
  #withBindingLease(node: Node): Node {
    const { limits, transitions } = this.#space;
    if (limits.disconnects !== "unseen" || node.role !== "leader") return node;
    if (!asksForShortPromises(node) || leaseMs(node) === 0) return node;
    const [, outbox] = transitions.rules.step(node, { type: "LeaseRead", ticket: 0, elapsedMs: 0 });
    return outbox.length > 0 ? node : { ...node, own: { ...node.own, lease: NO_LEASE } };
  }

  /**
   * Checks Log Matching between the changed host and all others, and records any violation. `names` is the permutation
   * applied since the change.
   */
  checkLogs(names: Permutation): void {
    const space = this.#space;
    const { next, nodes, transitions } = space;
    if (space.changed === NO_HOST) return;
    const changed = names[space.changed] - 1;
    const log = transitions.log.items[next[changed]];
    for (let i = 0; i < nodes; i++) {
      const other = transitions.log.items[next[i]];
      if (other === log || this.#matchingLogs.get(log, other) !== UNKNOWN) continue;
      const host = transitions.hosts.at(next[changed]);
      const otherHost = transitions.hosts.at(next[i]);
      try {
        assertLogsMatch(host.id, host.node.log, otherHost.id, otherHost.node.log);
      } catch (error) {
        if (!(error instanceof Violation)) throw error;
        space.violation = error;
        return;
      }
      this.#matchingLogs.set(log, other, 1);
    }
  }
}
