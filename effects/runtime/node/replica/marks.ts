// Takes and stores the marks of this node's state, and checks the replay after a start against the stored ones.
// `core/marks/` decides, and docs/reference/integrity.md describes the result.
import * as O from "fp-ts/lib/Option.js";
import { roomAbove } from "../../../../core/disk/reserve.ts";
import {
  hasMark,
  type Mark,
  type MarkKind,
  type MarkKinds,
  markKinds,
  marksToCheck,
  type WhyNoMarks,
  withMark,
} from "../../../../core/marks/mark.ts";
import { type Hashes, samplesOf } from "../../../../core/marks/peers.ts";
import { beginReplay, checkNextMark, type Differs, isInDoubt, NO_MARKS } from "../../../../core/marks/replay.ts";
import type { Replay } from "../../../../core/marks/replay.ts";
import { afterHashing, initialSchedule, isMarkDue } from "../../../../core/marks/schedule.ts";
import type { Occasion, Schedule } from "../../../../core/marks/schedule.ts";
import { reasonOf } from "../../../base/problem.ts";
import { adapterHooksOf } from "../../../machine/adapter_hooks.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import type { NodeContext } from "../state/engine.ts";
import type { NodeMetadata } from "../state/metadata.ts";
import { decodeMarks, encodeMarks } from "../state/stored_marks.ts";
import type { Applier } from "./apply.ts";
import type { DiskWatch } from "./disk_space.ts";

type MarkedMachine = Pick<StateMachine<never, never>, "digest" | "durability">;
type MarkSettings = Pick<NodeContext["settings"], "integrityCheckMs" | "strictReplay">;

interface MarksParts extends NodeContext {
  readonly machine: MarkedMachine;
  readonly applier: Pick<Applier<never, never, never, never>, "checkReplay" | "corruption" | "dequeued" | "index">;
  readonly cluster: ClusterGuard;
  readonly disk: Pick<DiskWatch, "measure">;
  /** Called once if the replay gives another state than before. */
  readonly onDifference: (difference: Differs) => void;
}

export class Marks {
  readonly #parts: MarksParts;
  /** Null if this node has no marks. It then leaves the stored ones as they are. */
  readonly #kinds: MarkKinds | null;
  #replay: Replay = NO_MARKS;
  #schedule: Schedule;
  #isDigesting = false;
  /** Counts the snapshots that have replaced the state, which makes a hash in flight obsolete. */
  #restores = 0;
  /** The applied index at the last tick, and since when the node has been there. */
  #quiet: { readonly index: number; readonly since: number };

  constructor(parts: MarksParts) {
    const { applier, clock, cluster, engine: { node: { commit, log } }, machine, settings } = parts;
    const kinds = kindsOf(machine, settings);
    this.#parts = parts;
    this.#kinds = typeof kinds === "string" ? null : kinds;
    this.#schedule = initialSchedule(settings.integrityCheckMs);
    this.#quiet = { index: applier.index, since: clock.now() };
    if (typeof kinds === "string") return;
    cluster.hasSamples = this.hasSamples;
    const start = { log, applied: applier.index, commit, kinds, skipEntries: settings.skipEntries ?? [] };
    const pending = marksToCheck(decodeMarks(cluster.local.metadata.marks), start);
    this.#replay = beginReplay(pending, applier.index);
    applier.checkReplay({
      indexes: pending.map(({ index }) => index),
      withholdsState: settings.strictReplay,
      check: () => this.#checkNext(),
    });
  }

  get isOn(): boolean {
    return this.#kinds !== null;
  }

  /** Whether this node takes marks that it compares with its peers'. */
  get hasSamples(): boolean {
    return this.#kinds?.running === "sample";
  }

  get samples(): Hashes {
    return samplesOf(this.#replay.type === "Matched" ? this.#replay.marks : []);
  }

  get isInDoubt(): boolean {
    return isInDoubt(this.#replay);
  }

  /** How the replay has differed, until a peer's snapshot replaces the state. */
  get difference(): Differs | null {
    return this.#replay.type === "Differs" ? this.#replay : null;
  }

  /** Call while the state is still at the previous index. */
  timeAdvancing(from: number, to: number): void {
    if (this.isOn) this.#markIfDue({ type: "TimeAdvancing", from, to });
  }

  reconfigured(): void {
    if (this.isOn) this.#markIfDue({ type: "Reconfigured" });
  }

  tick(): void {
    if (!this.isOn) return;
    const { applier: { index }, clock } = this.#parts;
    const now = clock.now();
    if (index !== this.#quiet.index) this.#quiet = { index, since: now };
    if (this.#isAtRest) this.#markIfDue({ type: "Quiet", quietMs: now - this.#quiet.since });
  }

  /** Call when a peer's snapshot has replaced the state. */
  restored(): void {
    if (!this.isOn) return;
    this.#restores++;
    this.#replay = NO_MARKS;
    this.#schedule = initialSchedule(this.#parts.settings.integrityCheckMs);
    this.#store([]);
  }

  /**
   * Hashes the whole state, and resolves with the metadata to store at a graceful close. Call once the transport has closed,
   * because this may block for long.
   */
  async metadataAtClose(): Promise<NodeMetadata> {
    const { applier, cluster: { local }, engine: { node } } = this.#parts;
    const isReplayed = applier.index > (O.toNullable(node.snapshot)?.index ?? 0);
    if (this.#kinds === null || !this.#isAtRest || !isReplayed || !this.#hasRoom()) return local.metadata;
    const marks = await this.#mark(this.#kinds.closing);
    return marks === null ? local.metadata : { ...local.metadata, marks: encodeMarks(marks) };
  }

  /** False during a batch or a restore, and after one has failed and may have left half of its changes. */
  get #isAtRest(): boolean {
    const { applier } = this.#parts;
    return applier.index === applier.dequeued;
  }

  #markIfDue(occasion: Occasion): void {
    const { applier, clock, signal } = this.#parts;
    if (this.#kinds === null || this.#isDigesting || signal.aborted) return;
    if (!isMarkDue(this.#schedule, occasion, applier.index, clock.now())) return;
    void this.#mark(this.#kinds.running).then((marks) => marks !== null && this.#store(marks));
  }

  /** Marks the current state, and resolves with all marks. Resolves with null if it has added none. */
  async #mark(kind: MarkKind): Promise<readonly Mark[] | null> {
    const { applier: { corruption, index }, clock, engine: { node: { log } }, settings } = this.#parts;
    if (this.#replay.type !== "Matched" || hasMark(this.#replay.marks, index, kind)) return null;
    // Below the compaction point the term is unknown, and a leader's snapshot is about to replace the state.
    if (corruption !== null || index === 0 || index < log.snapshot.index) return null;
    const [term, restores] = [log.termAt(index), this.#restores];
    this.#schedule = { ...this.#schedule, last: { index, at: clock.now() } }; // Applying continues during the `await`.
    this.#isDigesting = kind === "digest";
    const { hash, ms } = await this.#hash(kind);
    this.#isDigesting = false;
    if (restores !== this.#restores) return null;
    this.#schedule = afterHashing(this.#schedule, { index, at: clock.now() }, ms);
    if (hash === null) return null;
    const skipped = (settings.skipEntries ?? []).filter((entry) => log.snapshot.index < entry && entry <= index);
    const marks = withMark(this.#replay.marks, { index, term, kind, hash, appVersion: settings.appVersion, skipped });
    this.#replay = { type: "Matched", marks };
    return marks;
  }

  /** Captures the state before it returns, and never rejects. `hash` is null if the state cannot be hashed. */
  async #hash(kind: MarkKind): Promise<{ readonly hash: string | null; readonly ms: number }> {
    const { applier: { index }, clock, logger, machine } = this.#parts;
    const began = clock.now();
    try {
      const hash = kind === "digest" ? await machine.digest?.() : adapterHooksOf(machine)?.hashState?.(kind, index);
      return { hash: hash === undefined || hash === null ? null : String(hash), ms: clock.now() - began };
    } catch (error) {
      logger.log("warn", "The state machine's digest failed", { error: reasonOf(error) });
      return { hash: null, ms: clock.now() - began };
    }
  }

  /** Compares the state with the first pending mark, at whose index the applier waits. */
  async #checkNext(): Promise<void> {
    const replay = this.#replay;
    if (replay.type !== "Checking") return;
    const { hash } = await this.#hash(replay.pending[0].kind);
    this.#replay = checkNextMark(replay, O.fromNullable(hash));
    if (this.#replay.type === "Differs") this.#parts.onDifference(this.#replay);
  }

  #store(marks: readonly Mark[]): void {
    const { cluster: { local }, signal } = this.#parts;
    if (!signal.aborted && this.#hasRoom()) local.save({ ...local.metadata, marks: encodeMarks(marks) });
  }

  /** A write that fails stops the node, and the reserve is for more urgent ones. */
  #hasRoom(): boolean {
    try {
      return roomAbove(1, this.#parts.disk.measure()) > 0;
    } catch {
      return false; // The next tick measures the disk too, and handles the failure.
    }
  }
}

function kindsOf(machine: MarkedMachine, { integrityCheckMs, strictReplay }: MarkSettings): MarkKinds | WhyNoMarks {
  return markKinds({
    hasPlainState: adapterHooksOf(machine)?.hashState !== undefined,
    hasDigest: machine.digest !== undefined,
    isDurable: machine.durability !== undefined,
    isStrict: strictReplay,
    integrityCheckMs,
  });
}

/** Returns why `strictReplay` could never stop this node and what to do, or null if the option is off or can work. */
export function whyStrictReplayIsRefused(machine: MarkedMachine, settings: MarkSettings): string | null {
  switch (settings.strictReplay && kindsOf(machine, settings)) {
    case "Durable":
      return "`strictReplay` cannot check a state machine with `durability`, which does not replay its log. " +
        "Remove the option.";
    case "ChecksAreOff":
      return "`strictReplay` needs the checks that `integrityCheckMs: 0` turns off. Remove one of the two options.";
    case "NoHash":
      return "`strictReplay` needs a hash of the state, and has one only for a machine of `stateMachineOf` without a " +
        "`stateCodec`, whose `snapshot` and `restore` are not replaced. Add a `digest` method to the state machine, as " +
        "docs/reference/integrity.md shows, or remove the option.";
    default:
      return null;
  }
}
