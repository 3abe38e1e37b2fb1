/**
 * Observes the other voters and starts the transfers that `policy/succession.ts` decides on.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Leader } from "../../../../core/node.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Logger } from "../../logging/logger.ts";
import type { Engine } from "../engine.ts";
import { bestSuccessor, planTransfer, type Successor } from "../policy/succession.ts";
import type { Health } from "./health.ts";
import type { PeerProbes } from "./peer_probes.ts";

export interface SuccessionParts {
  readonly engine: Pick<Engine, "node">;
  readonly clock: Pick<Clock, "now">;
  readonly health: Pick<Health, "isImpaired" | "priority">;
  readonly probes: Pick<PeerProbes, "lastContactMs" | "reportOf" | "keepsUp">;
  readonly needsNewTerm: () => boolean;
  readonly transfer: (to: NodeId) => void;
  readonly logger: Logger;
  readonly electionMs: number;
}

export class Succession {
  readonly #parts: SuccessionParts;
  #term = 0;
  readonly #healthySince = new Map<NodeId, number>();
  readonly #attempts = new Map<NodeId, number>();
  #attemptedAt = -Infinity;
  /** The commit index at each tick of the last half election timeout. A voter that has the oldest is caught up. */
  #commits: readonly number[] = [];

  constructor(parts: SuccessionParts) {
    this.#parts = parts;
  }

  /** The best target for a transfer, if this node leads and has other voters. */
  best(): NodeId | undefined {
    const { node } = this.#parts.engine;
    return node.role === "leader" ? bestSuccessor(this.#observeVoters(node))?.id : undefined;
  }

  tick(): void {
    const { clock, electionMs, engine: { node }, health: { isImpaired, priority }, logger, needsNewTerm, transfer } =
      this.#parts;
    if (node.role !== "leader") return;
    const voters = this.#observeVoters(node);
    this.#commits = [...this.#commits, node.commit].slice(-Math.ceil(node.options.electionTick / 2));
    if (O.isSome(node.own.transfer)) return;
    const sinceAttemptMs = clock.now() - this.#attemptedAt;
    const plan = planTransfer(
      { electionMs, priority, isImpaired, needsNewTerm: needsNewTerm(), sinceAttemptMs },
      voters,
    );
    if (plan === null) return;
    this.#attemptedAt = clock.now();
    this.#attempts.set(plan.to, (this.#attempts.get(plan.to) ?? 0) + 1);
    logger.log(isImpaired ? "warn" : "info", "Transferring leadership", { ...plan });
    transfer(plan.to);
  }

  #observeVoters({ commit, configuration, id: self, own, term }: Leader): readonly Successor[] {
    const { clock, electionMs, probes } = this.#parts;
    if (term !== this.#term) {
      this.#term = term;
      this.#healthySince.clear();
      this.#attempts.clear();
      this.#commits = [commit];
    }
    const now = clock.now();
    return configuration.voters.filter((id) => id !== self).map((id) => {
      const { match } = own.progress[positionOf(configuration, id)];
      const { isEligible = true, priority = 0 } = probes.reportOf(id) ?? {};
      const isHealthy = isEligible && match >= this.#commits[0] && probes.keepsUp(id) &&
        (probes.lastContactMs(id) ?? Infinity) < electionMs;
      const since = this.#healthySince.get(id) ?? now;
      if (isHealthy) this.#healthySince.set(id, since);
      else this.#healthySince.delete(id);
      return { id, priority, match, healthyMs: isHealthy ? now - since : null, attempts: this.#attempts.get(id) ?? 0 };
    });
  }
}
