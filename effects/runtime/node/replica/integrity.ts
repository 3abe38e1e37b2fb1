// Finds and repairs corrupt or diverged data in a running node. See docs/guides/integrity.md.
//
// A replica is overwritten only with proof: its own checksums fail, or a majority of independent voters agree against
// it. Otherwise the nodes only report the difference, and the operator names the right replica with `repairFrom`.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, Entry, EntryId, NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { reasonOf } from "../../problem.ts";
import { readEntries, readEntryId, writeEntries, writeEntryId } from "../../wire/entry.ts";
import { decode } from "../../wire/reader.ts";
import { encode } from "../../wire/writer.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import type { Applier } from "./apply.ts";
import type { ApplyBatch } from "./apply_batch.ts";
import { SUPPORTED_VERSION, supports, TIE_BREAKER_APP_VERSION } from "../state/cluster_record.ts";
import { replyDigest } from "./digest.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { IntegrityStatus } from "../contract/raft_node.ts";
import type { MachineSnapshots } from "./snapshots.ts";
import { StateCorruption, type StateMachine } from "../contract/state_machine.ts";

/** A replica that diverges again this soon has a non-deterministic state machine, which a repair cannot fix. */
const REPAIR_COOLDOWN_MS = 60 * 60_000;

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
    // The leader's snapshot replaces a deleted state. Only if a new leader sends the entries instead is a repair needed.
    const awaitsLeader = applier.discardedFor > 0 &&
      (node.commit < applier.discardedFor || node.log.snapshot.index > applier.index);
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
      `it lost log entries up to index ${lost.value.index} to corruption and waits for a member that has them`;
    this.#alert("logLost", node.id, `${what}. Start every member. If none has them, restore a backup`);
    this.#log.tick();
  }

  #alert(problem: IntegrityStatus["problem"], id: NodeId, what: string): void {
    const message = `Integrity problem on node ${id}: ${what}`;
    if (!this.#alerts.previous.includes(message)) this.#parts.logger.log("error", message);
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

interface IntegrityParts extends NodeContext {
  readonly machine: Pick<StateMachine<never, never>, "digest">;
  readonly applier: Pick<
    Applier<never, never, never, never>,
    "corruption" | "dequeued" | "discardedFor" | "index" | "isRestoring" | "repair" | "suspendIfCorrupt" | "whenAtRest"
  >;
  readonly snapshots: Pick<
    MachineSnapshots<never, never, never, never>,
    "failed" | "fileWith" | "isMaking" | "keepState" | "scrub"
  >;
  readonly cluster: ClusterGuard;
  readonly network: PeerNetwork;
}

/** The other members that understand integrity requests. */
function peersOf({ cluster, engine: { node } }: IntegrityParts): readonly NodeId[] {
  return node.configuration.members.filter((id) =>
    id !== node.id && supports(cluster.versionOf(id), "integrityChecks")
  );
}

const TIMEOUT_MS = 3000;

/** Sends a request to a peer. Resolves with null if there is no response in time. */
async function ask(
  { clock, network }: IntegrityParts,
  peer: NodeId,
  request: IntegrityRequest,
): Promise<Bytes | null> {
  const timeout = new AbortController();
  const cancel = clock.after(TIMEOUT_MS, () => timeout.abort());
  const response = await network.transport?.request(peer, encodeRequest(request), timeout.signal);
  cancel();
  return O.toNullable(response ?? O.none);
}

// ---- Comparing replicas ----
// Periodically verifies this replica's stored state and compares its digests with those of its peers.
//
// A state that came from a peer's snapshot shares that peer's faults, so it is not a second witness. It counts again once
// it has matched every voter: any later difference has arisen after the copy.

const MAX_DIGESTS = 32;
const MAX_REPLY_SAMPLES_PER_SECOND = 4;

/** Comparing is cheap, so it runs several times per check period to pick up the peers' results promptly. */
const POLLS_PER_PERIOD = 12;

export class ReplicaCheck {
  /** The result of the last comparison. */
  divergence: Divergence | null = null;
  readonly #parts: IntegrityParts;
  /** Replaced on restore, which lets work in flight detect that its result is obsolete. */
  #digests = new Map<number, string>();
  #periodMs: number;
  #checkedAt = -Infinity;
  #isChecking = false;
  #poll: { readonly at: number; readonly index: number };
  #sampling = { second: 0, count: 0 };

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
    this.#periodMs = parts.settings.integrityCheckMs;
    this.#poll = { at: parts.clock.now(), index: parts.applier.index };
  }

  /** Only nodes that run the same software versions compare digests. A tie-breaker follows its cluster's. */
  get #scheme(): string {
    const { cluster, machine, settings } = this.#parts;
    const { appVersion } = settings.appVersion === TIE_BREAKER_APP_VERSION ? cluster.local.metadata : settings;
    return `${machine.digest === undefined ? "replies" : "state"} ${SUPPORTED_VERSION}/${appVersion}`;
  }

  /** The response to a peer's `Digests` request. */
  report(): Bytes {
    return encodeDigests(this.#scheme, { digests: this.#digests, isCopy: this.#copiedAt > 0 });
  }

  /** Call before a peer's snapshot can replace the state. Resolves when a restart can no longer hide the copy. */
  async copying(index: number): Promise<void> {
    const { cluster: { local }, signal, storage } = this.#parts;
    local.save({ ...local.metadata, copiedAt: Math.max(index, this.#copiedAt) });
    this.#digests = new Map();
    if (!signal.aborted) await storage.sync();
  }

  /** See `NodeMetadata.copiedAt`. Without a record, the state may be a copy. */
  get #copiedAt(): number {
    return this.#parts.cluster.local.metadata.copiedAt ?? 1;
  }

  timeAdvancing(from: number, to: number): void {
    // Replaying a long log crosses many periods at once, so the local clock limits the rate too.
    if (from > 0 && this.#isDue(1 / 4) && crossesPeriod(from, to, this.#periodMs)) void this.#check();
  }

  /** Samples only a batch's last reply: an earlier one may refer to state that later commands have changed. */
  batchApplied(batch: Pick<ApplyBatch<never, never>, "time" | "lastReply">): void {
    if (this.#parts.machine.digest !== undefined || this.#periodMs === 0) return;
    const second = Math.floor(batch.time / 1000);
    if (second !== this.#sampling.second) this.#sampling = { second, count: 0 };
    const reply = this.#sampling.count < MAX_REPLY_SAMPLES_PER_SECOND ? batch.lastReply() : null;
    if (reply === null) return;
    this.#sampling.count++;
    this.#record(reply.index, replyDigest(reply.bytes));
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    this.#digests = new Map();
    this.divergence = null;
  }

  tick(): void {
    const { applier, clock, settings: { integrityCheckMs: checkMs } } = this.#parts;
    if (checkMs === 0 || clock.now() - this.#poll.at < checkMs / POLLS_PER_PERIOD) return;
    const isIdle = applier.index === this.#poll.index && applier.index === applier.dequeued;
    this.#poll = { at: clock.now(), index: applier.index };
    // Log time does not advance in an idle cluster, but then all replicas are at the same index anyway.
    if (isIdle && this.#isDue(1)) applier.whenAtRest(() => void (this.#isDue(1) && this.#check()));
    if (this.#digests.size > 0) void this.#compare();
  }

  #isDue(periods: number): boolean {
    const { applier, clock, signal } = this.#parts;
    if (this.#periodMs === 0 || this.#isChecking || applier.corruption !== null || signal.aborted) return false;
    return clock.now() - this.#checkedAt >= periods * this.#periodMs;
  }

  /** Must be called between batches. */
  async #check(): Promise<void> {
    const { applier, clock, logger, machine, settings: { integrityCheckMs: checkMs }, signal, snapshots, system } =
      this.#parts;
    const [digests, index] = [this.#digests, applier.index];
    const wasComparable = supports(system.cluster.version, "integrityChecks");
    this.#isChecking = true;
    this.#checkedAt = clock.now();
    try {
      const digest = await machine.digest?.();
      if (digest !== undefined && wasComparable && digests === this.#digests) this.#record(index, String(digest));
    } catch (error) {
      if (digests === this.#digests && !signal.aborted && !applier.suspendIfCorrupt(error)) {
        logger.log("warn", "The state machine's digest failed", { error: reasonOf(error) });
      }
    }
    await snapshots.scrub().catch((error) => snapshots.failed(error));
    this.#periodMs = checkPeriodMs(checkMs, clock.now() - this.#checkedAt);
    this.#isChecking = false;
  }

  #record(index: number, digest: string): void {
    this.#digests.set(index, digest);
    if (this.#digests.size > MAX_DIGESTS) this.#digests.delete(Math.min(...this.#digests.keys()));
  }

  async #compare(): Promise<void> {
    const { applier, cluster: { local }, engine, machine } = this.#parts;
    const own = this.#digests;
    const reports = new Map<NodeId, Report>([[engine.node.id, { digests: own, isCopy: this.#copiedAt > 0 }]]);
    await Promise.all(
      peersOf(this.#parts).map(async (peer) => {
        const response = await ask(this.#parts, peer, { type: "Digests" });
        const report = response === null ? null : decodeDigests(this.#scheme, response);
        if (report !== null) reports.set(peer, report);
      }),
    );
    if (own !== this.#digests || this.#parts.signal.aborted) return;
    const { voters, votersOutgoing } = engine.node.configuration;
    const agreedAt = lastAgreement(reports, [engine.node.id, ...voters, ...votersOutgoing]);
    if (this.#copiedAt > 0 && agreedAt >= this.#copiedAt && applier.corruption === null && !applier.isRestoring) {
      for (const index of own.keys()) if (index < agreedAt) own.delete(index);
      local.save({ ...local.metadata, copiedAt: 0 });
    }
    // Equal states settle earlier differences. Equal replies do not.
    const found = findDivergence(reports, voters, machine.digest === undefined ? -1 : agreedAt);
    // Keep the first index while the same nodes differ, so that the alert stays one ongoing problem.
    const sidesOf = (divergence: Divergence | null) => `${divergence?.differing}/${divergence?.majority}`;
    if (sidesOf(found) !== sidesOf(this.divergence)) this.divergence = found;
  }
}

/** What a node tells its peers about its replica. */
export interface Report {
  /** The recent digests by log index. */
  readonly digests: ReadonlyMap<number, string>;
  /** Whether the state came from a peer and has not matched every voter since. */
  readonly isCopy: boolean;
}

export interface Divergence {
  readonly index: number;
  /** The digest of each node that has one at `index`. */
  readonly digests: ReadonlyMap<NodeId, string>;
  /** The nodes that agree and include a majority of the voters, not counting copies. Empty if there is no such group. */
  readonly majority: readonly NodeId[];
  /** All other nodes that have a digest at `index`. */
  readonly differing: readonly NodeId[];
  readonly copies: readonly NodeId[];
}

/** Checks may take at most this share of the time. */
const MAX_DUTY = 0.01;

/**
 * Stretches the check period for a large state. It is a power-of-two multiple of `baseMs`, so that nodes with different
 * periods still check at common log times.
 */
export function checkPeriodMs(baseMs: number, lastDurationMs: number): number {
  return baseMs * 2 ** Math.max(0, Math.ceil(Math.log2(lastDurationMs / MAX_DUTY / baseMs)));
}

/** Whether log time enters a new period. That happens at the same index on every node, without any coordination. */
export function crossesPeriod(from: number, to: number, periodMs: number): boolean {
  return Math.floor(from / periodMs) !== Math.floor(to / periodMs);
}

/** Finds the latest index after `settledAt` at which replicas differ, preferring one at which a majority agrees. */
export function findDivergence(
  reports: ReadonlyMap<NodeId, Report>,
  voters: readonly NodeId[],
  settledAt: number,
): Divergence | null {
  const copies = [...reports].filter(([, { isCopy }]) => isCopy).map(([id]) => id);
  const isWitness = (id: NodeId): boolean => voters.includes(id) && !copies.includes(id);
  let undecided: Divergence | null = null;
  for (const [index, digests] of byIndex(reports)) {
    const groups = groupsOf(digests);
    if (groups.length === 1 || index <= settledAt) continue;
    const majority = groups.find((group) => 2 * group.filter(isWitness).length > voters.length) ?? [];
    const found = {
      index,
      digests,
      majority,
      copies,
      differing: [...digests.keys()].filter((id) => !majority.includes(id)),
    };
    if (majority.length > 0) return found;
    undecided ??= found;
  }
  return undecided;
}

/** The latest index at which all of `required` have a digest and no node has a different one, or -1. */
function lastAgreement(reports: ReadonlyMap<NodeId, Report>, required: readonly NodeId[]): number {
  const agreed = byIndex(reports).find(([, digests]) =>
    required.every((id) => digests.has(id)) && groupsOf(digests).length === 1
  );
  return agreed?.[0] ?? -1;
}

/** The nodes' digests at each index, latest first. */
function byIndex(reports: ReadonlyMap<NodeId, Report>): readonly (readonly [number, ReadonlyMap<NodeId, string>])[] {
  const all = new Map<number, Map<NodeId, string>>();
  for (const [id, { digests }] of [...reports].sort(([a], [b]) => a - b)) {
    for (const [index, digest] of digests) all.set(index, (all.get(index) ?? new Map()).set(id, digest));
  }
  return [...all].sort(([a], [b]) => b - a);
}

/** Groups the nodes that have the same digest. */
function groupsOf(digests: ReadonlyMap<NodeId, string>): readonly (readonly NodeId[])[] {
  return [...new Set(digests.values())].map((digest) => [...digests.keys()].filter((id) => digests.get(id) === digest));
}

// ---- Repairing the state ----
// Replaces corrupt or diverged state with a peer's snapshot while the node keeps running. Its log is intact, so it
// continues to vote and to acknowledge entries.

const RETRY_MS = 500;
const ATTEMPTS_PER_DONOR = 3;
const KEEP_RETRY_MS = 10_000;

/** The node stops if no peer has worked on a snapshot for this long. */
const GIVE_UP_MS = 5 * 60_000;

/** Both sides of a repair: the node that needs a snapshot, and the donor that sends one. */
export class StateRepair {
  readonly #parts: IntegrityParts;
  /** The peers to which this node is sending a snapshot. */
  readonly #recipients = new Set<NodeId>();
  #progressAt: number | null = null;
  #askAt = 0;
  #attempts = 0;
  /** The only peers whose state may replace this one. Null if the state has failed its own checksums. */
  #donors: readonly NodeId[] | null = null;
  /** Whether a readable state still has to be saved before it is replaced. */
  #isUnsaved = false;

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
  }

  /** Suspends a state that is readable but wrong, until it is replaced with that of one of `donors`. */
  replace(reason: string, donors: readonly NodeId[]): void {
    const { applier } = this.#parts;
    this.#isUnsaved ||= applier.corruption === null;
    this.#donors = donors;
    applier.suspendIfCorrupt(new StateCorruption(reason));
  }

  /** Call on every tick while the state is corrupt. `peers` are those that are not known to have diverged. */
  tick(peers: readonly NodeId[]): void {
    const { applier, clock, engine, snapshots } = this.#parts;
    const donors = this.#donors ?? peers;
    // A snapshot of the bad state that is still being written could overwrite the donor's.
    if (applier.isRestoring || snapshots.isMaking) return;
    this.#progressAt ??= clock.now();
    const isAlone = engine.node.configuration.members.every((id) => id === engine.node.id);
    if (isAlone || clock.now() - this.#progressAt > GIVE_UP_MS) {
      const advice = isAlone
        ? "There is no other node to repair it from. Restore a backup."
        : this.#isUnsaved
        ? "The state could not be saved before the repair. See the log for the cause, and restart this node."
        : "No peer has supplied a snapshot. Restart this node when a healthy peer is reachable, or restore a backup.";
      return engine.stop({
        type: "StateMachineFailed",
        message: `${applier.corruption} ${advice} No file was deleted.`,
      });
    }
    if (clock.now() < this.#askAt || donors.length === 0) return;
    if (this.#isUnsaved) return void this.#save();
    void this.#ask(donors[Math.floor(this.#attempts / ATTEMPTS_PER_DONOR) % donors.length]);
  }

  /** Returns null if a donor's snapshot is usable, which requires that this node has committed and synced its last entry. */
  whyUnusable(from: NodeId, { index, term }: Snapshot): string | null {
    const { applier, engine: { node } } = this.#parts;
    if (
      applier.corruption === null || applier.isRestoring || this.#isUnsaved || this.#donors?.includes(from) === false
    ) {
      return `This node needs no repair snapshot from node ${from}.`;
    }
    const isUsable = index >= applier.dequeued && index <= Math.min(node.commit, node.stable) &&
      node.log.matches(index, term);
    return isUsable ? null : `This node cannot use a snapshot at index ${index} now.`;
  }

  received(snapshot: Snapshot): void {
    this.#parts.applier.repair(snapshot);
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    this.#progressAt = this.#donors = null;
    this.#isUnsaved = false;
  }

  /** Handles a peer's request for a snapshot that includes `index`. Returns a `DONOR` value. */
  donate(to: NodeId, index: number): number {
    const { applier, snapshots } = this.#parts;
    if (this.#recipients.has(to)) return DONOR.sending;
    if (applier.corruption !== null || applier.index < index) return DONOR.refused;
    this.#recipients.add(to);
    this.#send(to, index).catch((error) => snapshots.failed(error)).finally(() => this.#recipients.delete(to));
    return DONOR.started;
  }

  async #save(): Promise<void> {
    if (await this.#parts.snapshots.keepState()) this.#isUnsaved = false;
    else this.#askAt = this.#parts.clock.now() + KEEP_RETRY_MS;
  }

  async #ask(donor: NodeId): Promise<void> {
    const { applier, clock } = this.#parts;
    this.#askAt = Infinity;
    const [status] = await ask(this.#parts, donor, { type: "Snapshot", index: applier.dequeued }) ?? [];
    this.#askAt = clock.now() + RETRY_MS;
    if (status === DONOR.sending) this.#progressAt = null;
    else this.#attempts += status === DONOR.started ? 1 : ATTEMPTS_PER_DONOR;
  }

  async #send(to: NodeId, index: number): Promise<void> {
    const { engine, network, signal, snapshots } = this.#parts;
    const file = O.toNullable(await snapshots.fileWith(index));
    if (file === null) return;
    try {
      const header = { from: engine.node.id, to, term: REPAIR_TERM };
      await network.transport?.sendSnapshot(
        { type: "InstallSnapshot", ...header, snapshot: file.snapshot },
        file,
        signal,
      );
    } finally {
      file.close();
    }
  }
}

// ---- Repairing the log ----
// A node whose log has lost entries cannot lead, and votes only for a candidate that has them. If that holds for a
// majority, there may be no leader to resend them, so the nodes fill each other's gaps.

const MAX_ENTRIES_BYTES = 1 << 20;
const MAX_ENTRIES = 4096;

class LogRepair {
  readonly #parts: IntegrityParts;
  #askAt = 0;

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
  }

  /** Call on every tick while entries are lost. */
  tick(): void {
    const { clock, engine } = this.#parts;
    if (O.isSome(engine.node.lead) || clock.now() < this.#askAt) return;
    this.#askAt = Infinity;
    void this.#refill().then(() => this.#askAt = clock.now() + RETRY_MS);
  }

  /** Returns the entry `first` and some that follow it, from the log or from the intact rest of the former log. */
  entriesFrom(first: EntryId): readonly Entry[] {
    const { engine: { node: { log } }, storage: { found: { former } } } = this.#parts;
    const isInLog = first.index >= log.first && log.matches(first.index, first.term);
    const at = (index: number) =>
      !isInLog ? former?.entries.get(index) : index <= log.last.index ? log.at(index) : undefined;
    const entries: Entry[] = [];
    for (let next = at(first.index), bytes = 0; next !== undefined; next = at(next.index + 1)) {
      bytes += next.data.length;
      if (entries.length === MAX_ENTRIES || (entries.length > 0 && bytes > MAX_ENTRIES_BYTES)) break;
      entries.push(next);
    }
    return entries[0]?.term === first.term ? entries : [];
  }

  async #refill(): Promise<void> {
    const { engine, logger, signal, storage: { found: { former } } } = this.#parts;
    while (former !== undefined && !signal.aborted) {
      const previous = engine.node.log.idAt(engine.node.log.last.index);
      const term = former.termAt(previous.index + 1);
      // A leader may have replaced the end of the log with entries that the former log did not have.
      if (term === undefined || former.termAt(previous.index) !== previous.term) return;
      const [source, found] = await this.#find({ index: previous.index + 1, term });
      const end = found.findIndex((entry) => entry.term !== former.termAt(entry.index));
      const entries = end < 0 ? found : found.slice(0, end);
      if (entries.length === 0 || signal.aborted) return;
      engine.step({ type: "EntriesRecovered", previous, entries, commit: former.commit });
      const last = previous.index + entries.length;
      if (engine.node.log.last.index !== last) return;
      logger.log("warn", "Lost log entries were recovered", { first: previous.index + 1, last, from: source });
    }
  }

  /** Resolves with the first node that has the entry `first`, and its entries from there. */
  async #find(first: EntryId): Promise<readonly [NodeId, readonly Entry[]]> {
    const { cluster, engine: { node } } = this.#parts;
    const own = this.entriesFrom(first);
    if (own.length > 0) return [node.id, own];
    // With its log, the node may have lost the entries that added the current members.
    const known = new Set([...node.configuration.members, ...cluster.local.metadata.peers.keys()]);
    const peers = [...known].filter((id) => id !== node.id && supports(cluster.versionOf(id), "entryRepair"));
    const answers = peers.map(async (id) => {
      const response = await ask(this.#parts, id, { type: "Entries", first });
      const entries = response === null ? [] : E.getOrElse((): readonly Entry[] => [])(decode(response, readEntries));
      if (entries[0]?.index !== first.index) throw new Error("The peer lacks the entry.");
      return [id, entries] as const;
    });
    return await Promise.any(answers).catch(() => [node.id, []] as const);
  }
}

// ---- Requests ----
// Peer requests for integrity checks and repairs. They start with a zero byte, which no leader request does.

export type IntegrityRequest =
  | { readonly type: "Digests" }
  /** Asks for a snapshot that includes `index`. The response is one `DONOR` byte, and the file is sent separately. */
  | { readonly type: "Snapshot"; readonly index: number }
  /** Asks for log entries. The response is a list of entries that starts with `first`, or is empty. */
  | { readonly type: "Entries"; readonly first: EntryId };

/** The responses to a snapshot request. */
export const DONOR = { refused: 0, started: 1, sending: 2 } as const;

/** Marks a repair snapshot. No leader has this term, so the sender can never be mistaken for one. */
export const REPAIR_TERM = 0;

export function isRepairSnapshot({ term }: InstallSnapshot): boolean {
  return term === REPAIR_TERM;
}

/** Indexed by wire code. */
const REQUEST_TYPES = ["Digests", "Snapshot", "Entries"] as const;

export function encodeRequest(request: IntegrityRequest): Bytes {
  return encode(request, (writer) => {
    writer.u8(0);
    writer.u8(REQUEST_TYPES.indexOf(request.type));
    if (request.type === "Snapshot") writer.varint(request.index);
    if (request.type === "Entries") writeEntryId(writer, request.first);
  });
}

/** Returns null if `payload` is not a well-formed integrity request. */
export function decodeRequest(payload: Bytes): IntegrityRequest | null {
  const type = payload[0] === 0 ? REQUEST_TYPES[payload[1]] : undefined;
  if (type === undefined) return null;
  const decoded = decode(payload.subarray(2), (reader): IntegrityRequest => {
    if (type === "Digests") return { type };
    return type === "Snapshot" ? { type, index: reader.varint() } : { type, first: readEntryId(reader) };
  });
  return E.isRight(decoded) ? decoded.right : null;
}

/** `scheme` identifies how the digests were computed. Digests of different schemes are not comparable. */
export function encodeDigests(scheme: string, { digests, isCopy }: Report): Bytes {
  return encode(digests, (writer) => {
    writer.string(scheme);
    writer.varint(digests.size);
    for (const [index, digest] of digests) {
      writer.varint(index);
      writer.string(digest);
    }
    writer.u8(Number(isCopy));
  });
}

/** Returns null if the response is malformed or has another scheme. */
export function decodeDigests(scheme: string, payload: Bytes): Report | null {
  const decoded = decode(payload, (reader) => {
    if (reader.string() !== scheme) return null;
    const digests = new Map(Array.from({ length: reader.count() }, () => [reader.varint(), reader.string()] as const));
    return { digests, isCopy: reader.u8() !== 0 };
  });
  return E.isRight(decoded) ? decoded.right : null;
}
