/**
 * Builds the queues for proposals and reads.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import { turnTime } from "../../clock/turn_time.ts";
import { FailedRequestCounter } from "../clients/failed_requests.ts";
import { Gathering, type GatheringRules, READS, WRITES } from "../clients/gathering.ts";
import { Patience } from "../clients/patience.ts";
import { Proposals } from "../clients/proposals.ts";
import { Reads } from "../clients/reads.ts";
import type { BaseParts, LeadershipParts, NodeParts, RequestParts } from "./parts.ts";

export function requestParts<Command, Reply, Query, Answer>(
  parts: BaseParts<Command, Reply, Query, Answer> & LeadershipParts,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): RequestParts<Reply> {
  const { engine, journal, leaderClient, lease, persistence, replies, settings, stamping, ticket } = parts;
  const { clock, electionMs, mostWaiting, random, requestTimeoutMs: timeoutMs } = settings;
  const failedRequests = new FailedRequestCounter(journal);
  const patience = new Patience({ engine, clock, timeoutMs, electionMs });
  const time = turnTime(clock);
  const gathering = (rules: GatheringRules): Gathering => new Gathering(rules, clock, () => engine.wake());
  const proposals = new Proposals<Reply>({
    engine,
    rejected: replies.rejected,
    ticket,
    clock: time,
    get timeoutMs() {
      return patience.ms;
    },
    forward: (leader, proposals) => leaderClient.ask(leader, { type: "Propose", term: engine.node.term, proposals }),
    stamp: (entries) => stamping.stamp(entries),
    failed: (error) => failedRequests.write(error),
    holdBack: () => persistence.busy,
    gathering: gathering(WRITES),
    tracer: settings.tracer,
    mostWaiting,
    mostBytes: settings.mostWaitingBytes,
  });
  const reads = new Reads({
    engine,
    rejected: replies.rejected,
    ticket,
    clock: time,
    get timeoutMs() {
      return patience.ms;
    },
    gathering: gathering(READS),
    random,
    // Whoever leads by then can be asked again, and reads that come meanwhile wait for this response.
    ask: async (leader) =>
      pipe(
        await leaderClient.ask(leader, { type: "Read" }, { timeoutMs: electionMs }),
        O.map(E.map(({ index }) => index)),
      ),
    failed: (error) => failedRequests.read(error),
    applied: () => node().applier.index,
    lease,
    leaseReads: settings.leaseReads,
    mostWaiting,
  });
  return { proposals, reads, patience, failedRequests };
}
