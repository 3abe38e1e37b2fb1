/**
 * Unpacks the stored data of a release.
 *
 * @module
 */
import { brotliDecompressSync, gunzipSync } from "node:zlib";
import { inFolder } from "../support/directory.ts";

/** Unpacks `archive`, a path below `stored/`, and passes the directory and its `expected.json` to `work`. */
export async function withStored<A>(
  archive: string,
  work: (folder: string, expected: A) => Promise<void>,
): Promise<void> {
  const compressed = await Deno.readFile(new URL(`stored/${archive}`, import.meta.url));
  await inFolder(async (folder) => {
    await untar(archive.endsWith(".br") ? brotliDecompressSync(compressed) : gunzipSync(compressed), folder);
    await work(folder, JSON.parse(await Deno.readTextFile(`${folder}/expected.json`)));
  });
}

async function untar(bytes: Uint8Array, folder: string): Promise<void> {
  const text = (from: number, length: number): string =>
    new TextDecoder().decode(bytes.subarray(from, from + length)).replace(/\0.*$/s, "");
  for (let at = 0; bytes[at] !== 0;) { // zero blocks end the archive
    const [name, size, type] = [text(at, 100), parseInt(text(at + 124, 12), 8), text(at + 156, 1)];
    const target = `${folder}/${name}`;
    const content = at + 512;
    if (type === "5") await Deno.mkdir(target, { recursive: true });
    else if (type === "2") await Deno.symlink(text(at + 157, 100), target);
    else await Deno.writeFile(target, bytes.subarray(content, content + size));
    at = content + 512 * Math.ceil(size / 512);
  }
}
