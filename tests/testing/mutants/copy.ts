// A temporary copy of the source tree that can be patched.
import { git } from "../../compat/releases.ts";
import { type ProcessResult, runDeno, type RunOptions } from "../../support/process.ts";
import type { Patch } from "./mutant.ts";

const ROOT = new URL("../../../", import.meta.url);

/** The modules that detectors import, and Deno's configuration. */
const COPIED = [
  "core",
  "effects",
  "mod.ts",
  "deno.json",
  "deno.lock",
  "package.json",
  "import_map.json",
  "tests",
];

export class SourceCopy {
  private constructor(
    readonly folder: string,
  ) {}

  static make(): SourceCopy {
    const copy = new SourceCopy(Deno.makeTempDirSync({ prefix: "raftfold-mutants-" }));
    for (const name of COPIED) copyAll(new URL(name, ROOT), copy.at(name));
    // Some detectors read an earlier release from the repository.
    const repository = git("rev-parse", "--absolute-git-dir");
    if (repository !== null) Deno.writeTextFileSync(copy.at(".git"), `gitdir: ${repository}\n`);
    return copy;
  }

  /** The path of a file of the copy. */
  at(name: string): string {
    return `${this.folder}/${name}`;
  }

  /** Runs `work` with the patches applied. Throws if a patch does not match. */
  async whilePatched<A>(patches: readonly Patch[], work: () => Promise<A>): Promise<A> {
    const before = new Map<string, string>();
    try {
      for (const { file, find, replace } of patches) {
        const text = Deno.readTextFileSync(this.at(file));
        if (!before.has(file)) before.set(file, text);
        Deno.writeTextFileSync(this.at(file), applied(text, file, find, replace));
      }
      return await work();
    } finally {
      for (const [file, text] of before) Deno.writeTextFileSync(this.at(file), text);
    }
  }

  /** Runs a command of Deno in the copy. The lock file lets it download the same packages as the original. */
  deno(command: string, args: readonly string[], options: RunOptions = {}): Promise<ProcessResult> {
    return runDeno([command, "--lock", "--frozen", ...args], { ...options, cwd: this.folder });
  }

  remove(): void {
    Deno.removeSync(this.folder, { recursive: true });
  }
}

/** Replaces `find`, which must occur exactly once in `text`. */
export function applied(text: string, file: string, find: string, replace: string): string {
  const parts = text.split(find);
  if (parts.length !== 2) {
    throw new Error(`Cannot patch ${file}: this text must occur once, but occurs ${parts.length - 1} times:\n${find}`);
  }
  return parts.join(replace);
}

function copyAll(from: URL, to: string): void {
  if (Deno.statSync(from).isFile) return Deno.copyFileSync(from, to);
  Deno.mkdirSync(to, { recursive: true });
  for (const { name } of Deno.readDirSync(from)) copyAll(new URL(`${from.href}/${name}`), `${to}/${name}`);
}
