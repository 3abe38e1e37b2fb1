// One node's database, together with the version of the machine that its schema belongs to. It applies batches and
// answers queries by that version, and migrates when the cluster switches to the next. The `Store` underneath decides
// where the database lives, and when it commits.
import type { Bytes } from "../../../core/entry.ts";
import type { Codec } from "../codec.ts";
import { isFailedCommand } from "../failed_command.ts";
import { MachineMisuse } from "../machine_misuse.ts";
import type { MachineVersions, SwitchEntry } from "../managed.ts";
import type { Batch, Restored } from "../state_machine.ts";
import { isNewCommand } from "../versions/new_commands.ts";
import { applyCommand, type Chain } from "./chain.ts";
import { hashScripts } from "./database/digest.ts";
import { MemoryStore } from "./memory_store.ts";
import type { Connection } from "./sql/connection.ts";
import type { SqlRow } from "./sql/values.ts";
import type { Report, Store } from "./store.ts";
import * as E from "fp-ts/lib/Either.js";

export class SqlReplica implements MachineVersions {
  readonly all: readonly number[];
  readonly store: Store;
  /** For each command of the last batch, a hash of what it has written. */
  effects: number[] = [];
  readonly #chain: Chain;
  /** The last trial that has passed, until the state changes. */
  #trial: { readonly to: number; readonly time: number } | null = null;
  /** Counts changes of the state, so that a trial can tell whether one has happened meanwhile. */
  #changes = 0;

  constructor(chain: Chain, openStore: () => Store) {
    this.#chain = chain;
    this.all = chain.numbers;
    // A mistake in the first schema shows at once. One in a later migration must not keep the deployed version from running.
    this.#newDatabase(this.all[0]).connection.database.close();
    this.store = openStore();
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

  async switchTo({ time, to }: { readonly time: number; readonly to: number }, entry?: SwitchEntry): Promise<void> {
    this.#changed();
    await this.store.migrate({ steps: this.#chain.steps(this.inForce, to), time, isTrial: false, entry });
  }

  async rehearse(to: number, time: number): Promise<void> {
    await this.store.migrate({ steps: this.#chain.steps(this.inForce, to), time, isTrial: true });
  }

  /** Leadership may change during a long trial. Without the stored result, no leader might ever finish its own. */
  async trySwitch(to: number, time: number): Promise<void> {
    if (this.#trial?.to === to && this.#trial.time === time) return;
    const changes = this.#changes;
    await this.rehearse(to, time);
    if (changes === this.#changes) this.#trial = { to, time };
  }

  /** A migration is deterministic SQL, so its text decides its result. */
  hashMigration(to: number): Promise<string> {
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

  query(query: unknown, time: number): unknown {
    if (this.inForce > 0) return this.#chain.answer(this.store.connection, this.inForce, query, time);
    const { connection, version } = this.#newDatabase(this.#chain.newest.version, time);
    try {
      return this.#chain.answer(connection, version, query, time);
    } finally {
      connection.database.close();
    }
  }

  report(report: Report, signal?: AbortSignal): Promise<SqlRow[]> {
    return (this.inForce > 0 ? this.store : this.#newDatabase(this.#chain.newest.version)).report(report, signal);
  }

  /**
   * A node asks only while a disk is nearly full. The command is tried, and passes if it needs no new page, and deletes more
   * rows than it writes. One that changes nothing passes too, so that a loop of deletes reaches its end.
   */
  mayGrow(command: unknown): boolean {
    if (this.inForce === 0) return true;
    const { connection } = this.store;
    const version = this.#chain.get(this.inForce);
    return this.store.rehearse(({ index, time }) => {
      const decoded = version.codec.decode(version.codec.encode(command));
      if (E.isLeft(decoded)) return true;
      const before = usedPages(connection);
      const reply = applyCommand(connection, version, decoded.right, { index: index + 1, time });
      const { deleted, written } = connection.rows;
      return isFailedCommand(reply) || usedPages(connection) > before || (written > 0 && written >= deleted);
    }) ?? true;
  }

  restore(chunks: AsyncIterable<Bytes>, at: Restored): Promise<void> {
    this.#changed();
    return this.store.restore(chunks, at);
  }

  /** Applies a batch, and yields between its commands, where the store may let the event loop run. */
  *#steps(
    { commands, index, indexes, records, time = 0 }: Batch<unknown, unknown>,
  ): Generator<void, readonly unknown[]> {
    const { connection } = this.store;
    const replies: unknown[] = [];
    this.effects = [];
    for (let i = 0; i < commands.length; i++) {
      if (i > 0) yield;
      this.#changed();
      replies.push(
        applyCommand(connection, this.#chain.get(this.inForce), commands[i], { index: indexes?.[i] ?? index, time }),
      );
      this.effects.push(connection.effect.low);
    }
    this.store.applied({ index, time }, () => records(replies));
    return replies;
  }

  #changed(): void {
    this.#changes++;
    this.#trial = null;
  }

  /** What a new cluster begins with. Reads get it until the log has named a version, and no command can precede that. */
  #newDatabase(version: number, time = 0): MemoryStore {
    const store = new MemoryStore();
    store.migrateNow({ steps: this.#chain.steps(0, version), time, isTrial: false });
    return store;
  }
}

function usedPages(connection: Connection): number {
  const query = "SELECT page_count - freelist_count AS pages FROM pragma_page_count, pragma_freelist_count";
  return Number(connection.own(query).get()?.pages);
}
