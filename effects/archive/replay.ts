// Folds an archive offline, with the node's own applier and the user's machine, and compares the results with the cluster's.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { changeConfiguration } from "../../core/conf_change.ts";
import { type Configuration, configuration } from "../../core/configuration.ts";
import { type Entry, type EntryId, NO_BYTES } from "../../core/entry.ts";
import { isSameState, type MarkKind, sharePart } from "../../core/marks/mark.ts";
import type { Message } from "../../core/message.ts";
import type { Node } from "../../core/node.ts";
import { systemClock, TimeSlice } from "../base/clock/clock.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { type Logger, silentLogger } from "../base/logging/logger.ts";
import { textLogger } from "../base/logging/writers.ts";
import { decodeOrThrow, type OptionTable } from "../base/options/decode.ts";
import { BOOLEAN, FUNCTION, implementing, LOGGER, type OptionType, PATH, required } from "../base/options/types.ts";
import { reasonOf } from "../base/problem.ts";
import { isInstance } from "../base/realm.ts";
import { managedOf } from "../machine/abilities.ts";
import { isFailedCommand } from "../machine/failed_command.ts";
import { ReplyTrail } from "../machine/marks/reply_trail.ts";
import type { StateMachine } from "../machine/state_machine.ts";
import type { ArchivedMark, Point, Run } from "../runtime/archive/format.ts";
import { Applier } from "../runtime/node/replica/apply.ts";
import type { ApplyBatch } from "../runtime/node/replica/apply_batch.ts";
import { hashMachine, markKindFor } from "../runtime/node/replica/mark_hashes.ts";
import { supports } from "../runtime/node/state/cluster_versions.ts";
import { abilitiesOf } from "../runtime/node/state/engine.ts";
import { restoreMachine } from "../runtime/node/state/snapshot_contents.ts";
import { SystemState } from "../runtime/node/state/system_state.ts";
import { memoryStorage } from "../runtime/storage/memory_storage.ts";
import { type OpenStorage, StorageFailure } from "../runtime/storage/storage.ts";
import { requireNewFile, writeBackup } from "./backup_files.ts";
import { dateOf, findRoute, isBefore, type Route, runsAfter } from "./route.ts";

/**
 * A command as the cluster has applied it. A retry that the cluster has recognized is not applied again, and is left out.
 *
 * @category Backups
 */
export type ArchivedCommand<Command, Reply> =
  & {
    /** The index of its log entry. */
    readonly index: number;
    /** Its log time, in Unix milliseconds. */
    readonly time: number;
    /** The command, as the version of the machine that was in force decodes it. */
    readonly command: Command;
  }
  & (
    | { readonly reply: Reply; readonly failure?: undefined }
    /** The command has thrown in a machine in SQLite, and was undone. */
    | { readonly reply?: undefined; readonly failure: { readonly code: string; readonly message: string } }
  );

/**
 * The state that a replay has reached. It stands in for a node in `queriesOf` and `report`.
 *
 * @category Backups
 */
export interface ReplayedState<Query, Answer> {
  /** Answers a query of the machine. Rejects if the query throws. */
  read(query: Query): Promise<Either<never, Answer>>;
  /** Resolves with the index of the last applied entry. */
  barrier(): Promise<Either<never, number>>;
}

/**
 * The options of {@linkcode replayArchive}.
 *
 * @category Backups
 */
export interface ReplayOptions<Command, Reply, Query, Answer> {
  /** The log index of the last entry to apply, or the last log time to include. Default: the end of the archive. */
  readonly until?: number | Date;
  /** The first log index or log time for `onCommand`. Default: the beginning of the archive. */
  readonly from?: number | Date;
  /** Gets each command from `from` to `until`, in order. The replay awaits a promise that it returns. Default: none. */
  readonly onCommand?: (applied: ArchivedCommand<Command, Reply>) => unknown;
  /** Gets the state at `until`, before the machine is closed. The replay awaits a promise that it returns. Default: none. */
  readonly onState?: (state: ReplayedState<Query, Answer>) => unknown;
  /** The path of a new file, which gets the state at `until` as a backup for `raftfold restore`. Default: none. */
  readonly backup?: string;
  /** Whether the replay fails if it gives other results than the cluster had. With `false`, it warns. Default: true. */
  readonly strictReplay?: boolean;
  /** Gets warnings, the progress every five seconds, and the point that was reached. Default: the standard error. */
  readonly logger?: Logger;
}

/**
 * Where a replay has ended.
 *
 * @category Backups
 */
export interface ReplayResult {
  /** The index of the last applied entry. */
  readonly index: number;
  /** The log time at that entry, in Unix milliseconds. Check it, because an outdated copy of an archive replays too. */
  readonly time: number;
  /** The last index at which the state is known to be the cluster's. In memory, it is that of the last mark. */
  readonly verifiedIndex: number;
}

const MOMENT: OptionType = {
  name: "a log index or a valid Date",
  is: (value) => isInstance(value, Date) ? !Number.isNaN(value.getTime()) : Number.isSafeInteger(value),
};

const ARGUMENTS: OptionTable = {
  machine: required(implementing("what startNode takes as stateMachine, such as sqliteMachineOf(…)", "restore")),
  path: required(PATH),
};

const OPTIONS: OptionTable<ReplayOptions<never, never, never, never>> = {
  until: MOMENT,
  from: MOMENT,
  onCommand: FUNCTION,
  onState: FUNCTION,
  backup: PATH,
  strictReplay: BOOLEAN,
  logger: LOGGER,
};

const TICK_MS = 100;
const PROGRESS_MS = 5_000;

/**
 * Brings a new `machine` to a point of the archive at `path`, and closes it. It only reads the archive, whose cluster may be
 * running. A machine in SQLite needs an empty directory.
 *
 * @example
 * ```ts ignore
 * import { replayArchive } from "@raftfold/raftfold/archive";
 * import { stateMachineOf } from "@raftfold/raftfold";
 *
 * const sum = stateMachineOf({ initial: 0, apply: (total: number, n: number) => [total + n, "added"] });
 * await replayArchive(sum, "/mnt/archive", { until: new Date("2027-01-09T12:00:00Z"), backup: "noon.backup" });
 * ```
 *
 * @throws A `BadInput` at a gap, at damage, for a point outside the archive, and if the results are not the cluster's.
 * @category Backups
 */
export async function replayArchive<Command, Reply, Query, Answer>(
  machine: StateMachine<Command, Reply, Query, Answer>,
  path: string,
  options: ReplayOptions<Command, Reply, Query, Answer> = {},
): Promise<ReplayResult> {
  decodeOrThrow({ machine, path }, ARGUMENTS);
  const managed = managedOf(machine);
  managed?.adopt(machine);
  // The machine of a running node must not be closed.
  const unusable = managed?.whyUnusable() ?? null;
  if (unusable !== null) throw new BadInput(`Cannot replay the archive: ${unusable}`);
  try {
    const given = decodeOrThrow(options, OPTIONS);
    if ((machine.durability?.index ?? 0) > 0) {
      throw new BadInput("Cannot replay the archive: the machine has a state already. Give it an empty directory.");
    }
    if (given.from !== undefined && given.onCommand === undefined) throw new TypeError("`from` needs `onCommand`.");
    if (given.backup !== undefined) requireNewFile(given.backup);
    const storage = await memoryStorage().open();
    if (E.isLeft(storage)) throw new StorageFailure(storage.left);
    return await new Replay(machine, storage.right, given).run(path);
  } finally {
    await managed?.close?.();
  }
}

class Replay<Command, Reply, Query, Answer> {
  readonly #machine: StateMachine<Command, Reply, Query, Answer>;
  /** The applier asks for one, but uses it only for the snapshots of peers. */
  readonly #storage: OpenStorage;
  readonly #options: ReplayOptions<Command, Reply, Query, Answer>;
  readonly #logger: Logger;
  readonly #system = new SystemState();
  readonly #warnings = new Set<string>();
  #applier: Applier<Command, Reply, Query, Answer> | null = null;
  #last: EntryId = { index: 0, term: 0 };
  /** Settles when the applier has reached `#last`, or has failed. */
  #applying: { readonly resolve: () => void; readonly reject: (error: unknown) => void } | null = null;
  #failure: Error | null = null;
  #progress = (): string => "checking its files";
  #commands: ArchivedCommand<Command, Reply>[] = [];
  /** The commands of the current run that must fail without being run. */
  #abandoned: readonly number[] = [];

  #verified = 0;
  #hasDiffered = false;
  #rows: Point[] = [];
  #trail: ReplyTrail | null = null;
  #replies: Point[] = [];
  /** The last point of the current run's replies, with the difference between the two trails there. */
  #repliesAt: { readonly index: number; readonly offset: number } | null = null;
  #hasOtherReplies = false;

  constructor(
    machine: StateMachine<Command, Reply, Query, Answer>,
    storage: OpenStorage,
    options: ReplayOptions<Command, Reply, Query, Answer>,
  ) {
    this.#machine = machine;
    this.#storage = storage;
    this.#options = options;
    this.#logger = options.logger ?? textLogger((line) => console.error(line));
  }

  async run(path: string): Promise<ReplayResult> {
    const { backup, from, onCommand, onState, until } = this.#options;
    const timers = [
      setInterval(() => this.#tick(), TICK_MS),
      setInterval(() => this.#logger.log("info", "Replaying the archive", { step: this.#progress() }), PROGRESS_MS),
    ];
    try {
      const route = await findRoute(path, { from, until, wantsAll: onCommand !== undefined, warn: this.#warn });
      await this.#load(route).finally(() => route.base.close());
      await this.#applyAll(route);
      const result = { index: this.#last.index, time: this.#system.time.now, verifiedIndex: this.#verified };
      this.#progress = () => "writing the backup";
      if (backup !== undefined) await this.#save(backup);
      clearInterval(timers[1]);
      this.#logger.log("info", "The archive was replayed", { ...result, time: dateOf(result.time) });
      await onState?.({
        read: async (query) => E.right(await this.#machine.query(query, result)),
        barrier: () => Promise.resolve(E.right(result.index)),
      });
      return result;
    } finally {
      await this.#applier?.stop();
      for (const timer of timers) clearInterval(timer);
    }
  }

  /** Both passes through the files find the same damage. */
  readonly #warn = (warning: string): void => {
    if (!this.#warnings.has(warning)) this.#logger.log("warn", warning);
    this.#warnings.add(warning);
  };

  /** A database commits and checkpoints on ticks. */
  #tick(): void {
    try {
      if (this.#applier !== null) managedOf(this.#machine)?.tick(TICK_MS);
    } catch (error) {
      this.#fail(reasonOf(error));
    }
  }

  #fail(reason: string): void {
    this.#failure ??= new BadInput(`The machine has failed after entry ${this.#applier?.index}. ${reason}`);
    this.#applying?.reject(this.#failure);
  }

  async #load({ base }: Route): Promise<void> {
    const machine = this.#machine;
    const system = this.#system;
    const { index } = base.snapshot;
    this.#progress = () => "loading its base";
    managedOf(machine)?.attach({
      hashesStoredValues: () => supports(system.cluster.version, "storedDigests"),
      hasSqlEditions: () => supports(system.cluster.version, "sqlRules"),
      hashesRows: () => supports(system.cluster.version, "confirmedResults"),
      isAbandoned: (index) => system.runaways.has(index),
      isCheckingReplay: () => false,
      followState: () => () => Promise.resolve(E.right(undefined)),
      presentTime: () => system.time.now,
      holdBatches: () => this.#applier?.hold() ?? (() => {}),
      newSlice: () => new TimeSlice(systemClock),
      report: (problem) => this.#logger.log("error", problem),
      warn: this.#warn,
    });
    try {
      await restoreMachine(base, machine, system);
    } catch (error) {
      const message = `The machine cannot load the archive's state after entry ${index}. ${reasonOf(error)}`;
      throw Object.assign(new BadInput(message), { cause: error });
    }
    this.#last = base.snapshot;
    this.#verified = index;
    this.#trail = markKindFor(machine) === null ? null : new ReplyTrail(index);
    this.#applier = this.#newApplier(index);
    this.#applier.runaways = {
      nextAfter: (after) => this.#abandoned.find((abandoned) => abandoned > after) ?? Infinity,
      verdictAt: () => "Abandon",
    };
  }

  #newApplier(index: number): Applier<Command, Reply, Query, Answer> {
    const machine = this.#machine;
    const storage = this.#storage;
    const system = this.#system;
    // Of the reducer, the applier needs only the members.
    const node: { configuration: Configuration; commit: number } = {
      configuration: configuration(system.configuration),
      commit: index,
    };
    const step = (message: Message): readonly never[] => {
      const changed = message.type === "ApplyConfChange" && changeConfiguration(node.configuration, message.change);
      if (changed && E.isRight(changed)) node.configuration = changed.right.configuration;
      return [];
    };
    const ignore = (): void => {};
    return new Applier({
      abilities: abilitiesOf(machine, storage),
      clock: systemClock,
      engine: {
        node: node as Node,
        step,
        deliver: ignore,
        wake: ignore,
        stop: (reason) => this.#fail("message" in reason ? reason.message : reason.type),
      },
      logger: silentLogger,
      machine,
      slowMs: Infinity,
      storage,
      system,
      observer: {
        batchApplied: (batch) => this.#batchApplied(batch),
        appliedUpTo: (index) => this.#appliedUpTo(index),
        // A node would now ask its peers for their state.
        paused: () => {
          if (this.#applier?.corruption) this.#fail(this.#applier.corruption);
        },
        applied: ignore,
        reconfigured: ignore,
        restored: ignore,
      },
    }, index);
  }

  async #applyAll({ folder, last, marks }: Route): Promise<void> {
    const first = this.#last.index;
    this.#progress = () =>
      `applying its entries, ${Math.floor(100 * (this.#last.index - first) / (last - first || 1))} %`;
    const pending = [...marks];
    if (pending[0]?.index === first) await this.#checkMark(pending.splice(0, 1)[0]);
    for await (const run of first < last ? runsAfter(folder, first, this.#warn) : []) {
      this.#expect(run);
      this.#abandoned = run.abandoned;
      let entries = run.entries.filter(({ index }) => index <= last);
      while (entries.length > 0) {
        const count = Math.min(entries.length, (pending[0]?.index ?? Infinity) - this.#last.index);
        await this.#apply(entries.slice(0, count));
        entries = entries.slice(count);
        if (pending[0]?.index === this.#last.index) await this.#checkMark(pending.splice(0, 1)[0]);
      }
      for (const command of this.#commands.splice(0)) await this.#options.onCommand?.(command);
      if (this.#last.index === last) break;
    }
    if (this.#failure !== null) throw this.#failure;
    if (this.#last.index < last) throw new BadInput(`Files of ${folder} were deleted during the replay. Repeat it.`);
  }

  #apply(entries: readonly Entry[]): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== null) throw this.#failure;
      this.#applying = { resolve, reject };
      this.#last = entries[entries.length - 1];
      this.#applier?.add(entries);
      this.#applier?.flush();
    });
  }

  #batchApplied(batch: ApplyBatch<Command, Reply>): void {
    const { from, onCommand } = this.#options;
    const { time } = batch;
    batch.replies((index, command, reply) => {
      this.#trail?.add(index, reply);
      if (onCommand === undefined || (from !== undefined && isBefore({ index, time }, from))) return;
      const outcome = isFailedCommand(reply) ? { failure: { code: reply.code, message: reply.message } } : { reply };
      this.#commands.push({ index, time, command, ...outcome });
    });
  }

  #appliedUpTo(index: number): void {
    try {
      this.#checkRows(index);
      this.#checkReplies(index);
      if (index === this.#last.index) this.#applying?.resolve();
    } catch (error) {
      this.#applying?.reject(error);
    }
  }

  // ---- Comparing with the cluster's results ----

  /** Call before the entries of `run` are applied. The points are reversed, so that the next one can be popped. */
  #expect({ replies, rows }: Run): void {
    const isAhead = ({ index }: Point): boolean => index >= this.#last.index;
    this.#rows = rows.filter(isAhead).reverse();
    this.#replies = replies.filter(isAhead).reverse();
    this.#repliesAt = null;
    this.#checkReplies(this.#last.index);
  }

  #checkRows(applied: number): void {
    for (let point = this.#rows.at(-1); point !== undefined && point.index <= applied; point = this.#rows.at(-1)) {
      this.#rows.pop();
      this.#compared(point.index, this.#system.results.at(point.index) === point.hash, "changed other rows");
    }
  }

  /** A release may reword a reply, and one may be random, so other replies prove nothing. */
  #checkReplies(applied: number): void {
    const points = this.#replies;
    for (let point = points.at(-1); point !== undefined && point.index <= applied; point = points.at(-1)) {
      points.pop();
      if (this.#trail === null || this.#hasOtherReplies) continue;
      const offset = (this.#trail.pointAt(point.index).sum - point.hash) >>> 0;
      const before = this.#repliesAt;
      this.#repliesAt = { index: point.index, offset };
      if (before === null || before.offset === offset) continue;
      this.#hasOtherReplies = true;
      const range = describeRange(before.index + 1, point.index);
      this.#warn(
        `The machine has given other replies than the cluster, first ${range}. ` +
          "That is harmless if a release has reworded them, or if they are random.",
      );
    }
  }

  async #checkMark({ hash, index, kind }: ArchivedMark): Promise<void> {
    const ownKind: MarkKind | null = markKindFor(this.#machine);
    const own = ownKind === null ? null : await hashMachine(this.#machine, ownKind, index);
    // As at a node's start, another kind of hash can confirm a state, but is no evidence against it.
    if (own !== null && kind === ownKind) this.#compared(index, isSameState(own, hash), "reached another state");
    else if (own !== null && sharePart(own, hash)) this.#compared(index, true, "");
    else this.#warn("Some marks cannot be checked, because this machine has another `stateCodec` or `digest`.");
  }

  #compared(index: number, isSame: boolean, what: string): void {
    if (this.#hasDiffered) return;
    if (isSame) {
      this.#verified = index;
      return;
    }
    this.#hasDiffered = true;
    const range = describeRange(Math.min(this.#verified + 1, index), index);
    const difference = `The machine has ${what} than the cluster ${range}, up to ${dateOf(this.#system.time.now)}. ` +
      "Its code is not what the cluster ran then, or is not deterministic.";
    if (this.#options.strictReplay === false) return this.#warn(difference);
    throw new BadInput(
      `${difference} Replay with the code of that time, or with \`until: ${this.#verified}\`. To accept the other results, ` +
        "pass `strictReplay: false`.",
    );
  }

  #save(path: string): Promise<void> {
    const { index, term } = this.#last;
    const snapshot = { index, term, configuration: this.#system.configuration, data: NO_BYTES };
    return writeBackup(path, snapshot, this.#system, this.#machine.snapshot());
  }
}

function describeRange(first: number, last: number): string {
  return first === last ? `at entry ${first}` : `among the entries ${first} to ${last}`;
}
