// Erases this member's files, once the state has dropped the replies from before an erasure (`session/sessions.ts`).
//
// The replicated state says what is due, and the metadata what is done. Every step can be repeated, so a member that was
// killed or down simply begins again.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { type ErasurePhase, mayTakeTurn, type MemberErasure } from "../../../../core/erasure/members.ts";
import { wait } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Scrubber } from "../../../machine/managed.ts";
import type { Durability } from "../../../machine/state_machine.ts";
import type { Confirmation } from "../forming/confirmation.ts";
import type { Leadership } from "../leadership/leadership.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import type { AnyApplier } from "../replica/apply.ts";
import type { AnyCompaction } from "../replica/compaction.ts";
import type { DiskWatch } from "../replica/disk_space.ts";
import type { AnyMachineSnapshots } from "../replica/snapshots.ts";
import type { NodeContext } from "../state/engine.ts";

interface EraserParts extends NodeContext {
  readonly applier: Pick<
    AnyApplier,
    "corruption" | "dispute" | "index" | "isDelayed" | "isRestoring" | "isWithheld" | "runAtRest"
  >;
  readonly cluster: Pick<PeerAdmission, "local">;
  readonly compaction: Pick<AnyCompaction, "compactThrough">;
  readonly confirmation: Pick<Confirmation, "requestEntry">;
  readonly disk: Pick<DiskWatch, "isLow">;
  readonly leadership: Pick<Leadership, "transfer">;
  readonly machine: { readonly durability?: Durability };
  readonly network: Pick<PeerNetwork, "isConnected">;
  readonly rpc: PeerClient;
  readonly snapshots: Pick<AnyMachineSnapshots, "failure" | "removeThrough">;
  readonly archivedCopies: () => Promise<readonly string[]>;
}

/** A smaller database is rewritten in less time than a transfer of leadership disturbs. */
const MIN_BYTES_FOR_TRANSFER = 32 << 20;

/** The log is kept this long for a peer that lags, which then needs a snapshot. */
const MAX_PEER_WAIT_MS = 60_000;

const RETRY_MS = 60_000;

const PAUSED = "This node is rewriting its database for an erasure. Use another node.";

export class Eraser {
  readonly #parts: EraserParts;
  #phase: ErasurePhase = "Idle";
  #isRunning = false;
  /** When the rewrite of the database began, while it lasts. */
  #scrubBegan: number | null = null;
  /** The last attempt that has failed, with the latest request at its beginning. */
  #failure: { readonly reason: string; readonly at: number; readonly requested: number } | null = null;

  constructor(parts: EraserParts) {
    this.#parts = parts;
  }

  /** A snapshot from a peer that has yet to erase its database makes this member erase again. */
  get #erased(): number {
    const { abilities: { machine: { managed } }, cluster } = this.#parts;
    return Math.min(cluster.local.metadata.erased ?? 0, managed?.scrubber?.scrubbed() ?? Infinity);
  }

  get #cleared(): number {
    return this.#parts.system.sessions.erasure.cleared;
  }

  /** Whether the state is one that may be stored. */
  get #isSound(): boolean {
    const { applier } = this.#parts;
    return applier.corruption === null && !applier.isWithheld && !applier.isRestoring;
  }

  /** Why the last attempt has failed. A new request is a reason to try again at once. */
  get #recentFailure(): string | null {
    const { clock, system } = this.#parts;
    const failure = this.#failure;
    const isRecent = failure !== null && clock.now() < failure.at + RETRY_MS &&
      system.sessions.erasure.requested === failure.requested;
    return isRecent ? failure.reason : null;
  }

  get #isDue(): boolean {
    const cleared = this.#cleared;
    return cleared > 0 && !this.#isRunning && this.#erased < cleared && this.#isSound && this.#recentFailure === null;
  }

  tick(): void {
    if (this.#isDue) void this.#run();
  }

  /** A rejection lets a caller use another node at once, whereas a timeout leaves the outcome unknown. */
  whyPaused(): string | null {
    if (this.#scrubBegan === null) return null;
    const { clock, engine, settings } = this.#parts;
    const isLong = clock.now() - this.#scrubBegan > settings.electionMs;
    return isLong && engine.node.configuration.voters.length > 2 ? PAUSED : null;
  }

  async report(): Promise<MemberErasure> {
    const { applier, disk, engine: { node } } = this.#parts;
    const isReplaced = applier.isRestoring || O.isSome(node.pendingSnapshot) || applier.corruption !== null;
    const erased = isReplaced ? 0 : this.#erased;
    return {
      erased,
      phase: this.#isDue ? "Waiting" : this.#phase,
      last: node.log.lastIndex,
      obstacle: applier.corruption ?? applier.dispute ?? this.#recentFailure ??
        (disk.isLow ? "Its disk is nearly full." : null),
      copies: erased > 0 ? await this.#copies() : [],
    };
  }

  /** Resolves with null if the member does not answer. */
  async ask(id: NodeId): Promise<MemberErasure | null> {
    const { identity, network, rpc } = this.#parts;
    if (id === identity.id) return await this.report();
    const response = network.isConnected(id) ? await rpc.ask(id, { type: "Erasure" }) : O.none;
    return O.isSome(response) && E.isRight(response.value) ? response.value.right : null;
  }

  async #run(): Promise<void> {
    const { clock, logger, signal, system } = this.#parts;
    const { requested } = system.sessions.erasure;
    this.#isRunning = true;
    try {
      await this.#erase();
    } catch (error) {
      // A state that is being replaced is erased afterwards.
      if (!signal.aborted && this.#isSound) {
        this.#failure = { reason: reasonOf(error), at: clock.now(), requested };
        logger.log("error", "Deleted data could not be erased. The node tries again in a minute", {
          error: reasonOf(error),
        });
      }
    }
    this.#isRunning = false;
  }

  /** Runs work that pauses this member, while no other does. The turn ends when the member has caught up. */
  async #inTurn(work: () => Promise<void>): Promise<void> {
    const { applier, engine } = this.#parts;
    this.#phase = "Waiting";
    try {
      await this.#until(async () => {
        this.#phase = "Working";
        const peers = await this.#askPeers();
        if (!mayTakeTurn(engine.node.role === "leader", peers)) this.#phase = "Waiting";
        return this.#phase === "Working";
      });
      await work();
      await this.#until(() => !applier.isDelayed);
    } finally {
      this.#phase = "Idle";
    }
  }

  async #erase(): Promise<void> {
    const { abilities, applier, clock, cluster: { local }, engine, logger, snapshots, storage } = this.#parts;
    const began = clock.now();
    const cleared = this.#cleared;
    if ((local.metadata.erased ?? 0) >= cleared) {
      // Otherwise a kill after the rewrite would leave the peer's snapshot.
      local.save({ ...local.metadata, erased: 0 });
      await storage.sync();
    }
    const scrubber = abilities.machine.managed?.scrubber;
    if (scrubber !== undefined && scrubber.scrubbed() < cleared) {
      await this.#inTurn(() => this.#scrub(scrubber, cleared));
    }

    // Every snapshot up to this index may have the data, and so may every entry.
    const tainted = applier.index;
    await this.#until(() => engine.node.stable >= tainted);
    await this.#compactThrough(Math.max(tainted + 1, await abilities.storage.eraser?.closeSegment() ?? 0));
    await this.#until(() => snapshots.removeThrough(tainted));
    await abilities.storage.eraser?.removeCompacted();

    local.save({ ...local.metadata, erased: cleared });
    await storage.sync();
    logger.log("info", "Deleted data was erased", { index: cleared, ms: Math.round(clock.now() - began) });
  }

  async #scrub(scrubber: Scrubber, cleared: number): Promise<void> {
    const { applier, clock, engine, leadership, machine } = this.#parts;
    const { configuration: { voters }, role } = engine.node;
    if (role === "leader" && voters.length > 1 && (machine.durability?.size?.() ?? 0) >= MIN_BYTES_FOR_TRANSFER) {
      await leadership.transfer({ to: O.none, reason: "Requested", removed: [] }, {});
    }
    await applier.runAtRest(async () => {
      this.#requireSound();
      this.#scrubBegan = clock.now();
      await scrubber.scrub(cleared);
    }).finally(() => this.#scrubBegan = null);
  }

  async #compactThrough(index: number): Promise<void> {
    const { applier, clock, compaction, confirmation, engine, machine, snapshots } = this.#parts;
    // An idle cluster adds no entry by itself, and a new leader may have truncated those at the end of the segment.
    await this.#until(async () => {
      while (engine.node.log.lastIndex < index) if (!await confirmation.requestEntry()) return false;
      return applier.index >= index;
    });
    const deadline = clock.now() + MAX_PEER_WAIT_MS;
    const needsNoEntry = ({ last, obstacle }: MemberErasure): boolean => last >= index || obstacle !== null;
    await this.#until(async () => (await this.#askPeers()).every(needsNoEntry) || clock.now() > deadline);
    const takesSnapshot = machine.durability === undefined;
    const compact = (): Promise<void> =>
      this.#until(async () => {
        if (engine.node.log.snapshot.index >= index) return true;
        await compaction.compactThrough(index);
        if (takesSnapshot && snapshots.failure !== null) {
          throw new Error(`Cannot take a snapshot: ${snapshots.failure}`);
        }
        return false;
      });
    await (takesSnapshot ? this.#inTurn(compact) : compact());
  }

  /** Rejects once the state is unsound or the node stops. The pauses are random, so that two claims of the turn drift apart. */
  async #until(condition: () => boolean | Promise<boolean>): Promise<void> {
    const { clock, settings: { random, tickMs }, signal } = this.#parts;
    do {
      await wait(tickMs * (0.5 + random.next()), clock, signal);
      this.#requireSound();
    } while (!await condition());
  }

  #requireSound(): void {
    if (this.#parts.signal.aborted || !this.#isSound) throw new Error("The erasure was interrupted.");
  }

  async #askPeers(): Promise<readonly MemberErasure[]> {
    const { configuration: { members }, id } = this.#parts.engine.node;
    const reports = await Promise.all(members.filter((member) => member !== id).map((peer) => this.ask(peer)));
    return reports.filter((report) => report !== null);
  }

  async #copies(): Promise<readonly string[]> {
    const { abilities, archivedCopies, cluster: { local: { metadata } }, machine, settings } = this.#parts;
    const { machine: { managed }, storage: { eraser } } = abilities;
    const files = [...eraser?.keptFiles() ?? [], ...managed?.scrubber?.keptFiles() ?? []];
    return [
      ...files.map((path) => `the file ${path}`),
      ...eraser === null ? ["its custom storage, unless that deletes all that it has compacted"] : [],
      ...machine.durability !== undefined && managed?.scrubber === undefined
        ? ["the store of its state machine, which only a machine in SQLite rewrites"]
        : [],
      ...settings.recorder === undefined ? [] : ["its recordings"],
      ...metadata.backupPath === undefined ? [] : [`the backup ${metadata.backupPath}, unless you have deleted it`],
      ...await archivedCopies(),
    ];
  }
}
