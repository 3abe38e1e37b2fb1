// Runs a generated scenario on a node, through the public interface of a release. It must load in every runtime.
import * as t from "io-ts";
import * as sqlite from "../../../effects/machine/sqlite/mod.ts";
import * as raft from "../../../effects/mod.ts";
import { type Scenario, SqlGenerator } from "./generate_sql.ts";
import type { Statement } from "./scripted.ts";

export interface Release {
  readonly raft: typeof raft;
  readonly sqlite: typeof sqlite;
}

export const CURRENT: Release = { raft, sqlite };

export interface Run {
  /** Each statement of a command, with its rows or the code of its error. */
  readonly outcomes: readonly string[];
  /** The rows of all ordinary tables. */
  readonly rows: readonly string[];
  readonly digest: string | null;
  /** What has stopped the node, or has kept it from answering, hashing or copying its state. */
  readonly fault: string | null;
}

export function scenarioOf(seed: number): Scenario {
  return new SqlGenerator(raft.seededRandom(seed)).scenario();
}

function show(value: unknown): string {
  return JSON.stringify(value, (_, inner) => {
    if (inner instanceof Uint8Array) return `blob ${inner.join()}`;
    return typeof inner === "bigint" || inner === Infinity || inner === -Infinity ? `number ${inner}` : inner;
  });
}

function definitionsOf({ raft, sqlite }: Release, { migrations }: Scenario, outcomes: Map<number, string[]>) {
  const run = (sql: sqlite.Sql, [text, ...values]: Statement) => sql.arrays(text, ...values);
  const apply = (sql: sqlite.Sql, command: readonly Statement[], { index }: sqlite.CommandContext): null => {
    const lines: string[] = [];
    outcomes.set(index, lines);
    for (const statement of command) {
      try {
        lines.push(`${show(statement)} => ${show(run(sql, statement))}`);
      } catch (error) {
        lines.push(`${show(statement)} => ${Object(error).code}`);
        if (!statement[0].startsWith(" ")) throw error;
      }
    }
    return null;
  };
  const commandCodec = raft.valueCodec(t.UnknownArray as unknown as t.Type<readonly Statement[], unknown>);
  const fields = { commandCodec, apply, queries: { run, rows: rowsOf } };
  const first = sqlite.defineSqliteMachine({ ...fields, version: 1, migration: migrations[0] });
  return [first, sqlite.defineSqliteMachine({ ...fields, version: 2, previous: first, migration: migrations[1] })];
}

function rowsOf(sql: sqlite.Sql): readonly string[] {
  const query = "select name, sql from sqlite_schema where name in ('t1', 't2', 'former') order by name";
  return sql.arrays(query).flatMap(([name, text]) => {
    const rowid = `${text}`.includes("without rowid") ? "id" : "rowid";
    const rows = sql.arrays(`select ${rowid}, id, typeof(a), hex(a), typeof(b), hex(b) from ${name} order by 1`);
    return rows.map((row) => `${name} ${show(row)}`);
  });
}

/** One node, whose log outlasts it. With a `directory`, it runs in real time. */
export class GeneratedNode {
  readonly #scenario: Scenario;
  readonly #directory: string | undefined;
  readonly #clock = new raft.SimulatedClock();
  readonly #disk = raft.memoryDisk();
  #version = 1;

  constructor(scenario: Scenario, directory?: string) {
    this.#scenario = scenario;
    this.#directory = directory;
  }

  /** Starts each version in turn, and gives it its commands. */
  async run(release: Release): Promise<Run> {
    const outcomes = new Map<number, string[]>();
    const [first, second] = definitionsOf(release, this.#scenario, outcomes);
    const run = await this.#serve(release, first, this.#scenario.commands[0], outcomes);
    return run.fault === null ? await this.#serve(release, second, this.#scenario.commands[1], outcomes) : run;
  }

  /** Applies the whole log again, with the last version that has been started. */
  replay(release: Release): Promise<Run> {
    const outcomes = new Map<number, string[]>();
    return this.#serve(release, definitionsOf(release, this.#scenario, outcomes)[this.#version - 1], [], outcomes);
  }

  async #serve(
    { raft, sqlite }: Release,
    definition: ReturnType<typeof definitionsOf>[number],
    commands: readonly (readonly Statement[])[],
    outcomes: ReadonlyMap<number, readonly string[]>,
  ): Promise<Run> {
    this.#version = definition.version;
    const isSimulated = this.#directory === undefined;
    const clock = isSimulated ? this.#clock : raft.systemClock;
    const wait = <A>(work: Promise<A>): Promise<A> => isSimulated ? this.#clock.waitFor(work) : work;
    const machine = sqlite.sqliteMachineOf(definition, this.#directory ?? ":memory:");
    const node = await wait(raft.startNode({
      ...{ id: 1, cluster: { 1: "one" }, clock, random: raft.seededRandom(1), logger: raft.silentLogger },
      storage: raft.fileStorage("raft", { disk: this.#disk }),
      transport: raft.memoryNetwork(clock, raft.seededRandom(1)).transport("one"),
      stateMachine: machine,
      requestTimeoutMs: isSimulated ? 10_000 : 60_000,
    }));
    const result = { rows: [] as readonly string[], digest: null as string | null, fault: null as string | null };
    const require = async <A>(
      request: Promise<{ _tag: "Left"; left: object } | { _tag: "Right"; right: A }>,
      allowed = "",
    ) => {
      const answer = await wait(request);
      if (answer._tag === "Right") return answer.right;
      if (Object(answer.left).reason !== allowed) {
        throw new Error(`${show(answer.left)} ${show(node.status().integrity)}`);
      }
    };
    try {
      for (const command of commands) await require(node.propose(command), "CommandFailed");
      for (const argument of this.#scenario.queries) await require(node.read({ name: "run", argument }), "QueryFailed");
      result.rows = await require(node.read({ name: "rows" })) as readonly string[];
      result.digest = await machine.digest!();
      await Array.fromAsync(machine.snapshot());
    } catch (error) {
      result.fault = `${error} after ${[...outcomes.values()].at(-1)?.at(-1)}`;
    }
    await wait(node.close());
    return { ...result, outcomes: [...outcomes.values()].flat() };
  }
}

/** Null if the first migration is invalid or refused. */
export async function runSeed(seed: number, release = CURRENT, directory?: string): Promise<Run | null> {
  const scenario = scenarioOf(seed);
  return isAccepted(scenario, release) ? await new GeneratedNode(scenario, directory).run(release) : null;
}

export function isAccepted(scenario: Scenario, release: Release): boolean {
  try {
    release.sqlite.testSqliteMachine(definitionsOf(release, scenario, new Map())[0]);
    return true;
  } catch (error) {
    if (error instanceof release.sqlite.SqlError) return false;
    throw error;
  }
}

/** The first line in which two runs differ, or null. */
export function differenceOf(a: Run | null, b: Run | null): string | null {
  const [first, second] = [a, b].map((run) => run === null ? ["refused"] : [...run.outcomes, ...run.rows, run.digest]);
  const position = first.findIndex((line, i) => line !== second[i]);
  return position < 0 ? null : `${first[position]}\n  but also ${second[position]}`;
}
