// Reads the numbered pages of the manual, each of which teaches with a program and its output.
import { ROOT } from "./manual.ts";

export interface ShownCommand {
  readonly command: string;
  /** The lines of output that the page shows. `…` stands for any text. */
  readonly shown: readonly string[];
}

export interface Lesson {
  /** Such as `1. Choose and install`, as the index has it. */
  readonly title: string;
  /** The page's file name in `docs/guides/`. */
  readonly name: string;
  readonly text: string;
  readonly files: Readonly<Record<string, string>>;
  readonly commands: readonly ShownCommand[];
}

function read(path: string): string {
  return Deno.readTextFileSync(new URL(path, ROOT)).replaceAll("\r", "");
}

/** The blocks of TypeScript whose first line is a comment with a file name. */
export function filesIn(page: string): Record<string, string> {
  const blocks = read(page).matchAll(/^```ts(?: ignore)?\n(\/\/ (\w+\.ts)\n.*?)^```$/gms);
  return Object.fromEntries(Array.from(blocks, ([, code, name]) => [name, code]));
}

/** The commands of the `console` blocks. */
export function commandsIn(text: string): ShownCommand[] {
  const blocks = Array.from(text.matchAll(/^```console\n(.*?)^```$/gms), ([, block]) => block);
  return blocks.join("").split(/^\$ /m).slice(1).map((part) => {
    const [command, ...shown] = part.trimEnd().split("\n");
    return { command, shown };
  });
}

export function readLessons(): Lesson[] {
  return Array.from(read("docs/README.md").matchAll(/^(\d+)\. \[(.+)\]\(guides\/(.+)\)$/gm), ([, n, title, name]) => {
    const text = read(`docs/guides/${name}`);
    return { title: `${n}. ${title}`, name, text, files: filesIn(`docs/guides/${name}`), commands: commandsIn(text) };
  });
}
