// Recognizes archives. They are never read, because their files would run into each other.
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { isGzip } from "../../base/input/gzip.ts";
import { contentHead } from "./file_kind.ts";

const ARCHIVE_NAME = /\.(?:tar|tar\.\w+|t[gbx]z2?|zip|7z|rar)$/i;
/** Where a tar archive has its magic. */
const TAR_MAGIC = { text: "ustar", offset: 257 };

export const ARCHIVE = "it is an archive, which is not searched. Unpack it first";

/** A compression that cannot be read leaves only the name to go by. */
export async function isArchive(path: string): Promise<boolean> {
  const head = await readFirstBytes(path, 8).catch(() => new Uint8Array());
  if (ARCHIVE_NAME.test(path) && head.length > 0 && !isGzip(head)) return true;
  const content = await contentHead(path, TAR_MAGIC.offset + TAR_MAGIC.text.length);
  return String.fromCharCode(...content.subarray(TAR_MAGIC.offset)) === TAR_MAGIC.text;
}
