// Reads a byte stream line by line.
import { createInterface } from "node:readline";
import { Readable } from "node:stream";

/** Cancelling the lines cancels `bytes`. */
export function linesOf(bytes: ReadableStream<Uint8Array>): ReadableStream<string> {
  const input = Readable.fromWeb(bytes as Parameters<typeof Readable.fromWeb>[0]);
  const lines = createInterface({ input, crlfDelay: Infinity })[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(output): Promise<void> {
      const { done, value } = await lines.next();
      if (done) output.close();
      else output.enqueue(value);
    },
    cancel: () => void input.destroy(),
  }, { highWaterMark: 0 });
}
