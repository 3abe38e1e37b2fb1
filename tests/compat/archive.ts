/**
 * Unpacks an archive of tar and gzip.
 *
 * @module
 */

/** Writes the files in the archive at `path` below `folder`. */
export async function unpack(path: URL, folder: string): Promise<void> {
  const stream = new Blob([await Deno.readFile(path)]).stream().pipeThrough(new DecompressionStream("gzip"));
  const bytes = await new Response(stream).bytes();
  const text = (from: number, length: number): string =>
    new TextDecoder().decode(bytes.subarray(from, from + length)).replace(/\0.*$/s, "");
  for (let at = 0; bytes[at] !== 0;) { // zero blocks end the archive
    const [name, size, type] = [text(at, 100), parseInt(text(at + 124, 12), 8), text(at + 156, 1)];
    const target = `${folder}/${name}`;
    const content = at + 512;
    if (type === "5") await Deno.mkdir(target, { recursive: true });
    else await Deno.writeFile(target, bytes.subarray(content, content + size));
    at = content + 512 * Math.ceil(size / 512);
  }
}
