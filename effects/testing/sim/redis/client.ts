// A Redis client that issues the linearizability checker's operations as plain commands, scripts and transactions.
//
// Values are single digits, so they repeat constantly. A list is modeled as the string of its elements.
import type { Random } from "../../../base/random/random.ts";
import type { OperationName, OperationOutcome, OperationRequest } from "../../history/operation.ts";
import type { RespClient } from "../../processes/resp_client.ts";
import { outcomeOf } from "../../processes/resp_operations.ts";
import { type Reply, ReplyError } from "../../processes/resp_reply.ts";
import { BLOCKING, COUNTER_KEY, LIST_KEY, QUEUE_KEY, type RedisHistory, STRING_KEYS } from "./history.ts";

type RedisCommand = readonly string[];

/** Read-modify-write scripts. ARGV holds the key, the value and the expected value. */
const SCRIPTS = {
  call: "return redis.call(unpack(ARGV))",
  incr: "local n = (redis.call('GET', ARGV[1]) or 0) + 1; redis.call('SET', ARGV[1], n); return n",
  put: "redis.call('GET', ARGV[1]); return redis.call('SET', ARGV[1], ARGV[2])",
  cas: "if redis.call('GET', ARGV[1]) ~= ARGV[3] then return 0 end; redis.call('SET', ARGV[1], ARGV[2]); return 1",
};

export class RedisClient {
  constructor(
    readonly id: number,
    readonly connection: RespClient,
    readonly shared: { readonly history: RedisHistory; readonly random: Random; readonly timeoutMs: number },
  ) {}

  /** Performs one random action. */
  act(pause: () => Promise<void>): Promise<unknown> {
    const key = this.#pick(STRING_KEYS);
    const value = this.#randomDigit();
    const expect = this.#randomDigit();
    return this.#pick<() => Promise<unknown>>([
      () => this.read(this.#pick([key, key, LIST_KEY, COUNTER_KEY])),
      () => this.read(this.#pick([key, LIST_KEY])),
      () => this.#send(request("put", key, value), this.#anyForm(["SET", key, value])),
      () => this.#send(request("put", key, value), [this.#eval(SCRIPTS.put, key, [key, value])]),
      () => this.#send(request("cas", key, value, expect), [this.#eval(SCRIPTS.cas, key, [key, value, expect])]),
      () => this.#send(request("incr", COUNTER_KEY), [this.#eval(SCRIPTS.incr, COUNTER_KEY, [COUNTER_KEY])]),
      () => this.#send(request("append", LIST_KEY, value), this.#anyForm(["RPUSH", LIST_KEY, value])),
      () => this.#delete(this.#pick([key, LIST_KEY])),
      () => this.#updateWithWatch(key, pause, () => [value, ["SET", key, value]]),
      () => this.#updateWithWatch(LIST_KEY, pause, (list) => [list?.slice(1) || null, ["LPOP", LIST_KEY]]),
      () => this.#push(`job${this.shared.history.size}`),
      () => this.pop({ blocks: this.#pick([true, false]) }),
    ])();
  }

  read(key: string): Promise<OperationOutcome> {
    return this.#send(request("get", key), this.#anyForm(readCommand(key)), flatten);
  }

  /** Takes a job from the queue. The history records pops as `get` and pushes as `append`. */
  pop({ blocks }: { readonly blocks: boolean }): Promise<OperationOutcome> {
    const commands = blocks ? [["BLPOP", QUEUE_KEY, "0.5"]] : this.#anyForm(["LPOP", QUEUE_KEY]);
    return this.#send(
      request("get", QUEUE_KEY, null, blocks ? BLOCKING : null),
      commands,
      (reply) => Array.isArray(reply) ? reply[1] : reply,
    );
  }

  #push(job: string): Promise<OperationOutcome> {
    return this.#send(request("append", QUEUE_KEY, job), this.#anyForm(["RPUSH", QUEUE_KEY, job]));
  }

  #delete(key: string): Promise<OperationOutcome> {
    return this.#send(request("delete", key), this.#anyForm(["DEL", key]));
  }

  /** WATCH, read, MULTI, write, EXEC. If it commits, it is a compare-and-set from the value that was read. */
  async #updateWithWatch(
    key: string,
    pause: () => Promise<void>,
    update: (old: string | null) => readonly [value: string | null, command: RedisCommand],
  ): Promise<void> {
    const { history, timeoutMs } = this.shared;
    const watch = await this.connection.ask(["WATCH", key], timeoutMs);
    const from = history.now();
    const old = await this.#send(request("get", key), [readCommand(key)], flatten);
    if (watch.type !== "Reply" || watch.reply !== "OK" || old.ok !== true) return await this.connection.close();
    await pause();
    const [value, command] = update(old.output);
    const to = history.now();
    // `outcomeOf` expects the reply of a successful SET NX or CAS.
    const replyOfSuccess = () => old.output === null ? "OK" : 1;
    const { ok } = await this.#send(
      request("cas", key, value, old.output),
      [["MULTI"], command, ["EXEC"]],
      replyOfSuccess,
    );
    if (ok === true) history.committedWatches.push({ key, from, to });
  }

  /** Pipelines `commands` and records the last reply as the outcome of `operation`. */
  async #send(
    operation: OperationRequest,
    commands: readonly RedisCommand[],
    convert: (reply: Reply) => Reply = (reply) => reply,
  ): Promise<OperationOutcome> {
    const finish = this.shared.history.call(this.id, operation);
    const responses = await Promise.all(commands.map((words) => this.connection.ask(words, this.shared.timeoutMs)));
    let response = responses[responses.length - 1];
    if (response.type === "Reply") {
      const reply = commands.length > 1 ? execReply(response.reply) : response.reply;
      if (reply instanceof ReplyError && reply.kind === "ERR") throw new Error(`${commands}: ${reply.message}`);
      response = { type: "Reply", reply: reply instanceof ReplyError ? reply : convert(reply) };
    }
    const outcome = outcomeOf(operation, response);
    finish(outcome);
    return outcome;
  }

  /** The command as it is, in a transaction, or in a script. */
  #anyForm(command: RedisCommand): readonly RedisCommand[] {
    return this.#pick([[command], [["MULTI"], command, ["EXEC"]], [this.#eval(SCRIPTS.call, command[1], command)]]);
  }

  /** Half of all scripts do not declare their key. */
  #eval(script: string, key: string, args: RedisCommand): RedisCommand {
    return ["EVAL", script, ...this.#pick([["0"], ["1", key]]), ...args];
  }

  #randomDigit(): string {
    return this.#pick(["0", "1", "2"]);
  }

  #pick<A>(choices: readonly A[]): A {
    return choices[Math.floor(this.shared.random.next() * choices.length)];
  }
}

function request(
  op: OperationName,
  key: string,
  value: string | null = null,
  expect: string | null = null,
): OperationRequest {
  return { op, key, value, expect };
}

function readCommand(key: string): RedisCommand {
  return key === LIST_KEY ? ["LRANGE", key, "0", "-1"] : ["GET", key];
}

/** A list as the string of its elements. An empty list is a missing key. */
function flatten(reply: Reply): Reply {
  return Array.isArray(reply) ? reply.join("") || null : reply;
}

/** The reply to a transaction's only command. An aborted transaction counts as rejected. */
function execReply(reply: Reply): Reply {
  if (reply === null) return new ReplyError("REJECTED a watched key changed");
  return Array.isArray(reply) ? reply[0] : reply;
}
