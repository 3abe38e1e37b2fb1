// Checks that a membership change does not interrupt a healthy cluster for longer than a leadership transfer takes. The
// bug that this catches: a leader that loses its vote without a transfer steps down, and the others then wait for their
// election timeout. Only plans with `STRICT_CHANGES` have this check.
//
// The limit is one heartbeat, and eight times the plan's longest delay and fsync. A change in which no voter keeps its vote
// gets ten election timeouts.
//
// Any other fault can explain a pause, so a change during one is counted as excused and not measured. A crash or a
// partition excuses changes until twenty election timeouts after its end, and other faults for the rest of the run.
// A test that wants a slow member without that excuse sets `impaired`. It may also watch a transfer, as an empty change.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import type { Check } from "../../../checks/invariants/mod.ts";
import type { MemberChanges } from "../../../runtime/node/contract/raft_node.ts";
import { boundMs } from "../lasting/service.ts";
import type { FaultyWorld } from "../nemesis/faulty_world.ts";
import type { Plan } from "../plan/plan.ts";

export const CHANGE_PAUSES_BRIEFLY = "A membership change pauses writes only briefly";

/** A transfer takes four round trips, each with an fsync: catching up, `TimeoutNow`, the votes and the first entry. */
const TRANSFER_ROUND_TRIPS = 4;

interface CheckedWorld extends Pick<FaultyWorld, "clock" | "configuration" | "fail" | "leader" | "plan" | "up"> {
  /** Whether any fault other than a membership change may still have an effect. */
  readonly isDisturbed: boolean;
}

/** A change that is in progress, or after which the cluster has not served yet. */
interface WatchedChange {
  readonly allowedMs: number;
  hasEnded: boolean;
  /** False until the first election is over, which the change has not caused. */
  hasServed: boolean;
  /** How long the current pause has lasted. */
  pauseMs: number;
  /** When the cluster was last seen waiting for a leader, or null if it was doing something else. */
  lastWaitingAt: number | null;
}

export class ChangePauses implements Check {
  readonly name: string = CHANGE_PAUSES_BRIEFLY;
  readonly counted = { excused: 0, verified: 0 };
  /** A member that is slow, silent or stopped. The others must not wait for it, not even for its state machine. */
  impaired: NodeId | null = null;
  readonly #world: CheckedWorld;
  #watched: readonly WatchedChange[] = [];

  constructor(world: CheckedWorld) {
    this.#world = world;
  }

  /** Watches the cluster while `change` makes `changes`, and afterwards until it serves. */
  async during<A>(changes: MemberChanges, change: () => Promise<A>): Promise<A> {
    const { configuration, plan } = this.#world;
    const keepsVote = (id: number): boolean => !changes.remove?.includes(id) && !changes.learners?.has(id);
    // Only a voter can be a leader's successor, so a change that replaces all voters takes an election.
    const allowedMs = configuration?.voters.some(keepsVote) ? transferMs(plan) : boundMs(plan.electionMs);
    const watched = { allowedMs, hasEnded: false, hasServed: false, pauseMs: 0, lastWaitingAt: null };
    this.#watched = [...this.#watched, watched];
    this.stepped();
    const outcome = await change();
    watched.hasEnded = true;
    return outcome;
  }

  stepped(): void {
    if (this.#watched.length === 0) return;
    const { isDisturbed, leader } = this.#world;
    if (isDisturbed) {
      this.counted.excused += this.#watched.length;
      this.#watched = [];
    } else if (acceptsWrites(leader?.node ?? null)) {
      for (const watched of this.#watched) Object.assign(watched, { hasServed: true, pauseMs: 0, lastWaitingAt: null });
      this.counted.verified += this.#watched.filter(({ hasEnded }) => hasEnded).length;
      this.#watched = this.#watched.filter(({ hasEnded }) => !hasEnded);
    } else {
      for (const watched of this.#watched) if (watched.hasServed) this.#measure(watched);
    }
  }

  /** A successor must apply its entries before it campaigns. That time is the application's, and is not counted. */
  #measure(watched: WatchedChange): void {
    const { clock, up } = this.#world;
    const now = clock.now();
    watched.pauseMs += now - (watched.lastWaitingAt ?? now);
    const isApplying = up.some(({ id, node }) => id !== this.impaired && node !== null && node.applied < node.commit);
    watched.lastWaitingAt = isApplying ? null : now;
    if (watched.pauseMs <= watched.allowedMs) return;
    const pauseMs = Math.round(watched.pauseMs);
    const allowedMs = Math.round(watched.allowedMs);
    this.#world.fail(
      CHANGE_PAUSES_BRIEFLY,
      `no leader accepted writes for ${pauseMs} ms, but ${allowedMs} ms are allowed`,
    );
  }
}

/** A transfer may also wait for a heartbeat, to learn how far its target is. */
function transferMs({ faults, heartbeatMs }: Plan): number {
  const [, maxDelayMs] = faults.delayMs;
  const [, maxSyncMs] = faults.syncMs;
  const roundTripMs = 2 * (maxDelayMs + maxSyncMs);
  return heartbeatMs + TRANSFER_ROUND_TRIPS * roundTripMs;
}

function acceptsWrites(node: Node | null): boolean {
  return node?.role === "leader" && O.isNone(node.own.transfer) && node.log.termAt(node.commit) === node.term;
}
