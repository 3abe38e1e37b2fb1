// Records why leadership has moved. The node that decides on a move knows the reason in advance. Once the move has
// happened, every node that has heard the reason puts it into its journal and its recording.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import type { Move, PeerClient } from "../peers/peer_rpc.ts";
import { supports } from "../state/cluster_record.ts";
import type { NodeContext } from "../state/engine.ts";

interface MovesParts extends NodeContext {
  readonly cluster: ClusterGuard;
  readonly rpc: PeerClient;
}

/** After this many election timeouts a move has failed, and a later election has another cause. */
const VALID_TIMEOUTS = { transfer: 2, election: 6 };

export class Moves {
  readonly #parts: MovesParts;
  #expected: readonly (Move & { readonly until: number })[] = [];
  /** The term of the last known leader. */
  #term = 0;
  #unrecorded: string | undefined;

  constructor(parts: MovesParts) {
    this.#parts = parts;
  }

  expect(move: Move): void {
    const { clock, settings: { electionMs } } = this.#parts;
    const now = clock.now();
    const until = now + VALID_TIMEOUTS[O.isSome(move.to) ? "transfer" : "election"] * electionMs;
    this.#expected = [...this.#expected.filter((other) => now < other.until), { ...move, until }];
  }

  /** Tells the members too, because this node may stop, and its journal would be gone. */
  announce(move: Move): void {
    const { cluster, engine: { node }, rpc } = this.#parts;
    this.expect(move);
    for (const id of node.configuration.members) {
      if (id !== node.id && supports(cluster.versionOf(id), "moveReasons")) void rpc.ask(id, { type: "Move", ...move });
    }
  }

  /** Call whenever a leader is known. Returns the reason if it has replaced the previous one by an expected move. */
  elected(leader: NodeId, term: number): string | undefined {
    if (term === this.#term) return undefined;
    const [before, now] = [this.#term, this.#parts.clock.now()];
    this.#term = term;
    const current = this.#expected.filter((move) => move.term === before && now < move.until);
    const move = current.findLast(({ to }) => O.isNone(to) || to.value === leader);
    // A revoked lease only follows from an earlier attempt that timed out, whose reason says more.
    const origin = move?.reason === "LeaseRevoked" ? current.findLast(({ reason }) => reason !== move.reason) : move;
    this.#unrecorded = (origin ?? move)?.reason;
    return this.#unrecorded;
  }

  /** Passes the reason through the reducer, and so into the recording. Call at the end of each turn. */
  record(): void {
    const [{ engine }, moveReason] = [this.#parts, this.#unrecorded];
    this.#unrecorded = undefined;
    if (moveReason !== undefined) engine.step({ type: "OwnStatus", ...engine.node.election.status, moveReason });
  }
}
