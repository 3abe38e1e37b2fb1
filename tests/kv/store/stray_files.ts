// Leaves files in a directory as operators and their tools do, and checks later that they are all still there.
import fs from "node:fs";
import { basename, dirname } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { assert } from "@std/assert";
import { equalBytes } from "../../../effects/base/bytes.ts";
import { codeOf } from "../../../effects/base/input/file_error.ts";
import type { Random } from "../../../effects/base/random/random.ts";

const SUFFIXES = [".bak", ".20270101", "-20270101", "~", ".old", ".1", ".part", ".gz", ".removed-20270101"];
const OTHER_NAMES = ["backup.snap", "notes.seg", "backup.snap.removed-1", "pairs.db", "old.recording"];

/** The files whose numbers the product cannot choose freely. */
const NUMBERED = /^(log-\d+\.seg|snapshot-\d+-\d+\.snapshot|\d+\.recording)$|\.removed-\d$/;

export class StrayFiles {
  /** How often each kind of file was left, and how many had to give up their names. */
  readonly counts: Record<string, number>;
  readonly #random: Random;
  #contents = new Map<string, Uint8Array>();

  constructor(random: Random, counts: Record<string, number>) {
    this.#random = random;
    this.counts = counts;
  }

  pick<A>(choices: readonly A[]): A {
    return choices[Math.floor(this.#random.next() * choices.length)];
  }

  count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }

  /** Adds a few files whose names derive from those that the product has in `folder`. */
  leaveIn(folder: string): void {
    // SQLite rewrites the index of a WAL even when it only reads.
    const own = fs.readdirSync(folder, { withFileTypes: true }).filter((file) => file.isFile()).map(({ name }) => name)
      .filter((name) => !this.#contents.has(`${folder}/${name}`) && !/-shm$|\.kept-\d+$/.test(name)).sort();
    const important = own.filter((name) => /\.(db|seg|snap|recording)(\.removed-\d)?$/.test(name));
    for (let i = 0; i < 4 && own.length > 0; i++) {
      const source = this.pick(i > 0 && important.length > 0 ? important : own);
      const name = this.#nameFor(source);
      if (!fs.existsSync(`${folder}/${name}`)) this.#create(`${folder}/${source}`, `${folder}/${name}`);
    }
  }

  /** Copies a whole directory, as `cp -r` does. */
  copyDirectory(from: string, to: string): void {
    fs.cpSync(from, to, { recursive: true });
    for (const name of fs.readdirSync(to)) this.#remember(`${to}/${name}`, "directory");
  }

  /** Call when a whole directory was renamed. */
  moved(from: string, to: string): void {
    this.#contents = new Map([...this.#contents].map(([path, bytes]) => [path.replace(`${from}/`, `${to}/`), bytes]));
  }

  /** Removes the stray files whose paths begin with `prefix`, as an operator would after a refusal. */
  remove(prefix: string): void {
    for (const path of this.#contents.keys()) {
      if (path.startsWith(prefix) && this.#contents.delete(path)) fs.rmSync(path);
    }
  }

  has(path: string): boolean {
    return this.#contents.has(path);
  }

  /** A file may have got a suffix only if it had the exact name of a numbered file. */
  assertAllThere(): void {
    for (const [path, bytes] of [...this.#contents]) {
      const isAt = (other: string): boolean => fs.existsSync(other) && equalBytes(fs.readFileSync(other), bytes);
      if (isAt(path)) continue;
      const names = NUMBERED.test(basename(path)) ? fs.readdirSync(dirname(path)) : [];
      const kept = names.map((name) => `${dirname(path)}/${name}`)
        .find((other) =>
          other.startsWith(path) && /^\.(kept|removed)-\d+$/.test(other.slice(path.length)) && isAt(other)
        );
      assert(kept !== undefined, `${path} was ${fs.existsSync(path) ? "changed" : "deleted"}`);
      this.#contents.delete(path);
      this.#remember(kept, "renamed");
    }
  }

  #nameFor(source: string): string {
    const renumbered = (to: (number: number) => number): string =>
      source.replace(/\d+/, (digits) => String(Math.max(1, to(Number(digits)))).padStart(digits.length, "0"));
    return this.pick([
      () => renumbered(() => 20270100 + this.pick([1, 2, 3])),
      () => renumbered((number) => number + 1),
      () => renumbered((number) => number + this.pick([-1, 2, 3, 5, 100])),
      () => source + this.pick(SUFFIXES),
      () => this.pick([`old-${source}`, source.replace(".", " copy."), this.pick(OTHER_NAMES)]),
    ])();
  }

  #create(source: string, path: string): void {
    const isDatabase = /pairs-\d+\.db$/.test(source) && path.endsWith(".db");
    const kind = this.pick(["copy", "copy", "text", "empty", "client", ...isDatabase ? ["vacuum", "all files"] : []]);
    const bytes = kind === "empty" ? new Uint8Array() : contentsOf(source);
    if (bytes === null) return this.count("gone before the copy");
    // A blank file with a nearby number is exactly what the product itself leaves after a crash.
    const isBlank = ["copy", "empty"].includes(kind) && bytes.every((byte) => byte === 0);
    if (isBlank && NUMBERED.test(basename(path)) && !path.includes("202701")) return;
    // So is a blank or partial restore under the name of one.
    const isPartial = isBlank || (kind === "copy" && source.endsWith(".db.part"));
    if (isPartial && /^pairs-\d\d?\.db\.part$/.test(basename(path))) return this.count("equal to a partial restore");
    if (kind === "vacuum" || kind === "client") {
      if (fs.readdirSync(dirname(path)).some((name) => name.startsWith(`${basename(path)}-`))) return;
      if (kind === "vacuum") vacuumInto(source, path);
      else {
        using database = new DatabaseSync(path);
        database.exec(this.pick(["PRAGMA journal_mode = WAL", "CREATE TABLE notes (a)"]));
      }
    } else {
      fs.writeFileSync(path, kind === "text" ? "Do not delete.\n".repeat(this.pick([1, 200])) : bytes);
    }
    this.#remember(path, kind);
    for (const suffix of kind === "all files" ? ["-wal", "-mark"] : []) {
      const companion = contentsOf(source + suffix);
      if (companion === null || fs.existsSync(path + suffix)) continue;
      fs.writeFileSync(path + suffix, companion);
      this.#remember(path + suffix, "copy");
    }
  }

  #remember(path: string, kind: string): void {
    this.#contents.set(path, fs.readFileSync(path));
    this.count(kind);
  }
}

/** Null if the file is missing. The worker of a crashed store ends a moment later, and SQLite then deletes its WAL. */
function contentsOf(path: string): Uint8Array | null {
  try {
    return fs.readFileSync(path);
  } catch (error) {
    if (codeOf(error) === "ENOENT") return null;
    throw error;
  }
}

/** Runs in a process of its own, because Deno allows `VACUUM INTO` only with unrestricted access to files. */
export function vacuumInto(source: string, path: string): void {
  const program = `import { DatabaseSync } from "node:sqlite";
    using database = new DatabaseSync(Deno.args[0], { readOnly: true });
    database.prepare("VACUUM INTO ?").run(Deno.args[1]);`;
  const { stderr, success } = new Deno.Command(Deno.execPath(), {
    args: ["eval", "--no-config", program, source, path],
  }).outputSync();
  assert(success, new TextDecoder().decode(stderr));
}
