// Opens the backup that `restore` is given. A restore reads its backup several times, through a `Disk`, which needs a plain
// file with write permission. So a pipe, a gzipped file or a read-only file is first copied into the data directory.
import fs from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { pipeline } from "node:stream/promises";
import { systemClock } from "../../base/clock/clock.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { readChunks, readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeFileError } from "../../base/input/file_error.ts";
import { isGzip } from "../../base/input/gzip.ts";
import { Problem } from "../../base/problem.ts";
import { type Backup, openBackupFile } from "../../runtime/backup/backup_file.ts";

const STDIN = "-";

/** Calls `use` with the backup in `file`, and then closes it and deletes any copy. */
export async function withBackup<A>(file: string, dataDir: string, use: (backup: Backup) => Promise<A>): Promise<A> {
  async function open(path: string): Promise<A> {
    const backup = openBackupFile(systemDisk(path.startsWith("/") ? "" : "."), path, systemClock, file);
    return await use(backup).finally(() => backup.close());
  }

  if (!await needsCopy(file)) return await open(file);
  const isNewDirectory = !fs.existsSync(dataDir);
  systemDisk(dataDir).makeFolder("");
  const scratch = fs.mkdtempSync(resolve(dataDir, ".restore-"));
  try {
    return await open(await plainCopy(file, scratch));
  } finally {
    fs.rmSync(scratch, { recursive: true });
    if (isNewDirectory && fs.readdirSync(dataDir).length === 0) fs.rmdirSync(dataDir);
  }
}

/** False also for a file that cannot be read, because opening it reports that. */
async function needsCopy(file: string): Promise<boolean> {
  if (file === STDIN) return true;
  if (!hasAccess(file, fs.constants.R_OK) || fs.statSync(file).isDirectory()) return false;
  return !fs.statSync(file).isFile() || !hasAccess(file, fs.constants.W_OK) || isGzip(await readFirstBytes(file));
}

function hasAccess(file: string, mode: number): boolean {
  try {
    fs.accessSync(file, mode);
    return true;
  } catch {
    return false;
  }
}

/** Copies `file` into `directory`, decompressed. Returns the path of the copy. */
async function plainCopy(file: string, directory: string): Promise<string> {
  try {
    let source = file;
    if (file === STDIN || !fs.statSync(file).isFile()) {
      // The start of a pipe can be read only once, so it is stored before its format is detected.
      source = join(directory, "piped");
      await pipeline(file === STDIN ? process.stdin : readChunks(file, null), fs.createWriteStream(source));
      if (!isGzip(await readFirstBytes(source))) return source;
    }
    const copy = join(directory, "backup");
    await pipeline(readChunks(source, await readFirstBytes(source)), fs.createWriteStream(copy));
    return copy;
  } catch (error) {
    if (error instanceof Problem) throw error;
    throw new BadInput(`Cannot copy ${file} into the data directory: ${describeFileError(error)}.`);
  }
}
