// Recognizes archives such as `.tar.gz` and `.zip`, so that the search can ask the user to unpack them. Reading one as a log
// would concatenate the files in it.
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { isGzip } from "../../base/input/gzip.ts";
import { contentHead } from "./file_kind.ts";
import { SIGNATURE_BYTES } from "./content_kind.ts";

const ARCHIVE_NAME = /\.(?:tar|tar\.\w+|t[gbx]z2?|zip|7z|rar)$/i;
/** The signature in the header of a tar archive. */
const TAR_MAGIC = { text: "ustar", offset: 257 };

/** The reason given for a skipped archive. */
export const ARCHIVE = "it is an archive, which is not searched. Unpack it first";

/** A plain or gzipped file is judged by its content. For other compressions, which cannot be read, the name decides. */
export async function isArchive(path: string): Promise<boolean> {
  const head = await readFirstBytes(path, SIGNATURE_BYTES).catch(() => new Uint8Array());
  if (ARCHIVE_NAME.test(path) && head.length > 0 && !isGzip(head)) return true;
  const content = await contentHead(path, TAR_MAGIC.offset + TAR_MAGIC.text.length);
  return String.fromCharCode(...content.subarray(TAR_MAGIC.offset)) === TAR_MAGIC.text;
}
