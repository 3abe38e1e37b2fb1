// The interface to where a machine's database lives: in a file (`file/file_store.ts`), or in memory for tests and
// simulations (`memory_store.ts`).
import type { Bytes } from "../../../core/entry.ts";
import type { ManagingNode, Scrubber } from "../managed.ts";
import type { Durability, Restored } from "../state_machine.ts";
import type { SystemRecord } from "../system_record.ts";
import type { DigestScheme } from "./database/digest.ts";
import type { Migration } from "./database/migrate.ts";
import type { Position } from "./database/own_tables.ts";
import type { RunningNote } from "./file/running_note.ts";
import type { Connection } from "./sql/connection.ts";
import type { SqlRow } from "./sql/values.ts";

/** A long query, which runs in a worker. */
export interface Report {
  readonly text: string;
  readonly values: readonly unknown[];
}

export interface Store extends Scrubber {
  /** The connection for commands and short queries. A restore replaces it. */
  readonly connection: Connection;
  /** The version of the schema, or 0 before the first migration. */
  readonly version: number;
  readonly durability?: Durability;
  /** Absent if the database does not outlast the process. */
  readonly note?: RunningNote;
  /** Whether the disk is so full that each command needs a batch of its own. */
  readonly isTight: boolean;
  attach(node: ManagingNode): void;
  /** Runs the steps of a batch, which must call `applied` in their last one. The event loop may run between two steps. */
  write<A>(steps: Iterator<void, A>): A | Promise<A>;
  applied(position: Position, records: () => readonly SystemRecord[]): void;
  /** Runs `work` and undoes its writes. Returns null if it cannot run now, or if the disk has no room for them. */
  dryRun<A>(work: (position: Position) => A): A | null;
  migrate(migration: Migration): Promise<void>;
  /** `snapshot` and `digest` capture the state before their first `await`. See `promptSnapshot` for `isPrompt`. */
  snapshot(isPrompt?: boolean): AsyncIterable<Bytes>;
  /** Without `checksIndexes`, it gives the same result, but may overlook a damaged index. */
  digest(checksIndexes?: boolean): Promise<string>;
  report(report: Report, signal?: AbortSignal): Promise<SqlRow[]>;
  /** Keeps no chunk after it has requested the next. */
  restore(chunks: AsyncIterable<Bytes>, at: Restored): Promise<void>;
  /** See `ManagedMachine`. */
  wasReplaced(): boolean;
  wasEdited(): boolean;
  tick(ms: number): void;
  close(): Promise<void>;
}

/** The scheme at the applied index. */
export function digestSchemeOf(node: ManagingNode | null): DigestScheme {
  return node === null || node.hashesStoredValues() ? 2 : 1;
}
