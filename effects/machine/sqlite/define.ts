// Defines a version of a machine in SQLite, and links it to the version that it replaces.
import { decodeOrThrow } from "../../base/options/decode.ts";
import { FUNCTION, implementing, POSITIVE_INTEGER, required, STRING, STRINGS } from "../../base/options/types.ts";
import { commandCodec, optionalCodec, replyCodec } from "../adapter/node_codecs.ts";
import type { AcceptsInput, Codec } from "../codec.ts";
import { withFailedCommands } from "../failed_command.ts";
import type { NotInferred } from "../machine_types.ts";
import { CHECK_ITSELF, type SelfChecking } from "../self_checking.ts";
import { CHAIN, Chain, chainOf, isDefinition, type Version } from "./chain.ts";
import { checkSqliteMachine } from "./check.ts";
import type { Sql } from "./sql/connection.ts";

/**
 * Where a command stands in the log. Both values are the same on every node.
 *
 * @category SQLite
 */
export interface CommandContext {
  /** The index of the command's entry. It is unique and increasing, so it makes a good id. */
  readonly index: number;
  /** The log time in Unix milliseconds, which is also `'now'` in SQL. */
  readonly time: number;
}

/**
 * The queries of a machine, by name. Each takes at most one argument, and returns plain data.
 *
 * @category SQLite
 */
export type SqlQueries = Readonly<Record<string, (sql: Sql, argument: never) => unknown>>;

/** @internal */
export type ArgumentOf<Query> = Query extends (sql: Sql, ...rest: infer Rest) => unknown
  ? Rest extends [] ? void : Rest[0]
  : never;

/** @internal */
export type AnswerOf<Query> = Query extends (...rest: never) => infer Answer ? Answer : never;

/**
 * What `read` takes: the name of a query, and its argument. {@linkcode queriesOf} builds it for you.
 *
 * @category SQLite
 */
export type NamedQuery<Queries> = {
  [Name in keyof Queries]:
    & { readonly name: Name }
    & (undefined extends ArgumentOf<Queries[Name]> ? { readonly argument?: ArgumentOf<Queries[Name]> }
      : { readonly argument: ArgumentOf<Queries[Name]> });
}[keyof Queries];

/**
 * Until the switch, the earlier version's query of the same name answers.
 *
 * @internal
 */
export type WithOldAnswers<Queries, OldQueries> = {
  readonly [Name in keyof Queries]: Name extends keyof OldQueries
    ? Queries[Name] extends (...given: infer Given) => infer Answer
      ? (...given: Given) => Answer | AnswerOf<OldQueries[Name]>
    : never
    : Queries[Name];
};

/**
 * A version of a machine in SQLite, as {@linkcode defineSqliteMachine} returns it.
 *
 * @typeParam Input What else `propose` takes, if the `commandCodec` has a schema with defaults.
 * @category SQLite
 */
export interface SqliteDefinition<Command, Reply, Queries, Input = never> extends SelfChecking<Command | Input, Reply> {
  /** A positive integer that is higher than the version of `previous`. It is the node's `appVersion`. */
  readonly version: number;
  /** Applies a command by the rules of this version. A later version may call it for the commands that it does not change. */
  readonly apply: (sql: Sql, command: Command, context: CommandContext) => Reply;
  /** The queries, which a later version may spread into its own. */
  readonly queries: Queries;
  /** The codecs for `clientHandler` and `connect`. */
  readonly codec: {
    readonly command: Codec<Command | NotInferred<Input>> & AcceptsInput<Input>;
    readonly reply: Codec<Reply>;
    readonly query: Codec<NamedQuery<Queries>>;
    readonly answer: Codec<AnswerOf<Queries[keyof Queries]>>;
  };
}

/**
 * Defines a version of a machine whose state is a SQLite database. Once every member runs it, all nodes migrate and switch to
 * it at the same log entry. See `docs/guides/sqlite.md`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as t from "io-ts";
 * import { valueCodec } from "@raftfold/raftfold";
 * import { defineSqliteMachine, testSqliteMachine } from "@raftfold/raftfold/sqlite";
 *
 * const notes = defineSqliteMachine({
 *   version: 1,
 *   migration: "create table notes (id integer primary key, text text not null) strict",
 *   commandCodec: valueCodec(t.string),
 *   apply: (sql, text, { index }) => sql.run("insert into notes values (?, ?)", index, text),
 *   queries: { texts: (sql) => sql.all<{ text: string }>("select text from notes order by id") },
 * });
 *
 * const database = testSqliteMachine(notes);
 * database.apply("hello");
 * assertEquals(database.queries.texts(), [{ text: "hello" }]);
 * ```
 *
 * @throws {TypeError} If a field is missing, invalid or unknown.
 * @category SQLite
 */
export function defineSqliteMachine<
  Command,
  Reply,
  Queries extends SqlQueries = Record<never, never>,
  OldReply = never,
  OldQueries = Record<never, never>,
  Input = never,
>(definition: {
  /** A positive integer that is higher than the version of `previous`. */
  readonly version: number;
  /** The deployed version, unchanged. Default: none, so `migration` starts from an empty database. */
  readonly previous?: { readonly apply: (...given: never) => OldReply; readonly queries: OldQueries };
  /** One or more scripts of SQL that lead from the schema of `previous` to this one. Default: none. */
  readonly migration?: string | readonly string[];
  /** Converts commands for the log, and refuses those that this version does not know. */
  readonly commandCodec: Codec<Command> & AcceptsInput<Input>;
  /** Applies a command in a transaction. It must be synchronous and deterministic. If it throws, the command is undone. */
  readonly apply: (sql: Sql, command: Command, context: CommandContext) => Reply;
  /** Short reads, which run on the event loop. Default: none. */
  readonly queries?: Queries & SqlQueries;
}): SqliteDefinition<Command, Reply | OldReply, WithOldAnswers<Queries, OldQueries>, Input>;
export function defineSqliteMachine(definition: object): object {
  const fields = decodeOrThrow(definition as Fields, FIELDS);
  const { apply, migration = [], previous, queries = {}, version } = fields;
  const earlier = previous === undefined ? [] : chainOf(previous).versions;
  const before = earlier.at(-1)?.version ?? 0;
  if (version <= before) {
    throw new TypeError(`version must be higher than that of previous, ${before}, got ${version}.`);
  }
  const codec = commandCodec(fields.commandCodec);
  const chain = new Chain([...earlier, {
    version,
    scripts: [migration].flat(),
    codec,
    commandCodec: fields.commandCodec,
    apply,
    queries,
  }]);
  return {
    version,
    apply,
    queries,
    codec: {
      command: codec,
      reply: withFailedCommands(replyCodec()),
      query: optionalCodec("query"),
      answer: optionalCodec("answer"),
    },
    [CHAIN]: chain,
    [CHECK_ITSELF]: (options: object) => checkSqliteMachine(chain, options),
  };
}

interface Fields extends Pick<Version, "apply" | "version"> {
  readonly previous?: object;
  readonly migration?: string | readonly string[];
  readonly commandCodec: Codec<unknown>;
  readonly queries?: Version["queries"];
}

const FIELDS = {
  version: required(POSITIVE_INTEGER),
  previous: { name: "a result of defineSqliteMachine", is: isDefinition },
  migration: {
    name: "a string of SQL or an array of them",
    is: (value: unknown): boolean => STRING.is(value) || STRINGS.is(value),
  },
  commandCodec: required(implementing("a codec with encode and decode", "encode", "decode")),
  apply: required(FUNCTION),
  queries: {
    name: "an object of functions",
    is: (value: unknown): boolean =>
      typeof value === "object" && value !== null && Object.values(value).every(FUNCTION.is),
  },
};
