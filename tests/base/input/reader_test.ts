import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { ReadStream } from "node:fs";
import { gzipSync } from "node:zlib";
import { readLogLines } from "../../../effects/replay/open/log_files.ts";
import { readLines } from "../../../effects/base/input/reader.ts";
import { TextLines } from "../../../effects/base/input/text_lines.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";

Deno.test("lines end in LF, CRLF or CR, wherever the chunks end", () => {
  for (const ending of ["\n", "\r\n", "\r", "\r\r\n"]) {
    const bytes = new TextEncoder().encode(["a", "", "bc", "d", ""].join(ending));
    for (let cut = 0; cut <= bytes.length; cut++) {
      const text = new TextLines();
      const lines = [...text.push(bytes.subarray(0, cut)), ...text.push(bytes.subarray(cut)), ...text.end()];
      assertEquals(lines, ["a", "", "bc", "d"], `${JSON.stringify(ending)} cut at ${cut}`);
    }
  }
});

Deno.test("the encoding may change at any line, wherever the chunks end", () => {
  const wide = (text: string) => [...new Uint8Array(Uint16Array.from(text, (one) => one.charCodeAt(0)).buffer)];
  const narrow = (text: string) => [...new TextEncoder().encode(text)];
  const lines = ["first line, in UTF-8: é", "then UTF-16: é", "一上 中文", "", "and UTF-8 again: €", "a\0b", "\0last"];
  const bytes = Uint8Array.from([
    ...new Array(70).fill(0),
    ...narrow(`${lines[0]}\n`),
    ...wide(`${lines.slice(1, 4).join("\r\n")}\r\n`),
    ...narrow(`${lines[4]}\n${lines[5]}\n${"\0".repeat(99)}last`),
  ]);
  for (let cut = 0; cut <= bytes.length; cut++) {
    const text = new TextLines();
    assertEquals(
      [...text.push(bytes.subarray(0, cut)), ...text.push(bytes.subarray(cut)), ...text.end()],
      lines,
      `${cut}`,
    );
  }
});

for (const read of [readLines, readLogLines]) {
  for (const format of ["plain", "gzipped"]) {
    landingTest(`${read.name} closes a ${format} file when the caller stops early`, async () => {
      const random = seededRandom(1);
      const lines = Array.from({ length: 150_000 }, () => `${random.next()}\n`);
      const text = new TextEncoder().encode(`first\n${lines.join("")}`);
      const path = await Deno.makeTempFile();
      try {
        await Deno.writeFile(path, format === "plain" ? text : gzipSync(text, { level: 1 }));
        const streams = new Set<ReadStream>();
        const { _read } = ReadStream.prototype;
        using _ = stub(ReadStream.prototype, "_read", function (this: ReadStream, size: number) {
          streams.add(this);
          _read.call(this, size);
        });
        const batches = read(path);
        assertEquals((await batches.next()).value[0], "first");
        await batches.return(undefined);
        assertEquals([...streams].map(({ closed }) => closed), [true]);
      } finally {
        Deno.removeSync(path);
      }
    });
  }
}

landingTest("readLogLines reads all of a pipe", async () => {
  const path = `${tempDirectory()}/pipe`;
  await new Deno.Command("mkfifo", { args: [path] }).output();
  // The writer keeps the pipe open, as a shell's pipeline does, and pauses after its first line.
  const script = 'exec 3>"$0" 4<"$0"; echo first >&3; sleep 0.2; echo second >&3';
  const writer = new Deno.Command("sh", { args: ["-c", script, path] }).output();
  const [batches] = await Promise.all([Array.fromAsync(readLogLines(path)), writer]);
  assertEquals(batches.flat(), ["first", "second"]);
});
