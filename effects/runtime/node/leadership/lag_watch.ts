// Records in a leader's journal which members lag behind its log. It is a part of `self_watch.ts`, and samples once a second.
import { positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Leader } from "../../../../core/node.ts";
import { THRESHOLDS } from "../../findings/thresholds.ts";
import type { NodeContext } from "../state/engine.ts";
import type { ReachabilityWatch } from "./reachability_watch.ts";

const MIN_APPEND_WAIT_MS = 2_000;

export class LagWatch {
  readonly #parts: NodeContext;
  readonly #reachability: ReachabilityWatch;
  /** The commit index in each of the last seconds, oldest first. */
  #commitPerSecond: readonly number[] = [];
  /** The match index of each member that lacks entries, and when it was first sampled. */
  #lacking = new Map<NodeId, { readonly match: number; readonly since: number }>();

  constructor(parts: NodeContext, reachability: ReachabilityWatch) {
    this.#parts = parts;
    this.#reachability = reachability;
  }

  /** Restarts the measurement of `appendWaitMs`. */
  forget(peer: NodeId): void {
    this.#lacking.delete(peer);
  }

  everySecond(now: number): void {
    const { engine: { node }, settings: { waits } } = this.#parts;
    if (node.role !== "leader") {
      this.#lacking.clear();
      this.#commitPerSecond = [];
      return;
    }
    this.#sampleMatches(node, now);
    const lagSeconds = Math.ceil((THRESHOLDS.lagMs + waits.toleratedMs) / 1_000);
    this.#commitPerSecond = [...this.#commitPerSecond, node.commit].slice(-lagSeconds);
    if (this.#commitPerSecond.length === lagSeconds) this.#recordLaggards(node, now);
  }

  /** The part of the time from `start` to `end` in which a member has lacked entries, and stored none. */
  appendWaitMs(id: NodeId, start: number, end: number): number | undefined {
    const { node } = this.#parts.engine;
    const lacking = this.#lacking.get(id);
    if (node.role !== "leader" || lacking === undefined) return undefined;
    const ms = Math.round(end - Math.max(lacking.since, start));
    const { match } = node.own.progress[positionOf(node.configuration, id)];
    return match === lacking.match && ms >= MIN_APPEND_WAIT_MS ? ms : undefined;
  }

  #sampleMatches({ configuration, log, own }: Leader, now: number): void {
    const before = this.#lacking;
    this.#lacking = new Map();
    for (const [position, id] of configuration.members.entries()) {
      const { match } = own.progress[position];
      const known = before.get(id);
      if (match < log.lastIndex) this.#lacking.set(id, known?.match === match ? known : { match, since: now });
    }
  }

  /** A member lags if it lacks an entry that was already committed in the oldest sample. */
  #recordLaggards({ commit, configuration, id, own }: Leader, now: number): void {
    const [oldestCommit] = this.#commitPerSecond;
    for (const [position, peer] of configuration.members.entries()) {
      const { match } = own.progress[position];
      const isNew = this.#reachability.memberMs(peer, now) < THRESHOLDS.lagMs || !this.#reachability.hasHeard(peer);
      if (peer === id || isNew || match >= oldestCommit) continue;
      this.#parts.journal.recordOngoing({ type: "Behind", peer, entries: commit - match });
    }
  }
}
