/**
 * Builds the components for leases, leader work, leadership transfers and log time.
 *
 * @module
 */
import { ClockDifferences } from "../leader/clock_differences.ts";
import { Leadership } from "../leader/leadership.ts";
import { Lease } from "../leader/lease.ts";
import { Stamping } from "../leader/stamping.ts";
import { SplitVote } from "../split_vote.ts";
import type { BaseParts, LeadershipParts, NodeParts } from "./parts.ts";
import { STAMPS_SINCE_MINOR } from "../../session/stamp.ts";

export function leadershipParts<Command, Reply, Query, Answer>(
  parts: BaseParts<Command, Reply, Query, Answer>,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): LeadershipParts {
  const { engine, leaderClient, replies, settings, system, ticket } = parts;
  const { clock, electionMs, electionTick, requestTimeoutMs: timeoutMs, stateMachine: machine, tickMs } = settings;
  const lease = new Lease(clock, electionTick, tickMs);
  const leadership = new Leadership({
    engine,
    clock,
    timeoutMs,
    rejected: replies.rejected,
    ticket,
    lease,
    renewLease: () => node().reads.renewLease(),
  });
  const stamping = new Stamping({
    engine,
    clock,
    time: () => system.time.now,
    isUnderstood: (): boolean => node().cluster.mayStamp(),
    due: () => earliest(system.sessions.due(), machine.due?.() ?? null),
    append: (entry) => void node().proposals.append([entry]),
    rememberMs: wholeMs(Math.max(settings.sessions?.rememberMs ?? 0, 10 * timeoutMs)),
    electionMs,
  });
  const clocks = new ClockDifferences({
    engine,
    clock,
    client: leaderClient,
    answers: (id) => node().cluster.speaks(id, STAMPS_SINCE_MINOR),
    holds: (id, index) => node().cluster.holds(id, index),
  });
  return { lease, leadership, stamping, clocks, splitVote: new SplitVote(engine) };
}

function earliest(a: number | null, b: number | null): number | null {
  return a === null || b === null ? a ?? b : Math.min(a, b);
}

/** A duration as the log can have it: in whole milliseconds. */
function wholeMs(ms: number): number {
  return Math.min(Math.ceil(ms), Number.MAX_SAFE_INTEGER);
}
