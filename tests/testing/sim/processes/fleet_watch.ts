// Looks into the nodes of a fleet, to check them. Nothing that it sees excuses a run.
import * as E from "fp-ts/lib/Either.js";
import { isCaughtUp } from "../../../../effects/runtime/http/readiness.ts";
import type { NodeCall, NodeService } from "../../../../effects/runtime/monitor/service.ts";
import { getReady } from "../../../../effects/runtime/monitor/status.ts";
import type { Status } from "../../../../effects/runtime/node/contract/raft_node.ts";
import type { Deployment } from "../../../../effects/testing/sim/deployment/deployment.ts";
import type { Pod } from "../../../../effects/testing/sim/deployment/pod.ts";
import type { World } from "../../../../effects/testing/sim/deployment/world.ts";
import { describePods } from "./incidents.ts";

/** The bound of the availability promise in docs/reference/leadership.md. */
const MAX_OUTAGE_MS = 10_000;

export class FleetWatch {
  readonly #world: World;
  readonly #deployment: Deployment;
  /** The data directory that each id has had. */
  readonly #owners = new Map<number, string | null>();
  /** When each service last worked, or did not have to. */
  readonly #servedAt = new Map<string, number>();
  #latest: Status | undefined;

  constructor(world: World, deployment: Deployment) {
    this.#world = world;
    this.#deployment = deployment;
  }

  /** The status of the node that has applied the most, even if it has stopped since the previous call. */
  latest(): Status | undefined {
    this.check();
    for (const status of this.#statuses()) if (status.applied >= (this.#latest?.applied ?? 0)) this.#latest = status;
    return this.#latest;
  }

  /** Checks what must always hold. */
  check(): void {
    this.#deployment.check();
    for (const { incarnation, member, name, node } of this.#deployment.pods) {
      if (node === null || member?.clusterId !== this.#deployment.original) continue;
      if ((this.#owners.get(member.id) ?? incarnation) !== incarnation) {
        this.#world.fail("No id is reused", `${name} has the id ${member.id}`);
      }
      this.#owners.set(member.id, incarnation);
    }
  }

  /** Asks the handler of `/ready`. */
  async isReady(pod: Pod): Promise<boolean> {
    const { name, node } = pod;
    if (node === null) return false;
    const service: Partial<NodeService> = { node, stopped: () => undefined, isCaughtUp: () => isCaughtUp(node, 800) };
    // A pod that is killed meanwhile never answers.
    const timeout = this.#world.sleep(1_000).then(() => false);
    const isReady = await Promise.race([getReady({ service } as NodeCall)().then(E.isRight), timeout]);
    if (!isReady || pod.node !== node) return false;
    if (!node.status().configuration.voters.includes(node.id)) this.fail("Only a voter is ready", name);
    return true;
  }

  /** Fails if `isServed` has been false for longer than the bound, counted from `dueAt` at the earliest. */
  demand(check: string, isServed: boolean, dueAt: number): void {
    const now = this.#world.clock.now();
    if (isServed) this.#servedAt.set(check, now);
    const outageMs = now - Math.max(dueAt, this.#servedAt.get(check) ?? 0);
    if (outageMs > MAX_OUTAGE_MS) this.fail(check, `not for ${Math.round(outageMs)} ms`);
  }

  checkHasLeft({ member, name }: Pod): void {
    const statuses = this.#statuses();
    const applied = Math.max(...statuses.map((status) => status.applied));
    // A node reports an index as applied just before the configuration at that index.
    const informed = statuses.filter((status) => status.applied >= applied);
    if (member && informed.every(({ configuration }) => configuration.voters.includes(member.id))) {
      this.fail("A process that closes leaves", `${name} is still voter ${member.id}`);
    }
  }

  fail(check: string, sentence: string): void {
    this.#world.fail(check, `${sentence}; ${describePods(this.#deployment.pods)}`);
  }

  #statuses(): readonly Status[] {
    const { original, pods } = this.#deployment;
    return pods.flatMap(({ member, node }) => node !== null && member?.clusterId === original ? node.status() : []);
  }
}
