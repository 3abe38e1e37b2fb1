// Frees a file name that a log or a recording needs, without losing what is stored under it.
import type { Disk } from "./disk.ts";

/** Renames the file `name` in `folder` to `name.kept-N`, if it exists. */
export function vacate(disk: Disk, folder: string, name: string): void {
  const names = disk.list(folder);
  if (!names.includes(name)) return;
  let number = 1;
  while (names.includes(`${name}.kept-${number}`)) number++;
  const path = folder === "" ? name : `${folder}/${name}`;
  disk.rename(path, `${path}.kept-${number}`);
}
