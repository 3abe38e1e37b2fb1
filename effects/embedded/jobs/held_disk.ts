// The disk of a job's holder. Where no kernel lock excludes the other workers, one of them may take the directory from
// a holder that has blocked. Two writers would corrupt the log, so each change first checks that this has not happened.
import { type Disk, DiskError, type DiskFile } from "../../base/disk/disk.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { IS_UNLINKED, isUnlinked } from "../../base/disk/unlinked.ts";

/** A disk for `fileStorage(directory, { disk })`, whose paths all begin with `directory`. */
export function heldDisk(directory: string, isDisplaced: () => boolean): Disk {
  const disk = systemDisk(directory);
  const inside = (path: string): string => path.slice(directory.length + 1);
  const check = (path: string): void => {
    if (isDisplaced()) throw new DiskError("Failed", path, `another worker has taken over the directory (${path})`);
  };
  const toChange = (path: string): string => {
    check(path);
    return inside(path);
  };
  return {
    makeFolder: (folder) => disk.makeFolder(toChange(folder)),
    list: (folder) => disk.list(inside(folder)),
    open: (path, options) =>
      heldFile(disk.open((options?.create ? toChange : inside)(path), options), () => check(path)),
    rename: (from, to) => disk.rename(toChange(from), inside(to)),
    remove: (path) => disk.remove(toChange(path)),
    syncFolder: (folder) => disk.syncFolder(inside(folder)),
    lock: (path) => disk.lock(toChange(path)),
    space: (folder) => disk.space?.(inside(folder)) ?? null,
  };
}

function heldFile(file: DiskFile, check: () => void): DiskFile {
  return {
    size: () => file.size(),
    read: (into, at) => file.read(into, at),
    write(bytes, at): void {
      check();
      file.write(bytes, at);
    },
    sync: () => file.sync(),
    truncate(size): void {
      check();
      file.truncate(size);
    },
    close: () => file.close(),
    ...{ [IS_UNLINKED]: () => isUnlinked(file) },
  };
}
