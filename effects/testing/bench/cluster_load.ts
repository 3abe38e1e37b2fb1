/**
 * A closed-loop load generator: each client has its own connection to the leader and one request in flight.
 *
 * @module
 */
import { systemClock } from "../../runtime/clock/clock.ts";
import { wait } from "../../runtime/clock/wait.ts";

export interface LoadOptions {
  /** Where the leader listens for Redis clients. */
  readonly leader: string;
  /** The number of concurrent clients. */
  readonly clients: number;
  readonly operation: "put" | "get";
  /** The measured duration. A warm-up of a quarter of this time precedes it. */
  readonly seconds: number;
  /** The length of a value in bytes. */
  readonly valueBytes: number;
  /** How many keys there are. */
  readonly keys: number;
  /** The server processes, whose CPU time is counted. */
  readonly pids: readonly number[];
}

export interface Load {
  readonly rate: number;
  /** Percentiles of the latency in milliseconds. */
  readonly p50: number;
  readonly p99: number;
  /** CPU milliseconds of all servers per 1,000 requests. Null if the OS does not report CPU time. */
  readonly cpu: number | null;
  /** The number of error replies. */
  readonly failures: number;
}

/** Runs the clients and returns throughput, latency and CPU time. */
export async function load(options: LoadOptions): Promise<Load> {
  const run = new Run(options);
  const clients = await Promise.all(Array.from({ length: options.clients }, () => Client.connect(options)));
  const running = clients.map((client, i) => client.run(run, i));
  await wait(options.seconds * 250, systemClock);
  const before = cpuSeconds(options.pids);
  run.begin();
  await wait(options.seconds * 1_000, systemClock);
  const { rate, latencies, failures } = run.end();
  const after = cpuSeconds(options.pids);
  await Promise.all(running);
  latencies.sort();
  const at = (part: number): number =>
    latencies[Math.min(latencies.length - 1, Math.floor(latencies.length * part))] ?? NaN;
  const cpu = before === null || after === null ? null : (after - before) * 1e6 / latencies.length;
  return { rate, p50: at(0.5), p99: at(0.99), cpu, failures };
}

/** The measurements that all clients add to. */
class Run {
  measuring = false;
  over = false;
  failures = 0;
  #began = 0;
  #count = 0;
  readonly #latencies: Float64Array;

  constructor({ seconds }: LoadOptions) {
    this.#latencies = new Float64Array(Math.ceil(seconds * 500_000));
  }

  begin(): void {
    this.#began = performance.now();
    this.measuring = true;
  }

  answered(ms: number, failed: boolean): void {
    if (!this.measuring) return;
    if (failed) this.failures++;
    if (this.#count < this.#latencies.length) this.#latencies[this.#count++] = ms;
  }

  end(): { readonly rate: number; readonly latencies: Float64Array; readonly failures: number } {
    const seconds = (performance.now() - this.#began) / 1_000;
    this.measuring = false;
    this.over = true;
    return { rate: this.#count / seconds, latencies: this.#latencies.slice(0, this.#count), failures: this.failures };
  }
}

class Client {
  readonly #connection: Deno.TcpConn;
  readonly #options: LoadOptions;
  readonly #buffer = new Uint8Array(64 * 1024);

  private constructor(connection: Deno.TcpConn, options: LoadOptions) {
    this.#connection = connection;
    this.#options = options;
  }

  static async connect(options: LoadOptions): Promise<Client> {
    const [hostname, port] = options.leader.split(":");
    const connection = await Deno.connect({ hostname, port: Number(port) });
    connection.setNoDelay(true);
    return new Client(connection, options);
  }

  async run(run: Run, number: number): Promise<void> {
    const { clients, keys } = this.#options;
    for (let key = number; !run.over; key = (key + clients) % keys) {
      const began = performance.now();
      const failed = await this.#ask(this.#request(key));
      run.answered(performance.now() - began, failed);
    }
    this.#connection.close();
  }

  #request(key: number): Uint8Array {
    const { operation, valueBytes } = this.#options;
    const name = `key${key}`;
    const value = "v".repeat(valueBytes);
    const words = operation === "put" ? ["SET", name, value] : ["GET", name];
    return new TextEncoder().encode(
      `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`,
    );
  }

  /** Sends a request and returns whether the reply is an error. */
  async #ask(request: Uint8Array): Promise<boolean> {
    await this.#connection.write(request);
    let length = 0;
    for (;;) {
      const read = await this.#connection.read(this.#buffer.subarray(length));
      if (read === null) throw new Error("The server has closed the connection.");
      length += read;
      if (isCompleteReply(this.#buffer, length)) return this.#buffer[0] === 0x2d;
    }
  }
}

/** Whether the first `length` bytes hold a complete RESP reply: a single line or a bulk string. */
function isCompleteReply(bytes: Uint8Array, length: number): boolean {
  const end = bytes.indexOf(0x0a);
  if (end < 0 || end >= length) return false;
  if (bytes[0] !== 0x24 || bytes[1] === 0x2d) return true;
  const size = Number(new TextDecoder().decode(bytes.subarray(1, end - 1)));
  return length >= end + 1 + size + 2;
}

/** CPU seconds that the processes have used so far, with their threads (Linux only). */
function cpuSeconds(pids: readonly number[]): number | null {
  try {
    let ticks = 0;
    for (const pid of pids) {
      const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1].split(" ");
      ticks += Number(fields[11]) + Number(fields[12]);
    }
    return ticks / 100;
  } catch {
    return null;
  }
}
