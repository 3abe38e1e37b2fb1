// Reads served recordings and local files as sources for a timeline.
import type { Bytes } from "../../../../core/entry.ts";
import { isGzip } from "../../../base/input/gzip.ts";
import { TextLines, type TextLinesOptions } from "../../../base/input/text_lines.ts";
import { HEAD_BYTES, kindOfContent, withoutLeadingZeros } from "../../open/content_kind.ts";
import { type FileReader, type NodeRecording, readRecordings } from "../../open/read_recordings.ts";
import type { ServedSources, SourceInfo } from "../protocol.ts";

/** Opens the first `share` (0 to 1) of each recording. `onBytesRead` receives the size of each downloaded chunk. */
export async function sourcesOf(
  { live, sources: infos }: ServedSources,
  onBytesRead: (bytes: number) => void,
  share: number,
  localFiles: readonly File[],
): Promise<readonly NodeRecording[]> {
  const sources: NodeRecording[] = [];
  for (const [i, info] of infos.entries()) {
    const files = infos.length === 1 ? localFiles : localFiles.slice(i, i + 1);
    const local = new Map(files.map((file, j) => [info.segments[j], file]));
    // Live files are read one after another while they grow. Only their listed sizes are from the same moment. Beyond
    // those, a node that is read early would seem to have stopped recording while its peers still hear it.
    const maxBytes = live || share < 1 ? Math.ceil(info.bytes * share) : Infinity;
    const downloader = new Downloader(maxBytes, onBytesRead, local);
    sources.push(...await readRecordings({ ...info, files: info.segments }, readerOf(info, downloader)));
  }
  return sources;
}

/** Lists local files as the server lists its recordings. */
export async function describeFiles(files: readonly File[]): Promise<ServedSources> {
  const sources = await Promise.all(
    files.map(async (file): Promise<SourceInfo> => ({
      name: file.name,
      format: await formatOf(file),
      segments: [encodeURIComponent(file.name)],
      bytes: file.size,
    })),
  );
  if (sources.length > 1 && sources.every(({ format }) => format === "log")) {
    const segments = files.map(({ name }, i) => `${i}/${encodeURIComponent(name)}`);
    const name = files.map(({ name }) => name).join(", ");
    const bytes = files.reduce((sum, { size }) => sum + size, 0);
    return { sources: [{ name, format: "log", segments, bytes }], live: false };
  }
  if (sources.length > 1 && sources.some(({ format }) => format === "log")) {
    throw new Error(`A log holds a whole cluster, so open one at a time. Got ${sources.length} files.`);
  }
  return { sources, live: false };
}

async function formatOf(file: File): Promise<SourceInfo["format"]> {
  const { value: head = new Uint8Array() } = await (await decompressed(file.stream())).getReader().read();
  const kind = kindOfContent(withoutLeadingZeros(head).subarray(0, HEAD_BYTES));
  if (kind === "other") throw new Error(`${file.name} is not a recording or a message log.`);
  return kind === "segment" ? "segments" : kind;
}

// Readers accept a truncated last record, as after a crash, so any prefix is a valid recording.
function readerOf({ format, name, segments }: SourceInfo, downloader: Downloader): FileReader {
  return {
    chunks: (url) => downloader.chunks(url),
    lines: (url, _count, options) => linesAt(url, downloader, options),
    canReread: true,
    isDone: () => downloader.bytesLeft <= 0,
    nameOf: (url) =>
      format === "log"
        ? name.split(", ")[segments.indexOf(url)]
        : `${name}/${decodeURIComponent(url.slice(url.lastIndexOf("/") + 1))}`,
  };
}

async function* linesAt(
  url: string,
  downloader: Downloader,
  options?: TextLinesOptions,
): AsyncGenerator<readonly string[]> {
  const text = new TextLines(options);
  for await (const bytes of downloader.chunks(url)) yield text.push(bytes);
  if (downloader.bytesLeft > 0) yield text.end();
}

/** Streams URLs, or local files in their place, up to a total byte limit. */
class Downloader {
  readonly #onBytesRead: (bytes: number) => void;

  constructor(
    public bytesLeft: number,
    onBytesRead: (bytes: number) => void,
    readonly localFiles: ReadonlyMap<string, File>,
  ) {
    this.#onBytesRead = onBytesRead;
  }

  async *chunks(url: string): AsyncGenerator<Bytes> {
    const local = this.localFiles.get(url);
    const response = local === undefined ? await fetch(url) : new Response(local);
    if (!response.ok || response.body === null) throw new Error(`The server does not have ${url} any more.`);
    const reader = (await decompressed(response.body.pipeThrough(this.#limit()))).getReader();
    for (;;) {
      const chunk = await this.#next(reader);
      if (chunk === null) return;
      yield chunk;
    }
  }

  #limit(): TransformStream<Uint8Array<ArrayBuffer>, Uint8Array<ArrayBuffer>> {
    return new TransformStream({
      transform: (chunk, controller) => {
        const taken = chunk.subarray(0, Math.min(chunk.length, this.bytesLeft));
        this.bytesLeft -= taken.length;
        this.#onBytesRead(taken.length);
        if (taken.length > 0) controller.enqueue(taken);
        if (this.bytesLeft <= 0) controller.terminate();
      },
    });
  }

  // A gzip stream fails when the limit truncates it, which is expected.
  async #next(reader: ReadableStreamDefaultReader<Bytes>): Promise<Bytes | null> {
    try {
      const { done, value } = await reader.read();
      return done ? null : value;
    } catch (error) {
      if (this.bytesLeft <= 0) return null;
      throw error;
    }
  }
}

/** Decompresses the stream if it starts with the gzip signature. */
async function decompressed(bytes: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<ReadableStream<Bytes>> {
  const reader = bytes.getReader();
  let next = await reader.read();
  const isCompressed = next.value !== undefined && isGzip(next.value);
  const all = new ReadableStream<Uint8Array<ArrayBuffer>>({
    pull: async (controller) => {
      if (next.done) return controller.close();
      controller.enqueue(next.value);
      next = await reader.read();
    },
  });
  return isCompressed ? all.pipeThrough(new DecompressionStream("gzip")) : all;
}
