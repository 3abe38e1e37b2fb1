// Renames the snapshots of releases up to 0.15.0 from `.snap` to `.snapshot`.
//
// Each rename is atomic and both names are read, so a crash at any point leaves a directory that opens.
import type { Folder } from "../folder.ts";
import type { CompleteSnapshot } from "./snapshot_format.ts";

const FORMER_EXTENSION = /\.snap$/;

/** Renames the files of `snapshots`, which must be validated as the node's own. Returns them with their new names. */
export function withCurrentNames(folder: Folder, snapshots: readonly CompleteSnapshot[]): readonly CompleteSnapshot[] {
  const renamed = new Map<string, CompleteSnapshot>();
  for (const snapshot of snapshots.filter(({ name }) => FORMER_EXTENSION.test(name))) {
    const name = snapshot.name.replace(FORMER_EXTENSION, ".snapshot");
    // After a downgrade, a snapshot can exist under both names. The one with the former name is then the newer file.
    if (!snapshots.some((other) => other.name === name)) folder.vacate(name);
    folder.rename(snapshot.name, name);
    renamed.set(name, { ...snapshot, name });
  }
  if (renamed.size > 0) folder.sync();
  const unchanged = snapshots.filter(({ name }) => !FORMER_EXTENSION.test(name) && !renamed.has(name));
  return [...unchanged, ...renamed.values()];
}
