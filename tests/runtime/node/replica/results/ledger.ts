// A ledger in SQLite on simulated time, whose nodes can be deployed with other code, killed and restored.
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import {
  defineSqliteMachine,
  type Sql,
  type SqliteMachine,
  sqliteMachineOf,
} from "../../../../../effects/machine/sqlite/mod.ts";
import * as raft from "../../../../../effects/mod.ts";
import { right } from "../../../../support/either.ts";
import { fee, type Options, Service } from "../marks/service.ts";

const commandCodec = raft.valueCodec(t.number);
const queries = { rows: (sql: Sql) => sql.arrays("select id, value from orders order by id") };

type Reporting = Pick<SqliteMachine<never, never, never>, "report">;

export type Ledger = ReturnType<typeof ledger>;

/** The command is the id of an order. The reply is the value that is stored for it. */
export function ledger(valueOf: (order: number) => number = (order) => order, words = "") {
  return defineSqliteMachine({
    version: 1,
    migration: "create table orders (id integer primary key, value real)",
    commandCodec,
    apply(sql, order): string {
      const value = valueOf(order);
      sql.run("insert into orders values (?, ?) on conflict do nothing", order, value);
      return `${value}${words}`;
    },
    queries,
  });
}

export function nextVersion(previous: Ledger, version: number): Ledger {
  const migration = `create index by_value_${version} on orders (value)`;
  return defineSqliteMachine({ version, previous, migration, commandCodec, apply: previous.apply, queries });
}

export const RIGHT = ledger();
export const EDITED = ledger((order) => -order);

export class Shop extends Service {
  /** The value that a client has seen for each order, in a reply or in a read. */
  readonly seen = new Map<number, number>();
  readonly contradictions: string[] = [];
  options: Options = {};
  readonly #machines = new Map<number, Reporting>();

  static async open(size = 3, options: Options = {}, definition = RIGHT, seed = 1): Promise<Shop> {
    const shop = new Shop({ seed, size });
    shop.options = options;
    for (const id of shop.cluster.keys()) await shop.deploy(id, definition);
    for (const id of shop.cluster.keys()) right(await shop.wait(shop.order(id, 30_000)));
    await shop.lead(1);
    return shop;
  }

  async deploy(id: number, definition: Ledger, options: Options = {}): Promise<void> {
    const machine = sqliteMachineOf(definition, ":memory:");
    this.#machines.set(id, machine);
    await this.start(id, fee(0), { stateMachine: machine as never, ...this.options, ...options });
  }

  machine(id: number): Reporting {
    return this.#machines.get(id)!;
  }

  async lead(id: number): Promise<void> {
    for (let attempt = 0; this.node(id).status().role !== "leader"; attempt++) {
      assert(attempt < 50, `node ${id} does not get the leadership`);
      await this.wait(this.node(id).transferLeadership(id));
      await this.clock.advance(200);
    }
  }

  async order(at: number, timeoutMs = 3_000): Promise<E.Either<raft.ProposeError, unknown>> {
    const order = ++this.written;
    const result = await this.node(at).propose(order, { timeoutMs });
    if (E.isRight(result)) this.#see(order, parseFloat(`${result.right}`), `the reply of node ${at}`);
    return result;
  }

  /** Also checks that the read has every order that was seen before it began. */
  async read(at: number, timeoutMs = 3_000): Promise<E.Either<raft.ReadError, unknown>> {
    const before = [...this.seen.keys()];
    const result = await this.node(at).read({ name: "rows" } as never, { timeoutMs });
    if (E.isLeft(result)) return result;
    const rows = new Map(result.right as unknown as [number, number][]);
    for (const [order, value] of rows) this.#see(order, value, `a read at node ${at}`);
    for (const order of before) if (!rows.has(order)) this.contradictions.push(`node ${at} lacks order ${order}`);
    return result;
  }

  /** "ok", or why there is no result. */
  async outcome(request: Promise<E.Either<raft.ProposeError, unknown>>): Promise<string> {
    const result = await this.wait(request);
    return E.isRight(result) ? "ok" : result.left.type === "Rejected" ? result.left.reason : result.left.type;
  }

  /** Asserts that these nodes accept an order and answer a read, and that no client has seen a contradiction. */
  async assertServes(...ids: readonly number[]): Promise<void> {
    for (const id of ids) {
      await this.wait(this.node(id).barrier({ timeoutMs: 30_000 }));
      const outcomes = [await this.outcome(this.order(id, 30_000)), await this.outcome(this.read(id, 30_000))];
      assertEquals(outcomes, ["ok", "ok"], `node ${id}: ${this.alarm(id)}`);
    }
    assertEquals(this.contradictions, []);
  }

  alarm(id: number): string {
    return this.node(id).status().integrity?.message ?? "";
  }

  /** The nodes that fail `/ready` until they are restarted. */
  get halting(): readonly number[] {
    return [...this.nodes].filter(([, node]) => node.status().integrity?.haltsDeploy).map(([id]) => id).sort();
  }

  #see(order: number, value: number, source: string): void {
    const known = this.seen.get(order) ?? value;
    if (known !== value) this.contradictions.push(`${source} has ${value} for order ${order}, after ${known}`);
    this.seen.set(order, known);
  }
}
