// Runs a definition as the `StateMachine` of a node.
import type { Either } from "fp-ts/lib/Either.js";
import { E } from "../../../core/fp_ts.ts";
import { ABILITIES } from "../../base/abilities.ts";
import { decodeOrThrow } from "../../base/options/decode.ts";
import { PATH, required, SIGNAL } from "../../base/options/types.ts";
import { reasonOf } from "../../base/reason.ts";
import { PLAIN_MACHINE } from "../abilities.ts";
import { isFailedCommand } from "../failed_command.ts";
import type { ManagedMachine } from "../managed.ts";
import type { StateMachine } from "../state_machine.ts";
import { copyData } from "../values/copy.ts";
import { chainOf } from "./chain.ts";
import type { AnswerOf, NamedQuery, SqliteDefinition } from "./define.ts";
import { FileStore } from "./file/file_store.ts";
import { MemoryStore } from "./memory_store.ts";
import { SqlReplica } from "./replica.ts";
import type { SqlParameter, SqlRow } from "./sql/values.ts";

/**
 * Why a report has no result, although its node is up to date.
 *
 * @category SQLite
 */
export interface ReportRejected {
  /** As for a rejected read. */
  readonly type: "Rejected";
  /** `Aborted` if the signal has aborted, and otherwise `QueryFailed`. */
  readonly reason: "QueryFailed" | "Aborted";
  /** The details. */
  readonly message: string;
}

/**
 * One node's database, as {@linkcode sqliteMachineOf} returns it. Pass it to `startNode` as `stateMachine`.
 *
 * @category SQLite
 */
export interface SqliteMachine<Command, Reply, Queries>
  extends StateMachine<Command, Reply, NamedQuery<Queries>, AnswerOf<Queries[keyof Queries]>> {
  /** The codecs for `clientHandler` and `connect`. */
  readonly codec: SqliteDefinition<Command, Reply, Queries>["codec"];
  /**
   * Runs a long query in a child process, so that it delays neither writes nor heartbeats. `node` is the node that runs this
   * machine. The result is linearizable. The type `Row` describes the columns, and is not checked.
   */
  report<Row = SqlRow, Failure = { readonly type: string }>(
    node: { barrier(options: { signal?: AbortSignal; timeoutMs?: number }): Promise<Either<Failure, unknown>> },
    text: string,
    options?: {
      /** A value for each `?`. Default: none. */
      readonly values?: readonly SqlParameter[];
      /** Stops the query. For a time limit, pass `AbortSignal.timeout(ms)`. Default: none. */
      readonly signal?: AbortSignal;
    },
  ): Promise<Either<Failure | ReportRejected, Row[]>>;
}

const IN_MEMORY = ":memory:";

const REPORT_OPTIONS = { values: { name: "an array", is: Array.isArray }, signal: SIGNAL };

/**
 * Opens or creates one node's database in `directory`. Call it for each start of each node, which closes the database when it
 * stops. With the directory `":memory:"`, as for `simulate`, each start rebuilds the database from the snapshot and the log.
 *
 * @throws If the directory is in use or cannot be written, if the runtime is too old, or if the oldest version's migration fails.
 * @category SQLite
 */
export function sqliteMachineOf<Command, Reply, Queries, Input = never>(
  definition: SqliteDefinition<Command, Reply, Queries, Input>,
  directory: string,
): SqliteMachine<Command | Input, Reply, Queries>;
export function sqliteMachineOf(
  definition: SqliteDefinition<unknown, unknown, object, unknown>,
  directory: string,
): StateMachine<unknown, unknown> & Pick<SqliteMachine<unknown, unknown, object>, "report"> {
  const chain = chainOf(definition);
  decodeOrThrow({ directory }, { directory: required(PATH) });
  const replica = new SqlReplica(chain, () => directory === IN_MEMORY ? new MemoryStore() : new FileStore(directory));
  const { store } = replica;
  const whole: WholeState = {
    digest: () => store.digest(),
    snapshot: () => store.snapshot(),
    restore: (chunks, at) => replica.restore(chunks, at),
  };
  return {
    [ABILITIES]: {
      ...PLAIN_MACHINE,
      managed: managedOf(replica, chain, whole),
      hasOwnDigest: true,
      queriesAtPresent: true,
    },
    codec: definition.codec,
    durability: store.durability,
    apply: (batch) => replica.apply(batch),
    query: (query, at) => replica.query(query, at?.time ?? 0),
    toWatchers: (_command, reply) => isFailedCommand(reply) ? null : undefined,
    mayGrow: (command) => replica.mayGrow(command),
    endsBatch: () => store.isTight,
    ...whole,
    report: (node, text, options) => report(replica, node, text, options),
  };
}

/** The methods that have a cheaper form, which the node may use unless the program has replaced them. */
type WholeState = Required<Pick<StateMachine<unknown, unknown>, "digest" | "restore" | "snapshot">>;

/** What only the node may call. */
function managedOf(replica: SqlReplica, chain: ReturnType<typeof chainOf>, whole: WholeState): ManagedMachine {
  const { store } = replica;
  let isUsed = false;
  let adopted: Partial<WholeState> = {};
  return {
    adopt(wrapper) {
      adopted = wrapper;
    },
    promptSnapshot: () => adopted.snapshot === whole.snapshot ? store.snapshot(true) : null,
    restoresTransientChunks: () => adopted.restore === whole.restore,
    quickDigest: () => adopted.digest === whole.digest ? store.digest(false) : null,
    maxBatchCommands: Infinity,
    whyUnusable: () =>
      isUsed ? "This database belongs to another start. Call sqliteMachineOf for each start of each node." : null,
    // The database has its own version, which changes in the same transaction as the cluster record.
    begin: ({ machineVersion = 0 }) => {
      if (machineVersion > 0) chain.get(machineVersion);
    },
    attach(node) {
      isUsed = true;
      replica.attach(node);
    },
    tick: (ms) => store.tick(ms),
    close() {
      isUsed = true;
      return store.close();
    },
    copy: copyData,
    rows: {
      takeHashes: (indexes) => replica.takeRowHashes(indexes),
      abandon: (error) => void (store.connection.failure ??= error),
    },
    stuckAt: store.note?.stuckAt,
    wasReplaced: () => store.wasReplaced(),
    wasEdited: () => store.wasEdited(),
    scrubber: store,
    marking: null,
    versions: replica,
  };
}

async function report<Row, Failure>(
  replica: SqlReplica,
  node: { barrier(options: { signal?: AbortSignal }): Promise<Either<Failure, unknown>> },
  text: string,
  options: { readonly values?: readonly SqlParameter[]; readonly signal?: AbortSignal } = {},
): Promise<Either<Failure | ReportRejected, Row[]>> {
  const { signal, values = [] } = decodeOrThrow(options, REPORT_OPTIONS);
  const barrier = await node.barrier({ signal });
  if (E.isLeft(barrier) && !signal?.aborted) return barrier;
  try {
    signal?.throwIfAborted();
    const rows = await replica.report({ text, values }, signal);
    if (E.isLeft(rows)) signal?.throwIfAborted();
    // It fails as the node's barrier would have.
    return rows as Either<Failure, Row[]>;
  } catch (error) {
    return E.left({ type: "Rejected", reason: signal?.aborted ? "Aborted" : "QueryFailed", message: reasonOf(error) });
  }
}
