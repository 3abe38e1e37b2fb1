// A volume for archives whose calls take no real time, so that a simulated clock decides the order of events. It replaces
// functions of `fs.promises` for the paths below its root, and can fail, hang, and lose what was not synced.
import fs from "node:fs";
import { dirname, join, relative } from "node:path";
import type { Random } from "../../effects/base/random/random.ts";
import { WorkerFiles } from "../../effects/runtime/archive/worker_files.ts";
import { tempDirectory } from "../support/directory.ts";

const NAMES = ["mkdir", "open", "readdir", "rename", "rm", "stat"] as const;

/** What a power failure leaves of a file, whatever its name. */
interface Inode {
  synced: number;
}

export class TestVolume implements Disposable {
  readonly root = tempDirectory();
  /** Called before each call, with its name and path. It may throw, or return a promise to delay the call. */
  before: (call: string, path: string) => unknown = () => {};
  /** The calls that have changed the volume. */
  readonly changes: string[] = [];
  /** The number of calls that have begun, and not ended. */
  inFlight = 0;
  readonly #original = Object.fromEntries(NAMES.map((name) => [name, fs.promises[name]]));
  readonly #workerCalls = { open: WorkerFiles.prototype.open, readdir: WorkerFiles.prototype.readdir };
  readonly #inodes = new Map<string, Inode>();
  /** The files that a rename has named since the last sync of their directory. */
  readonly #unsyncedNames = new Set<string>();
  #resume: (() => void) | null = null;

  constructor() {
    const replacements = {
      mkdir: (path: string, options: fs.MakeDirectoryOptions) => fs.mkdirSync(path, options),
      open: (path: string, flags: string, mode?: number) => this.#open(path, flags, mode),
      readdir: (path: string) => fs.readdirSync(path),
      rename: (from: string, to: string) => {
        fs.renameSync(from, to);
        this.#inodes.set(to, this.#inodes.get(from) ?? { synced: 0 });
        this.#unsyncedNames.add(to);
      },
      rm: (path: string, options: fs.RmOptions) => fs.rmSync(path, options),
      stat: (path: string) => fs.statSync(path),
    };
    for (const name of NAMES) {
      const replacement = (path: unknown, ...rest: unknown[]): unknown =>
        typeof path === "string" && path.startsWith(this.root)
          ? this.#call(name, path, () => Reflect.apply(replacements[name], null, [path, ...rest]))
          : Reflect.apply(this.#original[name], fs.promises, [path, ...rest]);
      Reflect.set(fs.promises, name, replacement);
    }
    Object.assign(WorkerFiles.prototype, { open: fs.promises.open, readdir: fs.promises.readdir });
  }

  /** Makes the calls that write fail with this code. */
  fail(code: string): void {
    this.before = (call) => {
      if (call === "write") throw Object.assign(new Error(`${code}: as requested`), { code });
    };
  }

  hang(): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#resume = resolve;
    this.before = () => promise;
  }

  heal(): void {
    this.before = () => {};
    this.#resume?.();
  }

  /** Copies the volume as a power failure might leave it: unsynced bytes are torn, and unsynced names may be missing. */
  afterPowerFailure(random: Random): string {
    const copy = tempDirectory();
    for (const entry of fs.readdirSync(this.root, { recursive: true, withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name);
      if (!entry.isFile() || (this.#unsyncedNames.has(path) && random.next() < 0.5)) continue;
      const bytes = fs.readFileSync(path);
      const synced = this.#inodes.get(path)?.synced ?? bytes.length;
      const somewhere = (): number => synced + Math.floor(random.next() * (bytes.length - synced));
      const target = join(copy, relative(this.root, path));
      fs.mkdirSync(dirname(target), { recursive: true });
      fs.writeFileSync(target, bytes.fill(0, somewhere()).subarray(0, random.next() < 0.5 ? somewhere() : undefined));
    }
    return copy;
  }

  [Symbol.dispose](): void {
    Object.assign(fs.promises, this.#original);
    Object.assign(WorkerFiles.prototype, this.#workerCalls);
  }

  async #call<A>(name: string, path: string, work: () => A): Promise<A> {
    this.inFlight++;
    try {
      await this.before(name, path);
      if (["mkdir", "rename", "rm", "write"].includes(name)) this.changes.push(`${name} ${path}`);
      return work();
    } finally {
      this.inFlight--;
    }
  }

  #open(path: string, flags: string, mode?: number): object {
    const fd = fs.openSync(path, flags, mode);
    const inode = { synced: 0 };
    if (flags === "w") this.#inodes.set(path, inode);
    const sync = (): Promise<void> =>
      this.#call("sync", path, () => {
        inode.synced = fs.fstatSync(fd).size;
        for (const name of this.#unsyncedNames) if (dirname(name) === path) this.#unsyncedNames.delete(name);
      });
    type Range = [bytes: Uint8Array, offset: number, length: number, position: number];
    return {
      fd,
      sync,
      datasync: sync,
      stat: () => this.#call("stat", path, () => fs.fstatSync(fd)),
      read: (...range: Range) => this.#call("read", path, () => ({ bytesRead: fs.readSync(fd, ...range) })),
      write: (...range: Range) => this.#call("write", path, () => ({ bytesWritten: fs.writeSync(fd, ...range) })),
      close: () => Promise.resolve(fs.closeSync(fd)),
    };
  }
}
