// Detects compression by content, since file extensions are unreliable.

/** Whether a file that begins with `head` is compressed with gzip (RFC 1952 §2.3.1). */
export function isGzip(head: Uint8Array): boolean {
  return head[0] === 0x1f && head[1] === 0x8b;
}

/** The contents of a file that may be gzipped. Throws if they are corrupt, or if the runtime lacks `node:zlib`. */
export function gunzipped(bytes: Uint8Array): Uint8Array {
  if (!isGzip(bytes)) return bytes;
  // An import would keep this module from loading in browsers.
  const zlib = Reflect.get(globalThis, "process")?.getBuiltinModule?.("node:zlib");
  if (zlib === undefined) throw new Error("this runtime cannot do that synchronously. Use a DecompressionStream first");
  return zlib.gunzipSync(bytes);
}

/** The first bytes of the other formats in which logs are archived. */
const SIGNATURES: Readonly<Record<string, readonly number[]>> = {
  bzip2: [0x42, 0x5a, 0x68],
  lz4: [0x04, 0x22, 0x4d, 0x18],
  xz: [0xfd, 0x37, 0x7a, 0x58, 0x5a],
  zip: [0x50, 0x4b, 0x03, 0x04],
  zstd: [0x28, 0xb5, 0x2f, 0xfd],
};

/** The name of the compression format of a file that begins with `head`, or null if it is not compressed. */
export function compressionOf(head: Uint8Array): string | null {
  if (isGzip(head)) return "gzip";
  return Object.keys(SIGNATURES).find((name) => SIGNATURES[name].every((byte, i) => head[i] === byte)) ?? null;
}

/** If a file that begins with `head` is compressed, but not with gzip, says so and what to do. Otherwise null. */
export function describeOtherCompression(head: Uint8Array): string | null {
  const name = compressionOf(head);
  if (name === null || name === "gzip") return null;
  return `it is compressed with ${name}, and only gzip is read. Decompress it first`;
}
