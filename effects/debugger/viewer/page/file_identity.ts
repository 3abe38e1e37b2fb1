// Identifies local files in a link, so that its step and its forks are not applied to other files of the same name.
import { checksum } from "../../../wire/checksum.ts";

/** Only this much of each end of a file is read, because a recording may have gigabytes. */
const SAMPLE_BYTES = 1 << 20;

/** The names of the files, followed by `~` and a hash of their contents. */
export async function identityOf(files: readonly File[]): Promise<string> {
  const samples = files.flatMap((file) => [`${file.size}`, file.slice(0, SAMPLE_BYTES), file.slice(-SAMPLE_BYTES)]);
  // Opening the files reports what is wrong with one that cannot be read.
  const bytes = await new Blob(samples).arrayBuffer().catch(() => new ArrayBuffer(0));
  return `${files.map(({ name }) => name).join(", ")}~${checksum(new Uint8Array(bytes)).toString(16)}`;
}

export function namesIn(identity: string): string {
  return identity.replace(/~[\da-f]+$/, "");
}
