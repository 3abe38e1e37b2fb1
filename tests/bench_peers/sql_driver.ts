// A ledger on a machine in SQLite with default options, as a driver for the harness that runs the same load on PostgreSQL.
// docs/reference/speed.md has the results.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { fileStorage, jsonCodec, startNode, tcpTransport } from "../../effects/mod.ts";
import { defineSqliteMachine, queriesOf, sqliteMachineOf } from "../../effects/machine/sqlite/mod.ts";

interface Options {
  readonly id: number;
  /** Node n listens at `ports[n - 1]`. */
  readonly ports: readonly number[];
  readonly directory: string;
}

interface Driver {
  leads(): boolean;
  setup(statements: readonly string[]): Promise<void>;
  transact(account: number, amount: number, time: number): Promise<boolean>;
  read(account: number): Promise<number | undefined>;
  query(text: string): Promise<unknown>;
  close(): Promise<void>;
}

const SCHEMA = [
  "CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
  "CREATE TABLE ledger (id INTEGER PRIMARY KEY, account INTEGER NOT NULL, amount INTEGER NOT NULL, time INTEGER NOT NULL)",
  "CREATE INDEX ledger_account_time ON ledger (account, time)",
  "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100000) INSERT INTO accounts SELECT i, 1000 FROM n",
];
const BALANCE = "SELECT balance FROM accounts WHERE id = ?";

const ledger = defineSqliteMachine({
  version: 1,
  migration: SCHEMA,
  commandCodec: jsonCodec(t.type({ account: t.number, amount: t.number, time: t.number })),
  apply(sql, { account, amount, time }) {
    const row = sql.get<{ balance: number }>(BALANCE, account);
    if (row === undefined || row.balance + amount < 0) return false;
    sql.run("UPDATE accounts SET balance = ? WHERE id = ?", row.balance + amount, account);
    sql.run("INSERT INTO ledger (account, amount, time) VALUES (?, ?, ?)", account, amount, time);
    return true;
  },
  queries: { balance: (sql, account: number) => sql.get<{ balance: number }>(BALANCE, account)?.balance },
});

function orThrow<A>(result: E.Either<unknown, A>): A {
  if (E.isLeft(result)) throw new Error(JSON.stringify(result.left));
  return result.right;
}

export async function open({ directory, id, ports }: Options): Promise<Driver> {
  const cluster = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  const database = sqliteMachineOf(ledger, `${directory}/sqlite`);
  const node = await startNode({
    id,
    cluster,
    storage: fileStorage(`${directory}/raft`),
    transport: tcpTransport({ listen: cluster[id] }),
    stateMachine: database,
  });
  const queries = queriesOf(ledger, node);
  return {
    leads: () => node.status().role === "leader",
    // Only a migration may create tables, so this waits for it with a command that changes nothing.
    async setup(statements) {
      if (statements.join() !== SCHEMA.join()) throw new Error("The harness has another schema than this driver.");
      orThrow(await node.propose({ account: 0, amount: 0, time: 0 }, { timeoutMs: 30_000 }));
    },
    transact: (account, amount, time) => node.propose({ account, amount, time }).then(orThrow),
    read: (account) => queries.balance(account).then(orThrow),
    query: async (text) => orThrow(await database.report(node, text))[0],
    close: () => node.close({ transferLeadership: false }),
  };
}
