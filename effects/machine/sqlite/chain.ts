// A `Chain` is the list of a machine's versions, linked by `previous` in their definitions. A program carries all of
// them, because a node applies each command by the version that is in force at its log entry. This file also runs a
// version's `apply` and its queries.
import { reasonOf } from "../../base/reason.ts";
import type { Codec } from "../codec.ts";
import { FailedCommand } from "../failed_command.ts";
import { orThrow } from "../machine_codecs.ts";
import { QueryNotReleased } from "../managed.ts";
import { missingVersion } from "../versions/chain.ts";
import { hashScriptsWithCase } from "./database/digest.ts";
import type { Step } from "./database/migrate.ts";
import type { Position } from "./database/own_tables.ts";
import { upwardStatements } from "./database/scripts.ts";
import type { Connection, Sql } from "./sql/connection.ts";
import { type Edition, LATEST_EDITION } from "./sql/edition.ts";
import { isExhaustion } from "./sql/errors.ts";

/** The key of the `Chain` in a definition. A symbol of the registry, because definitions may come from different bundles. */
export const CHAIN: unique symbol = Symbol.for("raftfold.sqliteChain");

/** Sessions store the code of a failed command. */
const MAX_CODE_LENGTH = 100;

export interface Version {
  readonly version: number;
  readonly scripts: readonly string[];
  readonly codec: Codec<unknown>;
  /** As the user has given it. */
  readonly commandCodec: Codec<unknown>;
  readonly apply: (sql: Sql, command: unknown, context: Position) => unknown;
  readonly queries: Readonly<Record<string, (sql: Sql, argument: unknown) => unknown>>;
}

export class Chain {
  /** The oldest first. */
  readonly versions: readonly Version[];
  readonly numbers: readonly number[];
  readonly newest: Version;

  constructor(versions: readonly Version[]) {
    this.versions = versions;
    this.numbers = versions.map(({ version }) => version);
    this.newest = versions[versions.length - 1];
  }

  /** Throws if the program lacks the version. */
  get(number: number): Version {
    const found = this.versions[this.numbers.indexOf(number)];
    if (found === undefined) throw missingVersion(number, this.numbers);
    return found;
  }

  /** The migrations after the version `from`, which is 0 for an empty database. */
  steps(from: number, to: number, edition: Edition = LATEST_EDITION): readonly Step[] {
    // `get` throws if the program lacks either end.
    if (from > 0) this.get(from);
    this.get(to);
    return this.versions
      .filter(({ version }) => from < version && version <= to)
      .map(({ scripts, version }) => ({ scripts, version, edition, migrationsHash: this.hashMigrations(0, version) }));
  }

  /** A hash of the scripts after the version `from`. It does not depend on how they are divided among the versions. */
  hashMigrations(from: number, to: number): string {
    const versions = this.versions.filter(({ version }) => from < version && version <= to);
    return hashScriptsWithCase(versions.flatMap(({ scripts }) => scripts.flatMap(upwardStatements)));
  }

  /** Runs a query of the version `inForce`. It may come from a remote client, and so have any shape. */
  answer(connection: Connection, inForce: number, query: unknown, time: number): unknown {
    const { argument, name } = Object(query);
    const { queries } = this.get(inForce);
    if (typeof name === "string" && Object.hasOwn(queries, name)) {
      return connection.within("read", time, (sql) => queries[name](sql, argument));
    }
    if (typeof name === "string" && Object.hasOwn(this.newest.queries, name)) {
      throw new QueryNotReleased(
        `The query ${name} needs version ${this.newest.version} of the machine, which is not in force yet.`,
      );
    }
    throw new TypeError(
      `A query must be { name, argument }, with one of these names: ${Object.keys(queries).join(", ")}.`,
    );
  }
}

export function isDefinition(value: unknown): boolean {
  return typeof value === "object" && value !== null && CHAIN in value;
}

export function chainOf(definition: object): Chain {
  if (!isDefinition(definition)) throw new TypeError("The first argument must be a result of defineSqliteMachine.");
  return Reflect.get(definition, CHAIN);
}

/** Returns the reply, or a `FailedCommand` if `apply` has thrown. Throws only for a local failure. */
export function applyCommand(connection: Connection, { apply }: Version, command: unknown, context: Position): unknown {
  try {
    return connection.within("write", context.time, (sql) => apply(sql, command, context));
  } catch (error) {
    if (connection.failure !== null || isExhaustion(error)) throw connection.fail(error);
    connection.changed.restore(0);
    return new FailedCommand(codeOf(error), reasonOf(error));
  }
}

/** The codes that begin with `ERR_` are the runtime's own, and differ between runtimes. */
function codeOf(error: unknown): string {
  const { code, name } = Object(error);
  const hasOwnCode = typeof code === "string" && !code.startsWith("ERR_");
  const errorName = typeof name === "string" ? name : "Error";
  return (hasOwnCode ? code : errorName).slice(0, MAX_CODE_LENGTH).toWellFormed();
}

/** Returns the command as `apply` gets it on a node. */
export function throughCodec(codec: Codec<unknown>, command: unknown, name: string): unknown {
  try {
    return orThrow("It", codec.decode(codec.encode(command)));
  } catch (cause) {
    throw new TypeError(`A node would refuse ${name}: ${reasonOf(cause)}`, { cause });
  }
}
