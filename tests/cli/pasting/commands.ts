// Finds the shell commands that a reader may copy from the manual, its examples, the entry points' doc comments and `--help`.
import { readdirSync } from "node:fs";
import project from "../../../deno.json" with { type: "json" };
import { main } from "../../../effects/cli.ts";
import { readPages, ROOT } from "../../examples/manual.ts";
import { CapturedOutput } from "../captured_output.ts";

export interface Command {
  readonly place: string;
  /** One or more lines, which the reader pastes together. */
  readonly text: string;
  /** A command within a sentence may leave out arguments with an ellipsis. */
  readonly isInline: boolean;
}

export interface Block {
  readonly place: string;
  readonly language: string;
  readonly text: string;
}

const BLOCK = /^ *```(.*)\n([^]*?)\n *```$/gm;

/** A code span is a command if it begins with a program, after any variables, or with a command of `raftfold`. */
const PROGRAM = new RegExp(
  "^(?:[A-Z_]+=\\S+ )*(?:bash|bun|cargo|cat|chattr|curl|deno|docker|git|go|journalctl|kill|kubectl|node|npm|npx|pm2|" +
    "pytest|python3?|raftfold|redis-benchmark|redis-cli|sh|systemctl) ",
);
const SUBCOMMAND = /^(?=(?:backup|diff|doctor|explain|export|fork|fuzz|recover|replay|serve|shrink|status|view) )/;

/** The manual, and the doc comments of the entry points as Markdown. */
function readDocuments(): { path: string; text: string }[] {
  const sources = Object.values(project.exports).map((path) => {
    const lines = Deno.readTextFileSync(new URL(path, ROOT)).split("\n");
    return { path, text: lines.map((line) => /^\s*(?:\/\*\*|\*) (.*)/.exec(line)?.[1] ?? "").join("\n") };
  });
  return [...readPages(), ...sources].map(({ path, text }) => ({ path, text: text.replaceAll("\r", "") }));
}

function placeOf(path: string, text: string, index: number): string {
  return `${path}:${text.slice(0, index).split("\n").length}`;
}

export function readBlocks(): Block[] {
  return readDocuments().flatMap(({ path, text }) =>
    Array.from(text.matchAll(BLOCK), ({ 1: language, 2: code, index }) => ({
      place: placeOf(path, text, index),
      language,
      text: code,
    }))
  );
}

/** A block of `sh` is pasted whole. In a block of `console`, the commands follow a `$`, and the rest is output. */
function commandsInBlock({ language, place, text }: Block): Command[] {
  if (language === "sh") return [{ place, text, isInline: false }];
  if (language !== "console") return [];
  return Array.from(text.matchAll(/^ *\$ ((?:.*\\\n)*.*)/gm), ([, text]) => ({ place, text, isInline: false }));
}

function readInlineCommands(): Command[] {
  return readDocuments().flatMap(({ path, text }) => {
    const prose = text.replace(BLOCK, (block) => block.replace(/.+/g, ""));
    return Array.from(prose.matchAll(/`([^`]+)`/g), ({ 1: span, index }) => ({
      index,
      text: span.replace(/\s*\n\s*/g, " ").replace(SUBCOMMAND, "raftfold "),
    })).filter(({ text }) => PROGRAM.test(text))
      .map(({ index, text }) => ({ place: placeOf(path, prose, index), text, isInline: true }));
  });
}

/** The example programs show their commands as indented lines of comments. */
function readCommandsOfExamples(): Command[] {
  const paths = readdirSync(new URL("docs/examples", ROOT), { recursive: true }).map((name) => `docs/examples/${name}`);
  return paths.filter((path) => path.endsWith(".ts")).flatMap((path) => {
    const source = Deno.readTextFileSync(new URL(path, ROOT));
    return Array.from(source.matchAll(/^(?:\/\/| \*) {3,}(.*)/gm), ({ 1: text, index }) => ({
      place: placeOf(path, source, index),
      text,
      isInline: false,
    })).filter(({ text }) => PROGRAM.test(text));
  });
}

async function helpOf(...command: readonly string[]): Promise<string> {
  const output = new CapturedOutput();
  await main([...command, "--help"], output);
  return output.lines.join("\n");
}

export async function readHelpExamples(): Promise<Command[]> {
  const commands: Command[] = [];
  for (const [, name] of (await helpOf()).matchAll(/^ {2}([a-z-]+) \[options\]/gm)) {
    const [, examples] = (await helpOf(name)).split(/^Examples?:\n/m);
    for (const [text] of examples.matchAll(/\S(?:.*\\\n)*.*/g)) {
      commands.push({ place: `${name} --help`, text, isInline: false });
    }
  }
  return commands;
}

export function readDocumentedCommands(): Command[] {
  return [...readBlocks().flatMap(commandsInBlock), ...readInlineCommands(), ...readCommandsOfExamples()];
}
