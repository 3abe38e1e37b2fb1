// Finds a program's log after `raftfold restore`. That command always writes the log into the subdirectory `raft`, as
// RaftKV expects, whereas `replicate` and `runOnLeader` normally keep it directly in their `dataDir`. So the command
// leaves a note file, which redirects them to the subdirectory.
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { systemDisk } from "../../base/disk/system_disk.ts";

const NOTE = "RESTORED";
const NOTE_TEXT = "Written by `raftfold restore`. Keep this file: it tells the program that its data is in ./raft.\n";

export function markRestored(dataDir: string): void {
  writeFileSync(`${dataDir}/${NOTE}`, NOTE_TEXT, { flush: true });
  systemDisk(dataDir).syncFolder("");
}

/**
 * The directory that holds the log of a program with this `dataDir`. An operator may keep a file with the note's name,
 * or edit the note, so a file with another text counts only if `raft` holds a log.
 */
export function logDirectory(dataDir: string): string {
  const note = `${dataDir}/${NOTE}`;
  const nested = `${dataDir}/raft`;
  return existsSync(note) && (holdsLog(nested) || isOurNote(note)) ? nested : dataDir;
}

function holdsLog(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory() && readdirSync(path).some((name) => name.endsWith(".seg"));
}

function isOurNote(path: string): boolean {
  const file = statSync(path);
  return file.isFile() && file.size === NOTE_TEXT.length && readFileSync(path, "utf8") === NOTE_TEXT;
}
