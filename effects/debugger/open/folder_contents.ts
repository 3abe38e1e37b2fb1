// Decides what a command reads from one directory: its recordings if it has any, and else its message logs. Everything else
// that looks relevant is listed as skipped, with a reason for the user.
import { BadInput } from "../../base/input/bad_input.ts";
import { codeOf, describeFileError } from "../../base/input/file_error.ts";
import { logsInFolder } from "./folder_logs.ts";
import { logsBesideRecordings } from "./skipped_logs.ts";
import type { FoundRecording, SkippedFile } from "./read_recordings.ts";
import { clustersBelow, recordingsIn } from "./search_folder.ts";
import { withNumberedLogs } from "./numbered_logs.ts";
import { unreadRecordings } from "./unread_recordings.ts";

export interface Contents {
  readonly found: readonly FoundRecording[];
  readonly skipped: readonly SkippedFile[];
}

export async function contentsOf(folder: string): Promise<Contents> {
  const { found, skipped } = await searchFolder(folder);
  const isOfSeveralClusters = found.length === 0 && (await clustersBelow(folder)).length > 1;
  const files = found.flatMap(({ files }) => files);
  // Recordings cannot be replayed together with message logs, so they are no part of such a run.
  const hasLogs = found.some(({ format }) => format === "log");
  const unread = (isOfSeveralClusters ? [] : await unreadRecordings(folder, files))
    .map((file) => hasLogs ? { ...file, mayHoldMessages: false } : file);
  // If both searches list a file, prefer the entry that warns of unread messages.
  const matters = new Set(skipped.flatMap(({ file, mayHoldMessages }) => mayHoldMessages ? [file] : []));
  const added = unread.filter(({ file, mayHoldMessages }) => mayHoldMessages || !matters.has(file));
  const replaced = new Set(added.map(({ file }) => file));
  return { found, skipped: [...added, ...skipped.filter(({ file }) => !replaced.has(file))] };
}

async function searchFolder(folder: string): Promise<Contents> {
  const recordings = await recordingsIn(folder).catch((error) => {
    if (codeOf(error) !== "EACCES") throw error;
    throw new BadInput(
      `${error.path ?? folder}: ${describeFileError(error)}. Check its permissions, or pass the files.`,
    );
  });
  if (recordings.some(({ format }) => format !== "log")) {
    return { found: recordings, skipped: await logsBesideRecordings(folder, recordings.flatMap(({ files }) => files)) };
  }
  const logs = await logsInFolder(folder, recordings.map(({ name }) => name));
  const { files, skipped } = await withNumberedLogs(folder, logs);
  return { found: files.map((name) => ({ name, format: "log", files: [name] })), skipped };
}
