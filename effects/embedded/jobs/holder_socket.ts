// Detects whether the holder of a job's directory is alive, where workers share no file lock. The holder listens on a
// Unix socket in the directory. The kernel accepts connections to it from any container as long as the process exists,
// even if it is blocked or paused, and refuses them once it has died. No data is sent. `standby.ts` describes the whole
// protocol.
//
// Only a directory that has used the fallback lock gets sockets, because `fs.cp` and some file watchers fail on them.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import net from "node:net";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import type { SocketId } from "../../../core/leadership/holder.ts";
import { usesFallbackLock } from "../../base/platform/fallback_lock.ts";
import { randomName, systemRandom } from "../../base/random/random.ts";
import { fileId } from "./lock_poller.ts";
import { socketId, withAddresses } from "./socket_address.ts";

const ACCEPT_RETRY_MS = 1_000;

/** Whether the holder of the lock at `path` should listen on a socket. */
export function needsSocket(path: string): boolean {
  return process.platform === "linux" && usesFallbackLock(path);
}

/** The socket on which this process listens as the holder. */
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
  // The listener and its connections. The listener is in this set until it is closed.
  const open = new Set<{ close(): void }>([listener]);
  // No data is sent, so the read ends when the standby disconnects.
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
