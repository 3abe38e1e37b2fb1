// Records why leadership has moved. The node that decides on a move knows the reason in advance. Once the move has
// happened, every node that has heard the reason puts it into its journal and its recording.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { MoveReason } from "../../../../core/leadership/reasons.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { Move } from "../peers/peer_requests.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { NodeContext } from "../state/engine.ts";

interface MovesParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly rpc: PeerClient;
}

type Expected = Move & { readonly until: number };

/** A move that has not ended the term after this many election timeouts has failed. A later election has another cause. */
const VALID_TIMEOUTS = { transfer: 2, election: 6 };

/** On a busy machine, the election that a move has started can take this many election timeouts. */
const CAMPAIGN_TIMEOUTS = 6;

/** These reasons concern the target of a transfer, so they say nothing about another winner. */
const TARGETED_REASONS: readonly string[] = ["Requested", "HigherPriority", "JobAbsent"] satisfies MoveReason[];

export class Moves {
  readonly #parts: MovesParts;
  #expected: readonly Expected[] = [];
  /** The term of the last known leader. */
  #term = 0;
  /** When this node first saw a later term, while that term has no known leader. */
  #termEndedAt: number | undefined;
  /** The reason of the last move, until `record` has passed it on. */
  #unrecorded: string | undefined;

  constructor(parts: MovesParts) {
    this.#parts = parts;
  }

  expect(move: Move): void {
    const { clock, settings: { electionMs } } = this.#parts;
    const until = clock.now() + VALID_TIMEOUTS[O.isSome(move.to) ? "transfer" : "election"] * electionMs;
    this.#expected = [...this.#unexpired(), { ...move, until }];
  }

  /** Tells the members too, because this node may stop, and its journal would be gone. */
  announce(move: Move): void {
    const { cluster, engine: { node }, rpc } = this.#parts;
    this.expect(move);
    for (const id of node.configuration.members) {
      if (id !== node.id && cluster.hasConnected(id)) void rpc.ask(id, { type: "Move", ...move });
    }
  }

  /** Call whenever no leader of `term` is known. */
  leaderless(term: number): void {
    if (term > this.#term) this.#termEndedAt ??= this.#parts.clock.now();
  }

  /** Call whenever a leader is known. Returns the reason if it has replaced the previous one by an expected move. */
  elected(leader: NodeId, term: number): string | undefined {
    if (term === this.#term) return undefined;
    const current = this.#unexpired().filter((move) => move.term === this.#term);
    this.#term = term;
    this.#termEndedAt = undefined;
    const move = current.findLast(({ to }) => O.isNone(to) || to.value === leader);
    this.#unrecorded = move?.reason === "LeaseRevoked" ? reasonBeforeRevocation(current, leader) : move?.reason;
    return this.#unrecorded;
  }

  /** Passes the reason through the reducer, and so into the recording. Call at the end of each turn. */
  record(): void {
    const { engine } = this.#parts;
    const moveReason = this.#unrecorded;
    this.#unrecorded = undefined;
    if (moveReason !== undefined) engine.step({ type: "OwnStatus", ...engine.node.election.status, moveReason });
  }

  #unexpired(): readonly Expected[] {
    const { clock, settings: { electionMs } } = this.#parts;
    const now = clock.now();
    const endedAt = this.#termEndedAt ?? now;
    // While the election that a move has started is running, the move does not expire.
    const at = now - endedAt < CAMPAIGN_TIMEOUTS * electionMs ? endedAt : now;
    return this.#expected.filter(({ until }) => at < until);
  }
}

/** A revoked lease only follows from an earlier attempt that timed out, whose reason says more. */
function reasonBeforeRevocation(moves: readonly Move[], leader: NodeId): string {
  const origin = moves.findLast(({ reason, to }) =>
    reason !== "LeaseRevoked" && (!TARGETED_REASONS.includes(reason) || O.toUndefined(to) === leader)
  );
  return origin?.reason ?? "LeaseRevoked";
}
