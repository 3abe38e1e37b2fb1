/**
 * docs/guides/raftkv.md lists every command, path and limit that the code has, and no others.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { DEFAULT_LIMITS } from "../../effects/kv/http/limits.ts";
import { ENDPOINTS } from "../../effects/kv/http/routes.ts";
import { allCommands } from "../../effects/kv/redis/all_commands.ts";
import { DEFAULT_RESP_LIMITS } from "../../effects/kv/redis/limits.ts";
import { testsThatNeed } from "../permissions.ts";

const test = testsThatNeed("read");

/** The part of the manual below a heading, up to the next one of the same rank. */
async function section(heading: string): Promise<string> {
  const manual = await Deno.readTextFile(new URL("../../docs/guides/raftkv.md", import.meta.url));
  const found = manual.split("\n## ").find((part) => part.startsWith(`${heading}\n`));
  assert(found !== undefined, `docs/guides/raftkv.md has no section "${heading}"`);
  return found;
}

/** The code in the first column of the tables in `text`. */
function firstColumn(text: string): readonly string[] {
  return Array.from(text.matchAll(/^\| `([^`]+)`/gm), ([, code]) => code);
}

test("docs/guides/raftkv.md lists every Redis command", async () => {
  const [tables] = (await section("Redis commands")).split("### Redis errors");
  const commands = allCommands().all.flatMap(({ name, arity, subcommands = [] }) => [
    ...(subcommands.length === 0 || arity === -1 ? [name] : []),
    ...subcommands.filter((sub) => sub.name !== "help").map((sub) => `${name} ${sub.name}`),
  ]);
  const names = firstColumn(tables).map((code) => {
    const [name, second = ""] = code.toLowerCase().split(" ");
    return commands.includes(`${name} ${second}`) ? `${name} ${second}` : name;
  });
  assertEquals([...new Set(names)].sort(), commands.sort());
});

test("docs/guides/raftkv.md lists every method of every HTTP path", async () => {
  const paths = ENDPOINTS.flatMap(({ route, handlers }) => [...handlers.keys()].map((method) => `${method} ${route}`));
  assertEquals([...firstColumn(await section("HTTP API"))].sort(), paths.sort());
});

test("docs/guides/raftkv.md has the number of every limit", async () => {
  const limits = await section("Limits");
  for (const [name, value] of Object.entries({ ...DEFAULT_RESP_LIMITS, ...DEFAULT_LIMITS })) {
    const text = spell(name, value);
    assert(new RegExp(`\\| *(\\S.*[ ,;])?${text}\\b.*\\|.*\\|`).test(limits), `no limit is ${text} (${name})`);
  }
});

function spell(name: string, value: number): string {
  if (name.endsWith("Ms")) return `${value / 1_000} s`;
  if (!/Bytes|Size|Length/.test(name)) return value.toLocaleString("en-US");
  return value % 1_048_576 === 0 ? `${value / 1_048_576} MiB` : `${value / 1_024} KiB`;
}
