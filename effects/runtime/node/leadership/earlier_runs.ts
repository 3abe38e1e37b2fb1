// After a planned transfer, lets the new leader's job or `whileLeader` wait until the previous run has returned.
//
// The transfer itself does not wait, so writes continue. The previous leader says in its answer to a probe how much of
// its grace period remains. If it stops answering, as after its removal, the wait lasts for all of that time.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { PROBE_INTERVAL_MS } from "../../../../core/leadership/links.ts";
import type { MoveReason } from "../../../../core/leadership/reasons.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { ProbeReport } from "../peers/probe_report.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { NodeContext } from "../state/engine.ts";

interface EarlierRunsParts extends NodeContext {
  readonly probes: Pick<PeerProbes, "peers" | "reportOf">;
  readonly rpc: PeerClient;
}

/** A leader that closes has waited for its run already. One that is replaced for a fault may be unable to answer. */
const AWAITED_MOVES: readonly string[] = [
  "Requested",
  "Removal",
  "Deploy",
  "HigherPriority",
  "JobAbsent",
  "TieBreaker",
] satisfies MoveReason[];

const POLL_MS = 20;

export class EarlierRuns {
  isWaiting = false;
  readonly #parts: EarlierRunsParts;

  constructor(parts: EarlierRunsParts) {
    this.#parts = parts;
  }

  /** Call on the leader before it starts a run. Resolves early if `signal` aborts. */
  async returned(signal: AbortSignal): Promise<void> {
    this.isWaiting = true;
    await Promise.all(this.#possibleRunners().map((id) => this.#awaitRunOf(id, signal)));
    this.isWaiting = false;
  }

  /** Leadership may have passed through a member without the job, so the predecessor is not the only one. */
  #possibleRunners(): readonly NodeId[] {
    const { clock, engine: { node }, journal, probes } = this.#parts;
    const elections = journal.observations().filter((observation) => observation.type === "Elected");
    const election = elections.at(-1);
    if (election?.term !== node.term || !election.handedOver) return [];
    if (!AWAITED_MOVES.includes(election.moveReason ?? "Requested")) return [];
    // Every planned move is announced with a reason. Without one, the predecessor has replaced a lost leader.
    const previous = elections.at(-2);
    const wasUnplanned = previous !== undefined && previous.moveReason === undefined && previous.handedOver !== true;
    if (wasUnplanned && previous.leader === election.before) return [previous.leader];

    const runners = [...probes.peers].filter(([id, { reportedAt }]) => {
      const report = probes.reportOf(id);
      const isRecent = clock.now() - reportedAt <= 2 * PROBE_INTERVAL_MS;
      const mayBeRunning = report?.job?.run !== undefined || graceMsIn(report) > 0;
      return id === election.before || (isRecent && mayBeRunning);
    });
    return runners.map(([id]) => id);
  }

  async #awaitRunOf(id: NodeId, signal: AbortSignal): Promise<void> {
    const { clock, rpc } = this.#parts;
    let deadline = -Infinity;
    while (!signal.aborted) {
      const response = await rpc.ask(id, { type: "Probe" }, { timeoutMs: PROBE_INTERVAL_MS });
      if (O.isSome(response) && E.isRight(response.value)) {
        deadline = clock.now() + graceMsIn(response.value.right.report);
      }
      if (clock.now() >= deadline) return;
      await wait(POLL_MS, clock, signal);
    }
  }
}

function graceMsIn(report: ProbeReport | undefined): number {
  return Math.max(report?.job?.graceMs ?? 0, report?.workGraceMs ?? 0);
}
