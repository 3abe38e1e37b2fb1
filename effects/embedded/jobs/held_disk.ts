// The disk through which a job's holder writes its log. The holder is the worker that currently owns the job's
// directory (`standby.ts`). Where file locks do not work, another worker may take the directory over while the holder
// is blocked. Two writers would corrupt the log, so every change first checks that the holder has not been displaced.
import { type Disk, DiskError, type DiskFile } from "../../base/disk/disk.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { IS_UNLINKED, isUnlinked } from "../../base/disk/unlinked.ts";

/** A disk for `fileStorage(directory, { disk })`, whose paths all begin with `directory`. */
export function heldDisk(directory: string, isDisplaced: () => boolean): Disk {
  const disk = systemDisk(directory);
  const relative = (path: string): string => path.slice(directory.length + 1);
  const failIfDisplaced = (path: string): void => {
    if (isDisplaced()) throw new DiskError("Failed", path, `another worker has taken over the directory (${path})`);
  };
  const checkedRelative = (path: string): string => {
    failIfDisplaced(path);
    return relative(path);
  };
  return {
    makeFolder: (folder) => disk.makeFolder(checkedRelative(folder)),
    list: (folder) => disk.list(relative(folder)),
    open(path, options) {
      const file = disk.open(options?.create ? checkedRelative(path) : relative(path), options);
      return heldFile(file, () => failIfDisplaced(path));
    },
    rename: (from, to) => disk.rename(checkedRelative(from), relative(to)),
    remove: (path) => disk.remove(checkedRelative(path)),
    syncFolder: (folder) => disk.syncFolder(relative(folder)),
    lock: (path) => disk.lock(checkedRelative(path)),
    space: (folder) => disk.space?.(relative(folder)) ?? null,
  };
}

function heldFile(file: DiskFile, failIfDisplaced: () => void): DiskFile {
  return {
    size: () => file.size(),
    read: (into, at) => file.read(into, at),
    write(bytes, at): void {
      failIfDisplaced();
      file.write(bytes, at);
    },
    sync: () => file.sync(),
    truncate(size): void {
      failIfDisplaced();
      file.truncate(size);
    },
    close: () => file.close(),
    ...{ [IS_UNLINKED]: (isQuick: boolean) => isUnlinked(file, isQuick) },
  };
}
