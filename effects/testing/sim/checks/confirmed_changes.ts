// Checks that a membership change which has succeeded would survive the loss of the leader. A configuration takes effect
// when it is applied, so a majority of the new voters must have stored that the change is committed.
//
// A call may succeed without that, so a missing majority is excused in these cases, whether or not an injected fault
// caused them. Each excuse is counted and noted in the run's history.
// - The node that was asked has stopped or restarted during the call.
// - The call has reached its deadline.
// - The leader is lost: no node leads in the term of the change, or some node has a higher term.
//
// Two more cases pass without being counted. A change is not checked if no leader was seen to apply it. And a voter
// whose disk has had bits flipped counts as having stored the commit. The changes that a cluster makes by itself have
// no caller, and are not checked.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type ConfigurationIds, isJoint } from "../../../../core/configuration.ts";
import { isConfChange, type NodeId } from "../../../../core/entry.ts";
import type { Check, Stepped } from "../../../replay/checks/check.ts";
import type { MemberChanges } from "../../../runtime/node/contract/raft_node.ts";
import { commitOf, inspectDisk } from "../simulated_host/inspect.ts";
import type { FaultyWorld, SimulatedHost } from "../nemesis/faulty_world.ts";

export const CHANGE_SURVIVES = "A confirmed change survives the leader";

type CheckedWorld = Pick<FaultyWorld, "clock" | "fail" | "hosts" | "leader" | "tell">;

/** A change of the voters, as the leader of `term` has applied it. */
interface AppliedChange {
  readonly voters: readonly NodeId[];
  readonly index: number;
  readonly term: number;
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
    const isSame = !isJoint(before.configuration) && `${before.configuration.voters}` === `${configuration.voters}`;
    if (isSame || isJoint(configuration)) return;
    const entry = log.slice(log.first, commit).findLast(isConfChange);
    if (entry !== undefined) this.#applied.push({ voters: configuration.voters, index: entry.index, term });
  }

  /** Asks `host` for a change, and checks a success at the moment at which the caller learns of it. */
  async change(host: SimulatedHost, changes: MemberChanges, timeoutMs: number): Promise<void> {
    const [{ raft }, world] = [host, this.#world];
    if (raft === null) return;
    const [startedAt, termAtStart] = [world.clock.now(), world.leader?.node?.term ?? 0];
    let hasStopped = false;
    void raft.stopped.then(() => hasStopped = true);
    const outcome: Either<unknown, ConfigurationIds> = await raft.changeMembers(changes, { timeoutMs });
    if (E.isLeft(outcome)) return;
    const voters = outcome.right.voters.toSorted((a, b) => a - b);
    const change = this.#applied.findLast((one) => `${one.voters}` === `${voters}`);
    if (change === undefined) return; // the voters are the first ones, or their leader fell before it had applied them
    const term = Math.max(change.term, termAtStart);
    const excuse = hasStopped || host.raft !== raft
      ? "its node has stopped"
      : (world.clock.now() - startedAt) * host.rate >= timeoutMs - 1
      ? "its deadline has passed"
      : world.leader?.node?.term !== term || world.hosts.some(({ node }) => (node?.term ?? 0) > term)
      ? "its leader is lost"
      : null;
    const informed = await this.#informed(change);
    if (2 * informed.length > voters.length) {
      this.counted.verified++;
    } else if (excuse !== null) {
      this.counted.excused++;
      world.tell(`The change has succeeded without a confirmation, because ${excuse}.`);
    } else {
      const what = `only [${informed.join(", ")}] have stored that entry ${change.index} is committed`;
      world.fail(CHANGE_SURVIVES, `node ${host.id} confirmed the voters ${voters.join(", ")}, but ${what}`);
    }
  }

  /** The voters that would know of `change` after a power failure now. Injected corruption may have erased that. */
  async #informed({ index, voters }: AppliedChange): Promise<readonly NodeId[]> {
    const { clock, hosts } = this.#world;
    const answers = await Promise.all(voters.map(async (id) => {
      const { disk, diskFaults } = hosts[id - 1];
      const found = await inspectDisk(disk, clock);
      return diskFaults.has("flippedBits") || (E.isRight(found) && commitOf(found.right) >= index);
    }));
    return voters.filter((_, i) => answers[i]);
  }
}
