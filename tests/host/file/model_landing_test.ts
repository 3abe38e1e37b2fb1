// A seeded model of what operators and power failures do to a real file of `openFileStorage`.
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import fs from "node:fs";
import { openFileStorage } from "../../../effects/host/file/mod.ts";
import type { HostStorage, HostWrite } from "../../../effects/host/mod.ts";
import { type Random, seededRandom } from "../../../effects/base/random/random.ts";
import { tempDirectory } from "../../support/directory.ts";
import { landingTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { captureWarnings } from "../sole_host.ts";
import { append, snapshot, storedAfter, vote } from "./writes.ts";

const SECTOR = 512;

/** The storage is opened through `link`, which leads to `file` in `directory`. */
interface Paths {
  readonly link: string;
  readonly directory: string;
  readonly file: string;
}

/** An action may return what the operator does to undo it before the next start. */
type Actions = Readonly<Record<string, (paths: Paths) => void | (() => void)>>;

/** These must not fail any write. */
const HARMLESS: Actions = {
  "touch": ({ file }) => fs.utimesSync(file, 1, 1),
  "cp to a backup": ({ file }) => fs.copyFileSync(file, `${file}.backup`),
  "save unchanged": ({ file }) => edit(file, (text) => text),
  "mv and back": ({ directory }) => {
    fs.renameSync(directory, `${directory}.away`);
    fs.renameSync(`${directory}.away`, directory);
  },
  "hard link": ({ file }) => {
    fs.linkSync(file, `${file}.hard`);
    return () => fs.rmSync(`${file}.hard`);
  },
  "delete the link": ({ file, link }) => {
    fs.unlinkSync(link);
    return () => fs.symlinkSync(file, link);
  },
};

/** These rewrite the file in place, and keep every write. */
const EDITS: Actions = {
  "trim": ({ file }) => edit(file, (text) => text.trimEnd()),
  "CRLF": ({ file }) => edit(file, (text) => text.replaceAll("\n", "\r\n")),
  "byte order mark": ({ file }) => edit(file, (text) => text.replace(/^\ufeff?/, "\ufeff")),
  "trailing spaces": ({ file }) => edit(file, (text) => text.replaceAll("\n", " \n")),
  "blank line": ({ file }) => fs.appendFileSync(file, "\n"),
};

/** After these, the path no longer leads to the open file. */
const REPLACEMENTS: Actions = {
  "sed -i": ({ file }) => replaceByCopy(file),
  "sed -i on the link": ({ file, link }) => {
    replaceByCopy(link);
    return () => {
      fs.renameSync(link, file);
      fs.symlinkSync(file, link);
    };
  },
  "mv and cp": ({ file }) => {
    fs.renameSync(file, `${file}.bak`);
    fs.copyFileSync(`${file}.bak`, file);
  },
  "copy the directory": ({ directory }) => {
    fs.renameSync(directory, `${directory}.old`);
    fs.cpSync(`${directory}.old`, directory, { recursive: true });
    return () => fs.rmSync(`${directory}.old`, { recursive: true });
  },
  "mv to another volume": ({ file }) => {
    fs.copyFileSync(file, `${file}.moved`);
    fs.rmSync(file);
    return () => fs.renameSync(`${file}.moved`, file);
  },
};

function edit(file: string, change: (text: string) => string): void {
  fs.writeFileSync(file, change(fs.readFileSync(file, "utf8")));
}

function replaceByCopy(path: string): void {
  fs.copyFileSync(path, `${path}.copy`);
  fs.renameSync(`${path}.copy`, path);
}

class Model {
  readonly steps: string[] = [];
  readonly #random: Random;
  readonly #paths: Paths;
  #storage: Required<HostStorage> | undefined;
  #acknowledged: readonly HostWrite[] = [];
  #count = 0;

  constructor(seed: number) {
    const root = tempDirectory();
    this.#random = seededRandom(seed);
    this.#paths = { link: `${root}/link`, directory: `${root}/data`, file: `${root}/data/node` };
    fs.mkdirSync(this.#paths.directory);
    fs.symlinkSync(this.#paths.file, this.#paths.link);
  }

  async run(): Promise<void> {
    this.#storage = await openFileStorage(this.#paths.link, { isNew: true });
    const rounds = [
      () => this.#disturb(HARMLESS),
      () => this.#disturb(REPLACEMENTS),
      () => this.#disturb(EDITS),
      () => this.#editWhileStopped(),
      () => this.#failPower(),
      () => this.#damage(),
      () => this.#changeAccess(),
    ];
    try {
      for (let round = 0; round < 20; round++) {
        await this.#write(this.#draw());
        await this.#pick(rounds)();
      }
    } finally {
      this.#storage.close();
    }
  }

  /** The operator acts on a running node, before a write or during its fsync. */
  async #disturb(actions: Actions): Promise<void> {
    const isDuringWrite = this.#below(2) === 0;
    let undo = isDuringWrite ? undefined : this.#perform(actions);
    let pending: HostWrite | undefined;
    try {
      for (let count = 0; count < 3; count++) {
        const writing = this.#write(pending = this.#draw());
        if (count === 0 && isDuringWrite) undo = this.#perform(actions);
        await writing;
      }
      pending = undefined;
    } catch (error) {
      if (actions === HARMLESS) throw error;
      assertMatch(String(error), /link was (replaced|changed|deleted or moved) while it was open/);
    }
    undo?.();
    assertEquals(await this.#restart(pending), []);
  }

  async #editWhileStopped(): Promise<void> {
    this.#storage!.close();
    for (let count = this.#below(3); count >= 0; count--) this.#perform(EDITS);
    assertEquals(await this.#restart(), []);
  }

  /** Any sectors of an unacknowledged append are missing, and so may be its end. */
  async #failPower(): Promise<void> {
    this.steps.push("power failure");
    const { file } = this.#paths;
    const [start, pending] = [fs.statSync(file).size, this.#drawAppend()];
    await this.#storage!.write(pending);
    const bytes = fs.readFileSync(file);
    for (let at = start - start % SECTOR; at < bytes.length; at += SECTOR) {
      if (this.#below(3) === 0) bytes.fill(0, Math.max(at, start), Math.min(at + SECTOR, bytes.length));
    }
    const image = this.#below(3) === 0 ? bytes.subarray(0, start + this.#below(bytes.length - start)) : bytes;
    fs.writeFileSync(file, image);
    const warnings = await this.#restart(pending);
    assertEquals(warnings.length, Number(image.includes(0) && this.#acknowledged.at(-1) !== pending));
  }

  /** A line has stale bytes, or zeros before another line. The operator follows the advice for a sole voter. */
  async #damage(): Promise<void> {
    const { file } = this.#paths;
    const [start, intact, hasZeros] = [fs.statSync(file).size, this.#acknowledged, this.#below(2) === 0];
    this.steps.push(hasZeros ? "zeros" : "stale bytes");
    await this.#write(append(++this.#count, "x".repeat(2 * SECTOR)));
    if (hasZeros) await this.#write(this.#drawAppend());
    const sector = Math.ceil(start / SECTOR) * SECTOR;
    const bytes = fs.readFileSync(file).fill(hasZeros ? 0 : "stale\n", sector, sector + SECTOR);
    fs.writeFileSync(file, bytes);
    const { message } = await assertRejects(() => this.#restart(), Error, "may have been acknowledged");
    assert(Buffer.compare(fs.readFileSync(file), bytes) === 0, "a refused file has changed");
    fs.truncateSync(file, Number(/truncate -s (\d+)/.exec(message)?.[1]));
    this.#acknowledged = intact;
    assertEquals(await this.#restart(), []);
  }

  async #changeAccess(): Promise<void> {
    this.steps.push("chmod");
    const { file } = this.#paths;
    const accessOf = ({ gid, mode, uid }: fs.Stats): readonly number[] => [mode, uid, gid];
    fs.chmodSync(file, this.#pick([0o600, 0o640, 0o664]));
    if (Deno.uid() === 0) fs.chownSync(file, this.#below(3), this.#below(3));
    const before = accessOf(fs.statSync(file));
    await this.#write(snapshot(++this.#count, "state"));
    assertEquals(accessOf(fs.statSync(file)), before);
  }

  /** The start must find every acknowledged write, and may find the `pending` one. Returns its warnings. */
  async #restart(pending?: HostWrite): Promise<readonly string[]> {
    using warnings = captureWarnings();
    this.#storage!.close();
    this.#storage = await openFileStorage(this.#paths.link, { isNew: false });
    const found = await this.#storage.read();
    if (pending !== undefined && JSON.stringify(found.at(-1)) === JSON.stringify(pending)) this.#acknowledge(pending);
    assertEquals(found, this.#acknowledged);
    return [...warnings];
  }

  async #write(write: HostWrite): Promise<void> {
    await this.#storage!.write(write);
    this.#acknowledge(write);
  }

  #acknowledge(write: HostWrite): void {
    this.#acknowledged = storedAfter([...this.#acknowledged, write]);
  }

  #perform(actions: Actions): void | (() => void) {
    const name = this.#pick(Object.keys(actions));
    this.steps.push(name);
    return actions[name](this.#paths);
  }

  #draw(): HostWrite {
    return this.#below(4) === 0 ? snapshot(++this.#count, "s".repeat(this.#below(2_000))) : this.#drawAppend();
  }

  /** A command may itself look like a line. */
  #drawAppend(): HostWrite {
    const data = `é{"lineCrc32":"${JSON.stringify(snapshot(1, "}\n\0"))}`.repeat(this.#below(8));
    return this.#below(4) === 0 ? vote(++this.#count) : append(++this.#count, data);
  }

  #below(limit: number): number {
    return Math.floor(this.#random.next() * limit);
  }

  #pick<A>(choices: readonly A[]): A {
    return choices[this.#below(choices.length)];
  }
}

landingTest("no operator and no power failure costs the file storage an acknowledged write", async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= times(400, 12); seed++) {
    const model = new Model(seed);
    await model.run().catch((cause) => {
      throw new Error(`Seed ${seed} fails after: ${model.steps.join(", ")}`, { cause });
    });
    for (const step of model.steps) seen.add(step);
  }
  assertEquals(Object.keys({ ...HARMLESS, ...EDITS, ...REPLACEMENTS }).filter((name) => !seen.has(name)), []);
});
