// Makes a membership change outlast the leader before its caller hears of it.
//
// A configuration takes effect when it is applied, and at first only the leader knows that the change is committed. If
// it dies then, the others still need the votes of the old voters, which the caller may have stopped. So the leader
// commits one more entry. Each voter that stores this entry also stores the commit index that comes with it.
//
// If the leader is lost before that, its successor confirms the change in the same way.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { EMPTY_PROPOSAL, type NodeId } from "../../../../core/entry.ts";
import { withAnySignal } from "../../../base/abortable.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { MemberChanges, WhyRejected } from "../contract/raft_node.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { NodeContext } from "../state/engine.ts";

interface ConfirmationParts extends NodeContext {
  readonly rpc: PeerClient;
}

/** A change that a leader has completed. */
export interface CompletedChange {
  readonly leader: NodeId;
  /** The voters after the change. */
  readonly voters: readonly NodeId[];
}

/** One leader's attempt: null once the entry is committed, or else why it is not. */
type Outcome = WhyRejected | null;

/** A follower asks for a confirmation with a change that changes nothing. */
export function asksForConfirmation({ add, learners, promote = [], remove = [] }: MemberChanges): boolean {
  return (add?.size ?? 0) + (learners?.size ?? 0) + promote.length + remove.length === 0;
}

export class Confirmation {
  readonly #parts: ConfirmationParts;
  /** This leader's extra entries that are not applied yet. */
  #pending: { readonly index: number; readonly applied: () => void }[] = [];
  #appliedIndex = 0;

  constructor(parts: ConfirmationParts) {
    this.#parts = parts;
  }

  /** Resolves with whether a majority of the new voters has stored, before `deadline`, that `change` is committed. */
  confirm(change: CompletedChange, deadline: number, signal: AbortSignal | undefined): Promise<boolean> {
    const { clock, identity, settings } = this.#parts;
    return withAnySignal([signal, this.#parts.signal], async (stop) => {
      for (let attempt = 0; !stop.aborted && clock.now() < deadline; attempt++) {
        const leader = this.#likelyLeader(change, attempt);
        const outcome = leader === identity.id
          ? await this.commitEntry(deadline, stop)
          : await this.#ask(leader, this.#attemptDeadline(change, deadline), stop);
        if (outcome === null) return true;
        await wait(Math.min(settings.tickMs, Math.max(0, deadline - clock.now())), clock, stop);
      }
      return false;
    });
  }

  /** The leader's side: commits an empty entry, which carries the commit index to a majority. */
  async commitEntry(deadline: number, signal: AbortSignal): Promise<Outcome> {
    const { log, term } = this.#parts.engine.node;
    // A new leader may not know itself that the change is committed, until it has applied an entry of its own term.
    if (log.termAt(this.#appliedIndex) !== term) {
      const outcome = await this.#commitEmptyEntry(term, deadline, signal);
      if (outcome !== null) return outcome;
    }
    return await this.#commitEmptyEntry(term, deadline, signal);
  }

  /** Has the leader, which may be this node, commit an empty entry. Resolves with whether it has. */
  async requestEntry(): Promise<boolean> {
    const { clock, engine: { node: { id, lead } }, settings, signal } = this.#parts;
    if (O.isNone(lead)) return false;
    const deadline = clock.now() + settings.requestTimeoutMs;
    return await (lead.value === id ? this.commitEntry(deadline, signal) : this.#ask(lead.value, deadline, signal)) ===
      null;
  }

  /** Call between apply batches. */
  applied(index: number): void {
    this.#appliedIndex = index;
    if (this.#pending.length === 0) return;
    for (const entry of this.#pending) {
      if (entry.index <= index) entry.applied();
    }
    this.#pending = this.#pending.filter((entry) => entry.index > index);
  }

  /** A removed node no longer follows the leader, so it asks the remaining voters in turn. */
  #likelyLeader({ leader, voters }: CompletedChange, attempt: number): NodeId {
    const { id, lead } = this.#parts.engine.node;
    const known = O.toNullable(lead);
    if (known !== null && voters.includes(known) && (voters.includes(id) || attempt === 0)) return known;
    if (attempt === 0 && voters.includes(leader)) return leader;
    return voters[attempt % voters.length];
  }

  async #commitEmptyEntry(term: number, deadline: number, signal: AbortSignal): Promise<Outcome> {
    const { engine } = this.#parts;
    const isDeposed = (): boolean => engine.node.role !== "leader" || engine.node.term !== term;
    if (isDeposed()) return "SteppedDown";
    // This bypasses the write queue, which may forward its entries, and a forwarded entry must not be empty.
    const committed = new Promise<Outcome>((resolve) =>
      engine.append([EMPTY_PROPOSAL], (result) => {
        if (E.isLeft(result)) resolve(result.left);
        else this.#pending.push({ index: result.right.index, applied: () => resolve(null) });
      })
    );
    const outcome = await this.#raceWithLoss(isDeposed, committed, deadline, signal);
    return isDeposed() ? "SteppedDown" : outcome;
  }

  /** A removed node does not notice that the leader is replaced, so it keeps half of its time for the other voters. */
  #attemptDeadline({ voters }: CompletedChange, deadline: number): number {
    const { clock, identity } = this.#parts;
    return voters.includes(identity.id) ? deadline : (clock.now() + deadline) / 2;
  }

  #ask(leader: NodeId, deadline: number, signal: AbortSignal): Promise<Outcome> {
    const { clock, engine, rpc } = this.#parts;
    const { term } = engine.node;
    const response = rpc.ask(leader, { type: "Members", changes: {} }, { timeoutMs: deadline - clock.now() });
    const outcome = response.then((answer): Outcome => {
      if (O.isNone(answer)) return "NoLeader";
      return E.isLeft(answer.value) ? answer.value.left : null;
    });
    return this.#raceWithLoss(() => engine.node.term !== term, outcome, deadline, signal);
  }

  /** Resolves like `outcome`, or with "Aborted" once the leader `isLost`, the deadline passes or `signal` aborts. */
  #raceWithLoss(
    isLost: () => boolean,
    outcome: Promise<Outcome>,
    deadline: number,
    signal: AbortSignal,
  ): Promise<Outcome> {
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
