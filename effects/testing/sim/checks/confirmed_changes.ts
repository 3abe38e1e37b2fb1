// Checks that a membership change which has succeeded would survive the loss of the leader. A configuration takes effect
// when it is applied, so a majority of the new voters must have stored that the change is committed.
//
// A change that removes nobody may succeed without that, so a missing majority is excused and counted in these cases:
// - The node that was asked has stopped, restarted or begun to close during the call.
// - The call has reached its deadline.
// - The leader is lost: no node leads in the term of the change, some node has a higher term, or no leader has applied
//   the change.
//
// Any change is excused if injected corruption may have erased the commit from enough disks.
//
// With `STRICT_CHANGES`, an excuse counts only once the simulator has injected a fault. A user's workload can cause the
// same without one. The changes that a cluster makes by itself have no caller, and are not checked.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { isJoint } from "../../../../core/configuration.ts";
import { isConfChange, type NodeId } from "../../../../core/entry.ts";
import type { Check, Stepped } from "../../../checks/invariants/mod.ts";
import type { MemberChanges, ProposeError } from "../../../runtime/node/contract/raft_node.ts";
import { commitOf, inspectDisk } from "../simulated_host/inspect.ts";
import type { FaultyWorld, SimulatedHost } from "../nemesis/faulty_world.ts";
import { STRICT_CHANGES } from "../plan/plan.ts";

export const CHANGE_SURVIVES = "A confirmed change survives the leader";

interface CheckedWorld extends Pick<FaultyWorld, "clock" | "fail" | "hosts" | "leader" | "plan" | "tell"> {
  /** Whether any fault other than a membership change has been injected so far. */
  readonly hasHadFaults: boolean;
}

/** A change of the voters, as the leader of `term` has applied it. */
interface AppliedChange {
  readonly voters: readonly NodeId[];
  readonly index: number;
  readonly term: number;
}

/** A call of `changeMembers` that has succeeded. */
interface Success {
  readonly host: SimulatedHost;
  /** The voters that the call has returned, in ascending order. */
  readonly voters: readonly NodeId[];
  readonly mayExcuse: boolean;
}

export class ConfirmedChanges implements Check {
  readonly name: string = CHANGE_SURVIVES;
  readonly counted = { excused: 0, verified: 0 };
  readonly #world: CheckedWorld;
  readonly #applied: AppliedChange[] = [];

  constructor(world: CheckedWorld) {
    this.#world = world;
  }

  stepped({ after, before, message }: Stepped): void {
    if (message.type !== "ApplyConfChange" || before.role !== "leader") return;
    const { commit, configuration, log, term } = after;
    const isSame = !isJoint(before.configuration) && areSameVoters(before.configuration.voters, configuration.voters);
    if (isSame || isJoint(configuration)) return;
    const entry = log.slice(log.first, commit).findLast(isConfChange);
    if (entry !== undefined) this.#applied.push({ voters: configuration.voters, index: entry.index, term });
  }

  /** Asks `host` for a change, and checks a success at the moment at which the caller learns of it. */
  async change(
    host: SimulatedHost,
    changes: MemberChanges,
    timeoutMs: number,
    report?: (outcome: Either<ProposeError, unknown>) => void,
  ): Promise<void> {
    const { raft } = host;
    const world = this.#world;
    if (raft === null) return;
    const startedAt = world.clock.now();
    const termAtStart = world.leader?.node?.term ?? 0;
    let hasStopped = false;
    void raft.stopped.then(() => hasStopped = true);
    const outcome = await raft.changeMembers(changes, { timeoutMs });
    report?.(outcome);
    if (E.isLeft(outcome)) return;
    const voters = outcome.right.voters.toSorted((a, b) => a - b);
    const change = this.#applied.findLast((applied) => areSameVoters(applied.voters, voters));
    const mayExcuse = world.hasHadFaults || !(STRICT_CHANGES in world.plan);
    if (change === undefined) return this.#checkUnapplied({ host, voters, mayExcuse });

    // The excuse describes this moment, so it is chosen before the disks are read.
    const excuse = this.#excuseFor({
      hasStopped: hasStopped || host.isClosing || host.raft !== raft,
      // The host's clock runs at its own rate, and one millisecond is allowed for rounding.
      isPastDeadline: (world.clock.now() - startedAt) * host.rate >= timeoutMs - 1,
      term: Math.max(change.term, termAtStart),
    });
    const informed = await this.#informedVoters(change);
    const removesNobody = (changes.remove ?? []).length === 0;
    this.#checkMajority({ host, voters, mayExcuse: mayExcuse && removesNobody }, change, informed, excuse);
  }

  /** The first voters need no change. Any others must have been applied by some leader. */
  #checkUnapplied(success: Success): void {
    const { mayExcuse, voters } = success;
    const { nodes } = this.#world.plan;
    const areFirstVoters = voters.length === nodes && voters.at(-1) === nodes;
    if (areFirstVoters) return;
    if (mayExcuse) this.counted.excused++;
    else this.#fail(success, "no leader has applied that change");
  }

  #checkMajority(success: Success, { index }: AppliedChange, informed: readonly NodeId[], excuse: string | null): void {
    const { mayExcuse, voters } = success;
    const world = this.#world;
    const corrupt = voters.filter((id) => !informed.includes(id) && world.hosts[id - 1].diskFaults.has("flippedBits"));
    const isMajority = (count: number): boolean => 2 * count > voters.length;
    if (isMajority(informed.length)) {
      this.counted.verified++;
    } else if (isMajority(informed.length + corrupt.length)) {
      this.counted.excused++;
    } else if (excuse !== null && mayExcuse) {
      this.counted.excused++;
      world.tell(`The change has succeeded without a confirmation, because ${excuse}.`);
    } else {
      this.#fail(success, `only [${informed.join(", ")}] have stored that entry ${index} is committed`);
    }
  }

  #fail({ host, voters }: Success, what: string): void {
    this.#world.fail(CHANGE_SURVIVES, `node ${host.id} confirmed the voters ${voters.join(", ")}, but ${what}`);
  }

  #excuseFor(
    { hasStopped, isPastDeadline, term }: {
      readonly hasStopped: boolean;
      readonly isPastDeadline: boolean;
      readonly term: number;
    },
  ): string | null {
    if (hasStopped) return "its node has stopped";
    if (isPastDeadline) return "its deadline has passed";
    return this.#hasLostLeaderOf(term) ? "its leader is lost" : null;
  }

  #hasLostLeaderOf(term: number): boolean {
    const { hosts, leader } = this.#world;
    return leader?.node?.term !== term || hosts.some(({ node }) => (node?.term ?? 0) > term);
  }

  /** The voters that would know of `change` after a power failure now. */
  async #informedVoters({ index, voters }: AppliedChange): Promise<readonly NodeId[]> {
    const { clock, hosts } = this.#world;
    const answers = await Promise.all(voters.map(async (id) => {
      const found = await inspectDisk(hosts[id - 1].disk, clock);
      return E.isRight(found) && commitOf(found.right) >= index;
    }));
    return voters.filter((_, i) => answers[i]);
  }
}

/** Both lists must be sorted. */
function areSameVoters(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.join() === b.join();
}
