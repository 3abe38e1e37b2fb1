/**
 * Builds the queues for proposals and reads.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import { turnTime } from "../../clock/turn_time.ts";
import { entryTagger } from "../../session/envelope.ts";
import { encodeAndVerify, ProposalQueue } from "../write_queue.ts";
import { DefaultTimeout, FailedRequestCounter } from "../requests.ts";
import { Proposals } from "../writes.ts";
import { ReadRounds, Reads } from "../reads.ts";
import { RECORD_VERSION } from "../cluster_record.ts";
import type { ProposeError } from "../raft_node.ts";
import type { BaseParts, LeadershipParts, MachineParts, NodeParts, RequestParts, TimeParts } from "./parts.ts";

export function requestParts<Command, Reply, Query, Answer>(
  parts:
    & BaseParts<Command, Reply, Query, Answer>
    & MachineParts<Command, Reply, Query, Answer>
    & TimeParts
    & LeadershipParts,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): RequestParts<Command, Reply> {
  const { applier, engine, expiry, journal, leaderClient, lease, persistence, settings, stamping, ticket } = parts;
  const { clock, electionMs, random, stateMachine: machine, tracer } = settings;
  const { rejected } = parts.replies;
  const failedRequests = new FailedRequestCounter(journal);
  const defaultTimeout = new DefaultTimeout({ engine, clock, timeoutMs: settings.requestTimeoutMs, electionMs });
  const queueParts = {
    clock: turnTime(clock),
    rejected,
    maxPending: settings.mostWaiting,
    timeoutMs: () => defaultTimeout.ms,
  };

  const encode = (command: Command): Either<ProposeError, Bytes> => {
    const encoded = encodeAndVerify(machine.codec.command, command);
    if (E.isLeft(encoded)) return E.left(rejected("InvalidRequest", encoded.left));
    return encoded.right.length > settings.mostCommandBytes ? E.left(rejected("TooLarge")) : encoded;
  };
  const proposalQueue = new ProposalQueue<Command, Reply>({
    ...queueParts,
    wake: () => engine.wake(),
    encode,
    merging: machine.merging,
    failed: (error) => failedRequests.write(error),
    tracer,
    maxBytes: settings.maxQueuedBytes,
  });
  const tag = entryTagger(engine.node.id, parts.run);
  const hasOutlived = (term: number, time: number): boolean => {
    const { electionElapsed, lead } = engine.node;
    // A leader that has restarted is heard too, but it no longer resets the election timer.
    return engine.node.term === term && electionElapsed <= 1 && O.isSome(lead) &&
      node().cluster.heardAt(lead.value) > time + electionMs;
  };
  const proposals = new Proposals<Reply>({
    engine,
    queue: proposalQueue,
    forward: (leader, proposals) => leaderClient.ask(leader, { type: "Propose", term: engine.node.term, proposals }),
    tag: (data) => parts.system.cluster.version >= RECORD_VERSION ? tag(data) : null,
    hasOutlived,
    clock,
    holdBack: () => persistence.busy || !stamping.knowsTime || node().cluster.isVersionDue,
    stamping,
    ticket,
    rejected,
    tracer,
  });

  const applied = (): number => applier.index;
  const mayUseLease = (): boolean => settings.leaseReads && lease.remainingMs() > 0;
  const readRounds = new ReadRounds({ engine, random, ticket, applied, mayUseLease, expiry });
  const reads = new Reads({
    ...queueParts,
    engine,
    rounds: readRounds,
    expiry,
    ask: async (leader) => {
      const { id, term } = engine.node;
      const witness = parts.system.cluster.version >= RECORD_VERSION ? { id, term } : undefined;
      // The timeout is short because later reads queue behind this request, and a retry is harmless.
      const response = await leaderClient.ask(leader, { type: "Read", witness }, { timeoutMs: electionMs });
      return O.isNone(response) ? E.left("NoLeader") : pipe(response.value, E.map(({ index }) => index));
    },
    failed: (error) => failedRequests.read(error),
    applied,
  });
  return { encode, proposalQueue, proposals, readRounds, reads, defaultTimeout, failedRequests };
}
