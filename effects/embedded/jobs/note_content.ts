// The content of the file `holder.note` (see `holder_note.ts`), and what it shows about the process that wrote it.
// Workers of different releases share a directory, so the format only gains optional fields.
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import fs from "node:fs";
import process from "node:process";
import { noteExpiryMs, type RivalSocket, type SocketId } from "../../../core/leadership/holder.ts";
import { inspect } from "../../base/platform/fallback_lock.ts";
import type { KernelLock } from "../../base/platform/open_lock.ts";
import { mayRead, maySignal } from "../../base/platform/permissions.ts";
import { withoutWaitingForFiles, withSpareFiles } from "../../base/platform/spare_files.ts";

/** The writer's process, the kinds of lock that it holds, and its socket. */
const NOTE = t.intersection([
  t.type({ pid: t.number, pidNamespace: t.string, kinds: t.readonlyArray(t.string) }),
  t.partial({
    // Workers in different containers can have equal notes otherwise. Releases up to 0.10.0 write none.
    id: t.string,
    // The time of the takeover, but always after that in the replaced note. Releases up to 0.10.0 write none.
    claimedAt: t.number,
    socket: t.intersection([t.type({ name: t.string }), t.partial({ origin: t.string })]),
  }),
]);

export type Note = t.TypeOf<typeof NOTE>;

export function noteText(
  { claimedAt, id }: { readonly claimedAt: number; readonly id: string },
  kinds: readonly KernelLock[],
  socket: SocketId | undefined,
): string {
  return JSON.stringify({ id, claimedAt, pid: process.pid, pidNamespace: pidNamespace(), kinds, socket });
}

export function parseNote(text: string): Note | undefined {
  try {
    const note: unknown = JSON.parse(text);
    return NOTE.is(note) ? note : undefined;
  } catch {
    return undefined;
  }
}

export function tryReadNote(path: string): Note | undefined {
  return O.toUndefined(O.tryCatch(() => parseNote(readWithSpare(path))));
}

/** A holder has spare descriptors, and must not block while it waits for another. */
export function readWithSpare(path: string): string {
  return withoutWaitingForFiles(() => withSpareFiles(() => fs.readFileSync(path, "utf8")));
}

/** For how long a note must stay unchanged until its writer counts as gone. `own` are the locks of this worker. */
export function expiryMs(note: Note | undefined, own: readonly KernelLock[], rivals: readonly RivalSocket[]): number {
  if (note === undefined) return noteExpiryMs(own, null, rivals);
  const { kinds, pid, socket } = note;
  return noteExpiryMs(own, { kinds, isVisible: isInThisContainer(note) && isInspectable(pid), socket }, rivals);
}

/** Whether the note's process id means the same process here. */
export function isInThisContainer({ pidNamespace: namespace }: Note): boolean {
  return namespace !== "" && namespace === pidNamespace();
}

/** Empty if it is unknown. */
function pidNamespace(): string {
  const path = "/proc/self/ns/pid";
  return mayRead(path) ? inspect(() => fs.readlinkSync(path)) ?? "" : "";
}

/** Whether the fallback would have found the descriptors of this process, if it still exists. */
function isInspectable(pid: number): boolean {
  try {
    fs.readlinkSync(`/proc/${pid}/cwd`); // needs the same access as the links of its descriptors
    return true;
  } catch (error) {
    // A zombie has only lost its links. With `hidepid=2`, a live process of another user has no directory at all.
    return Object(error).code === "ENOENT" && (fs.existsSync(`/proc/${pid}`) || hasEnded(pid));
  }
}

function hasEnded(pid: number): boolean {
  try {
    if (maySignal()) process.kill(pid, 0);
    return false;
  } catch (error) {
    return Object(error).code === "ESRCH";
  }
}
