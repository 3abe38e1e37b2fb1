// Keeps the access rights of a file that a snapshot replaces, so that a backup or another user can still read it.
//
// A mode can be copied to the replacement, but an ACL cannot, because no runtime can read one. If a file has an ACL, the
// group bits of its mode show the most that the ACL allows anybody, and copying them would give that to the file's group.
// So group bits are never copied. A file that has any keeps its inode instead, into which the snapshot is written too.
import fs from "node:fs";
import process from "node:process";
import { withSpareFiles } from "../../base/platform/spare_files.ts";

const PERMISSIONS = 0o777;
const GROUP_PERMISSIONS = 0o070;
/** The storage must be able to open the replacement again. */
const OWNER_READ_WRITE = 0o600;

/** Files on Windows inherit the permissions of their directory. */
const HAS_MODES = process.platform !== "win32";

/** Gives `to` the owner of `from`, and its mode without the group bits. */
export function copyAccess(from: string, to: string): void {
  const wanted = HAS_MODES ? fs.statSync(from, { throwIfNoEntry: false }) : undefined;
  if (wanted === undefined) return;
  // A link must not make a privileged process give another file away.
  const file = withSpareFiles(() => fs.openSync(to, fs.constants.O_RDWR | fs.constants.O_NOFOLLOW));
  try {
    const found = fs.fstatSync(file);
    const mode = (wanted.mode & PERMISSIONS & ~GROUP_PERMISSIONS) | (found.mode & GROUP_PERMISSIONS) | OWNER_READ_WRITE;
    if (mode !== (found.mode & PERMISSIONS)) fs.fchmodSync(file, mode);
    // The owner changes last, because this process may have no right to the file afterwards.
    if (found.uid !== wanted.uid || found.gid !== wanted.gid) tryToChangeOwner(file, wanted);
  } finally {
    fs.closeSync(file);
  }
}

function tryToChangeOwner(file: number, { gid, uid }: fs.Stats): void {
  try {
    fs.fchownSync(file, uid, gid);
  } catch {
    // Only a privileged process may give a file away.
  }
}

/** If `original` has group bits that `replacement` lacks, gives its inode the second name `link`, and returns true. */
export function linkIfShared(original: string, replacement: string, link: string): boolean {
  if (!HAS_MODES || (groupBitsOf(original) & ~groupBitsOf(replacement)) === 0) return false;
  fs.linkSync(original, link);
  return true;
}

function groupBitsOf(path: string): number {
  return (fs.statSync(path, { throwIfNoEntry: false })?.mode ?? 0) & GROUP_PERMISSIONS;
}
