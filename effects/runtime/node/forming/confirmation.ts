// Makes a membership change outlast the leader before its caller hears of it.
//
// A configuration takes effect when it is applied, and at first only the leader knows that the change is committed. If
// it dies then, the others still need the votes of the old voters, which the caller may have stopped. So the leader
// commits one more entry. Each voter that stores this entry also stores the commit index that comes with it.
//
// The change is complete either way, so a confirmation never fails it. It only ends at the deadline or with the leader.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { EMPTY_PROPOSAL, type NodeId } from "../../../../core/entry.ts";
import { withAnySignal } from "../../../base/abortable.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { MemberChanges, WhyRejected } from "../contract/raft_node.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import { leaderOf, type NodeContext } from "../state/engine.ts";

interface ConfirmationParts extends NodeContext {
  readonly rpc: PeerClient;
}

/** One leader's attempt: null once the entry is committed, or else why it is not. */
type Outcome = WhyRejected | null;

/** A follower asks for a confirmation with a change that changes nothing. Older leaders accept that at once. */
export function asksForConfirmation({ add, learners, promote = [], remove = [] }: MemberChanges): boolean {
  return (add?.size ?? 0) + (learners?.size ?? 0) + promote.length + remove.length === 0;
}

export class Confirmation {
  readonly #parts: ConfirmationParts;
  /** This leader's extra entries that are not applied yet. */
  #pending: { readonly index: number; readonly applied: () => void }[] = [];

  constructor(parts: ConfirmationParts) {
    this.#parts = parts;
  }

  /** Call once `changedBy` has completed a change. Never rejects. */
  async confirm(changedBy: NodeId, deadline: number, signal: AbortSignal | undefined): Promise<void> {
    const { clock, engine, identity, settings } = this.#parts;
    // A removed node no longer follows the leader, but can still ask it.
    const knownLeader = (): NodeId => O.getOrElse(() => changedBy)(leaderOf(engine.node));
    await withAnySignal([signal, this.#parts.signal], async (stop) => {
      const hasTime = (): boolean => !stop.aborted && clock.now() < deadline;
      const pause = (): Promise<unknown> =>
        wait(Math.min(settings.tickMs, Math.max(0, deadline - clock.now())), clock, stop);
      // A leader that has become a learner without a transfer steps down at once, so its successor must confirm the change.
      while (hasTime() && engine.node.configuration.learners.includes(knownLeader())) await pause();
      const leader = knownLeader();
      const { term } = engine.node;
      while (hasTime() && engine.node.term === term) {
        const outcome =
          await (leader === identity.id ? this.commitEntry(deadline, stop) : this.#ask(leader, deadline, stop));
        if (outcome === null || outcome === "SteppedDown") return;
        await pause();
      }
    });
  }

  /** The leader's side. */
  async commitEntry(deadline: number, signal: AbortSignal): Promise<Outcome> {
    const { engine } = this.#parts;
    const { term } = engine.node;
    const isDeposed = (): boolean => engine.node.role !== "leader" || engine.node.term !== term;
    if (isDeposed()) return "SteppedDown";
    // This bypasses the write queue, which may forward its entries, and a forwarded entry must not be empty.
    const committed = new Promise<Outcome>((resolve) =>
      engine.append([EMPTY_PROPOSAL], (result) => {
        if (E.isLeft(result)) resolve(result.left);
        else this.#pending.push({ index: result.right.index, applied: () => resolve(null) });
      })
    );
    const outcome = await this.#unless(isDeposed, committed, deadline, signal);
    return isDeposed() ? "SteppedDown" : outcome;
  }

  /** Call between apply batches. */
  applied(index: number): void {
    if (this.#pending.length === 0) return;
    for (const entry of this.#pending) if (entry.index <= index) entry.applied();
    this.#pending = this.#pending.filter((entry) => entry.index > index);
  }

  #ask(leader: NodeId, deadline: number, signal: AbortSignal): Promise<Outcome> {
    const { clock, engine, rpc } = this.#parts;
    const { term } = engine.node;
    const response = rpc.ask(leader, { type: "Members", changes: {} }, { timeoutMs: deadline - clock.now() });
    const outcome = response.then(O.match((): Outcome => "NoLeader", E.match((why): Outcome => why, () => null)));
    return this.#unless(() => engine.node.term !== term, outcome, deadline, signal);
  }

  /** Resolves like `outcome`, or with "Aborted" once the leader `isLost`, the deadline passes or `signal` aborts. */
  #unless(isLost: () => boolean, outcome: Promise<Outcome>, deadline: number, signal: AbortSignal): Promise<Outcome> {
    const { clock, settings } = this.#parts;
    const settled = new AbortController();
    void outcome.then(() => settled.abort());
    return withAnySignal([settled.signal, signal], async (stop) => {
      while (!stop.aborted && !isLost() && clock.now() < deadline) {
        await wait(Math.min(settings.tickMs, deadline - clock.now()), clock, stop);
      }
      return settled.signal.aborted ? await outcome : "Aborted";
    });
  }
}
