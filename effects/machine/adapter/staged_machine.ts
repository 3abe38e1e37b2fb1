// The state of a machine under `stateMachineOf`, together with the version that it belongs to. A machine without a version
// has a single stage.
//
// Before a switch, it may also hold a view and the result of the final trial. Each command makes both outdated.
// docs/maintainers/releases.md defines the terms.
import type { Bytes } from "../../../core/entry.ts";
import type { MachineVersions, ManagingNode, MigratedView, Origin } from "../managed.ts";
import type { Beginning, MachineReplica } from "../replica.ts";
import type { Codec } from "../codec.ts";
import { type Link, missingVersion } from "../versions/chain.ts";
import { callMigrate } from "../versions/migration.ts";
import { isNewCommand } from "../versions/new_commands.ts";
import {
  hashMigrated,
  HeapRoom,
  keepsState,
  migrateForSwitch,
  migrateIfRoom,
  type Migration,
  rehearseMigration,
} from "./migrator.ts";
import { commandCodec } from "./node_codecs.ts";
import { newStage, type Stage } from "./stage.ts";

/** A final trial, whose result the node's own switch takes over. */
interface Trial {
  readonly to: number;
  readonly time: number;
  readonly state: Promise<unknown>;
}

export class StagedMachine implements MachineVersions {
  readonly all: readonly number[];
  node: ManagingNode | null = null;
  /** Whether the program has added a `digest`. Marks then agree even if the states differ in what it leaves out. */
  hasDigest = false;
  readonly #chain: readonly Link[];
  readonly #codecs: ReadonlyMap<number, Codec<unknown>>;
  /** Outside a node, as in a unit test, the newest version is in force. Its initial state is computed on demand. */
  #stage: Stage | null = null;
  #link: Link;
  #beginning: Beginning<unknown> = { type: "Exact" };
  /** Set while the log has named no version, and this program has no version 0. No command can have been applied. */
  #isUnborn = false;
  /** Whether a command or a snapshot has changed the state. Otherwise a codec has nothing to lose. */
  #hasData = false;
  /** A migrated copy of the state for reads, until the next command. */
  #view: { readonly time: number; readonly replica: MachineReplica } | null = null;
  /** The last trial, until the next command. */
  #trial: Trial | null = null;
  /** Resolves when the last trial has ended, even if it is outdated. */
  #trialEnded: Promise<void> = Promise.resolve();
  readonly #room = new HeapRoom();

  constructor(chain: readonly Link[]) {
    this.#chain = chain;
    this.#codecs = new Map(chain.map(({ machine, version }) => [version, commandCodec(machine.commandCodec)]));
    this.all = chain.map(({ version }) => version);
    this.#link = this.#newest;
    this.#newStage(chain[0], { type: "Undecided" }); // shows at once whether a snapshot can hold the initial state
  }

  get stage(): Stage {
    return this.#stage ??= this.#newStage(this.#link, this.#beginning);
  }

  /** The version in force, or the oldest one until the log has named a version. */
  get link(): Link {
    return this.#link;
  }

  get inForce(): number {
    return this.#isUnborn ? 0 : this.#link.version;
  }

  get isUnborn(): boolean {
    return this.#isUnborn;
  }

  get isNewest(): boolean {
    return this.inForce === this.#newest.version;
  }

  get #newest(): Link {
    return this.#chain[this.#chain.length - 1];
  }

  /** Call before the state changes. */
  beforeCommand(): void {
    this.#hasData = true;
    this.#dropMigratedCopies();
    this.stage.snapshots.reader.finishAll();
  }

  get migrationSource(): string {
    return this.#chain.map(({ migrate }) => `${migrate}`).join();
  }

  readonly view: MigratedView = {
    isStale: (time) => this.#needsView && this.#view?.time !== time,
    refresh: async (time) => {
      this.#view = null;
      this.#setView(time, await migrateIfRoom(this.#migrationTo(this.#newest.version, time), this.#room.newCheck()));
    },
  };

  /** The state that a query gets: that of the version in force if it has a `query`, and otherwise that of the newest one. */
  queriedAt(time: number): MachineReplica {
    const { link, replica } = this.stage;
    if (this.view.isStale(time)) {
      // The node refreshes the view before a read, but a wrapper of the machine may ask at any time.
      const later = this.#linksAfter(link.version, Infinity);
      this.#setView(time, later.reduce((state, next) => callMigrate(next, state, time), replica.copyState().copy));
    }
    return this.#view?.replica ?? replica;
  }

  get #needsView(): boolean {
    const { machine, version } = this.#link;
    return machine.query === undefined &&
      this.#chain.some((link) => link.version > version && link.migrate !== undefined);
  }

  #setView(time: number, state: unknown): void {
    this.#view = { time, replica: this.#newStage(this.#newest, given(state)).replica };
  }

  begin({ hasExactInitial = false, machineVersion = 0 }: Origin): void {
    this.#isUnborn = machineVersion === 0 && this.#chain[0].version > 0;
    this.#link = this.#isUnborn ? this.#chain[0] : this.#linkOf(machineVersion);
    this.#beginning = { type: hasExactInitial ? "Exact" : "Undecided" };
    this.#dropMigratedCopies();
    // A snapshot follows, unless this is the oldest version.
    this.#stage = this.#newStage(this.#link, this.#link.previous === undefined ? this.#beginning : given(undefined));
  }

  async switchTo({ from, time, to }: Parameters<MachineVersions["switchTo"]>[0]): Promise<void> {
    const first = this.#linkOf(from);
    const last = this.#linkOf(to);
    const trial = this.#trial;
    const isTried = this.stage.link === first && trial?.to === to && trial.time === time;
    this.beforeCommand();

    // The founder of a new cluster may have had fewer old versions than this program.
    const start = this.stage.link === first ? this.stage : this.#newStage(first, this.#beginning);
    const migration = { ...this.#migrationTo(to, time), start, links: this.#linksAfter(from, to) };
    const migrate = async (): Promise<unknown> => {
      if (keepsState(start, migration.links)) return start.replica.settledState();
      await this.#trialEnded; // a deposed leader's heap may have no room for both
      return await migrateForSwitch(migration);
    };
    // A trial may fail for a lack of room, which must not keep the node from a switch that is committed.
    const state = await (isTried ? trial.state.catch(migrate) : migrate());
    this.#enter(this.#newStage(last, given(state)));
  }

  async rehearse(to: number, time: number): Promise<void> {
    const migration = this.#trialOf(to, time);
    if (!keepsState(migration.start, migration.links)) await rehearseMigration(migration, this.#room.newCheck());
  }

  /** Keeps its result for the switch. A node that becomes the leader meanwhile thus need not repeat a slow `migrate`. */
  async trySwitch(to: number, time: number): Promise<void> {
    const migration = this.#trialOf(to, time);
    if (keepsState(migration.start, migration.links)) return;
    this.#view = null;
    const trial = this.#trial?.to === to && this.#trial.time === time
      ? this.#trial
      : { to, time, state: migrateIfRoom(migration, this.#room.newCheck()) };
    this.#trial = trial;
    this.#trialEnded = trial.state.then(() => {}, () => {});
    try {
      await trial.state;
    } catch (error) {
      if (this.#trial === trial) this.#trial = null;
      throw error;
    }
  }

  get triedTime(): number | undefined {
    return this.#trial?.time;
  }

  async hashMigration(to: number): Promise<string | null> {
    const trial = this.#trial;
    if (trial?.to !== to || this.hasDigest) return null;
    return await hashMigrated(await trial.state, this.#linkOf(to), this.node);
  }

  codec(): Codec<unknown> {
    return this.#codecs.get(this.inForce) ?? this.#refuse(this.inForce);
  }

  isTooNew(command: unknown): boolean {
    if (this.isNewest) return false;
    return this.#isUnborn ||
      isNewCommand(command, this.#link.machine.commandCodec!, this.#newest.machine.commandCodec!);
  }

  /** An unborn machine has no state yet, and its snapshot is empty. */
  async restore(chunks: AsyncIterable<Bytes>): Promise<void> {
    this.#dropMigratedCopies();
    this.#hasData ||= !this.#isUnborn;
    if (!this.#isUnborn) return await this.stage.snapshots.restore(chunks, this.node);
    for await (const chunk of chunks) if (chunk.length > 0) this.#refuse(0);
  }

  async *snapshot(): AsyncGenerator<Bytes, void> {
    if (!this.#isUnborn) yield* this.stage.snapshots.take(this.node);
  }

  #migrationTo(to: number, time: number): Migration {
    const start = this.stage;
    return { start, links: this.#linksAfter(start.link.version, to), time, node: this.node };
  }

  #trialOf(to: number, time: number): Migration {
    return { ...this.#migrationTo(to, time), refusesLoss: this.#hasData };
  }

  /** They belong to the state from which they were made. */
  #dropMigratedCopies(): void {
    this.#view = null;
    this.#trial = null;
  }

  #enter(stage: Stage): void {
    this.#stage = stage;
    this.#link = stage.link;
    this.#isUnborn = false;
    this.#dropMigratedCopies();
  }

  #newStage(link: Link, beginning: Beginning<unknown>): Stage {
    return newStage(link, beginning, (problem) => this.node?.report(problem));
  }

  #linksAfter(from: number, to: number): readonly Link[] {
    return this.#chain.filter(({ version }) => from < version && version <= to);
  }

  #linkOf(version: number): Link {
    return this.#chain.find((link) => link.version === version) ?? this.#refuse(version);
  }

  #refuse(version: number): never {
    throw missingVersion(version, this.all);
  }
}

function given(state: unknown): Beginning<unknown> {
  return { type: "Given", state };
}
