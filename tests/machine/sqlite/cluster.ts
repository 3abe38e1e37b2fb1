// Nodes with real files and workers in this process, on a network in memory and the system's clock.
import { assert } from "@std/assert";
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import * as raft from "../../../effects/mod.ts";
import { type SqliteMachine, sqliteMachineOf, type SqlValue } from "../../../effects/machine/sqlite/mod.ts";
import { findDatabase } from "../../../effects/machine/sqlite/file/files.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { waitFor } from "../../support/wait.ts";
import { scripted, type Statement } from "./scripted.ts";

export const IDS = [1, 2, 3];

type Definition = ReturnType<typeof scripted>;
type Machine = SqliteMachine<readonly Statement[], SqlValue[][], Definition["queries"]>;
type Query = Parameters<Machine["query"]>[0];
export type Node = raft.RaftNode<readonly Statement[], SqlValue[][], Query, SqlValue[][]>;
type Options = Partial<Parameters<typeof raft.startNode<readonly Statement[], SqlValue[][], Query, SqlValue[][]>>[0]>;

type OptionsById = Options | ((id: number) => Options);

const PATIENT = { timeoutMs: 60_000 };

export class Cluster implements AsyncDisposable {
  readonly root = tempDirectory();
  readonly network = raft.memoryNetwork(raft.systemClock, raft.seededRandom(1), { minDelayMs: 0, maxDelayMs: 0 });
  readonly members = new Map<number, { readonly node: Node; readonly machine: Machine }>();
  readonly lines: string[] = [];
  readonly #options: OptionsById;
  readonly #ids: readonly number[];

  constructor(options: OptionsById = {}, ids = IDS) {
    this.#options = options;
    this.#ids = ids;
  }

  static async running(definition = scripted(), options: OptionsById = {}, ids = IDS): Promise<Cluster> {
    const cluster = new Cluster(options, ids);
    await cluster.deploy(definition, ids);
    await cluster.send([["select 1"]]);
    return cluster;
  }

  directory(id: number): string {
    return `${this.root}/${id}/sqlite`;
  }

  node(id: number): Node {
    return this.#member(id).node;
  }

  machine(id: number): Machine {
    return this.#member(id).machine;
  }

  /** Restarts the nodes one at a time. */
  async deploy(definition: Definition, ids = this.#ids): Promise<void> {
    for (const id of ids) {
      await this.close(id);
      const machine = sqliteMachineOf(definition, this.directory(id));
      const node = await raft.startNode({
        id,
        cluster: new Map(this.#ids.map((member) => [member, `n${member}`])),
        join: !this.#ids.includes(id),
        storage: raft.fileStorage(`${this.root}/${id}/raft`),
        transport: this.network.transport(`n${id}`),
        stateMachine: machine,
        heartbeatMs: 30,
        electionMs: 600,
        logger: {
          log: (level, message, fields) => this.lines.push(`${id} ${level} ${message} ${JSON.stringify(fields)}`),
        },
        ...typeof this.#options === "function" ? this.#options(id) : this.#options,
      });
      this.members.set(id, { node, machine });
    }
  }

  async close(id: number): Promise<void> {
    await this.members.get(id)?.node.close();
    this.members.delete(id);
  }

  /** Retries until the command has an outcome, which must be a reply. */
  async send(command: readonly Statement[], at = 1): Promise<SqlValue[][]> {
    const options = { idempotencyKey: crypto.randomUUID(), timeoutMs: 5_000 };
    return right(
      await waitFor("an outcome", async () => {
        const result = await this.members.get(at)?.node.propose(command, options);
        if (result === undefined) return undefined;
        const isFinal = result._tag === "Right" ||
          (result.left.type === "Rejected" && result.left.reason === "CommandFailed");
        return isFinal ? result : undefined;
      }),
    );
  }

  async rows(id: number, text: string): Promise<SqlValue[][]> {
    return right(await this.node(id).read({ name: "rows", argument: text }, PATIENT));
  }

  /** The distinct digests of the running nodes, once they are up to date. */
  async digests(): Promise<readonly string[]> {
    const digests = [...this.members.values()].map(async ({ machine, node }) => {
      right(await node.barrier(PATIENT));
      return await machine.digest!();
    });
    return [...new Set(await Promise.all(digests))];
  }

  async logged(pattern: RegExp): Promise<void> {
    await waitFor(`a log line ${pattern}`, () => this.lines.some((line) => pattern.test(line)), { timeoutMs: 30_000 })
      .catch((cause) => Promise.reject(new Error(this.lines.join("\n"), { cause })));
  }

  /** Changes a node's database as an operator would. */
  edit(id: number, text: string): void {
    const database = new DatabaseSync(findDatabase(this.directory(id)));
    database.exec(`PRAGMA busy_timeout = 5000; ${text}`);
    database.close();
  }

  /** Overwrites the first page of a table or an index of a stopped node. */
  damage(id: number, name: string): void {
    const path = findDatabase(this.directory(id));
    const database = new DatabaseSync(path);
    const page = database.prepare("select rootpage from sqlite_schema where name = ?").get(name)?.rootpage ?? 1;
    database.close();
    const bytes = fs.readFileSync(path);
    fs.writeFileSync(path, bytes.fill(0xee, 4096 * (Number(page) - 1), 4096 * Number(page)));
  }

  files(id: number): readonly string[] {
    return fs.readdirSync(this.directory(id)).filter((name) => name.endsWith(".db")).sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.members.values()].map(({ node }) => node.close({ transferLeadership: false })));
  }

  #member(id: number): { readonly node: Node; readonly machine: Machine } {
    const member = this.members.get(id);
    assert(member !== undefined, `node ${id} is not running`);
    return member;
  }
}
