// Watches a member of `runOnLeader` or `replicate` for outages, in which it has no leader. Each outage is logged once,
// with its likely cause and a remedy, and so is its end. If the cluster has excluded this process, waiting cannot help,
// and the member is stopped instead.
import * as O from "fp-ts/lib/Option.js";
import { waitsOf } from "../../../core/blocking.ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { NodeHandle } from "../../runtime/node/api.ts";
import { decodeRefusal } from "../../runtime/transport/refusal.ts";
import { type MemberOptions, membersById } from "./member_options.ts";
import { EXCLUSIONS, explainOutage, type Outage, REJOIN_REMEDY } from "./outage_causes.ts";

const CHECK_INTERVAL_MS = 1_000;

export type WatchedNode = Pick<
  NodeHandle<never, unknown, never, unknown>,
  "forming" | "hasLeader" | "journal" | "status"
>;

export class OutageWatch {
  readonly #node: WatchedNode;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** How long a process must be without a leader before it reports an outage. */
  readonly #limitMs: number;
  readonly #isEphemeral: boolean;
  /** Whether the options are those of a single process, whatever members its data has. */
  readonly #isListedAlone: boolean;
  /** The length of the current outage. It counts checks, so that a pause of the process is not taken for an outage. */
  #leaderlessMs = 0;
  /** The remedy that was last logged for the current outage, or null. */
  #reportedRemedy: string | null = null;
  /** For how long another remedy than the logged one has applied. */
  #changedMs = 0;

  constructor(node: WatchedNode, options: Omit<MemberOptions, "id">) {
    const { clock = systemClock, electionMs = 1_000, logger = defaultLogger } = options;
    this.#node = node;
    this.#clock = clock;
    this.#logger = logger;
    this.#limitMs = waitsOf(electionMs).outageMs;
    this.#isEphemeral = "ephemeralMember" in options && options.ephemeralMember === true;
    const hasOwnId = "id" in options && options.id !== undefined;
    const listed = [...membersById(options.cluster).values()];
    const isListedItself = (hasOwnId && !options.join) || listed[0] === options.address;
    this.#isListedAlone = listed.length === 1 && isListedItself;
  }

  /** Watches until `stopping` aborts, or until it finds that the cluster has excluded this process. */
  async run(stopping: AbortSignal, onExcluded: (reason: string) => void): Promise<void> {
    const { id } = this.#node.status();
    for (;;) {
      await wait(CHECK_INTERVAL_MS, this.#clock, stopping);
      if (stopping.aborted) return;
      if (this.#node.hasLeader) {
        this.#endOutage(id);
        continue;
      }
      this.#leaderlessMs += CHECK_INTERVAL_MS;
      if (this.#leaderlessMs < this.#limitMs) continue;

      const refusals = this.#refusals();
      const exclusion = this.#whyExcluded(id, refusals);
      if (exclusion !== null) return onExcluded(exclusion);
      // A founder that waits for the other founders reports that itself.
      const isWaitingToFound = this.#node.forming.isFounding && refusals.length === 0;
      if (!isWaitingToFound) this.#report(id, this.#explain(refusals));
    }
  }

  #endOutage(id: number): void {
    this.#leaderlessMs = 0;
    if (this.#reportedRemedy === null) return;
    this.#logger.log("info", "The cluster has a leader again.", { id });
    this.#reportedRemedy = null;
  }

  #explain(refusals: readonly string[]): Outage {
    const known = OWN_OUTAGES[this.#node.forming.whyLeaderless];
    const deployment = { isEphemeral: this.#isEphemeral, isListedAlone: this.#isListedAlone };
    return known ?? explainOutage(this.#node.status(), refusals, deployment);
  }

  /** Logs the first cause at once. The cause also changes while the cluster recovers, so a later one must last. */
  #report(id: number, { cause, remedy }: Outage): void {
    this.#changedMs = remedy === this.#reportedRemedy ? 0 : this.#changedMs + CHECK_INTERVAL_MS;
    if (this.#reportedRemedy !== null && this.#changedMs < this.#limitMs) return;
    this.#logger.log("error", "This process has no leader and cannot serve.", { id, cause, remedy });
    this.#reportedRemedy = remedy;
  }

  /** Why the cluster will never accept this process again, with the remedy, or null. */
  #whyExcluded(id: number, refusals: readonly string[]): string | null {
    const ownRefusal = refusals
      .map((text) => decodeRefusal(text))
      .find((refusal) => refusal?.node === id && refusal.code !== "OtherHistory");
    const refusedAs = ownRefusal && (ownRefusal.code === "Outdated" ? "Outdated" : "WrongData");
    const exclusion = this.#node.forming.outage(O.fromNullable(refusedAs));
    if (exclusion === undefined) return null;
    return `${EXCLUSIONS[exclusion]} ${exclusion === "Outdated" ? ownRefusal?.message : REJOIN_REMEDY}`;
  }

  /** Why handshakes with the members currently fail. */
  #refusals(): readonly string[] {
    return this.#node.journal.observations().flatMap((observation) =>
      observation.type === "Unreachable" && observation.to === null ? observation.refusal ?? [] : []
    );
  }
}

const REACH_REMEDY = "Check that the members reach this process's address, and run `raftfold status` on one of them.";

/** These name no members, because the ones that the process knows may have left long ago. */
const OWN_OUTAGES: Readonly<Partial<Record<WatchedNode["forming"]["whyLeaderless"], Outage>>> = {
  AwaitsLog: { cause: "Its cluster has admitted it, but it has not received the log yet.", remedy: REACH_REMEDY },
  LeaderElsewhere: { cause: "Its cluster has a leader, whose messages do not reach it.", remedy: REACH_REMEDY },
};
