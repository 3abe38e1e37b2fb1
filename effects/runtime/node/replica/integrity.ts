// Reports a node's integrity problems, and decides which repair each one needs. See docs/reference/integrity.md.
//
// A replica is overwritten only with proof: its own checksums fail, or a majority of independent voters agree against
// it. Otherwise the nodes only report the difference, and the operator names the right replica with `repairFrom`.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import { writeEntries } from "../../wire/entry.ts";
import { encode } from "../../wire/writer.ts";
import type { IntegrityStatus } from "../contract/raft_node.ts";
import { ask, decodeRequest, peersOf, REPAIR_TERM } from "./integrity_requests.ts";
import { LogRepair } from "./log_repair.ts";
import { type Divergence, groupsOf, ReplicaCheck, type ReplicaCheckParts } from "./replica_check.ts";
import { StateRepair, type StateRepairParts } from "./state_repair.ts";

/** The code of each alarm in the log. */
export const INTEGRITY_PROBLEM = "IntegrityProblem";

/** A replica that diverges again this soon has a non-deterministic state machine, which a repair cannot fix. */
const REPAIR_COOLDOWN_MS = 60 * 60_000;

type IntegrityParts = ReplicaCheckParts & StateRepairParts & { readonly applier: { readonly awaitedIndex: number } };

export class Integrity {
  readonly check: ReplicaCheck;
  readonly repair: StateRepair;
  /** The most urgent problem at the last tick. */
  status: IntegrityStatus | undefined;
  readonly #parts: IntegrityParts;
  readonly #log: LogRepair;
  #divergedAt = -Infinity;
  /** The problems reported in this tick and in the previous one, so that each is logged only when it starts. */
  #alerts: { readonly current: string[]; readonly previous: readonly string[] } = { current: [], previous: [] };

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
    this.check = new ReplicaCheck(parts);
    this.repair = new StateRepair(parts);
    this.#log = new LogRepair(parts);
  }

  /** Returns the response to a peer's request, or null if it is not an integrity request. */
  respond(from: NodeId, payload: Bytes): Bytes | null {
    const request = decodeRequest(payload);
    if (request === null) return null;
    switch (request.type) {
      case "Digests":
        return this.check.report();
      case "Snapshot":
        return Uint8Array.of(this.repair.donate(from, request.index));
      case "Entries":
        return encode(this.#log.entriesFrom(request.first), writeEntries);
    }
  }

  /** Starts replacing the state on the operator's decision. Resolves with the reason if it cannot. */
  async repairFrom(donor: NodeId): Promise<string | null> {
    const { identity: { id }, logger } = this.#parts;
    if (!peersOf(this.#parts).includes(donor)) return `The donor must be a member other than node ${id}, got ${donor}.`;
    // A node that waits for a repair serves nothing, so it must not start one that cannot finish.
    if (await ask(this.#parts, donor, { type: "Digests" }) === null) return `Node ${donor} does not answer.`;
    const reason = `The operator has requested the state of node ${donor}.`;
    logger.log("warn", reason);
    this.repair.replace(reason, [donor]);
    this.status = { problem: "stateCorrupt", message: reason };
    return null;
  }

  /** Call when a snapshot has replaced the state. */
  restored(index: number, isRepair: boolean): void {
    this.check.restored();
    this.repair.restored();
    if (isRepair) this.#parts.logger.log("warn", "The state was repaired from a peer's snapshot", { index });
  }

  tick(): void {
    const { applier, engine: { node } } = this.#parts;
    this.#alerts = { current: [], previous: this.#alerts.current };
    this.status = undefined;
    this.check.tick();
    const { divergence } = this.check;
    if (divergence !== null) this.#diverged(divergence);
    // The leader's snapshot replaces an outdated state. A repair is needed only if the leader sends entries instead,
    // because it is new or because it believes that the snapshot was loaded.
    const reached = applier.isRestoring ? applier.index : applier.dequeued;
    const awaitsLeader = applier.awaitedIndex > 0 &&
      (node.commit < applier.awaitedIndex || node.log.snapshot.index > reached);
    if (applier.corruption !== null && !awaitsLeader) {
      this.#alert(
        "stateCorrupt",
        node.id,
        `its state needs repair from a peer. ${applier.corruption.replace(/\.$/, "")}`,
      );
      const outvoted = divergence !== null && divergence.majority.length > 0 ? divergence.differing : [];
      this.repair.tick(peersOf(this.#parts).filter((id) => !outvoted.includes(id)));
    }
    const { lost } = node.election;
    if (O.isNone(lost)) return;
    const what =
      `it lost log entries up to index ${lost.value.index} in a repair of its data, and waits for a member that has them`;
    const advice = 'Start every member. If none has them, read "When repair is impossible" in ' +
      "docs/reference/integrity.md before you restore a backup: the data may still be in this directory";
    this.#alert("logLost", node.id, `${what}. ${advice}`);
    this.#log.tick();
  }

  #alert(problem: IntegrityStatus["problem"], id: NodeId, what: string): void {
    const message = `Integrity problem on node ${id}: ${what}`;
    if (!this.#alerts.previous.includes(message)) this.#parts.logger.log("error", message, { code: INTEGRITY_PROBLEM });
    this.#alerts.current.push(message);
    this.#parts.journal.recordOngoing({ type: "Alert", peer: id, what });
    this.status = { problem, message: `${message}.` };
  }

  #diverged(divergence: Divergence): void {
    const { applier, clock, engine: { node }, logger, machine } = this.#parts;
    const { differing, digests, index, majority } = divergence;
    const problem = describeDivergence(divergence, machine.digest === undefined ? "reply" : "state");
    for (const id of differing) this.#alert("replicasDiffer", id, `at index ${index}, ${problem}`);
    const isOutvoted = machine.digest !== undefined && majority.length > 0 && differing.includes(node.id);
    if (!isOutvoted || applier.corruption !== null || clock.now() - this.#divergedAt < REPAIR_COOLDOWN_MS) return;
    this.#divergedAt = clock.now();
    logger.log("warn", "A majority of independent voters has outvoted this node's state", {
      index,
      digests: [...digests].map(([id, digest]) => `${id}=${digest}`).join(" "),
    });
    this.repair.replace(`At index ${index}, ${problem}.`, majority);
  }
}

export function isRepairSnapshot({ term }: InstallSnapshot): boolean {
  return term === REPAIR_TERM;
}

function describeDivergence({ copies, digests, majority }: Divergence, subject: "reply" | "state"): string {
  if (majority.length > 0) return `the ${subject} differs from that of nodes ${majority.join(", ")}`;
  const name = (id: NodeId): string => copies.includes(id) ? `${id} (a copy of another node)` : `${id}`;
  const sides = groupsOf(digests).map((group) =>
    `${group.length > 1 ? "nodes" : "node"} ${group.map(name).join(", ")}`
  );
  return `the ${subject} is not the same on ${sides.join(" as on ")}, and no majority of independent voters agrees. ` +
    "Nothing was overwritten. Check that apply is deterministic, decide which node is right, and on each wrong node run " +
    "`RAFT REPAIR <right id>` or call `repairFrom`";
}
