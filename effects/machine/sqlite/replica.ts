// One node's database, together with the version of the machine that its schema belongs to. It applies batches and
// answers queries by that version, and migrates when the cluster switches to the next. The `Store` underneath decides
// where the database lives, and when it commits.
import type { Bytes } from "../../../core/entry.ts";
import { orNull } from "../../base/or_null.ts";
import type { Codec } from "../codec.ts";
import { FailedCommand, isFailedCommand } from "../failed_command.ts";
import { MachineMisuse } from "../machine_misuse.ts";
import type { MachineVersions, ManagingNode, SqlSwitch, SwitchEntry, UnconfirmedRead } from "../managed.ts";
import type { Batch, Restored } from "../state_machine.ts";
import { isNewCommand } from "../versions/new_commands.ts";
import { applyCommand, type Chain } from "./chain.ts";
import { hashScripts } from "./database/digest.ts";
import { describeEditedMigrations } from "./database/edited_migrations.ts";
import type { Position } from "./database/own_tables.ts";
import { MemoryStore } from "./memory_store.ts";
import type { Connection } from "./sql/connection.ts";
import { type Edition, FIRST_EDITION, LATEST_EDITION, loggedEdition } from "./sql/edition.ts";
import { isExhaustion, SqlError } from "./sql/errors.ts";
import type { SqlRow } from "./sql/values.ts";
import type { Report, Store } from "./store.ts";
import * as E from "fp-ts/lib/Either.js";

const ABANDONED = new FailedCommand(
  "TIMED_OUT",
  "The command has hung or crashed the nodes, so it has changed nothing.",
);

export class SqlReplica implements MachineVersions {
  readonly all: readonly number[];
  readonly store: Store;
  triedSql: SqlSwitch = {};
  readonly #chain: Chain;
  #node: ManagingNode | null = null;
  /** The last trial that has passed, until the state changes. */
  #trial: { readonly to: number; readonly time: number; readonly edition: Edition } | null = null;
  /** The last rehearsal that has passed, on any state. */
  #rehearsed: { readonly from: number; readonly to: number; readonly edition: Edition } | null = null;
  /** Counts changes of the state, so that a trial can tell whether one has happened meanwhile. */
  #changes = 0;
  /** The commands since the last `takeRowHashes`, each with the hash of the rows that it has changed. */
  #hashed: (readonly [index: number, hash: number])[] = [];

  constructor(chain: Chain, openStore: () => Store) {
    this.#chain = chain;
    this.all = chain.numbers;
    // A mistake in the first schema shows at once. One in a later migration must not keep the deployed version from running.
    this.#newDatabase(this.all[0]).connection.database.close();
    this.store = openStore();
  }

  attach(node: ManagingNode): void {
    this.#node = node;
    this.store.attach(node);
    this.#opened();
  }

  get inForce(): number {
    return this.store.version;
  }

  get migrationSource(): string {
    return this.#chain.versions.flatMap(({ scripts }) => scripts).join("\n");
  }

  codec(): Codec<unknown> {
    return this.#chain.get(this.inForce).codec;
  }

  isTooNew(command: unknown): boolean {
    const { newest } = this.#chain;
    if (this.inForce === newest.version) return false;
    return this.inForce === 0 || isNewCommand(command, this.#chain.get(this.inForce).commandCodec, newest.commandCodec);
  }

  async switchTo(change: Parameters<MachineVersions["switchTo"]>[0], entry?: SwitchEntry): Promise<void> {
    const { edition, scriptsHash, time, to } = change;
    const steps = this.#chain.steps(this.inForce, to, loggedEdition(edition));
    // A node that builds its database from the log would otherwise give the logged commands other outcomes.
    if (scriptsHash !== undefined && scriptsHash !== this.#chain.hashMigrations(this.inForce, to)) {
      throw new MachineMisuse(
        `The migration to version ${to} is not the one that the cluster has run. Undo its edit, and restart this node. ` +
          "Then make the change in a new version.",
      );
    }
    this.#changed();
    await this.store.migrate({ steps, time, isTrial: false, entry });
  }

  /** The last member that gets the release may also be the last that gets the latest edition, so every rehearsal uses that. */
  async rehearse(to: number, time: number, edition: Edition = LATEST_EDITION): Promise<void> {
    await this.#try(to, time, edition, false);
    this.#rehearsed = { from: this.inForce, to, edition };
  }

  #try(to: number, time: number, edition: Edition, isRepeated: boolean): Promise<void> {
    return this.store.migrate({ steps: this.#chain.steps(this.inForce, to, edition), time, isTrial: true, isRepeated });
  }

  /** Leadership may change during a long trial. Without the stored result, no leader might ever finish its own. */
  async trySwitch(to: number, time: number): Promise<void> {
    const edition = this.#commonEdition;
    if (this.#trial?.to === to && this.#trial.time === time && this.#trial.edition === edition) return;
    const changes = this.#changes;
    const rehearsed = this.#rehearsed;
    await this.#try(
      to,
      time,
      edition,
      rehearsed?.from === this.inForce && rehearsed.to === to && rehearsed.edition === edition,
    );
    this.triedSql = edition === FIRST_EDITION
      ? {}
      : { edition, scriptsHash: this.#chain.hashMigrations(this.inForce, to) };
    if (changes === this.#changes) this.#trial = { to, time, edition };
  }

  /** A migration is deterministic SQL, so its text decides its result. The hash of edition 1 ignores the case of strings. */
  hashMigration(to: number): Promise<string> {
    if (this.#commonEdition !== FIRST_EDITION) return Promise.resolve(this.#chain.hashMigrations(this.inForce, to));
    return Promise.resolve(hashScripts(this.#chain.steps(this.inForce, to).flatMap(({ scripts }) => scripts)));
  }

  get triedTime(): number | undefined {
    return this.#trial?.time;
  }

  apply(batch: Batch<unknown, unknown>): readonly unknown[] | Promise<readonly unknown[]> {
    if (batch.commands.length > 0 && this.inForce === 0) {
      throw new MachineMisuse(
        "The database has no schema yet. To apply commands without a node, use testSqliteMachine.",
      );
    }
    return this.store.write(this.#steps(batch));
  }

  /**
   * A program's wrapper of `apply` may have split the node's batch, or have answered some commands itself. Nodes batch
   * differently, so only the indexes then match the hashes to the commands. A wrapper that passes all of them needs no indexes.
   */
  takeRowHashes(indexes: readonly number[]): readonly number[] {
    const hashed = this.#hashed;
    this.#hashed = [];
    if (hashed.length === indexes.length) return hashed.map(([, hash]) => hash);
    const byIndex = new Map(hashed);
    return indexes.map((index) => byIndex.get(index) ?? 0);
  }

  query(query: unknown, time: number): unknown {
    if (this.inForce > 0) return this.#chain.answer(this.store.connection, this.inForce, query, time);
    const { connection, version } = this.#newDatabase(this.#chain.newest.version, time);
    try {
      return this.#chain.answer(connection, version, query, time);
    } finally {
      connection.database.close();
    }
  }

  /** Fails on the left if no majority confirms the state that it has read. */
  async report(report: Report, signal?: AbortSignal): Promise<E.Either<UnconfirmedRead, SqlRow[]>> {
    const confirmed = this.#node?.followState();
    const store = this.inForce > 0 ? this.store : this.#newDatabase(this.#chain.newest.version);
    const rows = await store.report(report, signal);
    return E.map(() => rows)(await confirmed?.({ signal }) ?? E.right(undefined));
  }

  /**
   * A node asks only while a disk is nearly full. The command is tried, and passes if it needs no new page, and deletes more
   * rows than it writes. One that changes nothing passes too, so that a loop of deletes reaches its end.
   */
  mayGrow(command: unknown): boolean {
    if (this.inForce === 0) return true;
    const { connection } = this.store;
    const version = this.#chain.get(this.inForce);
    return this.store.dryRun(({ index, time }) => {
      const decoded = version.codec.decode(version.codec.encode(command));
      if (E.isLeft(decoded)) return true;
      const before = usedPages(connection);
      const reply = applyCommand(connection, version, decoded.right, { index: index + 1, time });
      const { deleted, written } = connection.rows;
      return isFailedCommand(reply) || usedPages(connection) > before || (written > 0 && written >= deleted);
    }) ?? true;
  }

  async restore(chunks: AsyncIterable<Bytes>, at: Restored): Promise<void> {
    this.#changed();
    await this.store.restore(chunks, at);
    this.#hashed = []; // of a batch that has failed
    this.#opened();
  }

  /** The latest edition that every member has. */
  get #commonEdition(): Edition {
    return this.#node?.hasSqlEditions() ?? true ? LATEST_EDITION : FIRST_EDITION;
  }

  /** Call when the node has got a database. */
  #opened(): void {
    const node = this.#node;
    if (node === null) return;
    const { connection } = this.store;
    connection.onWarning = (warning) => node.warn(warning);
    if (!this.all.includes(this.inForce)) return;
    const warning = describeEditedMigrations(connection.database, this.#chain.steps(0, this.inForce));
    if (warning !== null) node.warn(warning);
  }

  /** Applies a batch, and yields between its commands, where the store may let the event loop run. */
  *#steps(
    { commands, index, indexes, records, time = 0 }: Batch<unknown, unknown>,
  ): Generator<void, readonly unknown[]> {
    const { connection } = this.store;
    const replies: unknown[] = [];
    const isHashed = commands.length > 0 && this.#node?.hashesRows();
    if (isHashed) connection.hashRows();
    const indexAt = (position: number): number => indexes?.[position] ?? index;
    const note = commands.length > 0 ? this.store.note : undefined;
    note?.beginBatch(indexAt(0), index);
    for (let i = 0; i < commands.length; i++) {
      if (i > 0) yield;
      this.#changed();
      replies.push(this.#run(commands[i], { index: indexAt(i), time }));
      if (isHashed) this.#hashed.push([indexAt(i), connection.changed.save()]);
    }
    note?.endBatch();
    this.store.applied({ index, time }, () => records(replies));
    return replies;
  }

  #run(command: unknown, context: Position): unknown {
    const { connection, note } = this.store;
    const { index } = context;
    note?.beginCommand(index);
    try {
      const reply = this.#node?.isAbandoned(index)
        ? ABANDONED
        : applyCommand(connection, this.#chain.get(this.inForce), command, context);
      note?.endCommand(index);
      return reply;
    } catch (error) {
      note?.interrupt(isExhaustion(error) ? "crash" : "failure");
      throw error;
    }
  }

  #changed(): void {
    this.#changes++;
    this.#trial = null;
  }

  /**
   * What a new cluster begins with. Reads get it until the log has named a version, and no command can precede that. The node
   * may instead belong to a cluster that has run these migrations in edition 1, so that must suffice. In a new cluster, the
   * trial then fails.
   */
  #newDatabase(version: number, time = 0): MemoryStore {
    const store = new MemoryStore();
    const migrate = (edition: Edition): void =>
      store.migrateNow({ steps: this.#chain.steps(0, version, edition), time, isTrial: false });
    try {
      migrate(LATEST_EDITION);
    } catch (error) {
      if (!(error instanceof SqlError) || orNull(() => migrate(FIRST_EDITION)) === null) throw error;
    }
    return store;
  }
}

function usedPages(connection: Connection): number {
  const query = "SELECT page_count - freelist_count AS pages FROM pragma_page_count, pragma_freelist_count";
  return Number(connection.own(query).get()?.pages);
}
