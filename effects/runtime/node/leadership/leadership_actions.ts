// Executes the actions that `core/leadership/decide.ts` returns: resigning, probing peers, testing the speed of a link, and the
// steps by which a follower replaces a slow leader. It first complains, then asks to lead, and at last ignores that leader.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { LeadershipAction, SpeedTest } from "../../../../core/leadership/view.ts";
import { WHY_MOVED } from "../../findings/move_reasons.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { ViewParts } from "./leadership_view.ts";
import type { Moves } from "./moves.ts";
import type { Transfers } from "./transfers.ts";

export interface ActionParts extends ViewParts {
  readonly moves: Moves;
  readonly rpc: PeerClient;
  readonly transfers: Transfers;
}

/** The size of a speed test's first probe. */
const FIRST_TEST_BYTES = 4 << 10;

const SNAPSHOT_OUTRUN =
  "Transferring leadership, because this node makes snapshots too slowly for a member to catch up";

export class LeadershipActions {
  /** The latest test of the link to each peer. */
  readonly speedTests: Map<NodeId, SpeedTest> = new Map();
  readonly #parts: ActionParts;
  readonly #onProbed: () => Promise<unknown>;

  /** `onProbed` is called after each probe of a `Probe` action. */
  constructor(parts: ActionParts, onProbed: () => Promise<unknown>) {
    this.#parts = parts;
    this.#onProbed = onProbed;
    parts.network.track(this.speedTests);
  }

  /** A promise resolves when the action has ended. */
  execute(action: LeadershipAction): Promise<unknown> | void {
    const { engine, journal, logger, moves, probes, rpc, transfers } = this.#parts;
    const { id, term } = engine.node;
    switch (action.type) {
      case "Resign":
        if (action.reason === "SnapshotOutrun") logger.log("warn", SNAPSHOT_OUTRUN);
        return transfers.transfer(O.none, action.reason, {}, action.among);
      case "Probe":
        return Promise.all(
          action.peers.map((peer) => probes.probeNow(peer).then(this.#onProbed)),
        );
      case "Complain": {
        const what = `it is too slow to lead: ${WHY_MOVED[action.reason]}`;
        return journal.recordOngoing({ type: "Alert", peer: action.leader, code: "SlowLeader", what });
      }
      case "AskToLead": {
        const { leader, reason } = action;
        logger.log("warn", "Asking a slow leader to transfer leadership to this node", {
          leader,
          why: WHY_MOVED[reason],
        });
        moves.expect({ term, to: O.some(id), reason });
        return rpc.ask(leader, { type: "Transfer", to: O.some(id), reason });
      }
      case "Ignore":
        logger.log("warn", "Ignoring a slow leader, so that another one is elected", { leader: action.leader });
        moves.announce({ term, to: O.none, reason: action.reason });
        engine.deliver({ type: "ForgetLeader" }); // Requests then wait for the successor.
        return Promise.all(
          action.allies.map((peer) => rpc.ask(peer, { type: "IgnoreLeader", term, reason: action.reason })),
        );
      case "TestSpeed":
        return this.#testSpeed(action);
    }
  }

  /** Sends ever larger probes, and stops at the first slow one, so that a slow link is not flooded. */
  async #testSpeed(action: Extract<LeadershipAction, { type: "TestSpeed" }>): Promise<void> {
    const { clock, probes: { timing: { timeoutMs } }, rpc } = this.#parts;
    const test = { ...action.test, isRunning: true };
    this.speedTests.set(action.peer, test);
    while (test.bytes < action.bytes && test.ms <= action.limitMs) {
      const bytes = Math.min(Math.max(4 * test.bytes, FIRST_TEST_BYTES), action.bytes);
      const startedAt = clock.now();
      const response = await rpc.ask(action.peer, { type: "SpeedTest", bytes }, { timeoutMs });
      test.ms = O.isSome(response) && E.isRight(response.value) ? clock.now() - startedAt : Infinity;
      test.bytes = bytes;
    }
    test.isRunning = false;
  }
}
