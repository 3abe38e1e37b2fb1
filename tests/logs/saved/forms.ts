// Saves logs as collectors, consoles, logrotate and PowerShell do.
import { gzipSync } from "node:zlib";
import { concatBytes } from "../../../effects/base/bytes.ts";

export type Lines = readonly string[];

/** Returns a random integer below `limit`. */
export type Random = (limit: number) => number;

export function oneOf<A>(values: readonly A[], random: Random): A {
  return values[random(values.length)];
}

const START_MS = Date.UTC(2027, 0, 1);

export function timeAt(i: number): string {
  return new Date(START_MS + i).toISOString().replace("Z", "000000Z");
}

function partsOf(text: string, width: number): Lines {
  return Array.from({ length: Math.ceil(text.length / width) || 1 }, (_, i) => text.slice(i * width, (i + 1) * width));
}

/** Splits after `size` bytes. In a part, half a character is written as in {@linkcode bytesOf}. */
function byteParts(text: string, size: number): Lines {
  const parts = [""];
  let count = 0;
  for (const char of text) {
    const bytes = char < "\x80" ? [0] : [...bytesOf(char)];
    const isWhole = count % size + bytes.length <= size;
    for (const piece of isWhole ? [char] : bytes.map((byte) => String.fromCharCode(0xdc00 + byte))) {
      if (count > 0 && count % size === 0) parts.push("");
      parts[parts.length - 1] += piece;
      count += isWhole ? bytes.length : 1;
    }
  }
  return parts;
}

/** Encodes as UTF-8. The lone surrogates from U+DC80 on stand for single bytes. */
function bytesOf(text: string): Uint8Array {
  return concatBytes(
    text.split(/([\udc80-\udcff])/u).map((part, i) =>
      i % 2 === 0 ? new TextEncoder().encode(part) : Uint8Array.of(part.charCodeAt(0) - 0xdc00)
    ),
  );
}

/** `docker logs --timestamps` prints a time before each part. `keptOf` returns what the driver has kept of the parts. */
function withTimes(line: string, i: number, keptOf: (parts: Lines) => Lines = (parts) => parts): string {
  return keptOf(byteParts(line, 16_384)).map((part) => `${timeAt(i)} ${part}`).join("");
}

/** Moves each character that is split into the later part. */
function atCharacters(parts: Lines): Lines {
  const halves = parts.map((part) => /[\udc80-\udcff]*$/u.exec(part.slice(-8))![0]);
  return parts.map((part, i) =>
    new TextDecoder().decode(bytesOf((halves[i - 1] ?? "") + part.slice(0, part.length - halves[i].length)))
  );
}

/** Docker splits by bytes, and replaces the halves of a character. */
export function dockerRecords(line: string, i: number, partBytes = 16_384): Lines {
  const bytes = new TextEncoder().encode(`${line}\n`);
  return Array.from({ length: Math.ceil(bytes.length / partBytes) }, (_, part) => {
    const log = new TextDecoder().decode(bytes.subarray(part * partBytes, (part + 1) * partBytes));
    return JSON.stringify({ log, stream: "stdout", time: timeAt(i) });
  });
}

export function journalRecord(line: string | null, i: number, node: number, isPartial = false): string {
  const MESSAGE = line !== null && (line.includes("\x1b") || !line.isWellFormed()) ? [...bytesOf(line)] : line;
  const time = String((START_MS + i) * 1_000);
  return JSON.stringify({
    __CURSOR: `s=1;i=${i}`,
    __REALTIME_TIMESTAMP: time,
    _HOSTNAME: "a",
    _PID: `4${node}`,
    MESSAGE,
    ...isPartial && { _LINE_BREAK: "line-max" },
  });
}

export interface Collector {
  readonly collect: (line: string, i: number, node: number) => Lines;
  /** Whether its lines name their source, so that one file can hold those of all nodes. */
  readonly namesSource?: true;
  /** Whether it replaces a character that it splits. */
  readonly damagesText?: true;
  /** Whether it writes the halves of a character, so that its output is not valid text. */
  readonly writesBytes?: true;
}

const prefixed = (prefix: (i: number, node: number) => string): Collector["collect"] => (line, i, node) => [
  prefix(i, node) + line,
];

export const COLLECTORS: Readonly<Record<string, Collector>> = {
  "json-file": { collect: (line, i) => dockerRecords(line, i), damagesText: true },
  "json-file in parts": {
    collect: (line, i) => dockerRecords(line, i, i > 0 && /^[ -~]*$/.test(line) ? 70 : 16_384),
    damagesText: true,
  },
  "json-file of a terminal": { collect: (line, i) => dockerRecords(`${line}\r`, i), damagesText: true },
  "journalctl -o json": {
    collect: (line, i, node) =>
      byteParts(line, 9_000).map((part, at, all) => journalRecord(part, i, node, at < all.length - 1)),
    namesSource: true,
  },
  "docker logs -t": { collect: (line, i) => [withTimes(line, i)], writesBytes: true },
  "docker logs -t of json-file": {
    collect: (line, i) => [withTimes(line, i, (parts) => parts.map((part) => part.toWellFormed()))],
    damagesText: true,
  },
  "Compose": { collect: prefixed((_, node) => `raft${node}-1  | `), namesSource: true },
  "Compose with colors and times": {
    collect: (line, i, node) => [`\x1b[3${node}mraft${node}-1  | \x1b[0m${withTimes(line, i, atCharacters)}`],
    namesSource: true,
  },
  "kubectl": { collect: prefixed((i, node) => `[pod/raft-${node}/raft] ${timeAt(i)} `), namesSource: true },
  "Kubernetes' files": {
    collect: (line, i) =>
      byteParts(line, line.length > 9_000 ? 4_000 : 90).map((part, at, all) =>
        `${timeAt(i)} stdout ${at === all.length - 1 ? "F" : "P"} ${part}`
      ),
    writesBytes: true,
  },
  "journalctl": { collect: prefixed((_, node) => `Jan 01 00:00:00 host deno[4${node}]: `), namesSource: true },
  "journalctl -o short-iso": {
    collect: prefixed((_, node) => `2027-01-01T00:00:00+0000 host deno[4${node}]: `),
    namesSource: true,
  },
  "a process manager": {
    collect: prefixed((i, node) => `${timeAt(i).slice(11, 23)} web.${node} > `),
    namesSource: true,
  },
};

export const ARRAYS: Readonly<Record<string, (lines: Lines) => Lines>> = {
  "an array of strings": (lines) => [JSON.stringify(lines)],
  "an indented array of strings": (lines) => JSON.stringify(lines, null, 2).split("\n"),
  "an array of objects": (lines) => lines.every(isObject) ? [`[${lines.join()}]`] : lines,
  "an array with an object on each line": (lines) =>
    lines.every(isObject) ? `[\n${lines.join(",\n")}\n]`.split("\n") : lines,
};

function isObject(line: string): boolean {
  return line.startsWith('{"');
}

export function wrapped(lines: Lines, width: number): Lines {
  return lines.flatMap((line) => partsOf(line, width));
}

/** The name of the file that was rotated `age` times. */
export const ROTATIONS: Readonly<Record<string, (name: string, age: number) => string>> = {
  "numbered": (name, age) => `${name}.${age}`,
  "dateext": (name, age) => `${name}-202612${20 - age}`,
  "dateformat": (name, age) => `${name}-2026-12-${20 - age}-1797000000`,
  "extension": (name, age) => name.replace(/\.\w+$/, `.${age}$&`),
  "addextension": (name, age) => `${name}.${age}.old`,
  "olddir": (name, age) => `old/${name}.${age}`,
  "kubelet": (name, age) => `${name}.20261219-${20 - age}0000`,
  "lumberjack": (name, age) => name.replace(/\.\w+$/, `-2026-12-19T${20 - age}-00-00.000$&`),
};

const utf8 = (lines: Lines, ending = "\n"): Uint8Array => bytesOf(lines.map((line) => line + ending).join(""));

export function utf16(text: string): Uint8Array {
  return new Uint8Array(Uint16Array.from({ length: text.length }, (_, i) => text.charCodeAt(i)).buffer);
}

const powerShell = (lines: Lines, mark = ""): Uint8Array => utf16(mark + lines.map((line) => `${line}\r\n`).join(""));

/** `at` varies the number of zero bytes. */
export const ENCODINGS: Readonly<Record<string, (lines: Lines, at: number) => Uint8Array>> = {
  "UTF-8": (lines) => utf8(lines),
  "a byte order mark and CRLF": (lines) => concatBytes([utf8(["\ufeff"], ""), utf8(lines, "\r\n")]),
  "UTF-16": (lines) => powerShell(lines, "\ufeff"),
  "zero bytes first": (lines, at) => concatBytes([new Uint8Array(100 + 997 * at), utf8(lines)]),
};

export function gzipped(bytes: Uint8Array): Uint8Array {
  return gzipSync(bytes, { level: 1 });
}

export function writeFiles(folder: string, files: Iterable<readonly [string, Uint8Array | Lines]>): string {
  for (const [name, content] of files) {
    Deno.mkdirSync(`${folder}/${name}`.replace(/[^/]*$/, ""), { recursive: true });
    Deno.writeFileSync(`${folder}/${name}`, content instanceof Uint8Array ? content : utf8(content));
  }
  return folder;
}
