// The state of a machine under `stateMachineOf`, together with the version that it belongs to. A machine without a version
// has a single stage.
import type { Bytes } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { Environment } from "../check/environment.ts";
import { MachineMisuse } from "../machine_misuse.ts";
import type { MachineVersions, ManagingNode, Origin } from "../managed.ts";
import { type Beginning, MachineReplica } from "../replica.ts";
import type { Codec } from "../codec.ts";
import { describeMissingVersion, type Link } from "../versions/chain.ts";
import { callMigrate, migrationFailure, TRIAL_SETTINGS, TrialRun } from "../versions/migration.ts";
import { isNewCommand } from "../versions/new_commands.ts";
import { commandCodec } from "./node_codecs.ts";
import { SlicedSnapshots } from "./snapshots.ts";

/** A state of one version. */
export interface Stage {
  readonly link: Link;
  readonly replica: MachineReplica;
  readonly snapshots: SlicedSnapshots;
}

export class StagedMachine implements MachineVersions {
  readonly all: readonly number[];
  node: ManagingNode | null = null;
  readonly #chain: readonly Link[];
  readonly #codecs: ReadonlyMap<number, Codec<unknown>>;
  /** Outside a node, as in a unit test, the newest version is in force. Its initial state is computed on demand. */
  #stage: Stage | null = null;
  #link: Link;
  #beginning: Beginning<unknown> = { type: "Exact" };
  /** Set while the log has named no version, and this program has no version 0. No command can have been applied. */
  #isUnborn = false;
  /** A migrated copy of the state for reads, until the next command. */
  #view: { readonly time: number; readonly replica: MachineReplica } | null = null;
  /** The last trial, until the next command. */
  #trial: { readonly to: number; readonly passedAt: Promise<number> } | null = null;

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
    this.#view = this.#trial = null;
    this.stage.snapshots.reader.finishAll();
  }

  /** The state as the newest version would have it at `time`. */
  viewAt(time: number): MachineReplica {
    const { link, replica } = this.stage;
    const later = this.#linksAfter(link.version, Infinity);
    if (later.every(({ migrate }) => migrate === undefined)) return replica;
    if (this.#view?.time !== time) {
      const migrated = later.reduce((state, next) => callMigrate(next, state, time), replica.copyState().copy);
      this.#view = { time, replica: this.#newStage(this.#newest, given(migrated)).replica };
    }
    return this.#view.replica;
  }

  begin({ hasExactInitial = false, machineVersion = 0 }: Origin): void {
    this.#isUnborn = machineVersion === 0 && this.#chain[0].version > 0;
    this.#link = this.#isUnborn ? this.#chain[0] : this.#linkOf(machineVersion);
    this.#beginning = { type: hasExactInitial ? "Exact" : "Undecided" };
    this.#view = this.#trial = null;
    // A snapshot follows, unless this is the oldest version.
    this.#stage = this.#newStage(this.#link, this.#link.previous === undefined ? this.#beginning : given(undefined));
  }

  async switchTo({ from, time, to }: Parameters<MachineVersions["switchTo"]>[0]): Promise<void> {
    const first = this.#linkOf(from);
    const last = this.#linkOf(to);
    this.beforeCommand();
    // The founder of a new cluster may have had fewer old versions than this program.
    const start = this.stage.link === first ? this.stage : this.#newStage(first, this.#beginning);
    this.#enter(await this.#decodeMigrated(last, await this.#migrate(start, last, time)));
  }

  /** A slow `migrate` may cost a leader its office. Without the stored result, no leader would ever finish its trial. */
  trySwitch(to: number, time: number): Promise<number> {
    if (this.#trial?.to !== to) this.#trial = { to, passedAt: this.#try(this.#linkOf(to), time).then(() => time) };
    return this.#trial.passedAt;
  }

  codec(): Codec<unknown> {
    return this.#codecs.get(this.inForce) ?? this.#refuse(this.inForce);
  }

  isTooNew(command: unknown): boolean {
    if (this.isNewest) return false;
    return this.#isUnborn || isNewCommand(command, this.codec(), this.#codecs.get(this.#newest.version)!);
  }

  /** An unborn machine has no state yet, and its snapshot is empty. */
  async restore(chunks: AsyncIterable<Bytes>): Promise<void> {
    this.#view = this.#trial = null;
    if (!this.#isUnborn) return await this.stage.snapshots.restore(chunks, this.node);
    for await (const chunk of chunks) if (chunk.length > 0) this.#refuse(0);
  }

  async *snapshot(): AsyncGenerator<Bytes, void> {
    if (!this.#isUnborn) yield* this.stage.snapshots.take(this.node);
  }

  async #try(last: Link, time: number): Promise<void> {
    const { link, snapshots } = this.stage;
    const old = await chunksOf(snapshots.take(this.node));
    const [first, second] = TRIAL_SETTINGS.map((setting) => new TrialRun(setting));
    const encoded = await this.#migrate(await this.#restored(link, old), last, time, first.environment);
    const again = await this.#migrate(await this.#restored(link, old), last, time, second.environment);
    const { replica } = await this.#decodeMigrated(last, encoded);
    if (encoded.length === again.length && encoded.every((chunk, i) => equalBytes(chunk, again[i]))) return;
    // A `stateCodec` may write other bytes for the same state.
    first.ended(replica.state);
    second.ended((await this.#decodeMigrated(last, again)).replica.state);
    first.requireSameAs(second, last);
  }

  /** Returns the encoded state of the version `last`. */
  async #migrate(start: Stage, last: Link, time: number, environment?: Environment): Promise<readonly Bytes[]> {
    const [link = last] = this.#linksAfter(start.link.version, last.version);
    let encoded: readonly Bytes[];
    try {
      await this.node?.newSlice().pause();
      const state = start.replica.settledState();
      const migrated = link === start.link ? state : callMigrate(link, state, time, environment);
      encoded = await chunksOf(this.#newStage(link, given(migrated)).snapshots.take(this.node));
    } catch (cause) {
      throw migrationFailure(link, cause);
    }
    return link === last
      ? encoded
      : await this.#migrate(await this.#decodeMigrated(link, encoded), last, time, environment);
  }

  #decodeMigrated(link: Link, chunks: readonly Bytes[]): Promise<Stage> {
    return this.#restored(link, chunks).catch((cause) => Promise.reject(migrationFailure(link, cause)));
  }

  async #restored(link: Link, chunks: readonly Bytes[]): Promise<Stage> {
    const stage = this.#newStage(link, given(undefined));
    await stage.snapshots.restore(streamOf(chunks), this.node);
    return stage;
  }

  #enter(stage: Stage): void {
    this.#stage = stage;
    this.#link = stage.link;
    this.#isUnborn = false;
    this.#view = this.#trial = null;
  }

  #newStage(link: Link, beginning: Beginning<unknown>): Stage {
    const replica = new MachineReplica(link.machine, beginning, (problem) => this.node?.report(problem));
    return { link, replica, snapshots: new SlicedSnapshots(replica, link.machine.stateCodec !== undefined) };
  }

  #linksAfter(from: number, to: number): readonly Link[] {
    return this.#chain.filter(({ version }) => from < version && version <= to);
  }

  #linkOf(version: number): Link {
    return this.#chain.find((link) => link.version === version) ?? this.#refuse(version);
  }

  #refuse(version: number): never {
    throw new MachineMisuse(describeMissingVersion(version, this.all));
  }
}

function given(state: unknown): Beginning<unknown> {
  return { type: "Given", state };
}

async function* streamOf(chunks: readonly Bytes[]): AsyncGenerator<Bytes, void> {
  yield* chunks;
}

async function chunksOf(stream: AsyncIterable<Bytes>): Promise<readonly Bytes[]> {
  const chunks: Bytes[] = [];
  for await (const chunk of stream) chunks.push(chunk);
  return chunks;
}
