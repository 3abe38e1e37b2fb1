// Holds a job back for a moment after a block, under a long election timeout.
//
// A job that blocks again as soon as its step has committed leaves the node one round trip for each step. A handshake
// needs several, and times out during the next block, so no process could join or reconnect. Even the answer to the
// heartbeat that renews the lease may arrive just after the commit.
import { respiteMs } from "../../../core/blocking.ts";
import { wait } from "../../base/clock/clock.ts";
import type { NodeForming } from "./forming/node_forming.ts";
import type { RequestOptions } from "./contract/raft_node.ts";
import type { NodeContext } from "./state/engine.ts";
import type { PauseDetector } from "./state/pause_detector.ts";

interface RespiteParts extends Pick<NodeContext, "clock" | "engine" | "settings"> {
  readonly forming: Pick<NodeForming, "isUnsettledSince">;
  readonly pauses: Pick<PauseDetector, "awakeMs" | "endedAt">;
}

/** How soon a respite notices the abort of a request's own signal. */
const CHECK_MS = 50;

export class Respite {
  readonly #parts: RespiteParts;
  /** The blocks before the latest respite. `totalMs` includes all earlier ones. */
  #blocks = { ms: 0, totalMs: 0, endedAt: -Infinity };

  constructor(parts: RespiteParts) {
    this.#parts = parts;
  }

  /** Delays the result of a `request` that has just begun, but not beyond its own limits or the abort of the `run`. */
  after<A>(request: Promise<A>, run: AbortSignal, options: RequestOptions): Promise<A> {
    const { clock, engine, forming, settings: { waits } } = this.#parts;
    if (waits.maxRespiteMs === 0) return request;
    const beganAt = clock.now();
    const { commit } = engine.node;
    return request.then(async (result) => {
      const { endedAt, ms } = this.#latestBlocks();
      const deadline = beganAt + (options.timeoutMs ?? Infinity);
      const holdUntil = async (at: number): Promise<void> => {
        while (!run.aborted && !options.signal?.aborted) {
          const remainingMs = Math.min(at, deadline) - clock.now();
          if (remainingMs < 1) return;
          await wait(Math.min(remainingMs, CHECK_MS), clock, run);
        }
      };
      await holdUntil(endedAt + respiteMs(waits, ms, false));
      const latest = endedAt + respiteMs(waits, ms, true);
      if (clock.now() >= latest) return result;
      if (this.#hasMemberBefore(commit) || forming.isUnsettledSince(endedAt - ms)) await holdUntil(latest);
      return result;
    });
  }

  /** Such a member is catching up, or has not yet opened the connection that carries its acknowledgements. */
  #hasMemberBefore(index: number): boolean {
    const { node } = this.#parts.engine;
    return node.role === "leader" && node.own.progress.some(({ match }) => match < index);
  }

  #latestBlocks(): { readonly ms: number; readonly endedAt: number } {
    const { clock, pauses } = this.#parts;
    const totalMs = clock.now() - pauses.awakeMs();
    const { endedAt } = pauses;
    if (endedAt > this.#blocks.endedAt) this.#blocks = { ms: totalMs - this.#blocks.totalMs, totalMs, endedAt };
    return this.#blocks;
  }
}
