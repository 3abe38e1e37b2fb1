/**
 * Connects integrity checks and repairs to a running node. See docs/guides/integrity.md.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { InstallSnapshot } from "../../../core/message.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { reasonOf } from "../problem.ts";
import type { SnapshotReceiver } from "../storage/storage.ts";
import { decode } from "../wire/reader.ts";
import { encode } from "../wire/writer.ts";
import type { ClusterGuard } from "./admission.ts";
import type { Applier } from "./apply.ts";
import type { ApplyBatch } from "./apply_batch.ts";
import { RECORD_VERSION, SUPPORTED_VERSION } from "./cluster_record.ts";
import { replyDigest } from "./digest.ts";
import type { NodeContext } from "./engine.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type { MachineSnapshots } from "./snapshots.ts";
import { StateCorruption, type StateMachine } from "./state_machine.ts";

/** A replica that diverges again this soon has a non-deterministic state machine, which a repair cannot fix. */
const REPAIR_COOLDOWN_MS = 60 * 60_000;

export class Integrity {
  readonly check: ReplicaCheck;
  readonly repair: StateRepair;
  readonly #parts: IntegrityParts;
  #divergedAt = -Infinity;
  /** The problems reported in this tick and in the previous one, so that each is logged only when it starts. */
  #alerts: { readonly current: string[]; readonly previous: readonly string[] } = { current: [], previous: [] };

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
    this.check = new ReplicaCheck(parts);
    this.repair = new StateRepair(parts);
  }

  /** Returns the response to a peer's request, or null if it is not an integrity request. */
  respond(from: NodeId, payload: Bytes): Bytes | null {
    const request = decodeRequest(payload);
    if (request === null) return null;
    return request.type === "Digests" ? this.check.report() : Uint8Array.of(this.repair.donate(from, request.index));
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
    const { lost } = node.election;
    if (O.isSome(lost)) {
      this.#alert(
        node.id,
        `it lost log entries up to index ${lost.value.index} to corruption and waits for a leader to resend them`,
      );
    }
    this.check.tick();
    const { divergence } = this.check;
    if (divergence !== null) this.#diverged(divergence);
    if (applier.corruption === null) return;
    this.#alert(node.id, `its state needs repair from a peer. ${applier.corruption.replace(/\.$/, "")}`);
    const outvoted = divergence !== null && divergence.majority.length > 0 ? divergence.differing : [];
    this.repair.tick(peersOf(this.#parts).filter((id) => !outvoted.includes(id)));
  }

  #alert(id: NodeId, what: string): void {
    const message = `Integrity problem on node ${id}: ${what}`;
    if (!this.#alerts.previous.includes(message)) this.#parts.logger.log("error", message);
    this.#alerts.current.push(message);
    this.#parts.journal.recordOngoing({ type: "Alert", peer: id, what });
  }

  #diverged({ differing, index, majority }: Divergence): void {
    const { applier, clock, engine: { node }, machine } = this.#parts;
    const subject = machine.digest === undefined ? "reply" : "state";
    const problem = majority.length > 0
      ? `${subject} differs from that of nodes ${majority.join(", ")}`
      : `${subject} is not the same on nodes ${
        differing.join(", ")
      }, and no majority agrees. Check that apply is deterministic`;
    for (const id of differing) this.#alert(id, `at index ${index}, the ${problem}`);
    const isOutvoted = machine.digest !== undefined && majority.length > 0 && differing.includes(node.id);
    if (!isOutvoted || clock.now() - this.#divergedAt < REPAIR_COOLDOWN_MS) return;
    this.#divergedAt = clock.now();
    applier.suspendIfCorrupt(new StateCorruption(`At index ${index}, the ${problem}.`));
  }
}

interface IntegrityParts extends NodeContext {
  readonly machine: Pick<StateMachine<never, never>, "digest">;
  readonly applier: Pick<
    Applier<never, never, never, never>,
    "corruption" | "dequeued" | "index" | "isRestoring" | "repair" | "suspendIfCorrupt" | "whenAtRest"
  >;
  readonly snapshots: Pick<MachineSnapshots<never, never, never, never>, "failed" | "fileWith" | "isMaking" | "scrub">;
  readonly cluster: ClusterGuard;
  readonly network: PeerNetwork;
}

/** The other members that understand integrity requests. */
function peersOf({ cluster, engine: { node } }: IntegrityParts): readonly NodeId[] {
  return node.configuration.members.filter((id) => id !== node.id && cluster.versionOf(id) >= RECORD_VERSION);
}

const TIMEOUT_MS = 3000;

/** Sends a request to a peer. Resolves with null if there is no response in time. */
export async function ask(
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

const MAX_DIGESTS = 32;
const MAX_REPLY_SAMPLES_PER_SECOND = 4;

/** Comparing is cheap, so it runs several times per check period to pick up the peers' results promptly. */
const POLLS_PER_PERIOD = 12;

export class ReplicaCheck {
  /** The result of the last comparison. */
  divergence: Divergence | null = null;
  readonly #parts: IntegrityParts;
  readonly #scheme: string;
  /** Replaced on restore, which lets work in flight detect that its result is obsolete. */
  #digests = new Map<number, string>();
  #periodMs: number;
  #checkedAt = -Infinity;
  #isChecking = false;
  #poll: { readonly at: number; readonly index: number };
  #sampling = { second: 0, count: 0 };

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
    // Only nodes that run the same software versions compare digests.
    const versions = `${SUPPORTED_VERSION}/${parts.settings.appVersion}`;
    this.#scheme = `${parts.machine.digest === undefined ? "replies" : "state"} ${versions}`;
    this.#periodMs = parts.settings.integrityCheckMs;
    this.#poll = { at: parts.clock.now(), index: parts.applier.index };
  }

  /** The response to a peer's `Digests` request. */
  report(): Bytes {
    return encodeDigests(this.#scheme, this.#digests);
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
    const [digests, index, wasComparable] = [this.#digests, applier.index, system.cluster.version >= RECORD_VERSION];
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
    const { engine } = this.#parts;
    const own = this.#digests;
    const reports = new Map<number, Digests>([[engine.node.id, own]]);
    await Promise.all(
      peersOf(this.#parts).map(async (peer) => {
        const response = await ask(this.#parts, peer, { type: "Digests" });
        if (response !== null) reports.set(peer, decodeDigests(this.#scheme, response));
      }),
    );
    if (own !== this.#digests) return;
    const found = findDivergence(reports, engine.node.configuration.voters);
    // Keep the first index while the same nodes differ, so that the alert stays one ongoing problem.
    if (found?.differing.join() !== this.divergence?.differing.join()) this.divergence = found;
  }
}

/** A node's recent digests by log index. */
export type Digests = ReadonlyMap<number, string>;

export interface Divergence {
  readonly index: number;
  /** The nodes that agree and include a majority of the voters. Empty if there is no such group. */
  readonly majority: readonly NodeId[];
  /** All other nodes that have a digest at `index`. */
  readonly differing: readonly NodeId[];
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

/** Finds the latest index at which replicas differ, preferring one at which a majority agrees. */
export function findDivergence(reports: ReadonlyMap<NodeId, Digests>, voters: readonly NodeId[]): Divergence | null {
  const indexes = new Set([...reports.values()].flatMap((digests) => [...digests.keys()]));
  let undecided: Divergence | null = null;
  for (const index of [...indexes].sort((a, b) => b - a)) {
    const digestOf = (id: NodeId) => reports.get(id)?.get(index);
    const nodes = [...reports.keys()].filter((id) => digestOf(id) !== undefined).sort((a, b) => a - b);
    const groups = [...new Set(nodes.map(digestOf))].map((digest) => nodes.filter((id) => digestOf(id) === digest));
    if (groups.length === 1) continue;
    const majority = groups.find((group) => 2 * group.filter((id) => voters.includes(id)).length > voters.length);
    if (majority !== undefined) return { index, majority, differing: nodes.filter((id) => !majority.includes(id)) };
    undecided ??= { index, majority: [], differing: nodes };
  }
  return undecided;
}

// ---- Repair ----
// Replaces corrupt or diverged state with a peer's snapshot while the node keeps running. Its log is intact, so it
// continues to vote and to acknowledge entries.

const RETRY_MS = 500;
const ATTEMPTS_PER_DONOR = 3;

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

  constructor(parts: IntegrityParts) {
    this.#parts = parts;
  }

  /** Call on every tick while the state is corrupt. `donors` are the peers that are not known to have diverged. */
  tick(donors: readonly NodeId[]): void {
    const { applier, clock, engine, snapshots } = this.#parts;
    // A snapshot of the bad state that is still being written could overwrite the donor's.
    if (applier.isRestoring || snapshots.isMaking) return;
    this.#progressAt ??= clock.now();
    const isAlone = engine.node.configuration.members.every((id) => id === engine.node.id);
    if (isAlone || clock.now() - this.#progressAt > GIVE_UP_MS) {
      const advice = isAlone
        ? "There is no other node to repair it from. Restore a backup."
        : "No peer has supplied a snapshot. Restart this node when a healthy peer is reachable, or restore a backup.";
      return engine.stop({
        type: "StateMachineFailed",
        message: `${applier.corruption} ${advice} No file was deleted.`,
      });
    }
    if (clock.now() < this.#askAt || donors.length === 0) return;
    void this.#ask(donors[Math.floor(this.#attempts / ATTEMPTS_PER_DONOR) % donors.length]);
  }

  /** Accepts a donor's snapshot once this node's log has committed and synced its last entry. */
  offer(from: NodeId, { index, term }: Snapshot, size: number): E.Either<string, SnapshotReceiver> {
    const { applier, engine: { node }, storage } = this.#parts;
    if (applier.corruption === null || applier.isRestoring) return E.left("This node needs no repair snapshot.");
    if (index < applier.dequeued || index > Math.min(node.commit, node.stable) || !node.log.matches(index, term)) {
      return E.left(`This node cannot use a snapshot at index ${index} now.`);
    }
    return E.right(storage.receiveSnapshot(from, { index, term }, size, true));
  }

  received(snapshot: Snapshot): void {
    this.#parts.applier.repair(snapshot);
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    this.#progressAt = null;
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

// ---- Requests ----
// Peer requests for integrity checks and repairs. They start with a zero byte, which no leader request does.

export type IntegrityRequest =
  | { readonly type: "Digests" }
  /** Asks for a snapshot that includes `index`. The response is one `DONOR` byte, and the file is sent separately. */
  | { readonly type: "Snapshot"; readonly index: number };

/** The responses to a snapshot request. */
export const DONOR = { refused: 0, started: 1, sending: 2 } as const;

/** Marks a repair snapshot. No leader has this term, so the sender can never be mistaken for one. */
export const REPAIR_TERM = 0;

export function isRepairSnapshot({ term }: InstallSnapshot): boolean {
  return term === REPAIR_TERM;
}

export function encodeRequest(request: IntegrityRequest): Bytes {
  return encode(request, (writer) => {
    writer.u8(0);
    writer.u8(request.type === "Digests" ? 0 : 1);
    if (request.type === "Snapshot") writer.varint(request.index);
  });
}

/** Returns null if `payload` is not a well-formed integrity request. */
export function decodeRequest(payload: Bytes): IntegrityRequest | null {
  if (payload[0] !== 0 || payload[1] > 1) return null;
  return O.toNullable(
    O.fromEither(
      decode(
        payload.subarray(1),
        (reader): IntegrityRequest =>
          reader.u8() === 0 ? { type: "Digests" } : { type: "Snapshot", index: reader.varint() },
      ),
    ),
  );
}

/** `scheme` identifies how the digests were computed. Digests of different schemes are not comparable. */
export function encodeDigests(scheme: string, digests: Digests): Bytes {
  return encode(digests, (writer) => {
    writer.string(scheme);
    writer.varint(digests.size);
    for (const [index, digest] of digests) {
      writer.varint(index);
      writer.string(digest);
    }
  });
}

/** Returns no digests if the response is malformed or has another scheme. */
export function decodeDigests(scheme: string, payload: Bytes): Digests {
  const decoded = decode(
    payload,
    (reader) =>
      reader.string() === scheme
        ? Array.from({ length: reader.count() }, () => [reader.varint(), reader.string()] as const)
        : [],
  );
  return new Map(O.toNullable(O.fromEither(decoded)));
}
