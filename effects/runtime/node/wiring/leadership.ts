/**
 * Builds the components for leases, leader work and leadership transfers.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { limitRepeats } from "../../logging/repeats.ts";
import { Health, SplitVote, Succession, Transfers } from "../leadership.ts";
import { LeaderWork } from "../leader_work.ts";
import { Lease, promiseMsOf, VoteGuard } from "../lease.ts";
import type { BaseParts, LeadershipParts, MachineParts, NodeParts, TimeParts } from "./parts.ts";

export function leadershipParts<Command, Reply, Query, Answer>(
  parts: BaseParts<Command, Reply, Query, Answer> & MachineParts<Command, Reply, Query, Answer> & TimeParts,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): LeadershipParts {
  const { applier, clocks, engine, persistence, replies: { rejected }, settings, pauseDetector, stopping, ticket } =
    parts;
  const { clock, electionMs, leaderPriority, logger, requestTimeoutMs: timeoutMs, tickMs } = settings;
  const mayLead = (): boolean => node().integrity.mayLead;
  const promiseMs = promiseMsOf(settings);
  const voteGuard = new VoteGuard({
    engine,
    clock,
    promiseMs,
    inheritedPromiseMs: parts.start.metadata.electionMs,
    inheritedPromiseEnded(): void {
      const { local } = node().cluster;
      if (local.metadata.electionMs > electionMs) local.save({ ...local.metadata, electionMs });
    },
    mayLead,
  });
  const lease = new Lease({ engine, clock, promiseMs: (peer) => clocks.promiseMs(peer) });
  const renewLease = (): void => node().readRounds.renewLease();
  const leaderWork = new LeaderWork({
    engine,
    clock,
    lease,
    renewLease,
    mayLead,
    rejected,
    stopping: stopping.signal,
    logger: limitRepeats(logger, { clock, everyMs: 60_000 }),
    tickMs,
  });
  const health = new Health({
    engine,
    clock: { now: () => pauseDetector.awakeMs() },
    syncingMs: () => persistence.syncingMs,
    applied: () => applier.index,
    mayLead,
    journal: parts.journal,
    logger,
    electionMs,
    leaderPriority,
  });
  const succession: Succession = new Succession({
    engine,
    clock,
    health,
    probes: clocks,
    needsNewTerm: () => lease.isRevoked && leaderWork.needsLease,
    transfer: (to) => void leadership.transfer(O.some(to), {}),
    logger,
    electionMs,
  });
  const leadership = new Transfers({ engine, clock, successor: () => succession.best(), ticket, rejected, timeoutMs });
  return { lease, voteGuard, leaderWork, leadership, health, succession, splitVote: new SplitVote(engine) };
}
