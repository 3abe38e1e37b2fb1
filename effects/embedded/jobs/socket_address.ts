// The addresses and ids of the Unix sockets in a job's directory (see `holder_socket.ts`). A socket's address is much
// shorter than a path may be, so a deep directory is reached through `/proc`.
import { Buffer } from "node:buffer";
import fs from "node:fs";
import type { SocketId } from "../../../core/leadership/holder.ts";
import { inspect } from "../../base/platform/fallback_lock.ts";
import { mayRead, mayUseSocket } from "../../base/platform/permissions.ts";
import { fileId } from "./lock_poller.ts";

/** The room in a socket's address. Node silently truncates a longer path. */
const MAX_ADDRESS_BYTES = 107;

/** Gives `use` the address of a socket in `directory` by its name, or undefined if this process cannot use any. */
export async function withAddresses<A>(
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

/** A socket's `origin` names its file and the running kernel, so that a standby can tell a dead socket from a foreign one. */
export function socketId(directory: string, name: string): SocketId {
  const kernel = readProc("/proc/sys/kernel/random/boot_id", (path) => fs.readFileSync(path, "utf8"))?.trim();
  const file = fileId(`${directory}/${name}`);
  return { name, origin: kernel && file ? `${file} ${kernel}` : undefined };
}

/** Deno reads `/proc` only with all permissions. */
function readProc(path: string, read: (path: string) => string): string | undefined {
  return mayRead(path) ? inspect(() => read(path)) : undefined;
}
