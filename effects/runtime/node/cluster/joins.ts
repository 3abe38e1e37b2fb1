/**
 * Answers discovery probes in a running node. On the leader, it also adds the nodes that ask to join.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Logger } from "../../logging/logger.ts";
import type { Address, Identity } from "../../storage/storage.ts";
import type { Engine } from "../engine.ts";
import type { SystemState } from "../machine/system_state.ts";
import type { Membership } from "../members/membership.ts";
import type { PeerNetwork } from "../peer_network.ts";
import type { ClusterGuard } from "./cluster_guard.ts";
import { planJoin, PROBE_ANSWER, PROBE_REQUEST, type ProbeRequest } from "./discovery_plan.ts";
import { parseJson } from "./record_codec.ts";
import { RECORD_VERSION } from "./version.ts";

/** Dependencies of {@linkcode Joins}. */
export interface JoinsParts {
  readonly engine: Engine;
  readonly identity: Identity;
  readonly system: SystemState;
  readonly cluster: ClusterGuard;
  readonly network: Pick<PeerNetwork, "transport">;
  readonly membership: Pick<Membership<unknown>, "addDiscovered" | "change">;
  readonly settings: {
    readonly acceptJoins: boolean;
    readonly clock: Clock;
    readonly electionMs: number;
    readonly logger: Logger;
  };
}

/** Handles one join step at a time. Joining nodes keep probing, so failed steps need no retry here. */
export class Joins {
  readonly #parts: JoinsParts;
  #isBusy = false;

  constructor(parts: JoinsParts) {
    this.#parts = parts;
  }

  /** Returns the encoded answer to a probe. */
  probed(payload: string): string {
    const { cluster, engine: { node }, identity, settings, system } = this.#parts;
    const request = parseJson(PROBE_REQUEST, payload);
    const known = [...cluster.local.metadata.peers].find(([, peer]) => peer.incarnation === request?.incarnation);
    if (request && !known && settings.acceptJoins && node.role === "leader" && !this.#isBusy) {
      this.#isBusy = true;
      void this.#join(request).finally(() => this.#isBusy = false);
    }
    const founders = [...cluster.local.metadata.peers].filter(([id]) => identity.members.has(id));
    return JSON.stringify(PROBE_ANSWER.encode({
      incarnation: identity.incarnation,
      founders: identity.members,
      hasId: true,
      sawCluster: true,
      assignedId: known?.[0] ?? null,
      incarnations: new Map(founders.map(([id, { incarnation }]) => [id, incarnation])),
      leader: O.isSome(node.lead) ? system.addresses.get(node.lead.value) ?? null : null,
    }));
  }

  async #join(request: ProbeRequest): Promise<void> {
    const { cluster, engine, identity, membership, network, settings: { clock, electionMs, logger }, system } =
      this.#parts;
    const { address, incarnation } = request;
    if (address === null || system.cluster.version < RECORD_VERSION) return;
    // Probing back rejects a wrongly advertised address, and finds the member to replace under any of its names.
    const addresses: Address[] = [];
    await Promise.all([...new Set([address, ...system.addresses.values()])].map(async (candidate) => {
      const answer = await network.transport?.probe?.(candidate, "") ?? E.left("unsupported");
      if (E.isRight(answer) && parseJson(PROBE_ANSWER, answer.right)?.incarnation === incarnation) {
        addresses.push(candidate);
      }
    }));
    if (!addresses.includes(address)) return;
    // An unapplied change may already have taken the next id.
    const { node } = engine;
    if (node.role !== "leader" || node.own.pendingConfIndex > node.applied) return;
    const isLive = (id: NodeId): boolean => id === node.id || clock.now() - cluster.heardAt(id) < electionMs;
    const step = planJoin(system.cluster, identity.members.keys(), { addresses, incarnation }, isLive);
    if (step?.type === "Remove" && E.isRight(await membership.change({ remove: [step.id] }, {}))) {
      logger.log("warn", "Removed a member that returned with an empty data directory.", { id: step.id, address });
    } else if (step?.type === "Add" && E.isRight(await membership.addDiscovered(step.id, address, incarnation))) {
      logger.log("info", "Added a discovered node as a learner.", { id: step.id, address });
    }
  }
}
