// The shell of the confirmer (`core/confirm/confirmer.ts`): reports this node's results and its peers' ballots, stores the vote,
// opens the gate, and starts the repair of a wrong state. docs/maintainers/confirmation.md defines the terms.
import { sameIds } from "../../../../core/configuration.ts";
import * as confirmers from "../../../../core/confirm/confirmer.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import { StateCorruption } from "../../../machine/state_machine.ts";
import { RESULTS_ADVICE, RESULTS_RUNBOOK } from "../../findings/difference_advice.ts";
import type { AnyApplier } from "./apply.ts";
import { Ballots, type SentBallot } from "./ballots.ts";
import type { IntegrityAlarm } from "./difference_alarms.ts";
import {
  ask,
  decodeResults,
  decodeStatement,
  encodeResults,
  encodeStatement,
  MAX_ASKED_RESULTS,
  type PeerParts,
  type SentStatement,
} from "./integrity_requests.ts";
import type { ReplicaCheck } from "./replica_check.ts";
import type { HeldReplies } from "./reply_check.ts";
import type { ResultGate } from "./result_gate.ts";
import { encodeBallot, storedBallot } from "./stored_trail.ts";

export interface ResultCheckParts extends PeerParts {
  readonly applier: Pick<AnyApplier, "checkReplay" | "corruption" | "index" | "isRestoring" | "suspendIfCorrupt">;
  readonly check: Pick<ReplicaCheck, "awaitsPeers">;
  readonly gate: ResultGate;
  readonly heldReplies: () => HeldReplies;
  /** Starts replacing the state with that of one of `donors`. */
  readonly onOutvoted: (reason: string, donors: readonly NodeId[]) => void;
  /** Called when the gate has opened further. */
  readonly onConfirmed: () => void;
}

/** The entries among which two nodes have first changed other rows. */
interface Entries {
  readonly first: number;
  readonly last: number;
}

/** The third vote usually follows within a round trip. After this many election timeouts without it, requests are refused. */
const CONTEST_TIMEOUTS = 2;

const WRONG_RESULT = "This node has changed other rows than a majority of the voters, so it has no valid result.";

const CAUSE = "A release has changed what a deployed version does, or `apply` is not deterministic";

export class ResultCheck {
  readonly #parts: ResultCheckParts;
  readonly #ballots: Ballots;
  #confirmer: confirmers.Confirmer;
  /** The voters as of the last configuration change. */
  #voters: readonly NodeId[];
  /** The evidence of this process's last mistake. It is null until the entry is known. */
  #mistake: string | null = null;
  /** Set while a voter has another result that no majority has decided. */
  #contest: { readonly since: number; entries: Entries } | null = null;

  constructor(parts: ResultCheckParts) {
    const { applier, cluster: { local }, engine: { node }, gate, settings, storage } = parts;
    this.#parts = parts;
    this.#ballots = new Ballots(parts);
    this.#voters = node.configuration.voters;
    const stored = storedBallot(storage.found);
    const isWithdrawn = !settings.strictReplay;
    const { proof, vote } = isWithdrawn ? confirmers.NO_BALLOT : stored;
    // A power failure can lose the trail. The log is compacted only up to a confirmed entry, unless it begins with a copy.
    const compacted = node.log.snapshot.index === local.metadata.copiedAt ? 0 : node.log.snapshot.index;
    const confirmed = Math.max(compacted, Math.min(stored.confirmed, isWithdrawn ? applier.index : Infinity));
    this.#confirmer = confirmers.startConfirmer(node.id, { vote, confirmed, proof }, applier.index);
    gate.confirmed(vote.index === 0 ? confirmed : 0);
    if (vote.index === 0) return;
    const indexes = [Math.max(vote.index, applier.index)];
    applier.checkReplay({ indexes, check: () => Promise.resolve(this.applied()) });
  }

  get confirmer(): confirmers.Confirmer {
    return this.#confirmer;
  }

  get haltsDeploy(): boolean {
    return confirmers.haltsDeploy(this.#confirmer);
  }

  get hasGivenUp(): boolean {
    return confirmers.hasGivenUp(this.#confirmer);
  }

  /** Whether the node must refuse requests, because none of them could be answered. */
  get isDisputed(): boolean {
    const { clock, settings } = this.#parts;
    return this.#contest !== null && clock.now() - this.#contest.since >= CONTEST_TIMEOUTS * settings.electionMs;
  }

  /** Call when applying pauses. */
  applied(): void {
    const { applier, system } = this.#parts;
    if (applier.corruption !== null || applier.isRestoring) return;
    const { standing, vote } = this.#confirmer;
    if (standing === "Voting" && vote.index === system.results.index) return;
    this.#step({ type: "Applied", result: system.results.latest, view: this.#view });
  }

  hear(from: NodeId, ballot: SentBallot): void {
    const { cluster, network } = this.#parts;
    if (!cluster.isConfirmed(from) || cluster.isRefused(from)) return;
    this.#ballots.heard(from, ballot);
    this.#step({ type: "Heard", from, ballot, view: this.#view });
    network.timing.endTurn();
  }

  connected(peer: NodeId): void {
    const { clock, network, signal } = this.#parts;
    // The connection carries messages only once its handshake has returned.
    clock.soon(() => {
      if (signal.aborted) return;
      this.#ballots.connected(this.#confirmer, peer);
      network.timing.endTurn();
    });
  }

  reconfigured(): void {
    const { engine: { node: { configuration: { members, voters } } }, system } = this.#parts;
    const hasOtherVoters = !sameIds(voters, this.#voters);
    this.#voters = voters;
    this.#step({ type: "Reconfigured", index: system.results.index, members, hasOtherVoters, view: this.#view });
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    const { engine, gate, heldReplies, system } = this.#parts;
    gate.restored();
    heldReplies().failUnconfirmed("A snapshot has replaced this node's state before the result was confirmed.");
    this.#voters = engine.node.configuration.voters;
    this.#contest = null;
    this.#step({ type: "Restored", result: system.results.latest, view: this.#view });
  }

  /** The response to a peer that is about to be repaired. A state can also be suspended because of its digest or its pages. */
  statement(): Bytes {
    const { applier, engine: { node: { configuration: { members } } } } = this.#parts;
    const standing = applier.corruption === null ? this.#confirmer.standing : "Awaiting";
    return encodeStatement({ ...this.#confirmer, standing, members });
  }

  /** Asks every member, and resolves with the reason why the operator must not choose `donor`, or with null. */
  async whyNotDonor(donor: NodeId): Promise<string | null> {
    const { identity: { id }, system } = this.#parts;
    // Before the first result, a peer may still run a release that does not know the request.
    if (system.results.index === 0 && this.#confirmer.vote.index === 0) return null;
    const statementOf = async (member: NodeId): Promise<readonly [NodeId, SentStatement | null]> => {
      const response = await ask(this.#parts, member, { type: "Statement" });
      return [member, response && decodeStatement(response)];
    };
    const [, ofDonor] = await statementOf(donor);
    const others = ofDonor?.members.filter((member) => member !== id) ?? [];
    const statements = await Promise.all(others.map(statementOf));
    const objection = confirmers.objectionTo(this.#confirmer, donor, new Map(statements));
    return objection && `${describeObjection(objection, donor)} ${RESULTS_RUNBOOK}`;
  }

  /** Call when the operator has chosen the state of `donor`. */
  requested(donor: NodeId): void {
    this.#step({ type: "Requested", donor });
    this.#failCallers("The operator has replaced this node's state before the result was confirmed.");
  }

  mayCopyFrom(donor: NodeId): boolean {
    if (confirmers.mayCopyFrom(this.#confirmer, donor)) return true;
    this.#ballots.askAgain(donor);
    return false;
  }

  /** The response to a peer's request for the hashes after some entries. */
  respond({ first, last }: Entries): Bytes {
    return encodeResults(this.#hashesOf({ first, last }));
  }

  tick(): void {
    const { applier, engine, system } = this.#parts;
    const isAtRest = applier.corruption === null && !applier.isRestoring;
    if (isAtRest) this.#step({ type: "Applied", result: system.results.latest, view: this.#view });
    const { confirmed, vote } = this.#confirmer;
    this.#ballots.tick(this.#confirmer, confirmed < vote.index);
    this.#followContest(confirmers.contenders(this.#confirmer, engine.node.configuration.voters));
  }

  /** The alarm that applies now, or null. */
  alarm(): IntegrityAlarm | null {
    const { engine: { node: { configuration, id } } } = this.#parts;
    const fields = { check: "results" };
    const common = {
      problem: "replicasDiffer",
      node: id,
      code: "ResultsDiffer",
      advice: RESULTS_ADVICE,
      fields,
    } as const;
    if (this.#contest !== null && this.isDisputed) {
      const peers = nodeList(confirmers.contenders(this.#confirmer, configuration.voters));
      const what =
        `at ${describe(this.#contest.entries)}, it has changed other rows than ${peers}, and no majority has ` +
        `decided, so it refuses requests. ${CAUSE}`;
      return { ...common, what };
    }
    if (!this.haltsDeploy || this.#mistake === null) return null;
    const consequence = this.hasGivenUp
      ? "That has happened before, so it only keeps the log, and answers nothing"
      : "It gets the majority's rows, and fails /ready";
    return { ...common, what: `${this.#mistake}. ${CAUSE}. ${consequence} until it is restarted` };
  }

  /** While a snapshot is being loaded, the hashes may belong to either state, so no ballot is compared. */
  get #view(): confirmers.View {
    const { applier, check, engine: { node: { configuration } } } = this.#parts;
    return {
      applied: applier.isRestoring ? -1 : applier.index,
      voters: configuration.voters,
      outgoing: configuration.votersOutgoing,
      hashAt: this.#hashAt,
      isEdited: check.awaitsPeers,
    };
  }

  readonly #hashAt = (index: number): number | null => this.#parts.system.results.at(index);

  #step(event: confirmers.ConfirmerEvent): void {
    const { gate, heldReplies, onConfirmed, signal } = this.#parts;
    if (signal.aborted) return;
    const before = this.#confirmer;
    const [confirmer, actions] = confirmers.stepConfirmer(before, event);
    this.#confirmer = confirmer;
    for (const action of actions) {
      if (action.type === "Store") this.#store();
      else if (action.type === "Outvoted") void this.#outvoted(action.by, action.proof);
      else this.#unreproduced();
    }
    if (confirmer.standing !== "Voting") return;
    if (confirmer.vote !== before.vote) this.#ballots.voted(confirmer);
    else if (confirmer.proof !== before.proof) this.#ballots.confirmed(confirmer);
    if (confirmer.confirmed === before.confirmed && before.standing === "Voting" && event.type !== "Restored") return;
    gate.confirmed(confirmer.confirmed);
    heldReplies().releaseConfirmed();
    onConfirmed();
  }

  #store(): void {
    const { engine, storage } = this.#parts;
    if (this.#confirmer.vote.index > 0) storage.writeTrail?.(encodeBallot(this.#confirmer, engine.node.log));
  }

  async #outvoted(by: NodeId, proof: confirmers.Result): Promise<void> {
    const { engine: { node }, onOutvoted } = this.#parts;
    this.#mistake = null;
    const locating = this.#locate(by, { first: this.#confirmer.confirmed + 1, last: proof.index });
    this.#failCallers(WRONG_RESULT);
    onOutvoted(WRONG_RESULT, node.configuration.members.filter((id) => id !== node.id));
    this.#mistake = `at ${describe(await locating)}, it has changed other rows than a majority of the voters`;
  }

  #unreproduced(): void {
    const { abilities, applier, engine } = this.#parts;
    const { index } = this.#confirmer.vote;
    this.#mistake = `its replay up to entry ${index} has changed other rows than before its restart`;
    const reason = `The replay up to entry ${index} has changed other rows than before the restart.`;
    const error = new StateCorruption(reason);
    abilities.machine.managed?.rows?.abandon(error);
    this.#failCallers(reason);
    applier.suspendIfCorrupt(error);
    if (engine.node.configuration.members.length > 1) return;
    const message = `${reason} ${CAUSE}. Start the previous release. To accept the other rows instead, start once ` +
      `with \`strictReplay: false\`. ${RESULTS_RUNBOOK}`;
    engine.stop({ type: "StateMachineFailed", message });
  }

  #failCallers(message: string): void {
    this.#parts.gate.fail(message);
    this.#parts.heldReplies().failUnconfirmed(message);
  }

  #followContest(contenders: readonly NodeId[]): void {
    if (contenders.length === 0) this.#contest = null;
    if (contenders.length === 0 || this.#contest !== null) return;
    const [peer] = contenders;
    const { confirmed, peers } = this.#confirmer;
    const { agreed = confirmers.NO_RESULT, differsAt = 0 } = peers.get(peer) ?? {};
    const entries = { first: Math.max(confirmed, agreed.index) + 1, last: differsAt };
    const contest = { since: this.#parts.clock.now(), entries };
    this.#contest = contest;
    void this.#locate(peer, entries).then((found) => contest.entries = found);
  }

  /** Narrows the entries with the peer's hashes. It reads this node's own before it returns, because a repair replaces them. */
  async #locate(peer: NodeId, entries: Entries): Promise<Entries> {
    if (entries.first >= entries.last) return { first: entries.last, last: entries.last };
    const asked = { first: Math.max(entries.first, entries.last - MAX_ASKED_RESULTS + 1), last: entries.last };
    const own = this.#hashesOf(asked);
    const response = await ask(this.#parts, peer, { type: "Results", ...asked });
    const theirs = response === null ? [] : decodeResults(response);
    let { first } = entries;
    for (const [position, hash] of own.entries()) {
      const other = theirs.at(position) ?? null;
      if (hash === null || other === null) continue;
      if (hash !== other) return { first, last: asked.first + position };
      first = asked.first + position + 1;
    }
    return entries;
  }

  #hashesOf({ first, last }: Entries): readonly (number | null)[] {
    const length = Math.min(Math.min(last, this.#parts.applier.index) - first + 1, MAX_ASKED_RESULTS);
    return Array.from({ length }, (_, position) => this.#hashAt(first + position));
  }
}

function describeObjection(objection: confirmers.Objection, donor: NodeId): string {
  const { member } = objection;
  switch (objection.type) {
    case "Silent":
      return `Node ${member} does not answer, and may have served results that the repair would undo. Start it, or ` +
        "remove it if it is gone for good.";
    case "Unfit":
      return `Node ${member} has no valid state itself. Choose another donor.`;
    case "Undecided":
      return `Node ${member} is still catching up, and may decide which rows are right. Try again when it is done.`;
    case "Behind":
      return `Node ${member} has confirmed results that node ${donor} may lack, and clients may have seen them. ` +
        (objection.isFit
          ? `Repair the other nodes from node ${member} instead.`
          : `Restart node ${member} with the code that it had then, and repair the other nodes from it.`);
  }
}

function describe({ first, last }: Entries): string {
  return first === last ? `entry ${last}` : `one of the entries ${first} to ${last}`;
}
