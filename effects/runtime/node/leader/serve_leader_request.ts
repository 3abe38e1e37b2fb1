/**
 * Executes requests from other nodes.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Node } from "../../../../core/node.ts";
import { type Clock, dateOf } from "../../clock/clock.ts";
import { emptyIfUndecodable } from "../write_queue.ts";
import { promiseMsOf } from "../lease.ts";
import type { ProposeError, WhyRejected } from "../raft_node.ts";
import type { NodeParts } from "../wiring/parts.ts";
import type { LeaderRequest, LeaderResponse } from "../peer_rpc.ts";
import type { ReadIndexResult } from "../reads.ts";

/** Resolves with the response. Rejects if the outcome is unknown, so that the peer receives none. */
export async function serveLeaderRequest<Command, Reply, Query, Answer>(
  parts: NodeParts<Command, Reply, Query, Answer>,
  request: Exclude<LeaderRequest, { type: "Profile" }>,
): Promise<Either<WhyRejected, LeaderResponse>> {
  const { applier, clients, engine, leadership, membership, network: { timing }, proposals, readRounds } = parts;
  const { clock, stateMachine: { codec } } = parts.settings;
  switch (request.type) {
    case "Propose":
      if (!parts.stamping.knowsTime || parts.cluster.isVersionDue) return E.left("NoLeader");
      timing.requestForwarded();
      return await proposals.receive(
        request.proposals.map((entry) => emptyIfUndecodable(codec.command, entry)),
        request.term,
      );
    case "Read":
      timing.requestForwarded();
      return pipe(
        await new Promise<ReadIndexResult>((settle) => readRounds.request({ settle, witness: request.witness })),
        E.map(indexResponse),
      );
    case "Transfer":
      return pipe(await leadership.transfer(request.to, {}), E.map(indexResponse), E.mapLeft(whyRejected));
    case "Members":
      return pipe(
        await membership.change(request.changes, {}),
        E.map(() => indexResponse(applier.index)),
        E.mapLeft(whyRejected),
      );
    case "Moved":
      return pipe(
        await membership.move(request.id, request.address),
        E.map(() => indexResponse(applier.index)),
        E.mapLeft(whyRejected),
      );
    case "Date":
      return E.right(dateResponse(clock, engine.node));
    case "Probe": {
      const { isEligible, priority, stalled } = parts.health;
      const report = { promiseMs: promiseMsOf(parts.settings), priority, isEligible, stalled, applied: applier.index };
      return E.right({ ...dateResponse(clock, engine.node), report });
    }
    case "ResetTime":
      return await parts.stamping.reset();
    case "Clients":
      clients.learn(request.id, request.addresses);
      return E.right(indexResponse(0));
  }
}

/** Only committed entries are claimed, since a later leader may truncate the others. */
function dateResponse(clock: Clock, { commit, stable }: Node): LeaderResponse {
  return { index: dateOf(clock), term: Math.min(stable, commit) };
}

function indexResponse(index: number): LeaderResponse {
  return { index, term: 0 };
}

/** Only rejections can be encoded. For other errors the request fails, which the peer treats as an unknown outcome. */
function whyRejected(error: ProposeError): WhyRejected {
  if (error.type === "Rejected") return error.reason;
  throw new Error(`The outcome is not known: ${error.type}.`);
}
