// Watches a member of `runOnLeader` or `replicate` for outages, in which it has no leader. Each outage is logged once,
// with its likely cause and a remedy, and so is its end. If the cluster has excluded this process, waiting cannot help,
// and the member is stopped instead.
import * as O from "fp-ts/lib/Option.js";
import { waitsOf } from "../../../core/blocking.ts";
import type { Exclusion } from "../../../core/forming/action.ts";
import { LOST_MAJORITY } from "../../runtime/findings/lost_majority.ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { NodeHandle } from "../../runtime/node/api.ts";
import type { Status } from "../../runtime/node/contract/raft_node.ts";
import { decodeRefusal } from "../../runtime/transport/refusal.ts";
import { type MemberOptions, membersById } from "./member_options.ts";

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

  constructor(node: WatchedNode, options: Omit<MemberOptions, "id">) {
    const { clock = systemClock, electionMs = 1_000, logger = defaultLogger } = options;
    this.#node = node;
    this.#clock = clock;
    this.#logger = logger;
    this.#limitMs = waitsOf(electionMs).outageMs;
    this.#isEphemeral = "ephemeralMember" in options && options.ephemeralMember === true;
    const hasOwnId = "id" in options && options.id !== undefined;
    const listed = [...membersById(options.cluster).values()];
    this.#isListedAlone = listed.length === 1 && ((hasOwnId && !options.join) || listed[0] === options.address);
  }

  /** Watches until `stopping` aborts, or until it finds that the cluster has excluded this process. */
  async run(stopping: AbortSignal, onExcluded: (reason: string) => void): Promise<void> {
    const limitMs = this.#limitMs;
    // Checks are counted, so that a process that was paused does not mistake the pause for an outage.
    let leaderlessMs = 0;
    let reportedRemedy: string | null = null;
    let changedMs = 0;
    const { id } = this.#node.status();
    for (;;) {
      await wait(CHECK_INTERVAL_MS, this.#clock, stopping);
      if (stopping.aborted) return;
      leaderlessMs = this.#node.hasLeader ? 0 : leaderlessMs + CHECK_INTERVAL_MS;
      if (leaderlessMs === 0 && reportedRemedy !== null) {
        this.#logger.log("info", "The cluster has a leader again.", { id });
        reportedRemedy = null;
      }
      if (leaderlessMs < limitMs) continue;

      const refusals = this.#refusals();
      const exclusion = this.#whyExcluded(id, refusals);
      if (exclusion !== null) return onExcluded(exclusion);

      if (this.#node.forming.isFounding && refusals.length === 0) continue; // the node reports for whom it waits
      const { cause, remedy } = OWN_OUTAGES[this.#node.forming.whyLeaderless] ??
        explainOutage(this.#node.status(), refusals, {
          isEphemeral: this.#isEphemeral,
          isListedAlone: this.#isListedAlone,
        });
      // The cause also changes while the cluster recovers, so a second one must last before it is reported.
      changedMs = remedy === reportedRemedy ? 0 : changedMs + CHECK_INTERVAL_MS;
      if (reportedRemedy !== null && changedMs < limitMs) continue;
      this.#logger.log("error", "This process has no leader and cannot serve.", { id, cause, remedy });
      reportedRemedy = remedy;
    }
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

const ALONE_REMEDY =
  "A shorter `cluster` removes no member. To run alone in development, use another data directory. " +
  "To keep the data after the others are gone for good, run `raftfold recover`.";

const PER_NODE_REMEDY =
  "With per-node certificates, start it with an unused `id` and `join`, and call `node.changeMembers` in a member.";

const REJOIN_REMEDY =
  `To rejoin, delete this process's data directory and start it while a majority of the others runs. ${PER_NODE_REMEDY}`;

const EXCLUSIONS: Readonly<Record<Exclusion, string>> = {
  Removed: "It was removed from the cluster.",
  Outdated: "Its peers refuse its version.",
  WrongData: "Its peers refuse it: its data directory was lost or is an old copy, or another process has its id.",
};

interface Outage {
  readonly cause: string;
  readonly remedy: string;
}

const REACH_REMEDY = "Check that the members reach this process's address, and run `raftfold status` on one of them.";

/** These name no members, because the ones that the process knows may have left long ago. */
const OWN_OUTAGES: Readonly<Partial<Record<WatchedNode["forming"]["whyLeaderless"], Outage>>> = {
  AwaitsLog: { cause: "Its cluster has admitted it, but it has not received the log yet.", remedy: REACH_REMEDY },
  LeaderElsewhere: { cause: "Its cluster has a leader, whose messages do not reach it.", remedy: REACH_REMEDY },
};

/** Why a process has no leader. */
function explainOutage(
  status: Status,
  refusals: readonly string[],
  { isEphemeral, isListedAlone }: { readonly isEphemeral: boolean; readonly isListedAlone: boolean },
): Outage {
  const { id, members } = status;
  // The addresses of ephemeral members pass to other processes, so refusals are normal among them.
  if (isEphemeral) return { cause: ephemeralCause(status), remedy: `${LOST_MAJORITY}.` };
  if (refusals.length > 0) {
    return {
      cause: `A handshake was refused: ${[...new Set(refusals)].join(" ")}`,
      remedy: "Check that all processes have the same `cluster` and certificates. If this process was added to " +
        "`cluster`, delete its data directory and start it while the original processes run. " +
        `${PER_NODE_REMEDY} If most processes have lost their data, ` +
        "restore a backup, or stop all of them and delete their data directories to start afresh.",
    };
  }
  const absent = members.filter((member) => member.id !== id && !member.connected);
  if (absent.length > 0) {
    const names = absent.map(({ address, id }) => `node ${id} at ${O.toUndefined(address)}`);
    return {
      cause: `It cannot connect to ${names.join(" or ")}.`,
      remedy: "Start a majority of the processes, and check the addresses in `cluster` and the firewall." +
        (isListedAlone ? ` ${ALONE_REMEDY}` : ""),
    };
  }
  if (!members.some((member) => member.id === id)) {
    return { cause: "It is not a member yet.", remedy: "Call `node.changeMembers` in a member to add it." };
  }
  return {
    cause: "It is connected to every member, but no election succeeds.",
    remedy: "Check that the others can reach this process's address, and that their disks and event loops keep up.",
  };
}

function ephemeralCause({ forming, id, members, removed = [] }: Status): string {
  if (forming?.state === "Rejoining" || removed.includes(id)) {
    return "It has left or was removed, and waits for a leader to admit it again.";
  }
  const silent = members.filter(({ connected }) => !connected).map((member) => member.id);
  return silent.length === 0
    ? "No leader has contacted it yet."
    : `Members that it cannot reach: ${silent.join(", ")}.`;
}
