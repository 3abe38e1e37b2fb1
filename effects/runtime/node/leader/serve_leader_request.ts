/**
 * Executes requests from other nodes.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Proposal } from "../../../../core/entry.ts";
import { type Clock, dateOf } from "../../clock/clock.ts";
import type { Proposals } from "../clients/proposals.ts";
import type { Reads } from "../clients/reads.ts";
import type { Engine } from "../engine.ts";
import type { FlushTiming } from "../flush_timing.ts";
import type { ClientDirectory } from "../members/client_directory.ts";
import type { Membership } from "../members/membership.ts";
import type { ProposeError, WhyRejected } from "../raft_node.ts";
import type { LeaderRequest, LeaderResponse } from "./leader_requests.ts";
import type { Leadership } from "./leadership.ts";

/** What of a node serves the requests of others. */
export interface LeaderParts<Reply> {
  readonly engine: Engine;
  /** Appends to the log. */
  readonly proposals: Proposals<Reply>;
  readonly reads: Reads;
  readonly leadership: Leadership;
  readonly membership: Membership<Reply>;
  /** Up to where the state machine has applied the log. */
  readonly applied: () => number;
  readonly clock: Clock;
  /** Keeps where clients reach the members. */
  readonly clients: Pick<ClientDirectory, "learn">;
  /** Is told when a peer asks for a client, who waits until that peer knows what is committed. */
  readonly timing: Pick<FlushTiming, "peerAsked">;
  /** What is appended for a forwarded proposal: only what every node can read. */
  readonly readable: (forwarded: Proposal) => Proposal;
}

/** Resolves with the response; rejects where the outcome is not known, so that the peer concludes just that. */
export async function serveLeaderRequest<Reply>(
  { applied, clients, clock, engine, leadership, membership, proposals, readable, reads, timing }: LeaderParts<Reply>,
  request: LeaderRequest,
): Promise<Either<WhyRejected, LeaderResponse>> {
  switch (request.type) {
    case "Propose":
      // A delayed request must not be appended after writes that its client has since sent to another leader.
      if (request.term !== engine.node.term) return E.left("SteppedDown");
      timing.peerAsked();
      return await proposals.append(request.proposals.map(readable));
    case "Read":
      timing.peerAsked();
      return pipe(await reads.indexForPeer(), E.map(at));
    case "Transfer":
      return pipe(await leadership.transfer(request.to, {}), E.map(at), E.mapLeft(whyRejected));
    case "Members":
      return pipe(await membership.change(request.changes, {}), E.map(() => at(applied())), E.mapLeft(whyRejected));
    case "Moved":
      return pipe(
        await membership.move(request.id, request.address),
        E.map(() => at(applied())),
        E.mapLeft(whyRejected),
      );
    case "Date":
      return E.right({ index: dateOf(clock), term: Math.min(engine.node.stable, engine.node.commit) });
    case "Clients":
      clients.learn(request.id, request.addresses);
      return E.right(at(0));
  }
}

function at(index: number): LeaderResponse {
  return { index, term: 0 };
}

/** Only rejections can be encoded. For other errors the request fails, which the peer treats as an unknown outcome. */
function whyRejected(error: ProposeError): WhyRejected {
  if (error.type === "Rejected") return error.reason;
  throw new Error(`The outcome is not known: ${error.type}.`);
}
