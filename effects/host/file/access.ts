// Passes the mode and the owner of a file on to its replacement, so that a backup or another user can still read it.
import fs from "node:fs";
import process from "node:process";
import { O } from "../../../core/fp_ts.ts";
import { describeFileError } from "../../base/input/file_error.ts";
import { withSpareFiles } from "../../base/platform/spare_files.ts";

const PERMISSIONS = 0o777;
const GROUP_PERMISSIONS = 0o070;
/** The storage must be able to open the replacement again. */
const OWNER_READ_WRITE = 0o600;

/** Returns why the mode was not kept, or null. Some file systems refuse every change, which must not stop a host. */
export function copyAccess(from: string, to: string): string | null {
  if (process.platform === "win32") return null; // files there inherit the permissions of their directory
  try {
    const wanted = fs.statSync(from, { throwIfNoEntry: false });
    if (wanted === undefined) return null;
    // A link must not make a privileged process give another file away.
    const file = withSpareFiles(() => fs.openSync(to, fs.constants.O_RDWR | fs.constants.O_NOFOLLOW));
    try {
      return setAccess(file, wanted);
    } finally {
      fs.closeSync(file);
    }
  } catch (error) {
    return describeFileError(error);
  }
}

/** The owner changes last, because this process may have no right to the file afterwards. */
function setAccess(file: number, wanted: fs.Stats): string | null {
  const found = fs.fstatSync(file);
  const tryOwner = (uid: number): boolean => O.isSome(O.tryCatch(() => fs.fchownSync(file, uid, wanted.gid)));
  const hasGroup = found.gid === wanted.gid || tryOwner(found.uid);
  // Another group gets only what everybody may do.
  const withheld = hasGroup ? 0 : wanted.mode & GROUP_PERMISSIONS & ~(wanted.mode << 3);
  const mode = (wanted.mode & PERMISSIONS & ~withheld) | OWNER_READ_WRITE;
  if (mode !== (found.mode & PERMISSIONS)) fs.fchmodSync(file, mode);
  if (found.uid !== wanted.uid) tryOwner(wanted.uid);
  return withheld === 0 ? null : `its group ${wanted.gid} loses access. Add this process's user to that group`;
}
