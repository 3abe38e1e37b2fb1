// One node of `start`: a child process that runs `serve`, whose stderr goes to a log file in its data directory.
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { stripVTControlCharacters } from "node:util";
import { selfCommand } from "../../testing/processes/self_command.ts";
import { envVariableOf } from "../parameter.ts";
import { SUPERVISOR_PID_VARIABLE } from "../terminal/watch_supervisor.ts";
import { PORT_OFFSETS, serveOptions, type StartOptions } from "./options.ts";

export const IS_WINDOWS = Deno.build.os === "windows";
export interface NodeAddresses {
  readonly id: number;
  readonly peer: string;
  readonly resp: string;
  readonly http: string;
}

export interface ChildNode {
  readonly pid: number;
  /** Resolves when the node prints its ready line. Stays pending if it exits first. */
  readonly ready: Promise<void>;
  /** Resolves when the process has exited and its log is written. */
  readonly ended: Promise<NodeExit>;
  /** Sends a signal if the process is still running. */
  readonly stop: (signal: Deno.Signal) => void;
}

/** The exit status of a node's process. */
export interface NodeExit {
  readonly id: number;
  /** The path of the log file. */
  readonly log: string;
  /** The output that best explains the exit. */
  readonly error: string;
  readonly code: number;
  readonly signal: string | null;
}

/** The size limit of each node's recording, in MiB. */
const RECORD_MIB = 64;

/** Assigns consecutive ports to the nodes, starting at `port`. */
export function addressesOf({ nodes, port }: Pick<StartOptions, "nodes" | "port">): readonly NodeAddresses[] {
  const at = (kind: keyof typeof PORT_OFFSETS, i: number): string => `127.0.0.1:${port + PORT_OFFSETS[kind] + i}`;
  return Array.from({ length: nodes }, (_, i) => ({
    id: i + 1,
    resp: at("resp", i),
    http: at("http", i),
    peer: at("peer", i),
  }));
}

export function recordingDirOf(data: string, id: number): string {
  return `${data}/${id}/recording`;
}

/** Spawns one of the nodes in `all`. Its data directory must exist. */
export function startChild(
  { id, http, resp }: NodeAddresses,
  all: readonly NodeAddresses[],
  { allowHost, cors, data, store, view }: StartOptions,
): ChildNode {
  const cluster = all.map(({ id, peer }) => `${id}=${peer}`).join(",");
  const folder = `${data}/${id}`;
  const args = ["serve", "--id", `${id}`, "--cluster", cluster, "--data", folder, "--resp", resp, "--http", http];
  if (view) args.push("--record", recordingDirOf(data, id), "--record-mib", `${RECORD_MIB}`);
  if (cors !== undefined) args.push("--cors", cors.join());
  if (allowHost !== undefined) args.push("--allow-host", allowHost.join());
  args.push("--store", store, "--json");
  // Variables meant for a standalone `serve` must not reconfigure these nodes.
  const unset = Object.fromEntries([...Object.keys(serveOptions), "token"].map((name) => [envVariableOf(name), ""]));
  const [program, ...runtimeArgs] = selfCommand();
  const child = new Deno.Command(program, {
    args: [...runtimeArgs, ...args],
    env: { ...unset, [SUPERVISOR_PID_VARIABLE]: `${Deno.pid}` },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const log = `${folder}/node.log`;
  let sent: Deno.Signal | null = null;
  const ended = Promise.all([child.status, writeLog(child.stderr, log)]).then(([{ code, signal }, error]) => (
    { id, log, error, code, signal: IS_WINDOWS ? windowsSignal(code, sent) : signal }
  ));
  function stop(signal: Deno.Signal): void {
    try {
      child.kill(signal);
      sent = signal;
    } catch {
      // The process has already exited.
    }
  }
  return { pid: child.pid, ready: waitForReadyLine(child.stdout), ended, stop };
}

/** Windows reports no signals. A killed process exits with 1, and one that did not handle Ctrl-C with this status. */
const STATUS_CONTROL_C_EXIT = 0xc000_013a;

function windowsSignal(code: number, sent: Deno.Signal | null): Deno.Signal | null {
  if (code >>> 0 === STATUS_CONTROL_C_EXIT) return "SIGINT";
  return code === 1 ? sent : null;
}

/** Describes a node's exit, including its error if it failed. */
export function describeExit({ id, log, error, code, signal }: NodeExit): string {
  const how = signal === null ? `exit code ${code}` : signal;
  if (code === 0 || signal !== null) return `Node ${id} has stopped (${how}). Its log is ${log}.`; // stopped deliberately
  return `Node ${id} has stopped (${how}). Its log, ${log}, reports:\n  ${error}`;
}

/** Appends a node's stderr to its log file, and returns the output that best explains its exit. */
async function writeLog(stderr: ReadableStream<Uint8Array<ArrayBuffer>>, path: string): Promise<string> {
  const tail: string[] = [];
  for await (const line of createInterface({ input: Readable.from(stderr) })) {
    tail.push(line);
    if (tail.length > MAX_TAIL_LINES) tail.shift();
    try {
      Deno.writeTextFileSync(path, `${line}\n`, { append: true, mode: 0o600 });
    } catch {
      // If the disk is full, the node reports that itself.
    }
  }
  return extractError(tail);
}

const MAX_TAIL_LINES = 200;
const MAX_ERROR_LINES = 5;

/** A frame of a JavaScript or Rust stack trace, or a line with nothing but the carets under a source position. */
const STACK_OR_BLANK_LINE = /^(\s+at |\s+\d+: |Stack backtrace|[\s^]*$)/;
const START_OF_ERROR = /^(error|\w*Error)\b/;

/** Extracts the final error from a process's stderr, without stack frames. Falls back to the last other line. */
export function extractError(stderr: readonly string[]): string {
  const lines = stderr.map((line) => stripVTControlCharacters(line)).filter((line) => !STACK_OR_BLANK_LINE.test(line));
  const start = lines.findLastIndex((line) => START_OF_ERROR.test(line));
  const isJsonLog = (line: string): boolean => line.startsWith("{");
  const error = start < 0 ? lines.slice(-1) : lines.slice(start).filter((line) => !isJsonLog(line));
  return error.slice(0, MAX_ERROR_LINES).join("\n  ");
}

async function waitForReadyLine(stream: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
  let text = "";
  for await (const chunk of stream.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (/^\{"ready":true.*\n/.test(text)) return;
  }
  return await new Promise(() => {});
}
