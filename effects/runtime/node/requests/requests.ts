// What writes, reads and administrative requests share: deadlines, rejections and the count of failures.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { EntryOutcome } from "../replica/apply_batch.ts";
import type { ClientDirectory } from "../peers/client_directory.ts";
import { leaderOf, type NodeContext } from "../state/engine.ts";
import { isFailedCommand } from "../../../machine/failed_command.ts";
import type { ProposalRejected, ProposeError, WhyRejected } from "../contract/raft_node.ts";

interface RequestsParts extends NodeContext {
  readonly clients: ClientDirectory;
}

/** The typical length of an election in election timeouts, allowing for one failed round. */
const TIMEOUTS_PER_ELECTION = 2;

/** After this many election timeouts without a leader, the node is probably cut off, or a majority is down. */
const LOST_MAJORITY_TIMEOUTS = 3;

/** Rejections caused by the cluster's state and not by the request. */
const CLUSTER_FAILURES: ReadonlySet<WhyRejected> = new Set([
  "NoLeader",
  "ForwardingDisabled",
  "NotAMember",
  "TransferInProgress",
  "UncommittedSizeExceeded",
  "SteppedDown",
  "Overloaded",
  "DiskFull",
  "DirectoryDeleted",
  "TooManyKeys",
  "Aborted",
  "Replaced",
]);

const KEY_REUSED =
  "The first command with this idempotency key was a different one, and may have been applied. A retry " +
  "must repeat the command exactly, including any time or random value.";

export class Requests {
  readonly #parts: RequestsParts;
  #leaderSeenAt: number;
  #whyStopped: string | undefined;
  /** The valid requests that have failed since the last tick, or null. */
  #failures: { refused: Record<string, number>; undecided: number; index: number | null } | null = null;

  constructor(parts: RequestsParts) {
    this.#parts = parts;
    this.#leaderSeenAt = parts.clock.now();
  }

  /**
   * The default timeout for a request that starts now. Requests normally wait through an election. After a whole timeout
   * without a leader the quorum is probably lost, so requests fail sooner and clients can try another node.
   */
  get timeoutMs(): number {
    const { clock, engine, settings: { electionMs, requestTimeoutMs } } = this.#parts;
    const isQuorumLost = O.isNone(leaderOf(engine.node)) && clock.now() - this.#leaderSeenAt > requestTimeoutMs;
    return isQuorumLost ? Math.min(requestTimeoutMs, TIMEOUTS_PER_ELECTION * electionMs) : requestTimeoutMs;
  }

  get hasLostMajority(): boolean {
    const { clock, engine, settings: { electionMs } } = this.#parts;
    return O.isNone(leaderOf(engine.node)) && clock.now() - this.#leaderSeenAt >= LOST_MAJORITY_TIMEOUTS * electionMs;
  }

  /** Call on every tick. */
  noteLeader(now: number): void {
    if (O.isSome(leaderOf(this.#parts.engine.node))) this.#leaderSeenAt = now;
  }

  /** Makes later rejections explain why the node stopped. */
  stopped(why: string): void {
    this.#whyStopped = why;
  }

  /** Builds a rejection that names the current leader, if known. */
  readonly rejected = (reason: WhyRejected, message = this.#whyStopped): ProposalRejected => {
    const { clients, engine, system: { addresses } } = this.#parts;
    const leader = pipe(
      engine.node.lead,
      O.map((id) => ({ id, address: O.fromNullable(addresses.get(id)), ...clients.about(id) })),
    );
    const rejection: ProposalRejected = { type: "Rejected", reason, leader };
    return message === undefined ? rejection : { ...rejection, message };
  };

  /** The state machine's reply, if the entry held a command that was applied. */
  readonly reply = <Reply>(outcome: EntryOutcome<Reply>): Either<ProposeError, Reply> => {
    switch (outcome.type) {
      case "Replied":
        return isFailedCommand(outcome.reply)
          ? E.left({ ...this.rejected("CommandFailed", outcome.reply.message), code: outcome.reply.code })
          : E.right(outcome.reply);
      case "SessionExpired":
      case "TooManyKeys":
        return E.left(this.rejected(outcome.type));
      case "KeyReused":
        return E.left(this.rejected(outcome.type, KEY_REUSED));
      case "AlreadyAcknowledged":
        return E.left({
          type: "Unknown",
          message: "An earlier attempt was applied, but its reply is no longer cached.",
        });
      case "ReplyUnreadable":
        return E.left({
          type: "Unknown",
          message: `The command was applied, but its cached reply cannot be decoded: ${outcome.message}`,
        });
      case "Nothing":
        return E.left(this.rejected("InvalidRequest", "The leader cannot read the command."));
      case "Opened":
      case "Closed":
      case "Erasing":
      case "Reconfigured":
        return E.left({ type: "Unknown", message: "The entry holds no command." });
    }
  };

  /** The id of the session that the entry opened. */
  readonly session = (outcome: EntryOutcome<unknown>): Either<ProposeError, number> => {
    if (outcome.type === "Opened") return E.right(outcome.session);
    if (outcome.type === "TooManyKeys") return E.left(this.rejected(outcome.type));
    return E.left({ type: "Unknown", message: "No session was opened." });
  };

  /** Counts a failed write. Unless it was rejected, it is undecided, because it may still be applied. */
  readonly writeFailed = (error: ProposeError): void => {
    if (error.type === "Rejected") return this.readFailed(error);
    this.#failures ??= { refused: {}, undecided: 0, index: null };
    this.#failures.undecided++;
    this.#failures.index = error.index ?? this.#failures.index;
  };

  /** Counts a failed read. Reads have no effect, so none counts as undecided. */
  readonly readFailed = (error: ProposeError): void => {
    if (error.type === "Rejected" && !CLUSTER_FAILURES.has(error.reason)) return;
    const why = error.type === "Rejected" ? error.reason : error.type;
    const { refused } = this.#failures ??= { refused: {}, undecided: 0, index: null };
    refused[why] = (refused[why] ?? 0) + 1;
  };

  /** Writes the counted failures to the journal. Call on every tick. */
  reportFailures(): void {
    if (this.#failures !== null) this.#parts.journal.recordOngoing({ type: "FailedRequests", ...this.#failures });
    this.#failures = null;
  }
}
