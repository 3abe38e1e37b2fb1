/**
 * Resolves split votes (§5.2) without waiting for another election timeout: a rejected candidate campaigns again after
 * a few ticks, staggered by its position in the configuration.
 *
 * Only the first election after a leader is shortened, because votes may need the full timeout on slow disks or links.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { positionOf } from "../../../core/configuration.ts";
import type { Engine } from "./engine.ts";

export class SplitVote {
  readonly #engine: Pick<Engine, "node" | "deliver">;
  /** The term of the last known leader. */
  #lastLeaderTerm = 0;
  /** Ticks since this candidate was first denied a vote. */
  #ticksSinceRejection = 0;

  constructor(engine: Pick<Engine, "node" | "deliver">) {
    this.#engine = engine;
  }

  tick(): void {
    const { node } = this.#engine;
    if (O.isSome(node.lead)) this.#lastLeaderTerm = node.term;
    const isSplit = node.role === "candidate" && node.term === this.#lastLeaderTerm + 1 &&
      node.own.some(({ granted }) => !granted);
    this.#ticksSinceRejection = isSplit ? this.#ticksSinceRejection + 1 : 0;
    if (isSplit && this.#ticksSinceRejection === 2 + positionOf(node.configuration, node.id)) {
      this.#engine.deliver({ type: "Campaign" });
    }
  }
}
