// Runs `member.ts` as real processes, and sends them transfers whose outcomes it can audit.
import { assertEquals } from "@std/assert";
import type { Either } from "fp-ts/lib/Either.js";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Random } from "../../../effects/mod.ts";
import { CONFIG } from "../../examples/service_cluster.ts";
import { right } from "../../support/either.ts";
import { linesOf } from "../../support/lines.ts";
import { freeAddresses } from "../../support/ports.ts";
import { spawnProcess } from "../../support/process.ts";
import { waitFor } from "../../support/wait.ts";
import type { MemberOptions, Request } from "./member.ts";
import { ACCOUNTS, type Statement } from "./scripted.ts";

export const MEMBER: string = fileURLToPath(new URL("member.ts", import.meta.url));

const ACCOUNT_COUNT = 50;

export const LEDGER = `${ACCOUNTS};
  create table transfers (id integer primary key, key text not null, source integer, target integer, cents integer, note text);
  with recursive n(i) as (select 0 union all select i + 1 from n where i + 1 < ${ACCOUNT_COUNT})
  insert into accounts select i, 1000 from n`;

export interface MemberStatus {
  readonly applied: number;
  readonly role: string;
  readonly term: number;
  readonly blockMs: number;
  readonly mib: number;
}

type Outcome = Either<{ readonly type: string; readonly reason?: string }, unknown>;

export class Processes implements AsyncDisposable {
  readonly children = new Map<number, Deno.ChildProcess>();
  readonly lines: string[] = [];
  /** By id, starting at 1. */
  readonly addresses: readonly MemberOptions["addresses"][];
  /** The option of the nodes that start from now on. */
  archive: MemberOptions["archive"];
  readonly #root: string;
  readonly #commandOf: (id: number) => readonly string[];
  readonly #logs: Promise<void>[] = [];

  constructor(
    root: string,
    commandOf = (_id: number): readonly string[] => [Deno.execPath(), "run", "-A", CONFIG, MEMBER],
  ) {
    this.#root = root;
    this.#commandOf = commandOf;
    this.addresses = Array.from({ length: 5 }, () => {
      const [peer, http, monitor] = freeAddresses(3);
      return { peer, http, monitor };
    });
  }

  async start(id: number, migrations: readonly string[], overrides: Partial<MemberOptions> = {}): Promise<void> {
    const founders = Object.fromEntries([1, 2, 3].map((founder) => [founder, this.addresses[founder].peer]));
    const options: MemberOptions = {
      id,
      directory: `${this.#root}/${id}`,
      founders,
      addresses: this.addresses[id],
      migrations,
      archive: this.archive,
      ...overrides,
    };
    const [program, ...args] = this.#commandOf(id);
    const child = spawnProcess(program, [...args, JSON.stringify(options)], {
      stderr: "piped",
      env: { TZ: `Etc/GMT+${id}` },
    });
    this.children.set(id, child);
    const write = (line: string): void => void this.lines.push(`${id} ${line}`);
    this.#logs.push(linesOf(child.stderr).pipeTo(new WritableStream({ write })));
    await this.until(`node ${id}`, () => this.status(id), 1_000_000);
  }

  async stop(id: number, signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    const child = this.children.get(id);
    this.children.delete(id);
    child?.kill(signal);
    const status = await child?.status;
    if (signal === "SIGTERM") assertEquals(status?.code, 0, this.lines.join("\n"));
  }

  /** Resolves with null if the process does not answer. */
  async ask<A>(id: number, request: Request, timeoutMs = 1_000_000): Promise<A | null> {
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), timeoutMs);
    try {
      const init = { method: "POST", body: JSON.stringify(request), signal: timeout.signal };
      return await (await fetch(`http://${this.addresses[id].http}`, init)).json();
    } catch {
      return null;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Also resets the worst values. */
  status(id: number): Promise<MemberStatus | null> {
    return this.ask(id, { type: "status" });
  }

  version(id: number): Promise<number | null> {
    return this.ask(id, { type: "version" });
  }

  until<A>(
    what: string,
    condition: () => Promise<A>,
    timeoutMs?: number,
  ): Promise<Exclude<A, false | null | undefined>> {
    return waitFor(what, condition, { details: () => this.lines.join("\n"), timeoutMs });
  }

  /** Retries at one node after another. Resolves with whether the command was applied without a throw. */
  async send(command: readonly Statement[], firstAt = 1): Promise<boolean> {
    const key = crypto.randomUUID();
    let attempt = firstAt;
    const outcome = await this.until("an outcome", async () => {
      const result = await this.ask<Outcome>(1 + (attempt++ - 1) % 3, { type: "propose", command, key }, 6_000);
      return result !== null && (result._tag === "Right" || result.left.reason === "CommandFailed") && result;
    }, 1_000_000);
    return outcome._tag === "Right";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([...this.children.keys()].map((id) => this.stop(id, "SIGKILL")));
    await Promise.all(this.#logs);
  }
}

/** Callers that transfer money until `audit` is called. An overdraft throws after two writes. */
export class Load {
  readonly accepted: string[] = [];
  overdrafts = 0;
  longestMs = 0;
  readonly #processes: Processes;
  readonly #callers: Promise<unknown>;
  #isOver = false;

  constructor(processes: Processes, random: Random, callers: number, pauseMs = 0) {
    this.#processes = processes;
    const draw = (count: number): number => Math.floor(count * random.next());
    this.#callers = Promise.all(Array.from({ length: callers }, async (_, caller) => {
      for (let i = 0; !this.#isOver; i++) {
        const key = `transfer ${caller}.${i}`;
        const [source, target, cents] = [draw(ACCOUNT_COUNT), draw(ACCOUNT_COUNT), 1 + draw(700)];
        const began = performance.now();
        const isAccepted = await processes.send([
          [
            "insert into transfers (key, source, target, cents, note) values (?, ?, ?, ?, datetime())",
            key,
            source,
            target,
            cents,
          ],
          ["update accounts set cents = cents + ? where id = ?", cents, target],
          ["update accounts set cents = cents - ? where id = ? returning cents", cents, source],
        ], 1 + draw(3));
        this.longestMs = Math.max(this.longestMs, performance.now() - began);
        if (isAccepted) this.accepted.push(key);
        else this.overdrafts++;
        await delay(pauseMs);
      }
    }));
  }

  /** Every node must have each accepted transfer exactly once, no other, and the balances that follow from them. */
  async audit(): Promise<void> {
    this.#isOver = true;
    await this.#callers;
    const processes = this.#processes;
    const ids = [...processes.children.keys()];
    const digests = await Promise.all(ids.map((id) => processes.ask(id, { type: "digest" })));
    assertEquals(digests, ids.map(() => String(digests[0]).match(/^[0-9a-f]{16}$/)?.[0]), processes.lines.join("\n"));
    const text = "select key, source, target, cents from transfers where key like 'transfer %' order by key";
    const report = async <Row>(text: string): Promise<Row[]> =>
      right((await processes.ask<Either<unknown, Row[]>>(ids[0], { type: "report", text }))!);
    const transfers = await report<{ key: string; source: number; target: number; cents: number }>(text);
    assertEquals(transfers.map(({ key }) => key), this.accepted.toSorted());
    const expected = Array.from({ length: ACCOUNT_COUNT }, () => ({ cents: 1000 }));
    for (const { cents, source, target } of transfers) {
      expected[source].cents -= cents;
      expected[target].cents += cents;
    }
    assertEquals(await report("select cents from accounts order by id"), expected);
  }
}

/** Kills one or all nodes, or freezes one, while a release is deployed. */
export async function runFaults(processes: Processes, random: Random, rounds: number): Promise<void> {
  const releases = [[LEDGER], [
    LEDGER,
    "create index by_key on transfers (key); alter table accounts add column since text",
  ]];
  await Promise.all([1, 2, 3].map((id) => processes.start(id, releases[0])));
  const load = new Load(processes, random, 12);
  for (let round = 0; round < rounds; round++) {
    const before = load.accepted.length;
    await processes.until("transfers", () => Promise.resolve(load.accepted.length > before + 50));
    await delay(500 * random.next());
    const id = 1 + round % 3;
    const victims = round % 4 === 3 || round === rounds - 1 ? [1, 2, 3] : [id];
    if (round % 5 === 1) {
      processes.children.get(id)?.kill("SIGSTOP");
      await delay(1_500);
      processes.children.get(id)?.kill("SIGCONT");
    }
    await Promise.all(victims.map((victim) => processes.stop(victim, "SIGKILL")));
    await Promise.all(victims.map((victim) => processes.start(victim, releases[round < rounds / 3 ? 0 : 1])));
  }
  await processes.until("the switch", async () => await processes.version(1) === 2);
  await load.audit();
  assertEquals([load.overdrafts > 0, processes.lines.filter((line) => /Integrity problem/.test(line))], [true, []]);
  for (const id of [1, 2, 3]) await processes.stop(id, "SIGTERM");
}
