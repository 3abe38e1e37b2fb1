// Reports a node's integrity problems, and decides which repair each one needs. See docs/reference/integrity.md.
// The guard decides about states that differ. docs/maintainers/integrity.md defines the terms.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES, type NodeId } from "../../../../core/entry.ts";
import type { Divergence } from "../../../../core/marks/peers.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import { KEEP_STATE } from "../../../machine/marks/keep_state.ts";
import type { AnyApplier } from "./apply.ts";
import { wait } from "../../../base/clock/clock.ts";
import { writeEntries } from "../../../wire/entry.ts";
import { encode } from "../../../wire/writer.ts";
import type { IntegrityStatus } from "../contract/raft_node.ts";
import { describeDivergence } from "./describe_difference.ts";
import { ask, decodeRequest, peersOf, REPAIR_TERM } from "./integrity_requests.ts";
import { LogRepair } from "./log_repair.ts";
import { ReplicaCheck } from "./replica_check.ts";
import { ReplyCheck, type ReplyCheckParts } from "./reply_check.ts";
import { ResultCheck, type ResultCheckParts } from "./result_check.ts";
import { StateRepair, type StateRepairParts } from "./state_repair.ts";
import { type AlarmParts, DifferenceAlarms, type IntegrityAlarm, messageOf } from "./difference_alarms.ts";

/** The code of each alarm in the log. */
export const INTEGRITY_PROBLEM = "IntegrityProblem";

/** How long a requested repair waits for a donor that has not connected since this node's start. */
const CONNECT_MS = 3_000;

const DISPUTED = "This node serves no requests until it is repaired, because its state differs from that of its peers.";

/** The status between a wrong result and the tick that names its entry. */
const WRONG_RESULTS: IntegrityStatus = { problem: "replicasDiffer", message: "This node has computed a wrong result." };

type IntegrityParts =
  & AlarmParts
  & Omit<StateRepairParts, "mayCopyFrom">
  & Omit<ReplyCheckParts, "check">
  & Omit<ResultCheckParts, "check" | "onOutvoted">
  & {
    readonly applier: Pick<AnyApplier, "awaitedIndex" | "checkReplay" | "setDispute">;
  };

export class Integrity {
  readonly check: ReplicaCheck;
  readonly repair: StateRepair;
  /** Null for raftfold's own machines, whose rules never change, and without checks. */
  readonly replies: ReplyCheck | null;
  /** Null unless the machine hashes its rows. */
  readonly results: ResultCheck | null;
  readonly #parts: IntegrityParts;
  readonly #log: LogRepair;
  readonly #differences: DifferenceAlarms;
  #status: IntegrityStatus | undefined;
  /** The episodes reported in this tick and in the previous one, so that each is logged only when it starts. */
  #alerts: { readonly current: string[]; readonly previous: readonly string[] } = { current: [], previous: [] };

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
    this.repair = new StateRepair({ ...parts, mayCopyFrom: (donor) => this.mayCopyFrom(donor) });
    this.#log = new LogRepair(parts);
    const hasReplyCheck = parts.settings.integrityCheckMs > 0 && !parts.abilities.machine.hasFixedRules;
    this.check = new ReplicaCheck(parts, hasReplyCheck, ({ divergence, donors }) => {
      this.#repairOutvoted(donors, O.toNullable(divergence));
    });
    this.replies = hasReplyCheck ? new ReplyCheck({ ...parts, check: this.check }) : null;
    const onOutvoted = (reason: string, donors: readonly NodeId[]): void => {
      this.check.outvoted(donors);
      this.repair.replace(reason, donors);
    };
    const hashesRows = parts.abilities.machine.managed?.rows !== undefined;
    this.results = hashesRows ? new ResultCheck({ ...parts, check: this.check, onOutvoted }) : null;
    this.#differences = new DifferenceAlarms(parts, this.check, this.replies);
    if (parts.marks === null || parts.marks.donor === null) return;
    // The log is replayed first, so that the node knows the current members, and saves all of its own state.
    parts.applier.checkReplay({
      indexes: [parts.engine.node.commit],
      check: () => Promise.resolve(this.#copyIfChosen()),
    });
  }

  /** The most urgent problem at the last tick. */
  get status(): IntegrityStatus | undefined {
    const haltsDeploy = this.results?.haltsDeploy || this.results?.isDisputed;
    if (haltsDeploy) return { ...this.#status ?? WRONG_RESULTS, haltsDeploy: true };
    const message = this.#parts.marks?.error ?? null;
    return message === null ? this.#status : { problem: "replicasDiffer", message };
  }

  /** Whether a snapshot of `donor` may replace this node's state now. */
  mayCopyFrom(donor: NodeId): boolean {
    return this.results?.mayCopyFrom(donor) ?? true;
  }

  /** Returns the response to a peer's request, or null if it is not an integrity request. */
  respond(from: NodeId, payload: Bytes): Bytes | null {
    const request = decodeRequest(payload);
    if (request === null) return null;
    switch (request.type) {
      case "Digests":
        return this.check.report();
      case "Marks":
        return this.#parts.marks?.respond(from, request.report) ?? NO_BYTES;
      case "Snapshot":
        return Uint8Array.of(this.repair.donate(from, request.index));
      case "Results":
        return this.results?.respond(request) ?? NO_BYTES;
      case "Statement":
        return this.results?.statement() ?? NO_BYTES;
      case "Entries":
        return encode(this.#log.entriesFrom(request.first), writeEntries);
    }
  }

  /** Starts replacing the state on the operator's decision. Resolves with the reason if it cannot. */
  async repairFrom(donor: NodeId): Promise<string | null> {
    const { clock, engine, identity: { id }, logger, settings, signal } = this.#parts;
    if (donor === id || !engine.node.configuration.members.includes(donor)) {
      return `The donor must be a member other than node ${id}, got ${donor}.`;
    }
    // A program may call this right after its start, before the donor has connected.
    const deadline = clock.now() + CONNECT_MS;
    while (!peersOf(this.#parts).includes(donor)) {
      if (clock.now() >= deadline || signal.aborted) {
        return `Node ${donor} is not connected, or its release is too old.`;
      }
      await wait(settings.tickMs, clock, signal);
    }
    // A node that waits for a repair serves nothing, so it must not start one that cannot finish.
    if (await ask(this.#parts, donor, { type: "Digests" }) === null) return `Node ${donor} does not answer.`;
    const objection = await this.results?.whyNotDonor(donor) ?? null;
    if (objection !== null) return objection;
    const reason = `The operator has requested the state of node ${donor}.`;
    logger.log("warn", reason);
    this.repair.replace(reason, [donor]);
    this.results?.requested(donor);
    this.#status = { problem: "stateCorrupt", message: reason };
    return null;
  }

  /** Call when a snapshot has replaced the state. */
  restored(snapshot: Snapshot, isRepair: boolean): void {
    const { logger, marks, trail } = this.#parts;
    const donor = this.repair.restored(snapshot);
    trail.restart(snapshot.index);
    this.check.restored();
    this.replies?.restored(snapshot.index);
    this.results?.restored();
    marks?.restored(donor);
    if (isRepair) logger.log("warn", "The state was repaired from a peer's snapshot", { index: snapshot.index });
    this.#copyIfChosen(); // The leader's snapshot may have come before the donor's.
  }

  /** Advances the checks and the repairs, and raises the alarms that apply now. */
  tick(): void {
    const { abilities, applier, marks, settings } = this.#parts;
    this.#alerts = { current: [], previous: this.#alerts.current };
    this.#status = undefined;

    this.check.tick();
    this.#alertIfCheckFails();
    const { divergence } = this.check;
    this.results?.tick();
    const wrongResults = this.results?.alarm() ?? null;
    // Other rows also give other digests, which would only repeat the alarm with other advice.
    const difference = wrongResults === null ? this.#differences.current() : null;
    if (difference !== null) this.#raise(difference);
    if (marks === null) {
      const obeysDigests = settings.strictReplay || abilities.machine.hasFixedRules;
      const isDisputed = (obeysDigests && this.check.isDisputed) || this.results?.isDisputed;
      const refuses = applier.corruption === null ? isDisputed : this.results?.hasGivenUp;
      applier.setDispute(refuses ? DISPUTED : null);
    }
    this.replies?.tick();

    this.#repairState(divergence);
    this.#repairLog();
    if (wrongResults !== null) this.#raise(wrongResults);
  }

  #alertIfCheckFails(): void {
    const { failure } = this.check;
    if (failure === null || this.#parts.applier.corruption !== null) return;
    const reason = failure.replace(/\.$/, "");
    const what = `its digest keeps failing, so nothing compares its state with that of its peers. ${reason}`;
    this.#raise({ problem: "checkFails", node: this.#parts.identity.id, what, episode: "CheckFails" });
  }

  #repairState(divergence: Divergence | null): void {
    const { applier: { corruption }, identity: { id } } = this.#parts;
    if (corruption === null || this.#awaitsLeaderSnapshot || this.results?.hasGivenUp) return;
    this.#alert("stateCorrupt", id, `its state needs repair from a peer. ${corruption.replace(/\.$/, "")}`);
    const outvoted = divergence !== null && divergence.majority.length > 0 ? divergence.differing : [];
    this.repair.tick(peersOf(this.#parts).filter((peer) => !outvoted.includes(peer)));
  }

  /**
   * The leader's snapshot replaces an outdated state. A repair is needed only if the leader sends entries instead, because it
   * is new or because it believes that the snapshot was loaded.
   */
  get #awaitsLeaderSnapshot(): boolean {
    const { applier, engine: { node } } = this.#parts;
    const reached = applier.isRestoring ? applier.index : applier.dequeued;
    return applier.awaitedIndex > 0 && (node.commit < applier.awaitedIndex || node.log.snapshot.index > reached);
  }

  #repairLog(): void {
    const { election: { lost }, id } = this.#parts.engine.node;
    if (O.isNone(lost)) return;
    const what =
      `it lost log entries up to index ${lost.value.index} in a repair of its data, and waits for a member that has them`;
    const advice = 'Start every member. If none has them, read "A node cannot repair itself" in ' +
      "docs/guides/troubleshooting.md before you restore a backup: the data may still be in this directory";
    this.#alert("logLost", id, `${what}. ${advice}`);
    this.#log.tick();
  }

  /** Starts copying the state that the operator has chosen, if there is one. */
  #copyIfChosen(): void {
    const { engine, logger, marks } = this.#parts;
    const donor = marks?.donor ?? null;
    if (donor === null) return;
    const reason = `${KEEP_STATE} asks for the state of node ${donor}`;
    if (!engine.node.configuration.members.includes(donor)) {
      const message = `${reason}, which is not a member. Correct or remove the variable.`;
      return engine.stop({ type: "StateMachineFailed", message });
    }
    logger.log("warn", reason);
    this.repair.replace(`${reason}.`, [donor]);
  }

  #alert(problem: IntegrityStatus["problem"], node: NodeId, what: string): void {
    this.#raise({ problem, node, what });
  }

  #raise(alarm: IntegrityAlarm): void {
    const { journal, logger } = this.#parts;
    const message = messageOf(alarm);
    const { code, episode = message, fields, node, problem, what } = alarm;
    const isNew = !this.#alerts.previous.includes(episode) && !this.#alerts.current.includes(episode);
    if (isNew) logger.log("error", message, { code: INTEGRITY_PROBLEM, problem, ...fields });
    this.#alerts.current.push(episode);
    journal.recordOngoing({ type: "Alert", peer: node, what, ...code && { code } });
    this.#status = { problem, message: `${message}.` };
  }

  #repairOutvoted(donors: readonly NodeId[], divergence: Divergence | null): void {
    if (divergence === null) {
      return this.repair.replace(`Before its restart, ${nodeList(donors)} outvoted this node's state.`, donors);
    }
    const { digests, index } = divergence;
    this.#parts.logger.log("warn", "A majority of independent voters has outvoted this node's state", {
      index,
      digests: [...digests].map(([id, digest]) => `${id}=${digest}`).join(" "),
    });
    this.repair.replace(`At index ${index}, ${describeDivergence(divergence)}.`, donors);
  }
}

export function isRepairSnapshot({ term }: InstallSnapshot): boolean {
  return term === REPAIR_TERM;
}
