// Runs a definition in a unit test, without a node.
import { chainOf, throughCodec } from "./chain.ts";
import type { AnswerOf, ArgumentOf, SqliteDefinition } from "./define.ts";
import { MemoryStore } from "./memory_store.ts";
import { forEachQuery } from "./queries.ts";
import type { Sql } from "./sql/connection.ts";

/**
 * A database in memory for a unit test. See {@linkcode testSqliteMachine}.
 *
 * @category SQLite
 */
export interface TestDatabase<Command, Reply, Queries> {
  /** The log time in Unix milliseconds. Assign it to let time pass. It starts at 1 January 2030. */
  time: number;
  /** Applies a command, and returns its reply. If `apply` throws, the command is undone, and this throws the same error. */
  apply(command: Command): Reply;
  /** A function for each query. */
  readonly queries: {
    readonly [Name in keyof Queries]: (argument: ArgumentOf<Queries[Name]>) => AnswerOf<Queries[Name]>;
  };
  /** Inspects or prepares rows, by the same rules as in `apply`. */
  readonly sql: Sql;
  /** Migrates the database to a later version. If that fails, it throws and changes nothing. */
  upgrade<NewCommand, NewReply, NewQueries, Input = never>(
    next: SqliteDefinition<NewCommand, NewReply, NewQueries, Input>,
  ): TestDatabase<NewCommand | Input, NewReply, NewQueries>;
}

const START_TIME = Date.UTC(2030, 0, 1);

/**
 * Creates a database in memory with all migrations of `definition`. Everything on it is synchronous, and it needs no cleanup
 * and no permission. Commands pass through their codec, and SQL is refused, as on a node.
 *
 * @throws If a migration fails.
 * @category SQLite
 */
export function testSqliteMachine<Command, Reply, Queries, Input = never>(
  definition: SqliteDefinition<Command, Reply, Queries, Input>,
): TestDatabase<Command | Input, Reply, Queries> {
  return upgraded({ store: new MemoryStore(), index: 0, time: START_TIME }, definition);
}

interface TestState {
  readonly store: MemoryStore;
  index: number;
  time: number;
}

function upgraded<Command, Reply, Queries, Input = never>(
  state: TestState,
  definition: SqliteDefinition<Command, Reply, Queries, Input>,
): TestDatabase<Command | Input, Reply, Queries> {
  const { store } = state;
  const chain = chainOf(definition);
  store.migrateNow({ steps: chain.steps(store.version, definition.version), time: state.time, isTrial: false });
  const write = <A>(work: (sql: Sql) => A): A => {
    // A node's triggers change the order in which a statement visits its rows, and so whether it violates a constraint.
    store.connection.hashRows();
    return store.connection.within("write", state.time, work);
  };
  const answer = (query: object): unknown => chain.answer(store.connection, store.version, query, state.time);
  return {
    get time() {
      return state.time;
    },
    set time(time) {
      state.time = time;
    },
    apply(command) {
      const { apply, codec } = chain.get(store.version);
      const decoded = throughCodec(codec, command, "the command");
      return write((sql) => apply(sql, decoded, { index: ++state.index, time: state.time })) as Reply;
    },
    queries: forEachQuery(definition, answer) as TestDatabase<Command, Reply, Queries>["queries"],
    sql: {
      run: (text, ...values) => write((sql) => sql.run(text, ...values)),
      get: (text, ...values) => write((sql) => sql.get(text, ...values)),
      all: (text, ...values) => write((sql) => sql.all(text, ...values)),
      arrays: (text, ...values) => write((sql) => sql.arrays(text, ...values)),
    },
    upgrade: (next) => upgraded(state, next),
  };
}
