import { assertEquals, assertThrows } from "@std/assert";
import { stub } from "@std/testing/mock";
import { ReadStream } from "node:fs";
import { gzipSync } from "node:zlib";
import { readLogLines } from "../../../effects/debugger/open/log_lines.ts";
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

const wide = (text: string) => [...new Uint8Array(Uint16Array.from(text, (one) => one.charCodeAt(0)).buffer)];
const bigEndian = (text: string) => wide(text).map((_, i, all) => all[i ^ 1]);
const narrow = (text: string) => [...new TextEncoder().encode(text)];

/** One function for each place at which two chunks can meet, and for each way to decode. */
function readersOf(file: readonly number[]): readonly (() => string[])[] {
  const bytes = Uint8Array.from(file);
  return [{}, { fatal: false, escapesBytes: true }].flatMap((options) =>
    Array.from({ length: bytes.length + 1 }, (_, cut) => () => {
      const text = new TextLines(options);
      return [...text.push(bytes.subarray(0, cut)), ...text.push(bytes.subarray(cut)), ...text.end()];
    })
  );
}

Deno.test("the byte order mark selects the encoding, wherever the chunks end", () => {
  const lines = [
    "first line: é",
    "一上 中文",
    "ごかいとうおねがいし上げます",
    "",
    "€ and binary data: a\0b\0",
    "\0last",
  ];
  const text = lines.join("\n");
  const marked = [narrow, wide, bigEndian].map((encode) => encode(`\ufeff${text}`));
  for (const file of [narrow(text), ...marked]) {
    for (const read of [file, [0, 0, 0, ...file]].flatMap(readersOf)) assertEquals(read(), lines);
  }
});

Deno.test("a file with mixed encodings is refused with the cause, wherever the chunks end", () => {
  const line = '{"node":1,"type":"Campaign"}\r\n';
  const files = [
    [[...narrow(line), ...wide(line)], "it has UTF-16 text"],
    [[...narrow(line), ...wide(`\ufeff${line}`), ...narrow(line)], "it has UTF-16 text"],
    [wide(line.trim()), "it has UTF-16 text"],
    [bigEndian(line), "it has UTF-16 text"],
    [[...wide(`\ufeff${line}`), ...narrow(line)], "continues as UTF-8"],
    [[...wide("\ufeff"), ...narrow(line)], "continues as UTF-8"],
    [[...wide(`\ufeff${line}`), ...narrow("any other long line\n")], "continues as UTF-8"],
  ] as const;
  for (const [file, cause] of files) {
    // Without escapes, the bytes of a second mark may be refused first.
    const readers = readersOf(file);
    for (const read of readers.slice(readers.length / 2)) assertThrows(read, Error, cause);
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
