// Detects whether the holder of a job's directory is alive, where workers share no file lock. The holder listens on a
// Unix socket in the directory. The kernel accepts connections to it from any container as long as the process exists,
// even if it is blocked or paused, and refuses them once it has died. No data is sent. `standby.ts` describes the whole
// protocol.
//
// Only a directory that has used the fallback lock gets sockets, because `fs.cp` and some file watchers fail on them.
import * as O from "fp-ts/lib/Option.js";
import { Buffer } from "node:buffer";
import fs from "node:fs";
import net from "node:net";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import type { RivalSocket, SocketId } from "../../../core/leadership/holder.ts";
import { inspect, usesFallbackLock } from "../../base/platform/lock_file.ts";
import { mayRead, mayUseSocket } from "../../base/platform/permissions.ts";
import { isConnectShortage } from "../../base/platform/shortage.ts";
import { randomName, systemRandom } from "../../base/random/random.ts";
import { fileId } from "./lock_poller.ts";

/** No name is used twice, so a socket that has refused a connection never listens again. */
const SOCKET_NAME = /^holder\.[0-9a-f]{12}\.sock$/;

/** The room in a socket's address. Node silently truncates a longer path. */
const MAX_ADDRESS_BYTES = 107;

/** How many listening sockets are remembered. Besides the holder's, a standby meets those of other standbys. */
const MAX_REACHED = 16;

const ACCEPT_RETRY_MS = 1_000;

/** Whether the holder of the lock at `path` should listen on a socket. */
export function needsSocket(path: string): boolean {
  return process.platform === "linux" && usesFallbackLock(path);
}

// ---- The holder's side ----

export interface HolderSocket {
  readonly id: SocketId;
  /** Whether its file was deleted, so that new standbys cannot find it. */
  isDeleted(): boolean;
  close(): void;
}

/** Resolves with undefined if the file system, the runtime's permissions or a shortage allow no socket. */
export async function openHolderSocket(directory: string): Promise<HolderSocket | undefined> {
  const name = `holder.${randomName(systemRandom, 6)}.sock`;
  const temporaryName = name.replace(/sock$/, "part");
  const path = `${directory}/${name}`;
  let stopListening: (() => void) | undefined;
  const close = (): void => {
    O.tryCatch(() => fs.unlinkSync(path));
    stopListening?.();
  };
  try {
    stopListening = await withAddresses(directory, (addressOf) => {
      const address = addressOf(temporaryName);
      if (address === undefined) return undefined;
      return "Deno" in globalThis ? listenInDeno(address) : listenInNode(address);
    });
    if (stopListening === undefined) return undefined;
    // The directory's mode decides who may connect. A holder that runs as root must not hide from the directory's owner.
    fs.chmodSync(`${directory}/${temporaryName}`, 0o666);
    // A socket refuses connections between `bind` and `listen`, and would look dead, so it gets its real name only now.
    // The rename also keeps the runtime from removing the file when a thread ends.
    fs.renameSync(`${directory}/${temporaryName}`, path);
    const isDeleted = (): boolean => O.exists((id) => id === undefined)(O.tryCatch(() => fileId(path)));
    return { id: socketId(directory, name), isDeleted, close };
  } catch {
    close();
    return undefined;
  }
}

/** Resolves with a function that closes the socket and its connections. */
function listenInNode(address: string): Promise<() => void> {
  const connections = new Set<net.Socket>();
  const server = net.createServer((connection) => {
    connections.add(connection);
    connection.on("error", () => {}).on("close", () => connections.delete(connection)).resume().unref();
  });
  const close = (): void => {
    server.close();
    for (const connection of connections) connection.destroy();
  };
  return new Promise((resolve, reject) => {
    // Without `exclusive`, the primary of `node:cluster` would own the socket, and outlive this worker.
    server.on("error", reject).listen({ exclusive: true, path: address }, () => resolve(close)).unref();
  });
}

/** In Deno, child processes inherit a Unix socket of `node:net`, and would keep it listening after the holder's death. */
function listenInDeno(address: string): Promise<() => void> {
  const listener = Deno.listen({ path: address, transport: "unix" });
  const open = new Set<{ close(): void }>([listener]);
  const keepOpen = async (connection: Deno.Conn): Promise<void> => {
    open.add(connection);
    connection.unref();
    if (open.has(listener)) await connection.read(new Uint8Array(1)).catch(() => {});
    if (open.delete(connection)) connection.close();
  };
  const accept = async (): Promise<void> => {
    while (open.has(listener)) {
      try {
        void keepOpen(await listener.accept());
      } catch {
        if (open.has(listener)) await delay(ACCEPT_RETRY_MS, undefined, { ref: false });
      }
    }
  };
  listener.unref();
  void accept();
  return Promise.resolve(() => {
    for (const resource of open) resource.close();
    open.clear();
  });
}

// ---- A standby's side ----

/** The sockets of other workers. A connection to a live one stays open, so that its end is noticed at once. */
export class RivalSockets {
  readonly #directory: string;
  #connection: net.Socket | undefined;
  /** The names and inodes of the latest sockets that were found listening. */
  #reached: ReadonlySet<string> = new Set();
  #refused: readonly string[] = [];

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Whether the latest probe has connected to a rival. */
  get hasConnected(): boolean {
    return this.#connection !== undefined;
  }

  /** Connects to the sockets in the directory except `own`, until one is listening. Rejects after a shortage. */
  probe(own?: HolderSocket): Promise<readonly RivalSocket[]> {
    this.disconnect();
    return withAddresses(this.#directory, async (addressOf) => {
      // Bun reports a lack of descriptors as a refused connection. This call fails for that lack first.
      const names = fs.readdirSync(this.#directory).filter((name) => name !== own?.id.name && this.#isSocket(name));
      const sockets: RivalSocket[] = [];
      for (const name of names) {
        const id = socketId(this.#directory, name);
        const file = `${name} ${fileId(`${this.#directory}/${name}`)}`;
        const state = await this.#connect(addressOf(name));
        sockets.push({ ...id, state, wasReached: this.#reached.has(file) });
        if (state !== "listening") continue;
        this.#reached = new Set([...this.#reached, file].slice(-MAX_REACHED));
        break;
      }
      this.#refused = names.filter((_, i) => sockets[i]?.state === "refused");
      return sockets;
    });
  }

  /** Resolves when the rival has closed its socket or died, or when `signal` aborts. */
  untilDisconnected(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        signal.removeEventListener("abort", done);
        resolve();
      };
      if (signal.aborted || this.#connection?.destroyed !== false) return resolve();
      signal.addEventListener("abort", done);
      this.#connection?.once("close", done);
    });
  }

  /** Call as the new holder. Until then, a dead socket is the evidence that other standbys need. */
  removeDead(): void {
    for (const name of this.#refused) O.tryCatch(() => fs.unlinkSync(`${this.#directory}/${name}`));
  }

  disconnect(): void {
    this.#connection?.destroy();
    this.#connection = undefined;
  }

  /** Any other file refuses connections too, so a user's file with such a name would be deleted as a dead socket. */
  #isSocket(name: string): boolean {
    return SOCKET_NAME.test(name) &&
      fs.lstatSync(`${this.#directory}/${name}`, { throwIfNoEntry: false })?.isSocket() === true;
  }

  #connect(address: string | undefined): Promise<RivalSocket["state"]> {
    return new Promise((resolve, reject) => {
      if (address === undefined) return resolve("unknown");
      const connection = net.connect({ path: address }, () => {
        this.#connection = connection.resume();
        resolve("listening");
      });
      connection.on("error", (error) => {
        const { code } = Object(error);
        if (isConnectShortage(error)) reject(error); // "unknown" would let the note's expiry decide
        else if (code === "EAGAIN") resolve("listening"); // the queue of a blocked holder may be full
        else resolve(code === "ECONNREFUSED" ? "refused" : "unknown");
      });
    });
  }
}

// ---- Addresses and ids ----

/** Gives `use` the address of a socket in `directory` by its name, or undefined if this process cannot use any. */
async function withAddresses<A>(
  directory: string,
  use: (addressOf: (name: string) => string | undefined) => A | Promise<A>,
): Promise<A> {
  // A descriptor of the directory gives it a short path.
  const file = fs.openSync(directory, "r");
  const link = `/proc/self/fd/${file}`;
  const addressOf = (name: string): string | undefined => {
    const fits = Buffer.byteLength(`${directory}/${name}`) <= MAX_ADDRESS_BYTES;
    if (!fits && readProc(link, (path) => fs.readlinkSync(path)) === undefined) return undefined;
    const address = `${fits ? directory : link}/${name}`;
    return mayUseSocket(address) ? address : undefined;
  };
  try {
    return await use(addressOf);
  } finally {
    fs.closeSync(file);
  }
}

function socketId(directory: string, name: string): SocketId {
  const kernel = readProc("/proc/sys/kernel/random/boot_id", (path) => fs.readFileSync(path, "utf8"))?.trim();
  const file = fileId(`${directory}/${name}`);
  return { name, origin: kernel && file ? `${file} ${kernel}` : undefined };
}

/** Deno reads `/proc` only with all permissions. */
function readProc(path: string, read: (path: string) => string): string | undefined {
  return mayRead(path) ? inspect(() => read(path)) : undefined;
}
